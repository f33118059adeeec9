/* SPDX-License-Identifier: MIT */
/* Point-in-time recovery and backups in one shard. A restored table must equal a dump that was taken at its time. */
#include "engine/records/history.h"
#include "engine/shard/internal.h"

#include "engine/execute/prepare_transaction.h"
#include "engine/shard/backup/backup.h"
#include "engine/shard/health.h"
#include "model/pending_gaps.h"
#include "model/wire.h"

#include "failing_allocation.h"
#include "shard_rig.h"

enum { PARTITIONS = 4, MANY = 6000, HOUR_MS = 3600 * 1000, TIMES = 40 };

#define BEGIN_MS INT64_C(1767225600000)
#define THINGS(more)                                                                                         \
    "{\"table\":\"Things\",\"partition_key\":\"P:N\",\"sort_key\":\"K:S\",\"ttl\":\"T\",\"indexes\":{"       \
    "\"ByV\":{\"partition_key\":\"V:N\",\"project\":\"all\"},\"Local\":{\"sort_key\":\"V:N\",\"project\":"   \
    "\"all\"}}" more "}"
#define RECOVERABLE THINGS(",\"recovery_days\":2")

static struct rig r;
static struct pl_buf dumps[TIMES], found;
static uint64_t seed;

static uint32_t below(uint32_t limit)
{
    seed = seed * UINT64_C(6364136223846793005) + 1442695040888963407;
    return (uint32_t)(seed >> 33) % limit;
}

static struct pl_table *table(const char *name)
{
    return pl_tables_find(r.tables, pl_str(name));
}

static int64_t counted(uint32_t id)
{
    return pl_counters_total(pl_shard_counters(r.shard), id).items;
}

static void begin(const char *definition)
{
    seed = 1;
    start(&r);
    r.wall_ms = BEGIN_MS;
    CHECK(schema(&r, PL_OP_CREATE, "", definition) == 0);
    r.wall_ms += 10;
}

static void check_all(void)
{
    int64_t items = 0;

    for (uint32_t i = 0; i < r.tables->count; i++)
        items += counted(r.tables->tables[i]->id);
    check_agreement(&r, (uint64_t)items);
}

static void finish(void)
{
    run_until_idle(&r);
    check_all();
    end(&r);
}

static void pass_time(int64_t ms)
{
    r.wall_ms += ms;
    for (int i = 0; i < 3; i++) {
        pass_ms(&r, 1100);
        run_until_idle(&r);
    }
}

static void crash(void)
{
    close_rig(&r, false);
    open_rig(&r);
}

/* One turn, so at most one step of a restore. */
static void step(void)
{
    pl_shard_turn(r.shard);
    while (pl_shard_wants_sync(r.shard))
        sync_once(&r, 0);
    pl_shard_apply(r.shard);
    take_tables(&r);
}

/* ---- what is stored ----------------------------------------------------------------------------------- */

/* The values of a kind's records. With `id` 0, those of all ids. */
static void dump_kind(enum pl_key_kind kind, uint32_t id, struct pl_buf *out)
{
    struct pl_snapshot *snapshot;
    struct pl_bytes key, value;
    int rc;

    pl_buf_clear(out);
    CHECK(pl_snapshot_open(pl_shard_state(r.shard), &snapshot) == 0 && pl_snapshot_renew(snapshot) == 0);
    for (rc = pl_snapshot_seek(snapshot, pl_bytes("", 1), &key, &value); rc == 0;
         rc = pl_snapshot_next(snapshot, &key, &value))
        if (key.data[2] == (char)kind && (id == 0 || pl_get_be32(key.data + 3) == id))
            pl_buf_append_bytes(out, value);
    pl_snapshot_close(snapshot);
    CHECK(rc == PL_ENOTFOUND);
}

static void dump(struct pl_buf *out)
{
    dump_kind(PL_KIND_ITEM, table("Things")->id, out);
}

static bool has_none(enum pl_key_kind kind)
{
    dump_kind(kind, 0, &found);
    return found.len == 0;
}

static bool equals(const char *name, const struct pl_buf *expected)
{
    CHECK(table(name) != NULL && table(name)->origin.fill_id == 0);
    dump_kind(PL_KIND_ITEM, table(name)->id, &found);
    return pl_bytes_equal(pl_buf_view(&found), pl_buf_view(expected));
}

/* ---- requests ----------------------------------------------------------------------------------------- */

/* It leaves the background work unfinished. */
static int submit(struct pl_operation *op)
{
    pl_shard_submit(r.shard, op);
    do
        step();
    while (pl_shard_take(r.shard) == NULL);
    pl_reason_set(&r.why, 0, "%s", op->reply.rc == 0 ? "" : pl_reply_sentence(&op->reply));
    return op->reply.rc;
}

static int recover(const char *name, struct pl_recovery_request request)
{
    struct pl_operation op;
    int rc;

    pl_operation_init(&op, PL_OP_RECOVER);
    op.asked.table_name = pl_str(name);
    op.asked.recovery = &request;
    rc = submit(&op);
    pl_operation_deinit(&op);
    return rc;
}

static int change_table(enum pl_operation_name name, const char *table_name, const char *patch)
{
    struct pl_operation op;
    int rc;

    pl_operation_init(&op, name);
    op.asked.table_name = pl_str(table_name);
    op.asked.definition = pl_str(patch);
    rc = submit(&op);
    pl_operation_deinit(&op);
    return rc;
}

/* `at_ms` 0: the latest state. */
static int begin_restore(const char *name, uint32_t backup_id, int64_t at_ms)
{
    return recover("Things", (struct pl_recovery_request){ PL_RECOVERY_RESTORE, backup_id, pl_str(name),
                                                           .has_time = at_ms != 0, .at_ms = at_ms });
}

static bool restores_to(uint32_t backup_id, int64_t at_ms, const struct pl_buf *expected)
{
    bool is_equal;

    CHECK_MSG(begin_restore("Copy", backup_id, at_ms) == 0, "%s", r.why.text);
    run_until_idle(&r);
    is_equal = equals("Copy", expected);
    check_all();
    CHECK(schema(&r, PL_OP_DROP, "Copy", "") == 0);
    return is_equal;
}

static uint32_t newest_backup(void)
{
    CHECK(r.tables->backup_count > 0);
    return r.tables->backups[r.tables->backup_count - 1]->id;
}

