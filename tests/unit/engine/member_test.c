/* SPDX-License-Identifier: MIT */
#include "engine/shard/backup/barrier.h"

#include "member_rig.h"

#include "base/timed_wait.h"
#include "engine/script/modules/pack.h"
#include "engine/shard/internal.h"

/* ---- a member alone --------------------------------------------------------------------------------- */

static void writes_wait_until_the_only_member_leads(void)
{
    struct pl_operation op;
    struct rig r;

    begin_member(&r);
    pl_operation_init(&op, PL_OP_CREATE);
    op.asked.definition = pl_str(things);
    pl_shard_submit(r.shard, &op);
    run_until_idle(&r);
    CHECK(pl_shard_take(r.shard) == NULL);
    wait_for_lead(&r);
    CHECK(pl_shard_take(r.shard) == &op && op.reply.rc == 0);
    pl_operation_deinit(&op);
    end(&r);
}

static void what_was_acknowledged_outlives_a_kill_and_a_clean_end(void)
{
    struct rig r;

    begin_member(&r);
    wait_for_lead(&r);
    CHECK(schema(&r, PL_OP_CREATE, "", things) == 0);
    put(&r, "{\"P\":\"a\",\"V\":1}");
    reopen(&r, false);
    /* The last entry was not told to be committed: a leader has to say so. */
    wait_for_lead(&r);
    put(&r, "{\"P\":\"b\",\"V\":1}");
    check_agreement(&r, 2);
    reopen(&r, true);
    check_agreement(&r, 2);
    wait_for_lead(&r);
    put(&r, "{\"P\":\"c\",\"V\":1}");
    pass_ms(&r, 6000);
    checkpoint(&r);
    put(&r, "{\"P\":\"d\",\"V\":1}");
    reopen(&r, false);
    wait_for_lead(&r);
    check_agreement(&r, 4);
    end(&r);
}

/* How many items the backfill has done when it is first seen to have more than `count`. */
static uint64_t fill_beyond(struct rig *r, uint64_t count)
{
    for (int turns = 0; pl_shard_stats(r->shard).maintenance.background_done <= count; turns++) {
        CHECK(turns < 200);
        turn_node(r);
    }
    return pl_shard_stats(r->shard).maintenance.background_done;
}

static void the_next_leader_goes_on_with_a_backfill_where_it_stopped(void)
{
    struct pl_operation op;
    uint64_t done;
    char item[64];
    struct rig r;

    /* The bookmark passes only stored entries. Without room to sort, they are stored in portions of a few dozen. */
    begin_member(&r);
    r.options.sorting = (struct pl_sorter_options){ .memory_bytes = 4000, .reserve_bytes = UINT64_MAX };
    reopen(&r, true);
    wait_for_lead(&r);
    CHECK(schema(&r, PL_OP_CREATE, "", things) == 0);
    for (int i = 0; i < 1200; i++) {
        snprintf(item, sizeof item, "{\"P\":\"%d\",\"V\":%d}", i, i);
        put(&r, item);
    }
    pl_operation_init(&op, PL_OP_ALTER);
    op.asked.table_name = pl_str("Things");
    op.asked.definition = pl_str("{\"indexes\":{\"ByV\":{\"partition_key\":\"V:N\"}}}");
    pl_shard_submit(r.shard, &op);
    done = fill_beyond(&r, 400);
    CHECK(fill_beyond(&r, done + 200) < 1200);
    CHECK(pl_shard_take(r.shard) == &op && op.reply.rc == 0);
    pl_operation_deinit(&op);
    stop_node(&r, false);
    CHECK_MSG(open_member(&r, 1) == 0, "%s", r.why.text);
    CHECK(fill_beyond(&r, 0) > done);
    while (pl_shard_has_background_work(r.shard))
        turn_node(&r);
    run_until_idle(&r);
    CHECK(pl_tables_find(r.tables, pl_str("Things"))->indexes[0].state == PL_INDEX_ACTIVE);
    check_agreement(&r, 1200);
    end(&r);
}

static void a_one_node_database_founds_a_cluster_and_is_closed_to_older_versions(void)
{
    struct pl_datadir_options dir = { .random = pl_random_system() };
    struct rig r;

    start(&r);
    CHECK(schema(&r, PL_OP_CREATE, "", things) == 0);
    put(&r, "{\"P\":\"a\",\"V\":1}");
    close_rig(&r, false);
    CHECK_MSG(open_member(&r, 1) == 0, "%s", r.why.text);
    check_agreement(&r, 1);
    wait_for_lead(&r);
    put(&r, "{\"P\":\"b\",\"V\":1}");
    reopen(&r, false);
    wait_for_lead(&r);
    check_agreement(&r, 2);
    close_rig(&r, true);
    CHECK(pl_datadir_open(&r.disk, r.path, &dir, &r.dir, &r.why) == PL_EFORMAT);
    CHECK_MSG(strstr(r.why.text, "belongs to node n1 of a cluster") != NULL, "%s", r.why.text);
    CHECK(open_member(&r, 2) == PL_ECONFIG);
    CHECK_MSG(strstr(r.why.text, "belongs to node 1 of its cluster, not to node 2") != NULL, "%s",
              r.why.text);
    scratch_remove(r.path);
}

