/* SPDX-License-Identifier: MIT */
/* The engine's part of global tables: the test carries pages between two shards by hand. */
#include "engine/records/version.h"

#include "engine/execute/prepare_transaction.h"
#include "engine/execute/region_read.h"
#include "engine/records/change.h"
#include "engine/shard/internal.h"
#include "model/wire.h"

#include "failing_allocation.h"
#include "shard_rig.h"

enum { US = 10, EU = 20, PARTITIONS = 4, ROUND_MS = 60000, BEGIN_MS = 1000000000 };

#define THINGS(more)                                                                                         \
    "{\"table\":\"Things\",\"partition_key\":\"P:S\",\"sort_key\":\"K:S\",\"ttl\":\"T\","                    \
    "\"stream\":\"new_and_old_images\"" more "}"
#define KEY        "{\"P\":\"p\",\"K\":\"k\"}"
#define ITEM(more) "{\"P\":\"p\",\"K\":\"k\"," more "}"

static struct rig us, eu;
static struct pl_operation asked, pulled; /* they hold the last results */

static struct pl_table *things(const struct rig *r)
{
    return pl_tables_find(r->tables, pl_str("Things"));
}

static uint64_t own(const struct rig *r)
{
    return r == &us ? US : EU;
}

static struct rig *other(const struct rig *r)
{
    return r == &us ? &eu : &us;
}

/* ---- requests ----------------------------------------------------------------------------------------- */

static int read_region(struct rig *r, struct pl_operation *op)
{
    struct pl_region_source source = { NULL, r->tables, pl_shard_sequences(r->shard),
                                       pl_shard_counters(r->shard) };
    int rc = pl_snapshot_open(pl_shard_state(r->shard), &source.snapshot);

    if (rc == 0)
        rc = pl_snapshot_renew(source.snapshot);
    if (rc == 0)
        rc = pl_region_read(&source, op);
    pl_snapshot_close(source.snapshot);
    return rc;
}

static int submit(struct rig *r, struct pl_operation *op)
{
    pl_shard_submit(r->shard, op);
    run_until_idle(r);
    CHECK(pl_shard_take(r->shard) == op);
    return op->reply.rc;
}

static int ask_with(struct rig *r, struct pl_operation *op, struct pl_region_request request,
                    struct pl_region_result *out)
{
    int rc;

    request.table = pl_str("Things");
    pl_operation_deinit(op);
    rc = pl_region_request_write(&request, op);
    if (rc == 0 && op->name != PL_OP_REGION_ALTER)
        rc = pl_region_prepare(op, r->tables, PARTITIONS);
    if (rc == 0)
        rc = op->name == PL_OP_REGION_READ ? read_region(r, op) : submit(r, op);
    return rc != 0 || out == NULL ? rc : pl_region_result_read(op, out);
}

static int ask(struct rig *r, struct pl_region_request request, struct pl_region_result *out)
{
    return ask_with(r, &asked, request, out);
}

static int alter(struct rig *r, enum pl_region_kind kind, const struct pl_global *global)
{
    return ask(r,
               (struct pl_region_request){ kind, .table_id = things(r)->id,
                                           .table_version = things(r)->version, .global = global },
               NULL);
}

static struct pl_global global_of(const struct rig *r, enum pl_global_state state)
{
    static const struct pl_incarnation list[] = { { US, { "us", 2 }, PARTITIONS },
                                                  { EU, { "eu", 2 }, PARTITIONS } };

    return (struct pl_global){ state, own(r), US, list, 2 };
}

static void set_state(struct rig *r, enum pl_global_state state)
{
    struct pl_global global = global_of(r, state);

    CHECK(alter(r, PL_REGION_SET, &global) == 0);
}

static struct pl_region_request on_channel(const struct rig *r, enum pl_region_kind kind, uint16_t partition)
{
    return (struct pl_region_request){ kind, .partition = partition, .own = own(r), .other = own(other(r)),
                                       .arc = { partition, PARTITIONS } };
}

/* The APPLY for the next page that `to` pulls. Its rows are in `pulled`. */
static struct pl_region_request fetch(struct rig *to, uint16_t partition, struct pl_region_result *page)
{
    struct pl_region_request pull = on_channel(other(to), PL_REGION_PULL, partition);
    struct pl_region_request apply = on_channel(to, PL_REGION_APPLY, partition);
    struct pl_region_channel channel = { 0 };
    struct pl_region_result status;

    CHECK(ask(to, on_channel(to, PL_REGION_STATUS, partition), &status) == 0);
    pl_region_channel_take(&(struct pl_fields){ status.rows }, &channel);
    pull.after = apply.after = channel.position;
    CHECK(ask_with(other(to), &pulled, pull, page) == 0);
    apply.gc_horizon = status.gc_horizon;
    apply.rows = page->rows;
    apply.to = page->to;
    apply.clock_floor_us = page->clock_floor_us;
    apply.is_caught_up = page->is_caught_up;
    return apply;
}

/* Bring `to` up to date, and acknowledge that. Returns the sums of the results. */
static struct pl_region_result carry_to(struct rig *to)
{
    struct pl_region_result sum = { 0 }, page, applied;

    for (int p = 0; p < PARTITIONS; p += page.is_at_end) {
        struct pl_region_request acknowledge = on_channel(other(to), PL_REGION_ACKNOWLEDGE, (uint16_t)p);

        CHECK_MSG(ask(to, fetch(to, (uint16_t)p, &page), &applied) == 0, "%s",
                  pl_reply_sentence(&asked.reply));
        acknowledge.after = page.to;
        CHECK(ask(other(to), acknowledge, NULL) == 0);
        sum.received += applied.received;
        sum.duplicates += applied.duplicates;
        sum.conflicts += applied.conflicts;
        sum.left_out += applied.left_out;
    }
    return sum;
}