static uint32_t begin_backup(void)
{
    CHECK(recover("Things",
                  (struct pl_recovery_request){ PL_RECOVERY_CREATE_BACKUP, .name = pl_str("nightly") }) == 0);
    return newest_backup();
}

static int delete_backup(uint32_t id)
{
    return recover("Things", (struct pl_recovery_request){ PL_RECOVERY_DELETE_BACKUP, id });
}

/* Every fifth item has a sort key that is too long for the store, and shares its record with others. */
static const char *item(uint32_t number, int value)
{
    static char json[1024];
    int len = snprintf(json, sizeof json, "{\"P\":%u,\"K\":\"%0*u\"", number / 20, number % 5 == 0 ? 600 : 1,
                       number);

    snprintf(json + len, sizeof json - (size_t)len, value < 0 ? "}" : ",\"V\":%d}", value);
    return json;
}

/* A negative value deletes the item. */
static int write_item(uint32_t number, int value)
{
    struct pl_operation op;
    int rc = prepare(&r, &op, value < 0 ? PL_OP_DELETE : PL_OP_PUT, item(number, value));

    if (rc == 0)
        rc = submit(&op);
    pl_operation_deinit(&op);
    return rc;
}

static void write_at_random(uint32_t count, uint32_t items)
{
    while (count-- > 0) {
        uint32_t number = below(items);

        CHECK(write_item(number, (int)below(9) - 3) == 0);
    }
}

static void transact(uint32_t first, uint32_t count, int value)
{
    struct pl_operation op;

    pl_operation_init(&op, PL_OP_TRANSACT_WRITE);
    op.child_count = count;
    op.children = pl_arena_alloc(&op.arena, count * sizeof *op.children);
    for (uint32_t i = 0; i < count; i++) {
        struct pl_operation *child = &op.children[i];

        pl_operation_init(child, PL_OP_PUT);
        child->asked.table_name = pl_str("Things");
        CHECK(pl_json_read_item(pl_str(item(first + i, value)), PL_JSON_PLAIN, &child->arena, &child->bytes,
                                &child->asked.item, NULL) == 0);
    }
    CHECK(pl_prepare_transaction(&op, r.tables, PARTITIONS) == 0 && submit(&op) == 0);
    pl_operation_deinit(&op);
}

static void put_many(int value)
{
    for (uint32_t i = 0; i < MANY; i += 100)
        transact(i, 100, value);
}

/* ---- times -------------------------------------------------------------------------------------------- */

static void each_time_gives_the_state_of_that_time(void)
{
    int64_t first_ms;

    begin(RECOVERABLE);
    first_ms = r.wall_ms;
    for (int i = 0; i < TIMES; i++, r.wall_ms++) {
        write_at_random(10, 80);
        dump(&dumps[i]);
    }
    for (int i = 0; i < TIMES; i++)
        CHECK_MSG(restores_to(0, first_ms + i, &dumps[i]), "time %d", i);
    CHECK(restores_to(0, BEGIN_MS, &(struct pl_buf){ 0 }) && restores_to(0, 0, &dumps[TIMES - 1]));
    CHECK(has_none(PL_KIND_RESTORE));
    finish();
}

static void an_expiry_is_undone_and_the_copy_does_not_expire(void)
{
    begin(RECOVERABLE);
    put(&r, "{\"P\":1,\"K\":\"k\",\"T\":1767225605}");
    dump(&dumps[0]);
    pass_time(10000);
    CHECK(counted(table("Things")->id) == 0 && begin_restore("Copy", 0, BEGIN_MS + 1000) == 0);
    pass_time(10000);
    CHECK(equals("Copy", &dumps[0]) && table("Copy")->expiry_id == 0 && table("Copy")->recovery_days == 0);
    finish();
}

static int64_t racing_wall(void *state)
{
    return ((struct rig *)state)->wall_ms++;
}

static void the_writes_of_a_transaction_share_one_time(void)
{
    int64_t first_ms, last_ms;

    begin(RECOVERABLE);
    r.options.clock.wall_ms = racing_wall;
    crash();
    first_ms = r.wall_ms;
    transact(15, 10, 1);
    last_ms = r.wall_ms;
    dump(&dumps[0]);
    for (int64_t at_ms = first_ms; at_ms <= last_ms; at_ms++)
        CHECK(restores_to(0, at_ms, &dumps[0]) || restores_to(0, at_ms, &(struct pl_buf){ 0 }));
    finish();
}

static void times_do_not_go_back_with_the_clock_even_after_a_crash(void)
{
    begin(RECOVERABLE);
    CHECK(write_item(1, 1) == 0);
    dump(&dumps[0]);
    r.wall_ms = BEGIN_MS + 5000;
    CHECK(write_item(1, 2) == 0);
    r.wall_ms = BEGIN_MS + 1000;
    crash();
    CHECK(write_item(2, 3) == 0);
    dump(&dumps[1]);
    CHECK(restores_to(0, 0, &dumps[1]));
    r.wall_ms = BEGIN_MS + 6000;
    CHECK(restores_to(0, BEGIN_MS + 4000, &dumps[0]));
    finish();
}

static void a_time_that_would_omit_writes_after_a_wrong_clock_is_refused(void)
{
    begin(RECOVERABLE);
    for (int i = 0; i < TIMES; i++, r.wall_ms++)
        write_at_random(3, 80);
    dump(&dumps[0]);
    r.wall_ms = BEGIN_MS + HOUR_MS;
    write_at_random(20, 80);
    r.wall_ms = BEGIN_MS + 1000;
    crash();
    write_at_random(20, 80);
    dump(&dumps[1]);
    r.wall_ms = BEGIN_MS + 2000;
    CHECK(begin_restore("Copy", 0, BEGIN_MS + 1500) == PL_ERESTORETIME && table("Copy") == NULL);
    CHECK_MSG(strstr(r.why.text, "up to 2026-01-01T01:00:00.000Z: ") != NULL &&
                  strstr(r.why.text, "a time up to 2026-01-01T00:00:00.049Z") != NULL,
              "%s", r.why.text);
    CHECK(begin_restore("Copy", 0, BEGIN_MS + 50) == PL_ERESTORETIME);
    CHECK(restores_to(0, BEGIN_MS + 49, &dumps[0]) && restores_to(0, 0, &dumps[1]));
    CHECK(schema(&r, PL_OP_DROP, "Things", "") == 0);
    r.wall_ms = BEGIN_MS + 2 * (int64_t)HOUR_MS;
    CHECK(begin_restore("Copy", 0, BEGIN_MS + 1500) == PL_ERESTORETIME && restores_to(0, 0, &dumps[1]));
    finish();
}

