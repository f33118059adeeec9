/* SPDX-License-Identifier: MIT */
/* Copying a state to another node. The simulator of shards does it through disasters. */
#include "copy_rig.h"

#include "engine/shard/heads.h"
#include "fresh_store.h"

enum { ITEMS = 200, TURNS = 1000 };

/* ---- messages --------------------------------------------------------------------------------------- */

/* A restarted node may get the answer to a request of its earlier run. */
static void a_node_takes_no_part_of_a_copy_before_it_is_admitted(void)
{
    static atomic_bool is_admitted = true;
    struct pl_buf answer = { 0 };
    struct pair pair;

    begin_pair(&pair, 5);
    pair.newcomer.options.is_admitted = &is_admitted;
    open_newcomer(&pair);
    add_newcomer(&pair);
    for (int i = 0; i < 10 && answer.len == 0; i++) {
        turn_node(&pair.leader);
        turn_node(&pair.newcomer);
        carry_messages(&pair, &pair.leader, &pair.newcomer);
        answer_request(&pair, &answer);
    }
    for (int admits = 0; admits < 2; admits++) {
        atomic_store(&is_admitted, admits);
        CHECK(pl_shard_take_copy(pair.newcomer.shard, 1, pl_buf_view(&answer), NULL) == 0);
        CHECK((pl_shard_stats(pair.newcomer.shard).last_entry > 0) == admits);
    }
    pl_buf_deinit(&answer);
    end_pair(&pair);
}

static void bytes_that_are_no_part_of_a_copy_are_refused(void)
{
    struct pl_buf answer = { 0 };
    struct pair pair;

    begin_pair(&pair, 5);
    open_newcomer(&pair);
    add_newcomer(&pair);
    for (int i = 0; i < 10 && answer.len == 0; i++) {
        turn_node(&pair.leader);
        turn_node(&pair.newcomer);
        carry_messages(&pair, &pair.leader, &pair.newcomer);
        answer_request(&pair, &answer);
    }
    CHECK(answer.len > 0);
    for (size_t len = 0; len < answer.len; len++) {
        struct pl_bytes cut = pl_bytes(answer.data, len);
        struct pl_buf read = { 0 };

        CHECK(pl_shard_take_copy(pair.newcomer.shard, 1, cut, &pair.newcomer.why) == PL_EINVALID ||
              !is_whole(&pair));
        CHECK(pl_shard_read_copy(pair.copied, &(struct pl_shard_stats){ .whole = true, .applied_entry = 1 },
                                 cut, &read) == PL_EINVALID ||
              len >= 8);
        pl_buf_deinit(&read);
    }
    pl_put_le32(answer.data + 4, 8);
    CHECK(pl_shard_take_copy(pair.newcomer.shard, 1, pl_buf_view(&answer), &pair.newcomer.why) ==
          PL_EINVALID);
    CHECK_MSG(strstr(pair.newcomer.why.text, "node 1 has 8 partitions, and this one has 4") != NULL, "%s",
              pair.newcomer.why.text);
    catch_up(&pair, TURNS);
    pl_buf_deinit(&answer);
    end_pair(&pair);
}

/* ---- pages ------------------------------------------------------------------------------------------ */

static struct pl_bytes key_of(char text[8], int i)
{
    snprintf(text, 8, "a%06d", i);
    return pl_str(text);
}