static void exchange(void)
{
    carry_to(&eu);
    carry_to(&us);
    carry_to(&eu);
}

/* ---- what is stored ----------------------------------------------------------------------------------- */

static uint16_t partition_of(const char *key)
{
    struct pl_operation op;
    uint16_t partition;

    CHECK(prepare(&us, &op, PL_OP_GET, key) == 0);
    partition = op.plan.partition;
    pl_operation_deinit(&op);
    return partition;
}

static struct pl_region_digest look_up(struct rig *r, const char *key)
{
    struct pl_region_digest digest;
    struct pl_region_result result;
    struct pl_operation op;

    CHECK(prepare(&us, &op, PL_OP_GET, key) == 0);
    CHECK(ask(r,
              (struct pl_region_request){ PL_REGION_LOOKUP, .partition = op.plan.partition,
                                          .key = op.asked.item },
              &result) == 0);
    pl_operation_deinit(&op);
    CHECK(pl_region_digest_take(&(struct pl_fields){ result.rows }, &digest));
    return digest;
}

/* Both regions have the version that `writer` has written. */
static void check_winner(const char *key, uint64_t writer, bool exists)
{
    struct pl_region_digest here = look_up(&us, key), there = look_up(&eu, key);

    CHECK(here.at.incarnation == writer && (here.hash != 0) == exists);
    CHECK(pl_timestamp_compare(here.at, there.at) == 0 && here.hash == there.hash);
}

static int64_t tombstones(struct rig *r)
{
    return pl_counters_total(pl_shard_counters(r->shard), things(r)->versions_id).items;
}

static int count_records(struct rig *r, enum pl_key_kind kind)
{
    struct pl_snapshot *snapshot;
    struct pl_bytes key, value;
    int count = 0;

    CHECK(pl_snapshot_open(pl_shard_state(r->shard), &snapshot) == 0 && pl_snapshot_renew(snapshot) == 0);
    for (int rc = pl_snapshot_seek(snapshot, pl_bytes("\0", 1), &key, &value); rc == 0;
         rc = pl_snapshot_next(snapshot, &key, &value))
        count += key.data[2] == (char)kind;
    pl_snapshot_close(snapshot);
    return count;
}

/* The records of KEY's partition, such as "insert us, modify eu remote conflict, ". */
static void check_stream(struct rig *r, const char *expected)
{
    struct pl_stream_walk walk = { NULL, things(r)->stream_id, partition_of(KEY) };
    struct pl_stream_record record;
    struct pl_buf text = { 0 };

    CHECK(pl_snapshot_open(pl_shard_state(r->shard), &walk.snapshot) == 0 &&
          pl_snapshot_renew(walk.snapshot) == 0);
    for (int rc = pl_stream_seek(&walk, 1, &record); rc == 0; rc = pl_stream_next(&walk, &record))
        pl_buf_append_format(&text, "%s %.*s%s%s, ", pl_stream_event_name(record.event),
                             (int)record.origin.region.len, record.origin.region.data,
                             record.origin.is_remote ? " remote" : "",
                             record.origin.is_conflict ? " conflict" : "");
    pl_buf_append_byte(&text, 0);
    CHECK_MSG(strcmp(text.data, expected) == 0, "%s", text.data);
    pl_buf_deinit(&text);
    pl_snapshot_close(walk.snapshot);
}

/* ---- the regions -------------------------------------------------------------------------------------- */

static void begin_local(const char *in_us, const char *in_eu)
{
    start(&us);
    start(&eu);
    us.wall_ms = eu.wall_ms = BEGIN_MS;
    CHECK(schema(&us, PL_OP_CREATE, "", in_us) == 0 && schema(&eu, PL_OP_CREATE, "", in_eu) == 0);
}

static void activate(void)
{
    set_state(&us, PL_GLOBAL_ACTIVE);
    set_state(&eu, PL_GLOBAL_ACTIVE);
}

static void begin(void)
{
    begin_local(THINGS(""), THINGS(""));
    activate();
}

static void finish(uint64_t items)
{
    check_agreement(&us, items);
    check_agreement(&eu, items);
    pl_operation_deinit(&asked);
    pl_operation_deinit(&pulled);
    end(&us);
    end(&eu);
}

static void pass_rounds(struct rig *r, int count)
{
    for (int i = 0; i < count; i++) {
        r->wall_ms += ROUND_MS;
        pass_ms(r, ROUND_MS);
        run_until_idle(r);
    }
}

static int write_with(struct rig *r, enum pl_operation_name name, const char *json, const char *update)
{
    struct pl_operation op;
    int rc = prepare(r, &op, name, json);

    if (rc == 0 && update != NULL) {
        op.asked.update_text = pl_str(update);
        CHECK(pl_operation_parse(&op) == 0);
    }
    if (rc == 0 && name != PL_OP_GET)
        rc = submit(r, &op);
    pl_reason_set(&r->why, 0, "%s", pl_reply_sentence(&op.reply));
    pl_operation_deinit(&op);
    return rc;
}

/* Sort keys of 600 bytes that differ only at the end share a record. */
static const char *numbered(int number, bool is_long)
{
    static char json[700];

    snprintf(json, sizeof json, "{\"P\":\"p%d\",\"K\":\"%0*d\"}", is_long ? 0 : number, is_long ? 600 : 1,
             number);
    return json;
}