static void a_time_stays_refused_while_the_clock_passes_the_wrong_times(void)
{
    begin(RECOVERABLE);
    for (int i = 1; i <= 4; i++) {
        r.wall_ms = BEGIN_MS + i * (int64_t)HOUR_MS;
        CHECK(write_item(1, i) == 0);
    }
    pass_time(-2 * (int64_t)HOUR_MS);
    CHECK(write_item(2, 1) == 0);
    pass_time(HOUR_MS + 1000);
    CHECK(begin_restore("Copy", 0, BEGIN_MS + 2 * (int64_t)HOUR_MS + 1000) == PL_ERESTORETIME);
    pass_time(HOUR_MS);
    dump(&dumps[0]);
    CHECK(restores_to(0, r.wall_ms, &dumps[0]));
    finish();
}

/* The boot clock goes on too, so this is no step. */
static void wait_for(int64_t ms)
{
    r.now_ns += (uint64_t)ms * 1000000;
    pass_time(ms);
}

static void a_gap_outlives_its_wrong_times_and_a_crash(void)
{
    begin(RECOVERABLE);
    CHECK(write_item(1, 1) == 0);
    dump(&dumps[0]);
    pass_time(60000);
    CHECK(write_item(2, 1) == 0);
    pass_time(-59000);
    CHECK(write_item(3, 1) == 0);
    dump(&dumps[1]);
    wait_for(HOUR_MS);
    crash();
    CHECK(begin_restore("Copy", 0, BEGIN_MS + 11) == PL_ERESTORETIME);
    CHECK(begin_restore("Copy", 0, BEGIN_MS + 60009) == PL_ERESTORETIME);
    CHECK(restores_to(0, BEGIN_MS + 10, &dumps[0]) && restores_to(0, BEGIN_MS + 60010, &dumps[1]));
    wait_for(3 * PL_DAY_MS);
    CHECK(table("Things")->history.gap_count == 0);
    finish();
}

static void a_clock_that_was_behind_leaves_no_gap(void)
{
    begin(RECOVERABLE);
    CHECK(write_item(1, 1) == 0);
    dump(&dumps[0]);
    pass_time(2 * (int64_t)HOUR_MS);
    CHECK(write_item(2, 1) == 0);
    pass_time(-HOUR_MS);
    CHECK(table("Things")->history.gap_count == 1);
    pass_time(HOUR_MS);
    CHECK(restores_to(0, BEGIN_MS + HOUR_MS, &dumps[0]));
    finish();
}

static void a_small_step_back_leaves_a_gap_from_the_step_forward_before_it(void)
{
    static struct pl_trusted_clock trust;

    begin(RECOVERABLE);
    pl_trusted_clock_init(&trust, &(struct pl_trusted_clock_options){ r.options.clock, PL_CLOCK_SETTLE_MS });
    r.options.trust = &trust;
    crash();
    CHECK(write_item(1, 1) == 0);
    dump(&dumps[0]);
    for (int i = 0; i < 40; i++) {
        r.wall_ms += 1000 + (i == 10 ? 2000 : i == 20 ? -2000 : 0);
        pass_ms(&r, 1000);
        CHECK(i < 10 || i > 20 || write_item(2, i) == 0);
        run_until_idle(&r);
    }
    dump(&dumps[1]);
    CHECK(begin_restore("Copy", 0, BEGIN_MS + 12000) == PL_ERESTORETIME);
    CHECK(begin_restore("Copy", 0, BEGIN_MS + 21500) == PL_ERESTORETIME);
    CHECK(restores_to(0, BEGIN_MS + 10010, &dumps[0]) && restores_to(0, BEGIN_MS + 22010, &dumps[1]));
    finish();
    pl_trusted_clock_deinit(&trust);
}

static struct pl_trusted_clock server_clock;

/* Start again as a server does, with a clock that is so far ahead. */
static void restart_as_server(int64_t ahead_ms)
{
    struct pl_clock source = { rig_now, rig_wall, &r };

    r.wall_ms += ahead_ms;
    pl_trusted_clock_init(&server_clock, &(struct pl_trusted_clock_options){ source, PL_CLOCK_SETTLE_MS });
    r.options.trust = &server_clock;
    r.options.clock = pl_trusted_clock_view(&server_clock);
    crash();
}

/* The clock steps in the first of them. */
static void pass_seconds(int count, int64_t step_ms)
{
    for (int i = 0; i < count; i++) {
        r.wall_ms += 1000 + (i == 0 ? step_ms : 0);
        pass_ms(&r, 1000);
        run_until_idle(&r);
    }
}

static void a_correction_soon_after_a_start_leaves_a_gap_from_that_start(void)
{
    static const int64_t errors_ms[] = { 3000, 20000 };

    for (size_t i = 0; i < sizeof errors_ms / sizeof *errors_ms; i++) {
        begin(RECOVERABLE);
        CHECK(write_item(1, 1) == 0);
        dump(&dumps[0]);
        restart_as_server(errors_ms[i]);
        pass_seconds(1, 0);
        CHECK(write_item(2, 1) == 0);
        dump(&dumps[1]);
        pass_seconds(60, 0);
        pass_seconds(400, -errors_ms[i]);
        CHECK(begin_restore("Copy", 0, BEGIN_MS + 2000) == PL_ERESTORETIME);
        CHECK(restores_to(0, BEGIN_MS + 10, &dumps[0]) && restores_to(0, BEGIN_MS + 40000, &dumps[1]));
        finish();
        pl_trusted_clock_deinit(&server_clock);
    }
}

static void a_start_that_regions_dispute_refuses_only_the_times_that_may_lack_writes(void)
{
    begin(RECOVERABLE);
    restart_as_server(HOUR_MS);
    pl_trusted_clock_note_lead(&server_clock, HOUR_MS);
    pl_trusted_clock_compare(&server_clock, PL_WITNESS_REGIONS, PL_COMPARISON_DIFFERS, 0);
    pass_seconds(1, 0);
    CHECK(write_item(1, 1) == 0);
    dump(&dumps[0]);
    pass_seconds(60, 0);
    CHECK(write_item(2, 1) == 0);
    CHECK(begin_restore("Copy", 0, BEGIN_MS + 30000) == PL_ERESTORETIME);
    CHECK(restores_to(0, BEGIN_MS + HOUR_MS + 30000, &dumps[0]));
    pl_trusted_clock_confirm(&server_clock);
    CHECK(restores_to(0, BEGIN_MS + 30000, &(struct pl_buf){ 0 }));
    finish();
    pl_trusted_clock_deinit(&server_clock);
}