static void a_page_leaves_nothing_else_in_its_place(void)
{
    enum { OLD = 50000 };
    struct pl_state_transfer copy = { .under_way = true, .has_heads = true };
    struct pl_state_transfer_answer page = { .kind = PL_STATE_TRANSFER_PAGE, .index = 7 };
    struct pl_store *store = fresh_store("pages", (struct pl_store_options){ 0 });
    struct pl_buf records = { 0 };
    struct pl_snapshot *snapshot;
    struct pl_bytes key, value;
    struct pl_state *state;
    char text[8];
    int pages = 0, left = 0;

    CHECK(pl_state_new(store, 0, 1, &state) == 0 && pl_snapshot_open(state, &snapshot) == 0);
    for (int i = 0; i < OLD; i++)
        CHECK(pl_state_set(state, key_of(text, i), pl_str("old"), false) == 0);
    CHECK(pl_state_set(state, pl_bytes("\0\0\3", 3), pl_str("own"), false) == 0);
    pl_state_transfer_add_record(&records, key_of(text, 3), pl_str("new"));
    pl_state_transfer_add_record(&records, pl_str("b"), pl_str("new"));
    for (; !copy.has_pages && pages < 10; pages++) {
        page.records = copy.after.len == 0 ? pl_buf_view(&records) : pl_bytes(NULL, 0);
        page.last = copy.after.len != 0;
        if (copy.after.len > 0 && pl_bytes_compare(pl_buf_view(&copy.after), pl_str("b")) < 0) {
            pl_buf_clear(&records);
            pl_state_transfer_add_record(&records, pl_str("b"), pl_str("new"));
            page.records = pl_buf_view(&records);
        }
        CHECK(pl_state_transfer_is_page(&copy, &page, pl_heads_is_in));
        CHECK(pl_state_transfer_put_page(&copy, state, snapshot, &page, pl_heads_is_in) == 0);
    }
    CHECK_MSG(pages > 2 && copy.has_pages && copy.whole_at == 7, "%d pages", pages);
    CHECK(pl_snapshot_renew(snapshot) == 0);
    for (int rc = pl_snapshot_seek(snapshot, pl_str(""), &key, &value); rc == 0;
         rc = pl_snapshot_next(snapshot, &key, &value), left++)
        CHECK(pl_bytes_equal(value, pl_str(key.len == 3 ? "own" : "new")));
    CHECK_MSG(left == 3, "%d are left", left);
    pl_snapshot_close(snapshot);
    pl_state_free(state);
    pl_store_close(store);
    pl_buf_deinit(&records);
    pl_buf_deinit(&copy.after);
}

/* ---- whole copies ----------------------------------------------------------------------------------- */

static void a_newcomer_gets_everything_while_writes_go_on(void)
{
    struct pair pair;
    int items = ITEMS;

    begin_pair(&pair, items);
    open_newcomer(&pair);
    add_newcomer(&pair);
    while (!is_whole(&pair) && items < 2 * ITEMS) {
        turn_pair(&pair);
        CHECK(is_whole(&pair) || pl_tables_find(pair.newcomer.tables, pl_str("Things")) == NULL);
        put_items(&pair.leader, items, items + 1, 300);
        items++;
    }
    catch_up(&pair, TURNS);
    CHECK_MSG(pair.answers > 20, "%llu answers", (unsigned long long)pair.answers);
    check_agreement(&pair.leader, (uint64_t)items);
    check_agreement(&pair.newcomer, (uint64_t)items);
    end_pair(&pair);
}

static void a_copy_goes_on_where_it_was_after_a_restart(void)
{
    struct pair pair;
    uint64_t answers;

    begin_pair(&pair, ITEMS);
    open_newcomer(&pair);
    add_newcomer(&pair);
    for (int i = 0; i < TURNS && pl_shard_stats(pair.newcomer.shard).copied_percent < 50; i++)
        turn_pair(&pair);
    stop_node(&pair.newcomer, true); /* with a checkpoint */
    open_newcomer(&pair);
    CHECK(!is_whole(&pair) && pl_shard_stats(pair.newcomer.shard).copied_percent >= 50);
    answers = pair.answers;
    catch_up(&pair, TURNS);
    CHECK_MSG(pair.answers < 2 * answers, "%llu answers, and then %llu", (unsigned long long)answers,
              (unsigned long long)pair.answers);
    check_agreement(&pair.newcomer, ITEMS);
    end_pair(&pair);
}

static void a_newcomer_that_is_killed_keeps_most_pages(void)
{
    struct pair pair;

    begin_pair(&pair, ITEMS);
    pair.newcomer.options.copy_bytes_per_second = 20000;
    open_newcomer(&pair);
    add_newcomer(&pair);
    for (int i = 0; i < TURNS && pl_shard_stats(pair.newcomer.shard).copied_percent < 75; i++)
        turn_pair(&pair);
    stop_node(&pair.newcomer, false);
    open_newcomer(&pair);
    CHECK(!is_whole(&pair) && pl_shard_stats(pair.newcomer.shard).copied_percent >= 50);
    catch_up(&pair, TURNS);
    check_agreement(&pair.newcomer, ITEMS);
    end_pair(&pair);
}