/* A log that begins with others could not be read again. */
static void founders_are_different_nodes(void)
{
    struct rig r;

    start(&r);
    close_rig(&r, true);
    r.options.founders = (struct pl_members){ .voters = { 1, 2, 2 }, .voter_count = 3 };
    CHECK(open_member(&r, 1) == PL_ECONFIG);
    CHECK_MSG(strstr(r.why.text, "must be different nodes") != NULL, "%s", r.why.text);
    r.options.founders.voters[2] = 3;
    CHECK_MSG(open_member(&r, 1) == 0, "%s", r.why.text);
    reopen(&r, false);
    close_rig(&r, true);
    scratch_remove(r.path);
}

static void a_member_syncs_always(void)
{
    struct rig r;

    begin_member(&r);
    close_rig(&r, true);
    r.options.settings.sync.mode = PL_SYNC_INTERVAL;
    r.options.settings.sync.interval_ms = 1000;
    CHECK(open_member(&r, 1) == PL_ECONFIG);
    CHECK_MSG(strstr(r.why.text, "--sync always") != NULL, "%s", r.why.text);
    scratch_remove(r.path);
}

/* ---- journals that are not right -------------------------------------------------------------------- */

static void a_journal_that_ends_within_an_entry_goes_on_before_it(void)
{
    struct pl_journal_record change = {
        .kind = PL_JOURNAL_CHANGE, .partition = 1, .index = 7, .payload = pl_str("half")
    };
    struct rig r;

    make_log(&r);
    close_rig(&r, false);
    append_records(&r, &change, 1);
    for (int i = 0; i < 3; i++) {
        CHECK_MSG(open_member(&r, 1) == 0, "%s", r.why.text);
        wait_for_lead(&r);
        put(&r, i % 2 == 0 ? "{\"P\":\"b\",\"V\":1}" : "{\"P\":\"c\",\"V\":1}");
        check_agreement(&r, i == 0 ? 2 : 3);
        close_rig(&r, i == 1);
    }
    scratch_remove(r.path);
}

static void a_directory_whose_records_contradict_each_other_does_not_start(void)
{
    struct pl_journal_record cut = { .kind = PL_JOURNAL_CUT, .index = 2, .term = 9 };
    struct rig r;

    make_log(&r);
    close_rig(&r, false);
    append_records(&r, &cut, 1);
    CHECK(open_member(&r, 1) == PL_ECORRUPT);
    CHECK_MSG(strstr(r.why.text,
                     "entries from 2 on are given up, and those up to 2 were committed. Start this "
                     "node with an empty directory, and let it join its cluster anew.") != NULL,
              "%s", r.why.text);
    scratch_remove(r.path);
}

static void a_member_that_has_less_than_it_answered_for_does_not_start(void)
{
    struct pl_journal_record cut = { .kind = PL_JOURNAL_CUT, .index = 4 };
    struct rig r;

    make_log(&r);
    close_rig(&r, true);
    append_records(&r, &cut, 1);
    CHECK(open_member(&r, 1) == PL_ECORRUPT);
    CHECK_MSG(strstr(r.why.text, "has answered for entry 4") != NULL, "%s", r.why.text);
    CHECK_MSG(strstr(r.why.text, "its journal ends before entry 4") != NULL, "%s", r.why.text);
    scratch_remove(r.path);
}

/* ---- one of three ------------------------------------------------------------------------------------- */

static void create_table(struct rig *r, const char *definition)
{
    struct pl_operation op;

    pl_operation_init(&op, PL_OP_CREATE);
    op.asked.definition = pl_str(definition);
    CHECK(answer_to(r, &op) == 0);
    take_tables(r);
    pl_operation_deinit(&op);
}

static void create_things(struct rig *r)
{
    create_table(r, things);
}

static void a_node_cannot_have_two_votes(void)
{
    struct pl_members twice = { .voters = { 1, 2, 2 }, .voter_count = 3 };
    struct rig r;

    begin_one_of_three(&r);
    elect(&r);
    CHECK(!pl_shard_change_members(r.shard, &twice));
    twice.voter_count = 2;
    CHECK(pl_shard_change_members(r.shard, &twice));
    end(&r);
}

static void a_write_waits_for_a_majority(void)
{
    struct pl_operation op;
    struct rig r;

    begin_one_of_three(&r);
    elect(&r);
    create_things(&r);
    prepare_put(&r, &op, "{\"P\":\"a\",\"V\":1}");
    pl_shard_submit(r.shard, &op);
    run_until_idle(&r);
    CHECK(pl_shard_take(r.shard) == NULL);
    check_agreement(&r, 0);
    CHECK(follow(&r) && pl_shard_take(r.shard) == &op && op.reply.rc == 0);
    check_agreement(&r, 1);
    pl_operation_deinit(&op);
    end(&r);
}