static void a_gap_that_cannot_be_stored_yet_is_refused_after_its_times_have_passed(void)
{
    begin(RECOVERABLE);
    restart_as_server(3000);
    pass_seconds(1, 0);
    CHECK(write_item(1, 1) == 0);
    r.shard->holds_writes = true; /* as during a backup's barrier */
    pass_seconds(60, -3000);
    CHECK(table("Things")->history.gap_count == 0);
    r.shard->holds_writes = false;
    CHECK(begin_restore("Copy", 0, BEGIN_MS + 2500) == PL_ERESTORETIME);
    pass_seconds(1, 0);
    crash();
    CHECK(begin_restore("Copy", 0, BEGIN_MS + 2500) == PL_ERESTORETIME);
    finish();
    pl_trusted_clock_deinit(&server_clock);
}

static void a_pending_gap_outlasts_the_leader_that_found_it(void)
{
    struct pl_pending_gaps pending;
    uint8_t bytes[PL_GAP_LIST_BYTES_MAX];
    struct pl_gap_list sent;

    begin(RECOVERABLE);
    pl_pending_gaps_init(&pending);
    r.options.pending_gaps = &pending;
    restart_as_server(3000);
    pass_seconds(1, 0);
    CHECK(write_item(1, 1) == 0);
    r.shard->holds_writes = true;
    pass_seconds(60, -3000);
    sent = pl_gap_list_decode(pl_bytes(bytes, pl_gap_list_encode(&pending.list, bytes)));
    pending.list.count = 0;
    pl_pending_gaps_update(&pending, &sent, r.tables);
    crash();
    CHECK(table("Things")->history.gap_count == 0);
    CHECK(begin_restore("Copy", 0, BEGIN_MS + 2500) == PL_ERESTORETIME);
    pass_seconds(1, 0);
    pl_pending_gaps_update(&pending, &sent, r.tables);
    CHECK(pending.list.count == 0 && begin_restore("Copy", 0, BEGIN_MS + 2500) == PL_ERESTORETIME);
    finish();
    pl_pending_gaps_deinit(&pending);
    pl_trusted_clock_deinit(&server_clock);
}

static void pending_gaps_of_too_many_histories_count_for_all(void)
{
    struct pl_pending_gaps pending;
    struct pl_history_gap gap;

    begin(RECOVERABLE);
    pl_pending_gaps_init(&pending);
    for (uint32_t i = 0; i < PL_GAP_LIST_MAX; i++)
        pl_pending_gaps_add(&pending, (struct pl_pending_gap){ 1000 + i, { BEGIN_MS + 5, BEGIN_MS + 9 } });
    pl_pending_gaps_add(&pending,
                        (struct pl_pending_gap){ table("Things")->history.id, { BEGIN_MS, BEGIN_MS + 7 } });
    pl_pending_gaps_update(&pending, &(struct pl_gap_list){ 0 }, r.tables);
    CHECK(pending.list.count == PL_GAP_LIST_MAX);
    CHECK(pl_pending_gap_of(&pending.list.each[PL_GAP_LIST_MAX - 1], table("Things"), &gap));
    CHECK(gap.after_ms == BEGIN_MS && gap.before_ms == BEGIN_MS + 9);
    finish();
    pl_pending_gaps_deinit(&pending);
}

static void a_step_back_of_some_milliseconds_leaves_a_gap(void)
{
    begin(RECOVERABLE);
    restart_as_server(0);
    pass_seconds(400, 0);
    CHECK(write_item(1, 1) == 0);
    r.wall_ms -= 6;
    CHECK(write_item(2, 1) == 0);
    pass_seconds(10, 0);
    CHECK(begin_restore("Copy", 0, BEGIN_MS + 400007) == PL_ERESTORETIME);
    CHECK(begin_restore("Copy", 0, BEGIN_MS + 399000) == 0);
    finish();
    pl_trusted_clock_deinit(&server_clock);
}

static void a_gap_includes_the_millisecond_in_which_it_is_noticed(void)
{
    int64_t noticed_ms;

    begin(RECOVERABLE);
    restart_as_server(0);
    pass_seconds(400, 0);
    CHECK(write_item(1, 1) == 0);
    r.wall_ms -= 600;
    noticed_ms = r.wall_ms;
    pl_shard_tick(r.shard);
    CHECK(write_item(2, 1) == 0);
    pass_seconds(10, 0);
    CHECK(begin_restore("Copy", 0, noticed_ms) == PL_ERESTORETIME);
    finish();
    pl_trusted_clock_deinit(&server_clock);
}

static void the_correction_of_a_slow_start_leaves_a_gap_until_the_true_time_of_its_writes(void)
{
    static const int64_t errors_ms[] = { 3000, 20000, HOUR_MS, 365 * PL_DAY_MS };

    for (size_t i = 0; i < sizeof errors_ms / sizeof *errors_ms; i++) {
        int64_t written_ms;

        begin(RECOVERABLE);
        CHECK(write_item(1, 1) == 0);
        dump(&dumps[0]);
        wait_for(60000);
        CHECK(write_item(1, 2) == 0);
        wait_for(60000);
        restart_as_server(-errors_ms[i]);
        pass_seconds(10, 0);
        CHECK(write_item(2, 1) == 0);
        written_ms = r.wall_ms + errors_ms[i];
        pass_seconds(10, errors_ms[i]);
        CHECK_MSG(begin_restore("Copy", 0, written_ms - 1) == PL_ERESTORETIME, "error %zu", i);
        pass_seconds(400, 0);
        dump(&dumps[1]);
        CHECK_MSG(begin_restore("Copy", 0, written_ms - 1) == PL_ERESTORETIME, "error %zu", i);
        CHECK(restores_to(0, BEGIN_MS + 30000, &dumps[0]) && restores_to(0, r.wall_ms - 1, &dumps[1]));
        finish();
        pl_trusted_clock_deinit(&server_clock);
    }
}