static bool votes_for(struct pair *pair, struct pl_consensus_message vote)
{
    bool granted = false;

    pass_ms(&pair->newcomer, 400); /* nobody leads */
    say(&pair->newcomer, 3, vote, pl_str(""));
    for (struct pl_group_message *message = pl_shard_take_messages(pair->newcomer.shard), *next;
         message != NULL; message = next) {
        next = message->next;
        granted =
            granted || (message->consensus.kind == PL_CONSENSUS_VOTE_REPLY && message->consensus.granted);
        pl_group_message_free(message);
    }
    return granted;
}

/* Entries that came meanwhile did not count, so who lacks them may lead: perhaps nobody else is left to copy from. */
static void a_copy_that_was_interrupted_keeps_nobody_from_leading(void)
{
    for (int clean = 0; clean <= 1; clean++) {
        struct pl_consensus_message vote = { .kind = PL_CONSENSUS_VOTE, .term = 9 };
        struct pl_operation op;
        struct pair pair;

        begin_pair(&pair, ITEMS);
        open_newcomer(&pair);
        add_newcomer(&pair);
        for (int i = 0; i < TURNS && pl_shard_stats(pair.newcomer.shard).copied_percent < 50; i++)
            turn_pair(&pair);
        vote.index = pl_shard_stats(pair.newcomer.shard).applied_entry;
        vote.index_term = pl_lead_term(pl_shard_lead(pair.leader.shard));
        prepare_put(&pair.leader, &op, "{\"P\":\"late\"}");
        pl_shard_submit(pair.leader.shard, &op);
        pl_shard_turn(pair.leader.shard);
        carry_messages(&pair, &pair.leader, &pair.newcomer); /* and the leader has not stored it yet */
        turn_node(&pair.newcomer);
        stop_node(&pair.newcomer, clean == 1);
        open_newcomer(&pair);
        CHECK(!is_whole(&pair) && votes_for(&pair, vote));
        end_pair(&pair);
        pl_operation_deinit(&op);
    }
}

/* The test is the leader, node 2. Nothing is in its state but entries that change nothing. */
static void answer_copy(struct rig *r, struct pl_state_transfer_answer answer)
{
    struct pl_buf request = { 0 }, bytes = { 0 };
    struct pl_state_transfer_request asked;

    pass_ms(r, 1000);
    CHECK(pl_shard_ask_copy(r->shard, &request) == 2);
    CHECK(pl_state_transfer_read_request(pl_buf_view(&request), &asked) && asked.kind == answer.kind);
    answer.partition_count = 4;
    answer.term = answer.index_term = 5;
    pl_state_transfer_write_answer(&bytes, &answer);
    CHECK_MSG(pl_shard_take_copy(r->shard, 2, pl_buf_view(&bytes), &r->why) == 0, "%s", r->why.text);
    run_until_idle(r);
    pl_buf_deinit(&request);
    pl_buf_deinit(&bytes);
}

/* Its leader is gone, and the next one does not know yet how far the log was committed. */
static void a_copy_ends_though_nobody_tells_that_its_newest_entry_is_committed(void)
{
    const struct pl_members members = { .voters = { 1, 2, 3 }, .voter_count = 3 };
    struct pl_consensus_message append = { .kind = PL_CONSENSUS_APPEND,
                                           .term = 5,
                                           .index = 2,
                                           .index_term = 5,
                                           .last = 2,
                                           .entry_term = 5,
                                           .commit = 2 };
    uint8_t front[PL_MEMBERS_BYTES_MAX];
    struct pl_buf entry = { 0 };
    struct rig r;

    start(&r);
    close_rig(&r, false);
    scratch_remove(r.path);
    r.options.joins = true;
    CHECK_MSG(open_member(&r, 1) == 0, "%s", r.why.text);
    say(&r, 2, append, pl_str(""));
    answer_copy(&r, (struct pl_state_transfer_answer){
                        .kind = PL_STATE_TRANSFER_HEADS,
                        .index = 2,
                        .front = pl_bytes(front, pl_members_encode(&members, front)) });
    answer_copy(
        &r, (struct pl_state_transfer_answer){ .kind = PL_STATE_TRANSFER_PAGE, .index = 4, .last = true });
    CHECK(!pl_shard_stats(r.shard).whole);
    append.term = 6;
    for (append.last = 3; append.last <= 4; append.last++) {
        say(&r, 3, append, nothing_at(&entry, append.last, 5));
        append.index = append.last;
    }
    CHECK(pl_shard_stats(r.shard).whole && pl_shard_stats(r.shard).applied_entry == 4);
    pl_buf_deinit(&entry);
    end(&r);
}