/* Node 3 leads and cuts the entry off. Then node 2 leads, which still has it. */
static void a_write_whose_entry_was_cut_may_still_happen(void)
{
    struct pl_consensus_message append = { .kind = PL_CONSENSUS_APPEND };
    struct pl_group_message *told;
    struct pl_buf entry = { 0 };
    struct pl_operation op;
    uint64_t term, index;
    struct rig r;

    begin_one_of_three(&r);
    elect(&r);
    create_things(&r);
    prepare_put(&r, &op, "{\"P\":\"a\",\"V\":1}");
    pl_shard_submit(r.shard, &op);
    run_until_idle(&r);
    told = sent(&r, PL_CONSENSUS_APPEND);
    CHECK(told != NULL && told->consensus.last == told->consensus.index + 1);
    index = told->consensus.last;
    term = told->consensus.term;
    append.index = index - 1;
    append.index_term = term;
    append.last = index;
    append.term = append.entry_term = term + 1;
    say(&r, 3, append, nothing_at(&entry, index, term + 1));
    CHECK(!pl_shard_stats(r.shard).leads && pl_shard_take(r.shard) == NULL);
    append.term = term + 2;
    append.entry_term = term;
    append.commit = index;
    say(&r, 2, append, pl_buf_view(&told->entries));
    CHECK(pl_shard_take(r.shard) == &op && op.reply.rc == 0);
    check_agreement(&r, 1);
    pl_buf_deinit(&entry);
    pl_group_message_free(told);
    pl_operation_deinit(&op);
    end(&r);
}

/* Node 3 leads from here on, and its first entry is committed. */
static void follow_another(struct rig *r)
{
    struct pl_consensus_message append = { .kind = PL_CONSENSUS_APPEND };
    struct pl_buf entry = { 0 };

    append.index = pl_shard_stats(r->shard).applied_entry;
    append.index_term = pl_lead_term(pl_shard_lead(r->shard));
    append.last = append.commit = append.index + 1;
    append.term = append.entry_term = append.index_term + 1;
    say(r, 3, append, nothing_at(&entry, append.last, append.entry_term));
    pl_buf_deinit(&entry);
    CHECK(!pl_shard_stats(r->shard).leads && pl_shard_stats(r->shard).applied_entry == append.last);
}

static void pass_seconds(struct rig *r, int seconds)
{
    for (int i = 0; i < seconds * 20; i++) {
        r->wall_ms += 50;
        pass_ms(r, 50);
        run_until_idle(r);
        while (follow(r))
            ;
    }
}

static enum pl_index_state state_of_index(const struct rig *r)
{
    return pl_tables_find(r->tables, pl_str("Things"))->indexes[0].state;
}

/* Expiry stands for what time brings, the new index for work in the background. */
static void only_the_leader_does_what_nobody_asks_for(void)
{
    struct pl_operation op;
    uint64_t changes;
    struct rig r;

    begin_one_of_three(&r);
    elect(&r);
    create_table(&r, "{\"table\":\"Things\",\"partition_key\":\"P:S\",\"ttl\":\"T\"}");
    prepare_put(&r, &op, "{\"P\":\"a\",\"T\":2}");
    CHECK(answer_to(&r, &op) == 0);
    pl_operation_deinit(&op);
    pl_operation_init(&op, PL_OP_ALTER);
    op.asked.table_name = pl_str("Things");
    op.asked.definition = pl_str("{\"indexes\":{\"ByT\":{\"partition_key\":\"T:N\"}}}");
    pl_shard_submit(r.shard, &op);
    for (int i = 0; i < 3 && pl_shard_take(r.shard) == NULL; i++) {
        pl_shard_turn(r.shard);
        sync_once(&r, 0);
        follow(&r);
    }
    CHECK(op.reply.rc == 0);
    pl_operation_deinit(&op);
    follow_another(&r);
    changes = pl_shard_stats(r.shard).changes;
    pass_seconds(&r, 10);
    CHECK(pl_shard_stats(r.shard).changes == changes);
    CHECK(state_of_index(&r) != PL_INDEX_ACTIVE);
    check_agreement(&r, 1);
    elect(&r);
    pass_seconds(&r, 10);
    CHECK(state_of_index(&r) == PL_INDEX_ACTIVE);
    check_agreement(&r, 0);
    end(&r);
}

/* Returns how many entries the puts have added to the log, while no follower answers. */
static uint64_t entries_for(struct rig *r, struct pl_operation *ops, int count, int digits)
{
    static char item[140 << 10];
    static int key;
    uint64_t before = pl_shard_stats(r->shard).last_entry;

    for (int i = 0; i < count; i++) {
        snprintf(item, sizeof item, "{\"P\":\"%d\",\"V\":\"%0*d\"}", key++, digits, 0);
        prepare_put(r, &ops[i], item);
        pl_shard_submit(r->shard, &ops[i]);
    }
    run_until_idle(r);
    return pl_shard_stats(r->shard).last_entry - before;
}