static void put_many(struct rig *r, int count)
{
    struct pl_operation *ops = calloc((size_t)count, sizeof *ops);

    for (int i = 0; i < count; i++) {
        prepare_put(r, &ops[i], numbered(i, i < 5));
        pl_shard_submit(r->shard, &ops[i]);
    }
    run_until_idle(r);
    CHECK(drop_finished(r) == (uint32_t)count);
    for (int i = 0; i < count; i++)
        pl_operation_deinit(&ops[i]);
    free(ops);
}

/* ---- writes and conflicts ----------------------------------------------------------------------------- */

static void a_write_beats_what_it_has_seen_whatever_the_clock_says(void)
{
    begin();
    eu.wall_ms -= 3600000;
    put(&us, ITEM("\"N\":1"));
    CHECK(carry_to(&eu).received == 1);
    put(&eu, ITEM("\"N\":2"));
    put(&eu, ITEM("\"N\":3"));
    CHECK(carry_to(&us).conflicts == 0);
    check_winner(KEY, EU, true);
    check_stream(&us, "insert us, modify eu remote, ");
    CHECK(carry_to(&eu).duplicates == 0); /* nothing goes back to where it came from */
    finish(1);
}

static void a_conflict_is_reported_where_the_loser_was_written_even_with_equal_items(void)
{
    begin();
    put(&us, ITEM("\"N\":1"));
    put(&eu, ITEM("\"N\":1"));
    CHECK(carry_to(&eu).duplicates == 1);
    CHECK(carry_to(&us).conflicts == 1);
    check_winner(KEY, EU, true);
    check_stream(&us, "insert us, modify eu remote conflict, ");
    check_stream(&eu, "insert eu, ");
    finish(1);
}

static void writes_that_change_nothing_beat_earlier_ones_elsewhere(void)
{
    begin();
    put(&eu, ITEM("\"N\":1"));
    us.wall_ms++;
    erase(&us, KEY);
    exchange();
    check_winner(KEY, US, false);
    put(&us, ITEM("\"N\":2"));
    exchange();
    put(&eu, ITEM("\"N\":3"));
    us.wall_ms++;
    put(&us, ITEM("\"N\":2"));
    exchange();
    check_winner(KEY, US, true);
    check_stream(&us, "insert us, ");
    finish(1);
}

static void an_update_that_creates_nothing_and_a_lost_delete_leave_no_trace(void)
{
    begin();
    CHECK(write_with(&us, PL_OP_UPDATE, KEY, "REMOVE N") == 0);
    CHECK(count_records(&us, PL_KIND_VERSION) == 0);
    erase(&us, KEY);
    put(&eu, KEY);
    CHECK(carry_to(&us).conflicts == 0);
    check_winner(KEY, EU, true);
    finish(1);
}

static void a_transaction_gives_versions_to_its_writes_and_none_to_its_checks(void)
{
    struct pl_operation op;

    begin();
    pl_operation_init(&op, PL_OP_TRANSACT_WRITE);
    op.child_count = 4;
    op.children = pl_arena_alloc(&op.arena, 4 * sizeof *op.children);
    for (int i = 0; i < 4; i++) {
        struct pl_operation *child = &op.children[i];

        pl_operation_init(child, i < 2 ? PL_OP_PUT : i == 2 ? PL_OP_DELETE : PL_OP_CONDITION_CHECK);
        child->asked.table_name = pl_str("Things");
        child->asked.condition_text = pl_str("attribute_not_exists(P)");
        CHECK(pl_json_read_item(pl_str(numbered(i, true)), PL_JSON_PLAIN, &child->arena, &child->bytes,
                                &child->asked.item, NULL) == 0);
    }
    CHECK(pl_prepare_transaction(&op, us.tables, PARTITIONS) == 0 && submit(&us, &op) == 0);
    pl_operation_deinit(&op);
    CHECK(carry_to(&eu).received == 3 && tombstones(&eu) == 1);
    finish(2);
}

static void seen_keeps_the_newest_writers_when_it_is_full(void)
{
    struct pl_global global = global_of(&us, PL_GLOBAL_ACTIVE);
    struct pl_table table = { .global = &global };
    struct pl_arena arena = { 0 };
    struct pl_version_work work = { .table = &table, .arena = &arena };
    struct pl_stored_version stored = { .version.at = { 1, 100 } };

    for (global.own = 99; global.own > 50; global.own--) {
        struct pl_version version = { 0 };

        CHECK(pl_version_make(&work, &stored, 0, &version) == 0);
        stored.version = version;
    }
    CHECK(stored.version.seen.len == PL_SEEN_MAX * PL_SEEN_ENTRY_BYTES);
    CHECK(pl_version_builds_on(&stored.version, (struct pl_timestamp){ 18, 83 }));
    CHECK(!pl_version_builds_on(&stored.version, (struct pl_timestamp){ 19, 83 }));
    CHECK(!pl_version_builds_on(&stored.version, (struct pl_timestamp){ 17, 84 }));
    pl_arena_deinit(&arena);
}

/* ---- expiry and indexes ------------------------------------------------------------------------------- */

static void an_expiry_spares_a_newer_version_and_belongs_to_the_last_writer(void)
{
    begin();
    put(&us, ITEM("\"T\":1000010"));
    exchange();
    put(&us, ITEM("\"T\":1000100"));
    pass_rounds(&eu, 1);
    CHECK(look_up(&eu, KEY).at.is_expired);
    exchange();
    check_winner(KEY, US, true);
    pass_rounds(&eu, 1);
    exchange();
    check_winner(KEY, US, false);
    check_stream(&us, "insert us, modify us, remove us, ");
    finish(0);
}