static void a_step_forward_of_a_clock_that_has_held_refuses_only_the_times_of_doubt(void)
{
    begin(RECOVERABLE);
    restart_as_server(0);
    pass_seconds(400, 0);
    CHECK(write_item(1, 1) == 0);
    dump(&dumps[0]);
    pass_seconds(1, 0);
    pass_seconds(10, HOUR_MS);
    CHECK(restores_to(0, r.wall_ms - 5000, &dumps[0]));
    CHECK(write_item(2, 1) == 0);
    CHECK(begin_restore("Copy", 0, r.wall_ms - 5000) == PL_ERESTORETIME);
    pass_seconds(400, 0);
    CHECK(begin_restore("Copy", 0, BEGIN_MS + HOUR_MS) == PL_ERESTORETIME);
    CHECK(restores_to(0, BEGIN_MS + 400010, &dumps[0]));
    finish();
    pl_trusted_clock_deinit(&server_clock);
}

static void a_step_that_was_believed_leaves_a_gap_when_it_is_undone(void)
{
    begin(RECOVERABLE);
    restart_as_server(0);
    pass_seconds(400, 0);
    pass_seconds(310, 60000);
    CHECK(write_item(1, 1) == 0);
    pass_seconds(400, 0);
    pass_seconds(400, -60000);
    CHECK(begin_restore("Copy", 0, BEGIN_MS + 712000) == PL_ERESTORETIME);
    CHECK(begin_restore("Copy", 0, BEGIN_MS + 690000) == 0);
    finish();
    pl_trusted_clock_deinit(&server_clock);
}

static void the_gap_of_a_jump_that_is_undone_exactly_begins_at_that_jump(void)
{
    for (int error_ms = 0; error_ms <= 3000; error_ms += 3000) {
        int64_t before_ms, after_ms;

        begin(RECOVERABLE);
        restart_as_server(0);
        pass_seconds(10, 0);
        CHECK(write_item(1, 1) == 0);
        dump(&dumps[0]);
        pass_seconds(10, 0);
        before_ms = r.wall_ms;
        pass_seconds(310, HOUR_MS);
        CHECK(write_item(1, 2) == 0);
        after_ms = r.wall_ms - HOUR_MS + 1;
        pass_seconds(10, error_ms - HOUR_MS);
        CHECK(begin_restore("Copy", 0, before_ms) == PL_ERESTORETIME); /* the step back may be the mistake */
        for (int run = 0; run < 2; run++) {
            pass_seconds(300, 0);
            CHECK(error_ms == 0 ? restores_to(0, before_ms, &dumps[0])
                                : begin_restore("Copy", 0, before_ms) == PL_ERESTORETIME);
            CHECK(begin_restore("Copy", 0, after_ms) == PL_ERESTORETIME);
            crash();
        }
        finish();
        pl_trusted_clock_deinit(&server_clock);
    }
}

static void a_jump_that_is_undone_keeps_the_gaps_from_before_it(void)
{
    begin(RECOVERABLE);
    restart_as_server(3000);
    pass_seconds(1, 0);
    CHECK(write_item(1, 1) == 0);
    dump(&dumps[0]);
    pass_seconds(60, -3000);
    pass_seconds(310, HOUR_MS);
    CHECK(write_item(1, 2) == 0);
    pass_seconds(310, -HOUR_MS);
    CHECK(begin_restore("Copy", 0, BEGIN_MS + 2000) == PL_ERESTORETIME);
    CHECK(restores_to(0, BEGIN_MS + 50000, &dumps[0]));
    finish();
    pl_trusted_clock_deinit(&server_clock);
}

static void a_step_back_by_mistake_leaves_no_gap_when_it_is_undone(void)
{
    begin(RECOVERABLE);
    restart_as_server(0);
    pass_seconds(10, 0);
    CHECK(write_item(1, 1) == 0);
    pass_seconds(60, 0);
    pass_seconds(5, -20000);
    CHECK(table("Things")->history.gap_count == 1);
    pass_seconds(5, 20000);
    CHECK(table("Things")->history.gap_count == 0);
    finish();
    pl_trusted_clock_deinit(&server_clock);
}

static void the_correction_of_a_clock_that_was_behind_keeps_older_gaps(void)
{
    begin(RECOVERABLE);
    pass_time(60000);
    CHECK(write_item(1, 1) == 0);
    pass_time(-59000);
    wait_for(HOUR_MS);
    pass_time(-2 * (int64_t)HOUR_MS);
    pass_time(2 * (int64_t)HOUR_MS);
    CHECK(begin_restore("Copy", 0, BEGIN_MS + 30000) == PL_ERESTORETIME);
    finish();
}

static void a_gap_includes_the_writes_before_the_step_back_was_noticed(void)
{
    begin(RECOVERABLE);
    wait_for(20000);
    CHECK(write_item(1, 1) == 0);
    r.wall_ms -= 12000;
    CHECK(write_item(2, 1) == 0);
    r.wall_ms += 50;
    pass_ms(&r, 50);
    wait_for(HOUR_MS);
    CHECK(begin_restore("Copy", 0, BEGIN_MS + 8011) == PL_ERESTORETIME);
    finish();
}

static void a_step_back_of_12_s_during_a_crash_leaves_a_gap(void)
{
    begin(RECOVERABLE);
    r.wall_ms = BEGIN_MS + 13000;
    CHECK(write_item(1, 1) == 0);
    r.wall_ms = BEGIN_MS + 1000;
    crash();
    CHECK(write_item(2, 1) == 0);
    pass_ms(&r, 1);
    wait_for(HOUR_MS);
    CHECK(begin_restore("Copy", 0, BEGIN_MS + 2000) == PL_ERESTORETIME);
    finish();
}

static void gaps_are_joined_and_never_lost(void)
{
    struct pl_table_history history = { 0 };

    for (int64_t i = PL_HISTORY_GAPS_MAX; i > 0; i--)
        CHECK(pl_recovery_add_gap(&history, (struct pl_history_gap){ i * 100, i * 100 + 10 }));
    CHECK(!pl_recovery_add_gap(&history, (struct pl_history_gap){ 102, 110 }));
    CHECK(pl_recovery_add_gap(&history, (struct pl_history_gap){ 320, 330 }));
    CHECK(history.gap_count == PL_HISTORY_GAPS_MAX &&
          pl_recovery_find_gap(&history, 315) == &history.gaps[2]);
    CHECK(pl_recovery_add_gap(&history, (struct pl_history_gap){ 105, 405 }));
    CHECK(history.gaps[0].after_ms == 100 && history.gaps[0].before_ms == 410);
    CHECK(history.gap_count == PL_HISTORY_GAPS_MAX - 3 && pl_recovery_find_gap(&history, 410) == NULL);
}