static void small_writes_gather_until_a_crowded_entry_is_applied(void)
{
    const int small = 1, large = 130 << 10;
    struct pl_operation ops[11];
    uint64_t last;
    struct rig r;

    begin_one_of_three(&r);
    elect(&r);
    create_things(&r);
    CHECK(entries_for(&r, &ops[0], 1, small) == 1);
    CHECK(entries_for(&r, &ops[1], 2, small) == 1); /* nothing waits for a lone write */
    CHECK(entries_for(&r, &ops[3], 1, small) == 0);
    CHECK(entries_for(&r, &ops[4], 1, small) == 0);
    last = pl_shard_stats(r.shard).last_entry;
    CHECK(follow(&r) && drop_finished(&r) == 3);
    run_until_idle(&r);
    CHECK(pl_shard_stats(r.shard).last_entry == last + 1);
    CHECK(entries_for(&r, &ops[5], 1, small) == 0);
    CHECK(entries_for(&r, &ops[6], 1, large) == 1); /* a large batch does not wait */
    CHECK(entries_for(&r, &ops[7], 2, small) == 1); /* and nothing waits for it */
    CHECK(entries_for(&r, &ops[9], 2, small) == 0);
    for (int i = 0; i < 3; i++) {
        follow(&r);
        run_until_idle(&r);
    }
    CHECK(drop_finished(&r) == 8);
    for (int i = 0; i < 11; i++) {
        CHECK(ops[i].reply.rc == 0);
        pl_operation_deinit(&ops[i]);
    }
    end(&r);
}

static void a_write_whose_place_another_entry_has_taken_did_not_happen(void)
{
    struct pl_consensus_message append = { .kind = PL_CONSENSUS_APPEND };
    struct pl_operation ops[3];
    struct pl_buf entry = { 0 };
    uint64_t last;
    struct rig r;

    begin_one_of_three(&r);
    elect(&r);
    create_things(&r);
    last = pl_shard_stats(r.shard).applied_entry;
    for (int i = 0; i < 3; i++)
        prepare_put(&r, &ops[i], "{\"P\":\"a\",\"V\":1}");
    pl_shard_submit(r.shard, &ops[0]);
    pl_shard_turn(r.shard); /* on its way to the disk */
    pl_shard_submit(r.shard, &ops[1]);
    pl_shard_turn(r.shard); /* gathers */
    append.index = last;
    append.index_term = 1;
    append.last = append.commit = last + 1;
    append.term = append.entry_term = 9;
    say(&r, 3, append, nothing_at(&entry, last + 1, 9));
    pl_shard_submit(r.shard, &ops[2]); /* comes to a follower */
    run_until_idle(&r);
    CHECK(drop_finished(&r) == 3);
    for (int i = 0; i < 3; i++) {
        CHECK(ops[i].reply.rc == PL_ENOTLEADER);
        pl_operation_deinit(&ops[i]);
    }
    check_agreement(&r, 0);
    reopen(&r, false);
    check_agreement(&r, 0);
    pl_buf_deinit(&entry);
    end(&r);
}

/* The leader before may have committed an entry, and died before it told anybody. */
static void a_follower_is_not_current_until_its_new_leader_has_committed(void)
{
    struct pl_consensus_message append = { .kind = PL_CONSENSUS_APPEND };
    struct pl_buf entry = { 0 };
    uint64_t before_ns;
    struct rig r;

    begin_one_of_three(&r);
    elect(&r);
    follow_another(&r);
    append.index = append.last = append.commit = pl_shard_stats(r.shard).applied_entry;
    append.term = append.index_term = pl_shard_stats(r.shard).term;
    pass_ms(&r, 100);
    say(&r, 3, append, pl_str(""));
    before_ns = pl_shard_stats(r.shard).current_ns;
    CHECK(before_ns != 0);

    pass_ms(&r, 100);
    append.entry_term = ++append.term;
    say(&r, 2, append, pl_str(""));
    append.last++;
    say(&r, 2, append, nothing_at(&entry, append.last, append.term));
    CHECK(pl_shard_stats(r.shard).current_ns == before_ns);

    append.index = append.commit = append.last;
    append.index_term = append.term;
    say(&r, 2, append, pl_str(""));
    CHECK(pl_shard_stats(r.shard).current_ns > before_ns);
    pl_buf_deinit(&entry);
    end(&r);
}

/* A learner may have forwarded a write to the next leader, and crashed before that leader's term was on its disk. */
static void a_deposed_leader_does_not_make_a_started_follower_current(void)
{
    struct pl_consensus_message append = { .kind = PL_CONSENSUS_APPEND, .clock_ns = 9000 * PL_MS_NS };
    struct rig r;

    begin_one_of_three(&r);
    elect(&r);
    follow_another(&r);
    append.index = append.last = append.commit = pl_shard_stats(r.shard).applied_entry;
    append.term = append.index_term = append.entry_term = pl_shard_stats(r.shard).term;
    reopen(&r, false);
    append.stored = append.clock_ns - 1;
    for (int beat = 0; beat < 3; beat++, append.clock_ns += 50 * PL_MS_NS) {
        pass_ms(&r, 50);
        say(&r, 3, append, pl_str(""));
        CHECK(pl_shard_role(r.shard).applied_entry == append.commit);
        CHECK(pl_shard_role(r.shard).behind_ms == UINT64_MAX);
    }

    append.stored++; /* a majority has answered the first of those, however late */
    say(&r, 3, append, pl_str(""));
    CHECK(pl_shard_role(r.shard).behind_ms == 0);
    end(&r);
}