static void a_copy_takes_no_more_than_its_rate(void)
{
    struct pair pair;
    uint64_t begin_ns;

    begin_pair(&pair, ITEMS);
    pair.newcomer.options.copy_bytes_per_second = 20000;
    open_newcomer(&pair);
    add_newcomer(&pair);
    pair.is_idle = true; /* a rate that was given may protect a link */
    begin_ns = pair.newcomer.now_ns;
    catch_up(&pair, 100 * TURNS);
    CHECK((pair.newcomer.now_ns - begin_ns) / 1000 >=
          (pair.answer_bytes - 2000) * 1000000 / 20000 / 1000 * 1000);
    end_pair(&pair);
}

/* The newcomer's clock stands still after its first answer, so only the pace can keep it from asking. */
static uint64_t bytes_copied_in_no_time(bool is_idle)
{
    struct pair pair;
    uint64_t before;

    begin_pair(&pair, 0);
    put_items(&pair.leader, 0, 3000, 4000);
    pair.newcomer.options.copy_page_bytes = 1 << 20;
    open_newcomer(&pair);
    add_newcomer(&pair);
    pair.is_idle = is_idle;
    for (int i = 0; i < TURNS && pair.answers == 0; i++)
        turn_pair(&pair);
    do {
        uint64_t now_ns = pair.newcomer.now_ns;

        before = pair.answer_bytes;
        for (int i = 0; i < 10; i++) {
            turn_pair(&pair);
            pair.newcomer.now_ns = now_ns;
        }
    } while (pair.answer_bytes > before);
    end_pair(&pair);
    return before;
}

static void the_default_pace_applies_only_while_the_source_has_clients(void)
{
    CHECK(bytes_copied_in_no_time(true) > 3000 * 4000);
    CHECK(bytes_copied_in_no_time(false) < 3000 * 3000);
}

struct asked {
    struct pl_shard_checkpoint_hook hook;
    int rc; /* 1: no answer yet */
};

static void look(struct pl_shard *shard, struct pl_shard_checkpoint_hook *hook)
{
    (void)shard;
    (void)hook;
}

static void answer_look(struct pl_shard *shard, struct pl_shard_checkpoint_hook *hook, int rc)
{
    (void)shard;
    pl_container_of(hook, struct asked, hook)->rc = rc;
}

static void ask_to_look(struct rig *r, struct asked *asked)
{
    *asked = (struct asked){ .hook = { .frozen = look, .flushed = answer_look }, .rc = 1 };
    pl_shard_on_checkpoint(r->shard, &asked->hook);
}

/* It was away for longer than the others keep of their log. Meanwhile items were deleted. */
static void a_member_that_lags_too_far_is_copied_anew(void)
{
    struct pl_buf heads = { 0 };
    struct asked early, late;
    struct pair pair;

    begin_pair(&pair, ITEMS);
    pl_snapshot_close(pair.copied);
    pair.leader.options.keep_log_bytes = 1;
    pair.newcomer.options.checkpoint_interval_ms = 50;
    pair.leader.options.recovery.journal.segment_bytes = 64 << 10;
    reopen(&pair.leader, true);
    CHECK(pl_snapshot_open(pl_shard_state(pair.leader.shard), &pair.copied) == 0);
    wait_for_lead(&pair.leader);
    open_newcomer(&pair);
    add_newcomer(&pair);
    catch_up(&pair, TURNS);
    pair.cut = true;
    for (int i = 0; i < 5; i++) {
        put_items(&pair.leader, ITEMS, 2 * ITEMS, 3000);
        pair.leader.now_ns += UINT64_C(6000000000); /* a checkpoint is due */
        for (int j = 0; j < 10; j++)
            turn_pair(&pair);
    }
    for (int i = 0; i < ITEMS; i += 2) {
        char json[32];

        snprintf(json, sizeof json, "{\"P\":\"%d\"}", i);
        erase(&pair.leader, json);
    }
    CHECK(is_whole(&pair) && pl_tables_find(pair.newcomer.tables, pl_str("Things")) != NULL);
    pair.cut = false;
    for (int i = 0; i < TURNS && heads.len == 0; i++) {
        turn_node(&pair.leader);
        turn_node(&pair.newcomer);
        carry_messages(&pair, &pair.leader, &pair.newcomer);
        carry_messages(&pair, &pair.newcomer, &pair.leader);
        answer_request(&pair, &heads);
    }
    CHECK(is_whole(&pair));
    pl_state_hold(pl_shard_state(pair.newcomer.shard)); /* as when memory is short within a batch */
    ask_to_look(&pair.newcomer, &early);
    CHECK(pl_shard_take_copy(pair.newcomer.shard, 1, pl_buf_view(&heads), &pair.newcomer.why) == 0);
    ask_to_look(&pair.newcomer, &late);
    CHECK(early.rc == PL_ENOTLEADER && late.rc == PL_ENOTLEADER);
    take_tables(&pair.newcomer);
    CHECK(!is_whole(&pair) && pl_tables_find(pair.newcomer.tables, pl_str("Things")) == NULL);
    CHECK(pl_sequences_are_suspended(pl_shard_sequences(pair.newcomer.shard)));
    catch_up(&pair, 10 * TURNS);
    check_agreement(&pair.newcomer, ITEMS + ITEMS / 2);
    turn_pair(&pair);
    CHECK(!pl_sequences_are_suspended(pl_shard_sequences(pair.newcomer.shard)) &&
          pl_shard_take_streamed(pair.newcomer.shard));
    end_pair(&pair);
    pl_buf_deinit(&heads);
}