static void begin_with_trusted_clock_in_us(struct pl_trusted_clock_options options)
{
    static struct pl_trusted_clock trust;

    begin();
    close_rig(&us, false);
    options.source = us.options.clock;
    pl_trusted_clock_init(&trust, &options);
    us.options.trust = &trust;
    open_rig(&us);
}

/* An hour early by the clock of us. */
static void expire_early_in_eu(bool is_replicated)
{
    begin_with_trusted_clock_in_us((struct pl_trusted_clock_options){ 0 });
    put(&eu, ITEM("\"T\":1003600"));
    if (is_replicated)
        exchange();
    eu.wall_ms += 3600 * 1000;
    pass_rounds(&eu, 1);
    CHECK(look_up(&eu, KEY).at.is_expired);
    eu.wall_ms = BEGIN_MS;
}

static void an_item_that_expires_early_before_it_is_replicated_comes_back(void)
{
    expire_early_in_eu(false);
    exchange();
    check_stream(&us, "insert eu remote, ");
    pass_rounds(&us, 1);
    exchange();
    check_winner(KEY, EU + 1, true);
    check_stream(&eu, "insert eu, remove eu, insert  remote, ");
    finish(1);
}

static void an_early_expiry_is_undone_without_a_time_to_live_too(void)
{
    expire_early_in_eu(true);
    CHECK(schema(&us, PL_OP_ALTER, "Things", "{\"ttl\":null}") == 0);
    exchange();
    pass_rounds(&us, 1);
    exchange();
    check_winner(KEY, EU + 1, true);
    finish(1);
}

static void a_revived_item_loses_to_a_write_after_its_expiry(void)
{
    expire_early_in_eu(true);
    exchange();
    put(&eu, ITEM("\"N\":2")); /* in the same millisecond */
    pass_rounds(&us, 1);
    exchange();
    check_winner(KEY, EU, true);
    finish(1);
}

static void a_revived_item_loses_to_a_delete_after_its_tombstone_was_purged(void)
{
    expire_early_in_eu(false);
    exchange();
    pass_rounds(&eu, 3);
    CHECK(tombstones(&eu) == 0);
    eu.wall_ms = BEGIN_MS - 5000;
    CHECK(write_with(&eu, PL_OP_DELETE, KEY, NULL) == 0);
    pass_rounds(&us, 1);
    carry_to(&us);
    exchange();
    check_winner(KEY, EU, false);
    finish(0);
}

static void a_region_without_the_time_to_live_sends_no_due_item_back(void)
{
    begin_with_trusted_clock_in_us((struct pl_trusted_clock_options){ 0 });
    CHECK(schema(&us, PL_OP_ALTER, "Things", "{\"ttl\":null}") == 0);
    put(&eu, ITEM("\"T\":1000001"));
    exchange();
    pass_rounds(&eu, 1);
    exchange();
    check_winner(KEY, EU, false);
    finish(0);
}

static void nothing_expires_before_the_clocks_are_compared(void)
{
    begin_with_trusted_clock_in_us((struct pl_trusted_clock_options){
        .settle_ms = PL_CLOCK_SETTLE_MS, .has_witness[PL_WITNESS_REGIONS] = true });
    put(&us, ITEM("\"T\":1000010"));
    pass_rounds(&us, 1);
    check_agreement(&us, 1);
    pl_trusted_clock_compare(us.options.trust, PL_WITNESS_REGIONS, PL_COMPARISON_AGREES, us.wall_ms);
    pass_rounds(&us, 1);
    finish(0);
}

static void expiry_pauses_while_the_clocks_differ(void)
{
    struct pl_global global = global_of(&us, PL_GLOBAL_ACTIVE);

    begin();
    global.pauses_expiry = true;
    CHECK(alter(&us, PL_REGION_SET, &global) == 0);
    put(&us, ITEM("\"T\":1000010"));
    pass_rounds(&us, 1);
    check_agreement(&us, 1);
    set_state(&us, PL_GLOBAL_ACTIVE);
    pass_rounds(&us, 1);
    finish(0);
}

static void an_index_that_cannot_take_a_received_item_loses_its_entry(void)
{
    begin_local(THINGS(""),
                THINGS(",\"indexes\":{\"ByN\":{\"partition_key\":\"N:N\"},\"Near\":{\"sort_key\":\"N:N\"}}"));
    activate();
    put(&us, ITEM("\"N\":1"));
    CHECK(carry_to(&eu).left_out == 0 && count_records(&eu, PL_KIND_GLOBAL_INDEX) == 1);
    put(&us, ITEM("\"N\":\"text\""));
    CHECK(carry_to(&eu).left_out == 2 && count_records(&eu, PL_KIND_GLOBAL_INDEX) == 0);
    check_winner(KEY, US, true);
    finish(1);
}

/* ---- pages -------------------------------------------------------------------------------------------- */

/* The shards have no module, so a write that asks its before_write is refused. */
static void a_received_write_skips_before_write(void)
{
    begin();
    things(&eu)->has_before_write = true;
    CHECK(write_with(&eu, PL_OP_PUT, KEY, NULL) == PL_ESCRIPT);
    put(&us, KEY);
    CHECK(carry_to(&eu).received == 1);
    things(&eu)->has_before_write = false;
    finish(1);
}