/* A delete of what is not there, although it must be. */
static void prepare_refused(struct rig *r, struct pl_operation *op)
{
    pl_operation_init(op, PL_OP_DELETE);
    op->asked.table_name = pl_str("Things");
    op->asked.params.literals = true;
    op->asked.condition_text = pl_str("attribute_exists(P)");
    CHECK(pl_json_read_item(pl_str("{\"P\":\"b\"}"), PL_JSON_PLAIN, &op->arena, &op->bytes, &op->asked.item,
                            &r->why) == 0);
    CHECK(pl_prepare(op, r->tables, 4) == 0);
}

/* What was refused beside it can be asked again without harm. */
static void after_three_seconds_without_news_a_write_may_have_happened(void)
{
    struct pl_operation op, refused;
    struct rig r;

    begin_one_of_three(&r);
    elect(&r);
    create_things(&r);
    prepare_put(&r, &op, "{\"P\":\"a\",\"V\":1}");
    prepare_refused(&r, &refused);
    op.next = &refused;
    pl_shard_submit(r.shard, &op);
    for (int i = 0; pl_shard_stats(r.shard).leads; i++) {
        pass_ms(&r, 10);
        run_until_idle(&r);
        CHECK(i < 100);
    }
    for (int i = 0; i < 299; i++) {
        pass_ms(&r, 10);
        run_until_idle(&r);
        CHECK(pl_shard_take(r.shard) == NULL);
    }
    pass_ms(&r, 20);
    run_until_idle(&r);
    CHECK(drop_finished(&r) == 2);
    CHECK(op.reply.rc == PL_EUNSURE && refused.reply.rc == PL_ENOTLEADER);
    pl_operation_deinit(&op);
    pl_operation_deinit(&refused);
    end(&r);
}

/* ---- modules -------------------------------------------------------------------------------------------- */

static const char plain_module[] = "return { table = 'Things', partition_key = 'P:S' }",
                  ttl_module[] = "return { table = 'Things', partition_key = 'P:S', ttl = 'T' }",
                  refused_module[] = "return { table = 'Things', partition_key = 'Q:S' }";

static struct pl_script *load_packed(struct rig *r, const struct pl_buf *packed)
{
    struct pl_script_limits limits = { 0 };
    struct pl_script *script;

    CHECK_MSG(pl_pack_load(pl_buf_view(packed), &limits, r->options.clock, NULL, &script, &r->why) == 0, "%s",
              r->why.text);
    return script;
}

static struct pl_buf pack(const char *text)
{
    struct pl_buf packed = { 0 };

    pl_pack_begin(&packed);
    pl_pack_add(&packed, (struct pl_script_file){ .name = pl_str("things.lua"), .text = pl_str(text) });
    return packed;
}

/* Nobody else hears of it yet. */
static int reload(struct rig *r, struct pl_operation *op, const char *text)
{
    struct pl_buf packed = pack(text);
    struct pl_script *script = load_packed(r, &packed);
    int rc;

    pl_operation_init(op, PL_OP_ALTER);
    rc = pl_shard_load(r->shard, script, pl_buf_view(&packed), op);
    if (rc != 0) {
        pl_script_free(script);
        pl_operation_deinit(op);
    }
    pl_buf_deinit(&packed);
    run_until_idle(r);
    return rc;
}

static void must_reload(struct rig *r, const char *text)
{
    struct pl_operation op;

    CHECK(reload(r, &op, text) == 0);
    pass_seconds(r, 1);
    CHECK(pl_shard_take(r->shard) == &op && op.reply.rc == 0);
    pl_operation_deinit(&op);
}

static void start_with(struct rig *r, const char *text)
{
    struct pl_buf packed = pack(text);

    pl_shard_start_modules(r->shard, load_packed(r, &packed), &packed);
}

static void load_stored(struct rig *r)
{
    struct pl_buf packed = { 0 };

    CHECK(pl_shard_wants_modules(r->shard) && pl_shard_read_modules(r->shard, &packed) == 0);
    CHECK(pl_shard_take_modules(r->shard, pl_shard_catalog_modules(r->shard), load_packed(r, &packed)));
    pl_buf_deinit(&packed);
}

static bool has_ttl(const struct rig *r)
{
    return pl_tables_find(r->tables, pl_str("Things"))->ttl_attribute.len > 0;
}

/* It wins, and does not judge. Returns the time until it has. */
static int win_without_leading(struct rig *r)
{
    int ms = 0;

    for (; pl_shard_stats(r->shard).leader != 1; ms += 10) {
        CHECK(ms < 5000);
        pass_ms(r, 10);
        run_until_idle(r);
        vote_for_it(r);
        vote_for_it(r);
    }
    while (follow(r))
        ;
    CHECK(!pl_shard_stats(r->shard).leads);
    return ms;
}