/* A page is stamped later than it is read, so the stamp does not show that it lacks a write. */
static void a_page_that_is_older_than_the_heads_is_not_taken(void)
{
    struct pl_state_transfer_request first = { .kind = PL_STATE_TRANSFER_PAGE, .bytes = 1 << 20 };
    struct pl_buf request = { 0 }, page = { 0 }, heads = { 0 };
    struct pl_shard_stats before;
    struct pair pair;

    begin_pair(&pair, 1);
    before = pl_shard_stats(pair.leader.shard);
    pl_state_transfer_write_request(&request, &first);
    CHECK(pl_shard_read_copy(pair.copied, &before, pl_buf_view(&request), &page) == 0);
    put_items(&pair.leader, 1, 2, 10);
    open_newcomer(&pair);
    add_newcomer(&pair);
    for (int i = 0; i < TURNS && heads.len == 0; i++) {
        turn_node(&pair.leader);
        turn_node(&pair.newcomer);
        carry_messages(&pair, &pair.leader, &pair.newcomer);
        carry_messages(&pair, &pair.newcomer, &pair.leader);
        answer_request(&pair, &heads);
    }
    CHECK(pl_shard_take_copy(pair.newcomer.shard, 1, pl_buf_view(&heads), NULL) == 0);
    CHECK(pl_shard_complete_copy(pair.leader.shard, &page) == 0);
    CHECK(pl_shard_take_copy(pair.newcomer.shard, 1, pl_buf_view(&page), NULL) == 0);
    catch_up(&pair, TURNS);
    check_agreement(&pair.newcomer, 2);
    end_pair(&pair);
    pl_buf_deinit(&request);
    pl_buf_deinit(&page);
    pl_buf_deinit(&heads);
}

static void a_directory_with_data_is_not_taken_for_a_newcomers(void)
{
    struct rig r;

    start(&r);
    CHECK(schema(&r, PL_OP_CREATE, "", things) == 0);
    close_rig(&r, true);
    r.options.joins = true;
    CHECK(open_member(&r, 2) == PL_ECONFIG);
    CHECK_MSG(strstr(r.why.text, "holds data of its own") != NULL, "%s", r.why.text);
    scratch_remove(r.path);
}

int main(void)
{
    RUN(a_node_takes_no_part_of_a_copy_before_it_is_admitted);
    RUN(bytes_that_are_no_part_of_a_copy_are_refused);
    RUN(a_page_leaves_nothing_else_in_its_place);
    RUN(a_newcomer_gets_everything_while_writes_go_on);
    RUN(a_copy_goes_on_where_it_was_after_a_restart);
    RUN(a_newcomer_that_is_killed_keeps_most_pages);
    RUN(a_copy_that_was_interrupted_keeps_nobody_from_leading);
    RUN(a_copy_ends_though_nobody_tells_that_its_newest_entry_is_committed);
    RUN(a_copy_takes_no_more_than_its_rate);
    RUN(the_default_pace_applies_only_while_the_source_has_clients);
    RUN(a_member_that_lags_too_far_is_copied_anew);
    RUN(a_page_that_is_older_than_the_heads_is_not_taken);
    RUN(a_directory_with_data_is_not_taken_for_a_newcomers);
    return test_summary();
}