static uint32_t scan_all(struct rig *r, struct pl_buf *digests)
{
    struct pl_region_result page = { 0 };
    struct pl_buf start = { 0 };
    uint32_t count = 0;

    for (int p = 0; p < PARTITIONS; p += page.next.len == 0) {
        pl_buf_clear(&start);
        pl_buf_append_bytes(&start, page.next);
        CHECK(ask(r,
                  (struct pl_region_request){ PL_REGION_SCAN, .partition = (uint16_t)p,
                                              .start = pl_buf_view(&start) },
                  &page) == 0);
        pl_buf_append_bytes(digests, page.rows);
        count += page.row_count;
    }
    pl_buf_deinit(&start);
    return count;
}

static void old_items_are_listed_and_copied_and_both_regions_scan_alike(void)
{
    enum { ITEMS = 9000 };
    struct pl_buf here = { 0 }, there = { 0 };
    struct pl_region_digest digest;
    struct pl_bytes previous = { 0 };

    begin_local(THINGS(""), THINGS(""));
    put_many(&us, ITEMS);
    activate();
    CHECK(!things(&us)->versions_filling && look_up(&us, numbered(7, false)).at.time_us == 1);
    close_rig(&us, false);
    open_rig(&us);
    put(&us, numbered(3, true));
    CHECK(carry_to(&eu).received == ITEMS);
    CHECK(scan_all(&us, &here) == ITEMS && scan_all(&eu, &there) == ITEMS);
    CHECK(pl_bytes_equal(pl_buf_view(&here), pl_buf_view(&there)));
    for (struct pl_fields in = { pl_buf_view(&here) }; pl_region_digest_take(&in, &digest);
         previous = digest.order)
        CHECK(pl_bytes_compare(previous, digest.order) < 0);
    pl_buf_deinit(&here);
    pl_buf_deinit(&there);
    finish(ITEMS);
}

static void a_pull_is_not_caught_up_before_the_old_items_are_listed(void)
{
    struct pl_region_result page;

    begin_local(THINGS(""), THINGS(""));
    put(&us, KEY);
    pl_shard_stop_background_work(us.shard);
    activate();
    fetch(&eu, partition_of(KEY), &page);
    CHECK(page.is_at_end && !page.is_caught_up);
    close_rig(&us, true);
    open_rig(&us);
    run_until_idle(&us);
    CHECK(ask(&eu, fetch(&eu, partition_of(KEY), &page), NULL) == 0 && page.is_caught_up);
    finish(1);
}

/* The stream records of these deletes are larger than a batch, and than the largest record of the journal. */
static void a_page_with_large_effects_takes_several_batches(void)
{
    enum { ITEMS = 90, BYTES = 390000 };
    char *json = malloc(BYTES + 100);

    begin();
    for (int deletes = 0; deletes < 2; deletes++) {
        for (int i = 0; i < ITEMS; i++) {
            snprintf(json, BYTES + 100,
                     deletes ? "{\"P\":\"p\",\"K\":\"%d\"}" : "{\"P\":\"p\",\"K\":\"%d\",\"V\":\"%*s\"}", i,
                     BYTES, "");
            (deletes ? erase : put)(&us, json);
        }
        CHECK(carry_to(&eu).received == ITEMS);
    }
    free(json);
    finish(0);
}

static void a_page_is_refused_unless_it_fits_the_channel(void)
{
    struct pl_region_request apply, wrong;
    struct pl_region_result page;
    uint16_t partition;

    begin();
    put(&us, KEY);
    partition = partition_of(KEY);
    apply = fetch(&eu, partition, &page);
    for (size_t len = 1; len < apply.rows.len; len++) {
        wrong = apply;
        wrong.rows.len = len;
        CHECK(ask(&eu, wrong, NULL) == PL_EINVALID);
    }
    wrong = apply;
    wrong.arc.index ^= 1;
    CHECK(ask(&eu, wrong, NULL) == PL_EINVALID);
    wrong.partition ^= 1;
    CHECK(ask(&eu, wrong, NULL) == PL_EINVALID && strstr(pl_reply_sentence(&asked.reply), "outside the arc"));
    wrong.partition = PARTITIONS;
    CHECK(ask(&eu, wrong, NULL) == PL_EINVALID);
    wrong = apply;
    wrong.other++;
    CHECK(ask(&eu, wrong, NULL) == PL_ENOTFOUND);
    CHECK(ask(&us, apply, NULL) == PL_ENOTFOUND);
    set_state(&eu, PL_GLOBAL_JOINING);
    CHECK(ask(&eu, apply, NULL) == PL_EREGION && count_records(&eu, PL_KIND_VERSION) == 0);
    set_state(&eu, PL_GLOBAL_COPYING);
    CHECK(ask(&eu, apply, NULL) == 0);
    CHECK(ask(&eu, apply, NULL) == PL_EINUSE);
    finish(1);
}

static void a_position_beyond_the_list_is_noticed(void)
{
    struct pl_region_request request = on_channel(&us, PL_REGION_PULL, 0);
    struct pl_region_result page;

    begin();
    request.after = 5;
    CHECK(ask(&us, request, &page) == 0 && page.is_ahead && !page.is_caught_up);
    request.kind = PL_REGION_ACKNOWLEDGE;
    CHECK(ask(&us, request, NULL) == PL_EINVALID);
    finish(0);
}

static struct pl_region_mark mark_of(struct rig *r, uint16_t partition)
{
    struct pl_region_result status;

    CHECK(ask(r, on_channel(r, PL_REGION_STATUS, partition), &status) == 0);
    return pl_region_marks_find(status.marks, 0, 0).mark;
}