static void modules_that_the_next_leader_has_cut_off_are_not_led_with(void)
{
    struct pl_operation op;
    struct rig r;

    begin_one_of_three(&r);
    elect(&r);
    must_reload(&r, plain_module);
    CHECK(reload(&r, &op, ttl_module) == 0);
    follow_another(&r);
    CHECK(pl_shard_take(r.shard) == &op && op.reply.rc == PL_ENOTLEADER);
    pl_operation_deinit(&op);
    CHECK(reload(&r, &op, ttl_module) == PL_ENOTLEADER);
    win_without_leading(&r);
    load_stored(&r);
    pass_seconds(&r, 1);
    CHECK(pl_shard_stats(r.shard).leads && !has_ttl(&r));
    end(&r);
}

static void modules_that_are_refused_or_the_same_leave_nothing_behind(void)
{
    struct pl_operation op;
    uint64_t changes;
    struct rig r;

    begin_one_of_three(&r);
    elect(&r);
    must_reload(&r, plain_module);
    changes = pl_shard_stats(r.shard).changes;
    CHECK(reload(&r, &op, refused_module) == PL_EINVALID);
    must_reload(&r, plain_module);
    CHECK(pl_shard_stats(r.shard).changes == changes);
    follow_another(&r);
    elect(&r);
    end(&r);
}

static void who_cannot_load_the_modules_stands_late_and_tries_again(void)
{
    struct rig r;

    begin_one_of_three(&r);
    elect(&r);
    must_reload(&r, plain_module);
    start_with(&r, ttl_module);
    pl_shard_fail_modules(r.shard, pl_shard_catalog_modules(r.shard), "no");
    pass_ms(&r, 1);
    follow_another(&r);
    CHECK(pl_shard_stats(r.shard).lacks_modules && !pl_shard_wants_modules(r.shard));
    CHECK(win_without_leading(&r) >= 900);
    pass_ms(&r, 200);
    load_stored(&r);
    elect(&r);
    CHECK(!pl_shard_stats(r.shard).lacks_modules && !has_ttl(&r));
    end(&r);
}

/* A one-node database stores no modules, so it stands for a cluster from before catalogs had them. */
static void a_catalog_without_modules_takes_only_those_of_its_tables(void)
{
    struct rig r;

    start(&r);
    must_reload(&r, plain_module);
    close_rig(&r, true);
    r.options.founders = (struct pl_members){ .voters = { 1, 2, 3 }, .voter_count = 3 };
    CHECK(open_member(&r, 1) == 0 && pl_shard_catalog_modules(r.shard) == 0);
    start_with(&r, ttl_module);
    win_without_leading(&r);
    load_stored(&r);
    pass_seconds(&r, 1);
    CHECK(pl_shard_stats(r.shard).leads && !has_ttl(&r) && pl_shard_catalog_modules(r.shard) == 0);
    reopen(&r, true);
    start_with(&r, plain_module);
    elect(&r);
    pass_seconds(&r, 1);
    reopen(&r, true);
    CHECK(pl_shard_catalog_modules(r.shard) != 0);
    end(&r);
}

static void an_expiry_that_the_next_leader_has_cut_off_is_made_again(void)
{
    struct pl_operation op;
    struct rig r;

    begin_one_of_three(&r);
    elect(&r);
    must_reload(&r, ttl_module);
    prepare_put(&r, &op, "{\"P\":\"a\",\"T\":2}");
    CHECK(answer_to(&r, &op) == 0);
    pl_operation_deinit(&op);
    r.wall_ms += 5000;
    for (int i = 0; i < 100 && pl_shard_stats(r.shard).maintenance.expired == 0; i++) {
        follow(&r);
        pass_ms(&r, 50);
        run_until_idle(&r);
    }
    CHECK(pl_shard_stats(r.shard).maintenance.expired == 1);
    follow_another(&r);
    check_agreement(&r, 1);
    elect(&r);
    pass_seconds(&r, 3);
    check_agreement(&r, 0);
    end(&r);
}

/* ---- what trimming leaves ------------------------------------------------------------------------------ */

enum { LARGE = 300 << 10 };

static void prepare_value_put(struct rig *r, struct pl_operation *op, char *json, int number, size_t bytes)
{
    int len = sprintf(json, "{\"P\":\"%d\",\"V\":\"", number);

    memset(json + len, 'x', bytes);
    strcpy(json + len + bytes, "\"}");
    prepare_put(r, op, json);
}

static void prepare_large_put(struct rig *r, struct pl_operation *op, char *json, int number)
{
    prepare_value_put(r, op, json, number, LARGE);
}

/* Making it here would stop this node's signs of life, which the others wait for. */
static void a_write_waits_until_there_is_a_segment_for_it(void)
{
    enum { WRITES = 20, VALUE_BYTES = 25 << 10 };
    struct pl_operation ops[WRITES];
    char *json = malloc(VALUE_BYTES + 100);
    struct rig r;

    begin_one_of_three(&r);
    elect(&r);
    create_things(&r);
    for (int i = 0; i < WRITES; i++) {
        prepare_value_put(&r, &ops[i], json, i, VALUE_BYTES);
        pl_shard_submit(r.shard, &ops[i]);
    }
    run_until_idle(&r);
    CHECK(pl_shard_has_waiting(r.shard) && pl_shard_stats(r.shard).writes < WRITES);
    CHECK(pl_shard_wants_prepare(r.shard) && pl_shard_run_prepare(r.shard, &r.why) == 0);
    run_until_idle(&r);
    CHECK(pl_shard_stats(r.shard).writes >= WRITES);
    free(json);
    end(&r);
    for (int i = 0; i < WRITES; i++)
        pl_operation_deinit(&ops[i]);
}