static void the_earliest_time_can_still_be_restored_a_moment_later(void)
{
    int64_t earliest_ms;

    begin(RECOVERABLE);
    CHECK(write_item(1, 1) == 0);
    dump(&dumps[0]);
    for (int minutes = 0; minutes < 12; minutes++) {
        pass_time(minutes == 0 ? 3 * PL_DAY_MS : 0);
        earliest_ms = pl_recovery_window(table("Things"), r.wall_ms).earliest_ms;
        pass_time(60000);
        CHECK(restores_to(0, earliest_ms - 999, &dumps[0]));
    }
    finish();
}

static void no_later_write_gets_a_time_that_was_restored(void)
{
    begin(RECOVERABLE);
    CHECK(write_item(1, 1) == 0);
    dump(&dumps[0]);
    r.wall_ms = BEGIN_MS + 5000;
    CHECK(restores_to(0, BEGIN_MS + 4000, &dumps[0]));
    r.wall_ms = BEGIN_MS + 1000;
    crash();
    CHECK(write_item(1, 2) == 0);
    r.wall_ms = BEGIN_MS + 5000;
    CHECK(restores_to(0, BEGIN_MS + 4000, &dumps[0]));
    finish();
}

/* ---- restores ----------------------------------------------------------------------------------------- */

static void a_restore_continues_after_crashes_while_the_source_changes(void)
{
    struct pl_operation get;
    int64_t at_ms;
    int rounds = 0;

    begin(RECOVERABLE);
    put_many(1);
    dump(&dumps[0]);
    at_ms = r.wall_ms++;
    put_many(2);
    CHECK(begin_restore("Copy", 0, at_ms) == 0);
    pl_operation_init(&get, PL_OP_SCAN);
    get.asked.table_name = pl_str("Copy");
    CHECK(pl_prepare(&get, r.tables, PARTITIONS) == PL_ENOTABLE);
    pl_operation_deinit(&get);
    CHECK(change_table(PL_OP_ALTER, "Copy", "{\"ttl\":\"T\"}") == PL_EINUSE);
    for (; table("Copy")->origin.fill_id != 0; rounds++) {
        CHECK(rounds < 20);
        write_at_random(4, MANY + 1000);
        crash();
    }
    CHECK(rounds > 1 && equals("Copy", &dumps[0]));
    CHECK(schema(&r, PL_OP_ALTER, "Copy", "{\"ttl\":\"T\"}") == 0 && table("Copy")->origin.at_ms == at_ms);
    finish();
}

static void an_old_item_that_a_newer_index_cannot_take_is_restored_without_an_entry(void)
{
    int64_t at_ms;

    begin(RECOVERABLE);
    put(&r, "{\"P\":1,\"K\":\"k\",\"W\":\"text\"}");
    dump(&dumps[0]);
    at_ms = r.wall_ms++;
    put(&r, "{\"P\":1,\"K\":\"k\",\"W\":1}");
    CHECK(schema(&r, PL_OP_ALTER, "Things", "{\"indexes\":{\"ByW\":{\"partition_key\":\"W:N\"}}}") == 0);
    CHECK(restores_to(0, at_ms, &dumps[0]));
    finish();
}

static void a_backup_file_does_not_offer_a_half_restored_table(void)
{
    struct pl_backup *backup;

    begin(RECOVERABLE);
    put_many(1);
    CHECK(begin_restore("Copy", 0, 0) == 0);
    pl_buf_clear(&found);
    CHECK(pl_backup_open(r.shard, pl_str("Copy"), &found, &backup, NULL) == PL_ENOTABLE);
    CHECK(pl_backup_open(r.shard, pl_str(""), &found, &backup, NULL) == 0);
    pl_backup_close(backup);
    pl_buf_append_byte(&found, 0);
    CHECK(strstr(found.data, "\"tables\":[{") != NULL && strstr(found.data, "Copy") == NULL);
    finish();
}

static void a_restore_takes_overrides_and_refuses_what_it_cannot_do(void)
{
    struct pl_recovery_request request = { PL_RECOVERY_RESTORE, .name = pl_str("Copy") };

    begin(THINGS(",\"dynamodb\":{\"tags\":{\"a\":\"b\"}}"));
    CHECK(write_item(1, 1) == 0 && begin_restore("Copy", 0, 0) == PL_ENORECOVERY);
    CHECK(schema(&r, PL_OP_ALTER, "Things", "{\"recovery_days\":36}") == PL_EINVALID);
    CHECK(schema(&r, PL_OP_ALTER, "Things", "{\"recovery_days\":35}") == 0);
    CHECK(begin_restore("Copy", 0, r.wall_ms - 1) == PL_ERESTORETIME);
    CHECK(strstr(r.why.text, "from 2026-01-01T00:00:00.010Z to") != NULL);
    CHECK(begin_restore("Copy", 0, r.wall_ms + 2) == PL_ERESTORETIME);
    CHECK(begin_restore("Things", 0, 0) == PL_EEXISTS && begin_restore("a", 0, 0) == PL_EINVALID);
    CHECK(begin_restore("Copy", 999, 0) == PL_ENOBACKUP && recover("Other", request) == PL_ENOTABLE);
    CHECK(begin_restore("Copy", table("Things")->id, 0) == PL_ENOBACKUP);
    request.patch = pl_str("{\"stream\":\"keys_only\"}");
    CHECK(recover("Things", request) == PL_EINVALID);
    request.patch = pl_str("{\"partition_key\":\"Q:N\"}");
    CHECK(recover("Things", request) == PL_EINVALID && table("Copy") == NULL);
    request.patch = pl_str("{\"indexes\":{\"Local\":null}}");
    CHECK(recover("Things", request) == 0);
    run_until_idle(&r);
    CHECK(table("Copy")->index_count == 1 && counted(table("Copy")->indexes[0].id) == 1);
    CHECK(pl_bytes_equal(table("Copy")->dynamodb, pl_str("{}")));
    finish();
}

/* ---- backups ------------------------------------------------------------------------------------------ */