static bool has_reached(struct rig *r, uint16_t partition, struct pl_region_mark mark)
{
    struct pl_region_request request = on_channel(r, PL_REGION_PULL, partition);
    char memory[PL_REGION_MARK_BYTES];
    struct pl_region_result page;

    request.mark = pl_region_mark_encode(mark, memory);
    CHECK(ask(r, request, &page) == 0);
    return !page.is_ahead;
}

/* Both shards have the same id and the same first write, as after a snapshot of one process's memory. */
static void a_process_that_resumes_from_a_snapshot_lacks_the_marks_of_its_other_life(void)
{
    uint16_t partition;

    begin();
    partition = partition_of(KEY);
    eu.shard->evaluator.run = us.shard->evaluator.run;
    put(&us, KEY);
    put(&eu, KEY);
    CHECK(has_reached(&eu, partition, mark_of(&us, partition)));
    us.now_ns++;
    put(&us, ITEM("\"N\":1"));
    for (int i = 0; i < 3; i++) {
        put(&eu, ITEM("\"N\":2"));
        CHECK(!has_reached(&eu, partition, mark_of(&us, partition)));
    }
    exchange();
    finish(1);
}

static void runs_are_kept_until_they_are_acknowledged_and_grow_longer_meanwhile(void)
{
    enum { WRITES = 600 };
    struct pl_region_mark first;
    uint16_t partition;
    int before;

    begin();
    partition = partition_of(KEY);
    put(&us, KEY);
    first = mark_of(&us, partition);
    exchange();
    before = count_records(&us, PL_KIND_REGION);
    for (int i = 0; i < WRITES; i++) {
        us.now_ns += 100000;
        put(&us, KEY);
    }
    CHECK(count_records(&us, PL_KIND_REGION) > before + 200);
    CHECK(count_records(&us, PL_KIND_REGION) < before + WRITES / 2);
    CHECK(has_reached(&us, partition, first));
    exchange();
    CHECK(count_records(&us, PL_KIND_REGION) == before);
    CHECK(has_reached(&us, partition, first) && has_reached(&us, partition, mark_of(&us, partition)));
    finish(1);
}

static void requests_and_results_have_a_wire_form(void)
{
    struct pl_region_request request = on_channel(&us, PL_REGION_PULL, 0);
    struct pl_region_result page;
    struct pl_buf bytes = { 0 };

    begin();
    put(&us, KEY);
    request.table = pl_str("Things");
    request.arc.index = request.partition = partition_of(KEY);
    pl_operation_deinit(&asked);
    CHECK(pl_region_request_write(&request, &asked) == 0 && pl_wire_carries(&asked));
    pl_wire_write_request(&asked, &bytes);
    CHECK(pl_wire_read_request(pl_buf_view(&bytes), &pulled, NULL) == 0);
    CHECK(pl_region_prepare(&pulled, us.tables, PARTITIONS) == 0 && read_region(&us, &pulled) == 0);
    pl_buf_clear(&bytes);
    pl_wire_write_reply(&pulled, &bytes);
    CHECK(pl_wire_read_reply(pl_buf_view(&bytes), us.tables, &asked, NULL) == 0);
    CHECK(pl_region_result_read(&asked, &page) == 0 && page.row_count == 1 && page.is_caught_up);
    pl_buf_deinit(&bytes);
    exchange();
    finish(1);
}

static void without_memory_a_page_fails_and_can_be_repeated(void)
{
    begin();
    for (long n = 0, failed = 1; failed; n++) {
        struct pl_region_request apply,
            pull = on_channel(&us, PL_REGION_PULL, partition_of(numbered(0, true)));
        struct pl_region_result page;
        int rc;

        put(&us, numbered(1, true));
        erase(&us, numbered(2, true));
        apply = fetch(&eu, pull.partition, &page);
        apply.table = pl_str("Things");
        allocation_failing(0, false);
        allocations_left = n;
        rc = ask(&us, pull, NULL);
        pl_operation_deinit(&asked);
        if (rc == 0)
            rc = pl_region_request_write(&apply, &asked);
        if (rc == 0)
            rc = pl_region_prepare(&asked, eu.tables, PARTITIONS);
        if (rc == 0) {
            pl_shard_submit(eu.shard, &asked);
            pl_shard_turn(eu.shard);
        }
        failed = allocation_failed();
        run_until_idle(&eu);
        if (drop_finished(&eu) > 0)
            rc = asked.reply.rc;
        CHECK(rc == 0 || (failed && rc == PL_ENOMEM));
        carry_to(&eu);
        check_winner(numbered(1, true), US, true);
        check_winner(numbered(2, true), US, false);
    }
    finish(1);
}

/* ---- tombstones --------------------------------------------------------------------------------------- */

static void tombstones_stay_until_all_have_them_and_then_an_idle_table_writes_nothing(void)
{
    uint64_t changes;

    begin();
    put_many(&us, 2000);
    for (int i = 1; i < 12; i++)
        erase(&us, numbered(i, i < 5));
    pass_rounds(&us, 5);
    CHECK(tombstones(&us) == 11);
    exchange();
    pass_rounds(&us, 1);
    CHECK(tombstones(&us) == 11);
    pass_rounds(&us, 1);
    pass_rounds(&eu, 2);
    CHECK(tombstones(&us) == 0 && tombstones(&eu) == 0 && count_records(&us, PL_KIND_CHANGED) == 1989);
    exchange();
    changes = pl_shard_stats(us.shard).changes;
    pass_rounds(&us, 3);
    exchange();
    CHECK(pl_shard_stats(us.shard).changes == changes);
    finish(1989);
}