/* So that a heartbeat never waits for long behind one. */
static void a_member_that_lags_gets_entries_in_messages_of_1_mib(void)
{
    enum { WRITES = 40 };
    struct pl_operation ops[WRITES];
    char *json = malloc(LARGE + 100);
    struct pl_consensus_message lost = { .kind = PL_CONSENSUS_APPEND_REPLY },
                                got = { .kind = PL_CONSENSUS_APPEND_REPLY, .granted = true };
    struct pl_group_message *told;
    struct rig r;

    begin_one_of_three(&r);
    elect(&r);
    create_things(&r);
    lost.last = pl_shard_stats(r.shard).applied_entry;
    lost.index = lost.last + 1;
    lost.entry_term = lost.term = pl_lead_term(pl_shard_lead(r.shard));
    for (int i = 0; i < WRITES; i++) {
        if (pl_shard_wants_prepare(r.shard))
            CHECK(pl_shard_run_prepare(r.shard, &r.why) == 0);
        prepare_large_put(&r, &ops[i], json, i);
        pl_shard_submit(r.shard, &ops[i]);
        run_until_idle(&r);
    }
    pl_group_message_free(sent(&r, PL_CONSENSUS_APPEND));
    say(&r, 2, lost, pl_str(""));
    CHECK(follow(&r));
    told = sent(&r, PL_CONSENSUS_APPEND);
    CHECK(told != NULL && told->consensus.last == lost.last + 3);
    CHECK_MSG(told->entries.len <= 1 << 20, "%zu bytes", told->entries.len);
    got.term = lost.term;
    got.index = got.stored = told->consensus.last;
    pl_group_message_free(told);
    /* The next message goes on where this one ended, not where consensus would have liked it to end. */
    say(&r, 2, got, pl_str(""));
    told = sent(&r, PL_CONSENSUS_APPEND);
    CHECK(told != NULL && told->consensus.index == got.stored && told->consensus.last > got.stored);
    pl_group_message_free(told);
    free(json);
    end(&r);
    for (int i = 0; i < WRITES; i++)
        pl_operation_deinit(&ops[i]);
}

static void checkpoint_and_trim(struct rig *r)
{
    checkpoint(r);
    CHECK(pl_shard_stats(r->shard).journal_start > LARGE);
    while (pl_shard_wants_prepare(r->shard))
        CHECK(pl_shard_run_prepare(r->shard, &r->why) == 0);
}

static void a_vote_outlives_trimming(void)
{
    struct pl_consensus_message vote = { .kind = PL_CONSENSUS_VOTE, .index = 1000 };
    char *json = malloc(LARGE + 100);
    struct pl_group_message *reply;
    struct rig r;

    begin_one_of_three(&r);
    close_rig(&r, false);
    r.options.keep_log_bytes = 1;
    CHECK(json != NULL && open_member(&r, 1) == 0);
    elect(&r);
    create_things(&r);
    for (int i = 0; i < 8; i++) {
        struct pl_operation op;

        prepare_large_put(&r, &op, json, i);
        CHECK(answer_to(&r, &op) == 0);
        pl_operation_deinit(&op);
    }
    for (int i = 0; i < 600 && !pl_shard_wants_checkpoint(r.shard); i++) {
        pass_ms(&r, 10);
        follow(&r);
    }
    checkpoint_and_trim(&r);
    vote.index_term = vote.term = pl_lead_term(pl_shard_lead(r.shard));
    reopen(&r, false);
    pass_ms(&r, 300); /* it answers no vote before */
    pl_group_message_free(sent(&r, PL_CONSENSUS_VOTE_REPLY));
    say(&r, 2, vote, pl_str(""));
    reply = sent(&r, PL_CONSENSUS_VOTE_REPLY);
    CHECK(reply != NULL && !reply->consensus.granted);
    pl_group_message_free(reply);
    free(json);
    end(&r);
}

static void a_journal_may_begin_within_an_entry(void)
{
    char *json = malloc(LARGE + 100);
    struct pl_operation ops[8];
    struct rig r;

    begin_member(&r);
    wait_for_lead(&r);
    CHECK(json != NULL && schema(&r, PL_OP_CREATE, "", things) == 0);
    for (int i = 0; i < 8; i++) {
        prepare_large_put(&r, &ops[i], json, i);
        pl_shard_submit(r.shard, &ops[i]);
    }
    run_until_idle(&r);
    CHECK(drop_finished(&r) == 8);
    pass_ms(&r, 6000);
    checkpoint_and_trim(&r);
    for (int i = 0; i < 8; i++)
        pl_operation_deinit(&ops[i]);
    reopen(&r, false);
    wait_for_lead(&r);
    put(&r, "{\"P\":\"a\",\"V\":1}");
    reopen(&r, false);
    wait_for_lead(&r);
    check_agreement(&r, 9);
    free(json);
    end(&r);
}