static void a_backup_needs_a_history_only_while_it_is_filled(void)
{
    uint32_t id;

    begin(THINGS(""));
    put_many(1);
    dump(&dumps[0]);
    id = begin_backup();
    while (pl_tables_find_backup(r.tables, id)->origin.fill_id != 0)
        transact(below(MANY), 100, 2);
    run_until_idle(&r);
    CHECK(table("Things")->history.id == 0 && has_none(PL_KIND_HISTORY) && counted(id) == MANY);
    crash();
    CHECK(restores_to(id, 0, &dumps[0]) && begin_restore("Copy", id, r.wall_ms) == PL_ERESTORETIME);
    CHECK(recover("Other", (struct pl_recovery_request){ PL_RECOVERY_DELETE_BACKUP, id }) == PL_ENOBACKUP);
    CHECK(delete_backup(id) == 0);
    CHECK(delete_backup(id) == PL_ENOBACKUP);
    run_until_idle(&r);
    CHECK(counted(id) == 0);
    finish();
}

static void a_backup_in_progress_outlives_its_table_and_can_be_restored(void)
{
    uint32_t id, table_id;

    begin(THINGS(""));
    put_many(1);
    dump(&dumps[0]);
    table_id = table("Things")->id;
    id = begin_backup();
    transact(MANY - 50, 100, 2);
    CHECK(change_table(PL_OP_DROP, "Things", "") == 0 && begin_restore("Things", id, 0) == 0);
    CHECK(r.tables->backup_count == 2 && pl_tables_find_backup(r.tables, table_id) == NULL);
    CHECK(delete_backup(id) == PL_EBACKUPINUSE);
    run_until_idle(&r);
    CHECK(equals("Things", &dumps[0]) && r.tables->backup_count == 1 && counted(table_id) == 0);
    finish();
}

static void cancelled_work_leaves_nothing(void)
{
    uint32_t id;

    begin(RECOVERABLE);
    put_many(1);
    id = begin_backup();
    CHECK(begin_restore("Copy", 0, 0) == 0 &&
          change_table(PL_OP_ALTER, "Things", "{\"recovery_days\":false}") == 0);
    CHECK(delete_backup(id) == 0 && table("Things")->history.id != 0);
    CHECK(change_table(PL_OP_DROP, "Copy", "") == 0 && table("Things")->history.id == 0);
    CHECK(schema(&r, PL_OP_DROP, "Things", "") == 0 && r.tables->backup_count == 0);
    CHECK(has_none(PL_KIND_ITEM) && has_none(PL_KIND_HISTORY) && has_none(PL_KIND_RESTORE));
    finish();
}

static void a_dropped_table_stays_restorable_for_its_period(void)
{
    struct pl_tables *copy;
    int64_t at_ms;

    begin(RECOVERABLE);
    write_at_random(30, 40);
    dump(&dumps[0]);
    at_ms = r.wall_ms++;
    write_at_random(30, 40);
    dump(&dumps[1]);
    CHECK(schema(&r, PL_OP_DROP, "Things", "") == 0 && has_none(PL_KIND_GLOBAL_INDEX));
    pass_time(2 * PL_DAY_MS - 1);
    crash();
    CHECK(restores_to(0, at_ms, &dumps[0]) && restores_to(newest_backup(), 0, &dumps[1]));
    CHECK(begin_restore("Copy", 0, at_ms + 2) == PL_ERESTORETIME);
    pl_buf_clear(&found);
    pl_wire_write_tables(r.tables, &found);
    CHECK(pl_wire_read_tables(pl_buf_view(&found), &copy, NULL) == 0);
    CHECK(copy->backup_count == 1 && pl_wire_tables_digest(copy) == pl_wire_tables_digest(r.tables));
    pl_tables_unref(copy);
    pass_time(1);
    CHECK(r.tables->backup_count == 0 && has_none(PL_KIND_ITEM) && has_none(PL_KIND_HISTORY));
    finish();
}

static void a_table_that_is_dropped_while_the_clock_is_behind_stays_restorable(void)
{
    begin(RECOVERABLE);
    CHECK(write_item(1, 1) == 0);
    dump(&dumps[0]);
    pass_time(-365 * PL_DAY_MS);
    CHECK(schema(&r, PL_OP_DROP, "Things", "") == 0);
    pass_time(366 * PL_DAY_MS);
    CHECK(restores_to(0, 0, &dumps[0]));
    finish();
}

/* ---- trimming and failures ---------------------------------------------------------------------------- */

static void the_history_is_trimmed_to_the_window_which_never_grows_backwards(void)
{
    begin(RECOVERABLE);
    put_many(1);
    dump(&dumps[0]);
    pass_time(PL_DAY_MS);
    transact(0, 7, 2);
    pass_time(PL_DAY_MS - HOUR_MS);
    CHECK(counted(table("Things")->history.id) == MANY + 7);
    pass_time(2 * (int64_t)HOUR_MS);
    CHECK(counted(table("Things")->history.id) == 7);
    CHECK(schema(&r, PL_OP_ALTER, "Things", "{\"recovery_days\":35}") == 0);
    CHECK(begin_restore("Copy", 0, BEGIN_MS + 1000) == PL_ERESTORETIME);
    CHECK(restores_to(0, pl_recovery_window(table("Things"), r.wall_ms).earliest_ms, &dumps[0]));
    finish();
}

static void a_restore_holds_back_trimming(void)
{
    int64_t at_ms;

    begin(RECOVERABLE);
    put_many(1);
    dump(&dumps[0]);
    at_ms = r.wall_ms++;
    put_many(2);
    CHECK(begin_restore("Copy", 0, at_ms) == 0);
    pl_shard_set_starved(r.shard, PL_EFULL);
    pass_time(3 * PL_DAY_MS);
    CHECK(table("Copy")->origin.fill_id != 0);
    pl_shard_set_starved(r.shard, 0);
    pass_time(0);
    CHECK(equals("Copy", &dumps[0]) && has_none(PL_KIND_HISTORY));
    finish();
}

static void a_full_disk_refuses_deletes_until_recovery_is_switched_off(void)
{
    begin(RECOVERABLE);
    CHECK(write_item(1, 1) == 0);
    put(&r, "{\"P\":1,\"K\":\"k\",\"T\":1767225605}");
    pl_shard_set_starved(r.shard, PL_EFULL);
    pass_time(10000);
    CHECK(write_item(1, -1) == PL_EFULL && strstr(r.why.text, "switch off its recovery") != NULL);
    CHECK(counted(table("Things")->id) == 2 && begin_restore("Copy", 0, 0) == PL_EFULL);
    CHECK(schema(&r, PL_OP_ALTER, "Things", "{\"recovery_days\":3}") == PL_EFULL);
    CHECK(schema(&r, PL_OP_ALTER, "Things", "{\"recovery_days\":null}") == 0 && has_none(PL_KIND_HISTORY));
    CHECK(write_item(1, -1) == 0);
    pass_time(0);
    CHECK(counted(table("Things")->id) == 0);
    finish();
}