static void a_late_page_does_not_bring_back_a_purged_item(void)
{
    struct pl_region_request late;
    struct pl_region_result page;
    struct pl_operation held;

    begin();
    put(&eu, KEY);
    late = fetch(&us, partition_of(KEY), &page);
    held = pulled;
    pl_operation_init(&pulled, PL_OP_GET);
    us.wall_ms++;
    erase(&us, KEY);
    carry_to(&eu);
    pass_rounds(&us, 2);
    CHECK(tombstones(&us) == 0 && ask(&us, late, NULL) == PL_EINUSE);
    pl_operation_deinit(&held);
    finish(0);
}

static void a_write_beats_a_tombstone_that_was_purged_here_or_before_the_copy(void)
{
    struct pl_global alone = global_of(&us, PL_GLOBAL_ACTIVE);
    uint64_t deleted_us;

    begin_local(THINGS(""), THINGS(""));
    alone.incarnation_count = 1;
    CHECK(alter(&us, PL_REGION_SET, &alone) == 0);
    erase(&us, KEY);
    deleted_us = look_up(&us, KEY).at.time_us;
    pass_rounds(&us, 2);
    CHECK(tombstones(&us) == 0);
    activate();
    exchange();
    us.wall_ms = eu.wall_ms = 5;
    put(&us, KEY);
    put(&eu, KEY);
    CHECK(look_up(&us, KEY).at.time_us > deleted_us && look_up(&eu, KEY).at.time_us > deleted_us);
    finish(1);
}

static void a_tombstone_from_the_future_waits_for_its_time(void)
{
    begin();
    eu.wall_ms += 20 * ROUND_MS;
    erase(&eu, KEY);
    exchange();
    pass_rounds(&us, 19);
    CHECK(tombstones(&us) == 1);
    pass_rounds(&us, 1);
    CHECK(tombstones(&us) == 0);
    finish(0);
}

/* ---- states ------------------------------------------------------------------------------------------- */

static void the_state_decides_what_clients_may_do(void)
{
    begin();
    for (enum pl_global_state state = PL_GLOBAL_JOINING; state <= PL_GLOBAL_DETACHED; state++) {
        set_state(&eu, state);
        CHECK(write_with(&eu, PL_OP_GET, KEY, NULL) == (state >= PL_GLOBAL_ACTIVE ? 0 : PL_EREGION));
        CHECK(write_with(&eu, PL_OP_DELETE, KEY, NULL) == (state == PL_GLOBAL_ACTIVE ? 0 : PL_EREGION));
    }
    CHECK_MSG(strstr(eu.why.text, "Things in eu is detached") != NULL, "%s", eu.why.text);
    CHECK(ask(&eu, on_channel(&eu, PL_REGION_PULL, 0), NULL) == PL_EREGION);
    finish(0);
}

static void a_new_table_with_regions_waits_only_where_there_are_regions(void)
{
    begin_local(THINGS(",\"regions\":[\"us\",\"eu\"]"), "{\"table\":\"Other\",\"partition_key\":\"P:S\"}");
    CHECK(things(&us)->global == NULL && pl_shard_stats(us.shard).features == PL_FEATURE_GLOBAL_TABLES);
    close_rig(&eu, true);
    eu.options.has_regions = true;
    eu.options.settings.region = pl_str("eu");
    open_rig(&eu);
    CHECK(pl_shard_stats(eu.shard).features == 0);
    CHECK(schema(&eu, PL_OP_CREATE, "", THINGS(",\"regions\":[\"us\",\"eu\"]")) == 0);
    CHECK(write_with(&eu, PL_OP_PUT, KEY, NULL) == PL_EREGION);
    CHECK(schema(&eu, PL_OP_DROP, "Things", "") == 0 && things(&eu) == NULL);
    finish(0);
}

static void the_global_state_changes_only_by_compare_and_set(void)
{
    struct pl_global global = global_of(&eu, PL_GLOBAL_ACTIVE);
    struct pl_region_request request = { PL_REGION_SET, .global = &global };

    begin();
    CHECK(alter(&us, PL_REGION_SET, &global) == PL_EINVALID &&
          alter(&us, PL_REGION_SET, NULL) == PL_EINVALID);
    request.table_id = things(&eu)->id;
    request.table_version = things(&eu)->version;
    CHECK(ask(&eu, request, NULL) == 0 && things(&eu)->version == request.table_version);
    request.definition = pl_str("{\"ttl\":null}");
    CHECK(ask(&eu, request, NULL) == 0 && things(&eu)->expiry_id == 0);
    CHECK(ask(&eu, request, NULL) == PL_EINUSE);
    CHECK(schema(&eu, PL_OP_ALTER, "Things", "{\"stream\":false}") == 0 && things(&eu)->global->own == EU);
    global.own = 7;
    CHECK(alter(&eu, PL_REGION_EMPTY, &global) == PL_EINVALID);
    finish(0);
}

static void check_no_versions(struct rig *r, uint32_t versions_id)
{
    for (enum pl_key_kind kind = PL_KIND_VERSION; kind <= PL_KIND_REGION; kind++)
        CHECK(count_records(r, kind) == 0);
    CHECK(pl_counters_total(pl_shard_counters(r->shard), versions_id).items == 0);
}