static void kill_after_large_puts(struct rig *r)
{
    char *json = malloc(LARGE + 100);
    struct pl_operation op;

    begin_member(r);
    wait_for_lead(r);
    CHECK(json != NULL && schema(r, PL_OP_CREATE, "", things) == 0);
    for (int i = 0; i < 8; i++) {
        prepare_large_put(r, &op, json, i);
        CHECK(answer_to(r, &op) == 0);
        pl_operation_deinit(&op);
    }
    close_rig(r, false);
    free(json);
}

/* Memory must not have to hold a log that grew while this node was behind. */
static void a_long_log_is_applied_with_checkpoints_in_between(void)
{
    struct rig r;

    kill_after_large_puts(&r);
    r.options.checkpoint_journal_bytes = LARGE;
    CHECK(open_member(&r, 1) == 0);
    CHECK(pl_shard_stats(r.shard).applied_entry == 3);
    for (int i = 0; i < 100 && !pl_shard_stats(r.shard).leads; i++) {
        pass_ms(&r, 10);
        if (pl_shard_wants_checkpoint(r.shard))
            checkpoint(&r);
        run_until_idle(&r);
    }
    CHECK(pl_shard_stats(r.shard).checkpoints >= 3);
    check_agreement(&r, 8);
    end(&r);
}

static void what_a_start_has_replayed_gets_a_checkpoint_at_once(void)
{
    struct rig r;

    kill_after_large_puts(&r);
    CHECK(open_member(&r, 1) == 0);
    pass_ms(&r, 10);
    CHECK(pl_shard_wants_checkpoint(r.shard));
    checkpoint(&r);
    end(&r);
}

static void ignore_round(struct pl_shard *shard, struct pl_shard_barrier *barrier, int rc)
{
    (void)shard;
    (void)barrier;
    (void)rc;
}

/* Returns the result of a long block whose rounds are so far apart. */
static int block_in_rounds(struct rig *r, int rounds, int round_ms)
{
    struct pl_shard_barrier barrier = { .ready = ignore_round, .is_long = true };

    CHECK(pl_shard_block(r->shard, &barrier) == 0);
    for (int round = 0; round < rounds && (round == 0 || pl_shard_catch_up(&barrier) == 0); round++)
        for (int ms = 0; ms < round_ms; ms += 50) {
            pass_ms(r, 50);
            run_until_idle(r);
        }
    return pl_shard_unblock(r->shard, &barrier);
}

static void a_long_barrier_lasts_while_it_makes_progress(void)
{
    struct rig r;

    begin_member(&r);
    wait_for_lead(&r);
    CHECK(block_in_rounds(&r, 2, PL_BARRIER_LONG_MS - 500) == 0);
    CHECK(block_in_rounds(&r, 1, PL_BARRIER_LONG_MS + 500) == PL_ECLOSED);
    CHECK(block_in_rounds(&r, PL_BARRIER_MS_MAX / 1000 + 1, 1000) == PL_ECLOSED);
    end(&r);
}

int main(void)
{
    RUN(a_long_barrier_lasts_while_it_makes_progress);
    RUN(writes_wait_until_the_only_member_leads);
    RUN(what_was_acknowledged_outlives_a_kill_and_a_clean_end);
    RUN(the_next_leader_goes_on_with_a_backfill_where_it_stopped);
    RUN(a_one_node_database_founds_a_cluster_and_is_closed_to_older_versions);
    RUN(founders_are_different_nodes);
    RUN(a_member_syncs_always);
    RUN(a_journal_that_ends_within_an_entry_goes_on_before_it);
    RUN(a_directory_whose_records_contradict_each_other_does_not_start);
    RUN(a_member_that_has_less_than_it_answered_for_does_not_start);
    RUN(a_node_cannot_have_two_votes);
    RUN(a_write_waits_for_a_majority);
    RUN(a_write_whose_entry_was_cut_may_still_happen);
    RUN(only_the_leader_does_what_nobody_asks_for);
    RUN(small_writes_gather_until_a_crowded_entry_is_applied);
    RUN(a_write_whose_place_another_entry_has_taken_did_not_happen);
    RUN(a_follower_is_not_current_until_its_new_leader_has_committed);
    RUN(a_deposed_leader_does_not_make_a_started_follower_current);
    RUN(after_three_seconds_without_news_a_write_may_have_happened);
    RUN(modules_that_the_next_leader_has_cut_off_are_not_led_with);
    RUN(modules_that_are_refused_or_the_same_leave_nothing_behind);
    RUN(who_cannot_load_the_modules_stands_late_and_tries_again);
    RUN(a_catalog_without_modules_takes_only_those_of_its_tables);
    RUN(an_expiry_that_the_next_leader_has_cut_off_is_made_again);
    RUN(a_write_waits_until_there_is_a_segment_for_it);
    RUN(a_member_that_lags_gets_entries_in_messages_of_1_mib);
    RUN(a_vote_outlives_trimming);
    RUN(a_journal_may_begin_within_an_entry);
    RUN(a_long_log_is_applied_with_checkpoints_in_between);
    RUN(what_a_start_has_replayed_gets_a_checkpoint_at_once);
    return test_summary();
}