static void a_system_backup_is_deleted_on_a_full_disk(void)
{
    begin(RECOVERABLE);
    write_at_random(20, 20);
    pl_shard_set_starved(r.shard, PL_EFULL);
    pass_time(0);
    CHECK(schema(&r, PL_OP_DROP, "Things", "") == 0 && delete_backup(newest_backup()) == 0);
    run_until_idle(&r);
    CHECK(has_none(PL_KIND_ITEM) && has_none(PL_KIND_HISTORY));
    finish();
}

static void without_memory_a_restore_is_refused_or_goes_on_later(void)
{
    struct pl_recovery_request request = { PL_RECOVERY_RESTORE, .name = pl_str("Copy"), .has_time = true };
    struct pl_operation op;

    begin(RECOVERABLE);
    write_at_random(6, 6);
    dump(&dumps[0]);
    request.at_ms = r.wall_ms++;
    write_at_random(6, 6);
    for (long n = 0; allocation_failing(n, false); n++) {
        pl_operation_init(&op, PL_OP_RECOVER);
        op.asked.table_name = pl_str("Things");
        op.asked.recovery = &request;
        pl_shard_submit(r.shard, &op);
        run_until_idle(&r);
        allocation_failed();
        pass_time(0);
        CHECK(pl_shard_take(r.shard) == &op);
        CHECK_MSG(op.reply.rc == 0 ? equals("Copy", &dumps[0])
                                   : op.reply.rc == PL_ENOMEM && table("Copy") == NULL,
                  "allocation %ld: %s", n, pl_reply_sentence(&op.reply));
        pl_operation_deinit(&op);
        (void)schema(&r, PL_OP_DROP, "Copy", "");
    }
    finish();
}

static void check_finds_a_damaged_history(void)
{
    struct pl_buf sentences = { 0 };
    struct pl_verify verify = { .partition_count = PARTITIONS, .sentences = &sentences };
    struct pl_key key;

    begin(RECOVERABLE);
    pl_key_partition_start(
        &key, &(struct pl_keyspace){ PL_KIND_HISTORY, table("Things")->history.id, PARTITIONS }, 0, 1);
    CHECK(pl_state_set(pl_shard_state(r.shard), pl_key_view(&key), pl_str("short"), false) == 0);
    verify.tables = r.tables;
    verify.counters = pl_shard_counters(r.shard);
    CHECK(pl_snapshot_open(pl_shard_state(r.shard), &verify.snapshot) == 0);
    CHECK(pl_snapshot_renew(verify.snapshot) == 0 && pl_verify(&verify) == 0 && verify.faults == 1);
    pl_snapshot_close(verify.snapshot);
    pl_buf_deinit(&sentences);
    end(&r);
}

int main(void)
{
    RUN(each_time_gives_the_state_of_that_time);
    RUN(an_expiry_is_undone_and_the_copy_does_not_expire);
    RUN(the_writes_of_a_transaction_share_one_time);
    RUN(times_do_not_go_back_with_the_clock_even_after_a_crash);
    RUN(a_time_that_would_omit_writes_after_a_wrong_clock_is_refused);
    RUN(a_time_stays_refused_while_the_clock_passes_the_wrong_times);
    RUN(a_gap_outlives_its_wrong_times_and_a_crash);
    RUN(a_clock_that_was_behind_leaves_no_gap);
    RUN(a_small_step_back_leaves_a_gap_from_the_step_forward_before_it);
    RUN(a_correction_soon_after_a_start_leaves_a_gap_from_that_start);
    RUN(a_start_that_regions_dispute_refuses_only_the_times_that_may_lack_writes);
    RUN(a_gap_that_cannot_be_stored_yet_is_refused_after_its_times_have_passed);
    RUN(a_pending_gap_outlasts_the_leader_that_found_it);
    RUN(pending_gaps_of_too_many_histories_count_for_all);
    RUN(a_step_back_of_some_milliseconds_leaves_a_gap);
    RUN(a_gap_includes_the_millisecond_in_which_it_is_noticed);
    RUN(the_correction_of_a_slow_start_leaves_a_gap_until_the_true_time_of_its_writes);
    RUN(a_step_forward_of_a_clock_that_has_held_refuses_only_the_times_of_doubt);
    RUN(a_step_that_was_believed_leaves_a_gap_when_it_is_undone);
    RUN(the_gap_of_a_jump_that_is_undone_exactly_begins_at_that_jump);
    RUN(a_jump_that_is_undone_keeps_the_gaps_from_before_it);
    RUN(a_step_back_by_mistake_leaves_no_gap_when_it_is_undone);
    RUN(the_correction_of_a_clock_that_was_behind_keeps_older_gaps);
    RUN(a_gap_includes_the_writes_before_the_step_back_was_noticed);
    RUN(a_step_back_of_12_s_during_a_crash_leaves_a_gap);
    RUN(gaps_are_joined_and_never_lost);
    RUN(the_earliest_time_can_still_be_restored_a_moment_later);
    RUN(no_later_write_gets_a_time_that_was_restored);
    RUN(a_restore_continues_after_crashes_while_the_source_changes);
    RUN(an_old_item_that_a_newer_index_cannot_take_is_restored_without_an_entry);
    RUN(a_backup_file_does_not_offer_a_half_restored_table);
    RUN(a_restore_takes_overrides_and_refuses_what_it_cannot_do);
    RUN(a_backup_needs_a_history_only_while_it_is_filled);
    RUN(a_backup_in_progress_outlives_its_table_and_can_be_restored);
    RUN(cancelled_work_leaves_nothing);
    RUN(a_dropped_table_stays_restorable_for_its_period);
    RUN(a_table_that_is_dropped_while_the_clock_is_behind_stays_restorable);
    RUN(the_history_is_trimmed_to_the_window_which_never_grows_backwards);
    RUN(a_restore_holds_back_trimming);
    RUN(a_full_disk_refuses_deletes_until_recovery_is_switched_off);
    RUN(a_system_backup_is_deleted_on_a_full_disk);
    RUN(without_memory_a_restore_is_refused_or_goes_on_later);
    RUN(check_finds_a_damaged_history);
    for (int i = 0; i < TIMES; i++)
        pl_buf_deinit(&dumps[i]);
    pl_buf_deinit(&found);
    return test_summary();
}