static void keeping_emptying_and_dropping_leave_no_versions(void)
{
    struct pl_global global = global_of(&eu, PL_GLOBAL_JOINING);
    uint32_t id;

    begin();
    id = things(&us)->versions_id;
    put_many(&us, 20);
    erase(&us, KEY);
    exchange();
    CHECK(alter(&eu, PL_REGION_EMPTY, &global) == 0 && things(&eu)->global->state == PL_GLOBAL_JOINING);
    check_no_versions(&eu, id);
    set_state(&eu, PL_GLOBAL_ACTIVE);
    CHECK(carry_to(&eu).received == 21);
    CHECK(alter(&us, PL_REGION_KEEP, NULL) == 0 && things(&us)->global == NULL);
    check_no_versions(&us, id);
    check_agreement(&us, 20);
    id = things(&eu)->versions_id;
    CHECK(schema(&eu, PL_OP_DROP, "Things", "") == 0);
    CHECK(things(&eu)->global->is_dropped && things(&eu)->global->state == PL_GLOBAL_LEAVING);
    CHECK(alter(&eu, PL_REGION_DROP, NULL) == 0 && schema(&us, PL_OP_DROP, "Things", "") == 0);
    check_no_versions(&eu, id);
    CHECK(ask(&eu,
              (struct pl_region_request){ PL_REGION_CREATE, .global = &global,
                                          .definition = pl_str(THINGS("")) },
              NULL) == 0);
    CHECK(things(&eu)->global->own == EU);
    finish(0);
}

/* ---- CHECK -------------------------------------------------------------------------------------------- */

/* Hide the first record of a kind, and return what CHECK says. */
static void check_finds(enum pl_key_kind kind, const char *fault)
{
    uint8_t first[3] = { 0, (uint8_t)partition_of(KEY), (uint8_t)kind };
    struct pl_state *state = pl_shard_state(us.shard);
    struct pl_buf sentences = { 0 }, kept = { 0 };
    struct pl_verify verify = { .tables = us.tables,
                                .counters = pl_shard_counters(us.shard),
                                .partition_count = PARTITIONS,
                                .sentences = &sentences };
    struct pl_bytes key, value;

    CHECK(pl_snapshot_open(state, &verify.snapshot) == 0 && pl_snapshot_renew(verify.snapshot) == 0);
    CHECK(pl_snapshot_seek(verify.snapshot, pl_bytes(first, sizeof first), &key, &value) == 0);
    pl_buf_append_bytes(&kept, value);
    CHECK(pl_state_set(state, key, pl_bytes(NULL, 0), true) == 0 && pl_verify(&verify) == 0);
    pl_buf_append_byte(&sentences, 0);
    CHECK_MSG(strstr(sentences.data, fault) != NULL, "%s", sentences.data);
    CHECK(pl_state_set(state, key, pl_buf_view(&kept), false) == 0);
    pl_snapshot_close(verify.snapshot);
    pl_buf_deinit(&sentences);
    pl_buf_deinit(&kept);
}

static void check_finds_a_missing_item_version_or_entry(void)
{
    begin();
    put(&us, KEY);
    exchange();
    check_finds(PL_KIND_ITEM, "a version has no item");
    check_finds(PL_KIND_VERSION, "does not match its version");
    check_finds(PL_KIND_CHANGED, "a version is not in the list");
    check_finds(PL_KIND_CHANGED, "an item has no version");
    finish(1);
}

int main(void)
{
    RUN(a_write_beats_what_it_has_seen_whatever_the_clock_says);
    RUN(a_conflict_is_reported_where_the_loser_was_written_even_with_equal_items);
    RUN(writes_that_change_nothing_beat_earlier_ones_elsewhere);
    RUN(an_update_that_creates_nothing_and_a_lost_delete_leave_no_trace);
    RUN(a_transaction_gives_versions_to_its_writes_and_none_to_its_checks);
    RUN(seen_keeps_the_newest_writers_when_it_is_full);
    RUN(an_expiry_spares_a_newer_version_and_belongs_to_the_last_writer);
    RUN(an_item_that_expires_early_before_it_is_replicated_comes_back);
    RUN(an_early_expiry_is_undone_without_a_time_to_live_too);
    RUN(a_revived_item_loses_to_a_write_after_its_expiry);
    RUN(a_revived_item_loses_to_a_delete_after_its_tombstone_was_purged);
    RUN(a_region_without_the_time_to_live_sends_no_due_item_back);
    RUN(nothing_expires_before_the_clocks_are_compared);
    RUN(expiry_pauses_while_the_clocks_differ);
    RUN(an_index_that_cannot_take_a_received_item_loses_its_entry);
    RUN(a_received_write_skips_before_write);
    RUN(old_items_are_listed_and_copied_and_both_regions_scan_alike);
    RUN(a_pull_is_not_caught_up_before_the_old_items_are_listed);
    RUN(a_page_with_large_effects_takes_several_batches);
    RUN(a_page_is_refused_unless_it_fits_the_channel);
    RUN(a_position_beyond_the_list_is_noticed);
    RUN(a_process_that_resumes_from_a_snapshot_lacks_the_marks_of_its_other_life);
    RUN(runs_are_kept_until_they_are_acknowledged_and_grow_longer_meanwhile);
    RUN(requests_and_results_have_a_wire_form);
    RUN(without_memory_a_page_fails_and_can_be_repeated);
    RUN(tombstones_stay_until_all_have_them_and_then_an_idle_table_writes_nothing);
    RUN(a_late_page_does_not_bring_back_a_purged_item);
    RUN(a_write_beats_a_tombstone_that_was_purged_here_or_before_the_copy);
    RUN(a_tombstone_from_the_future_waits_for_its_time);
    RUN(the_state_decides_what_clients_may_do);
    RUN(a_new_table_with_regions_waits_only_where_there_are_regions);
    RUN(the_global_state_changes_only_by_compare_and_set);
    RUN(keeping_emptying_and_dropping_leave_no_versions);
    RUN(check_finds_a_missing_item_version_or_entry);
    return test_summary();
}
