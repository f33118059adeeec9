/* SPDX-License-Identifier: MIT */
#include "node/embed/perilune.h"
#include "protocol/line/line.h"

#include "fault_disk.h"
#include "scratch_tree.h"
#include "test.h"

/* What an embedded database does with its disk: shared syncs, shrinking the journal when it is closed, and trimming. */
enum { BATCH_ITEMS = 8, TEXT_BYTES = 50000 };

static struct fault_disk fault;
static int64_t days_ahead;

struct pl_clock __real_pl_clock_system(void);
struct pl_clock __wrap_pl_clock_system(void);

static int64_t shifted_wall_ms(void *state)
{
    return __real_pl_clock_system().wall_ms(state) + days_ahead * PL_DAY_MS;
}

struct pl_clock __wrap_pl_clock_system(void)
{
    struct pl_clock clock = __real_pl_clock_system();

    clock.wall_ms = shifted_wall_ms;
    return clock;
}

static struct pl_perilune *open_at(const char *dir)
{
    struct pl_perilune_options options = { .settings.path = dir,
                                           .settings.partitions = 1,
                                           .disk = &fault.disk };
    struct pl_perilune *db;

    fault_disk_init(&fault, pl_disk_system());
    return pl_perilune_open(&options, &db, NULL) == 0 ? db : NULL;
}

static void parse(struct pl_operation *op, struct pl_bytes text)
{
    struct pl_reason why;
    struct pl_line line;

    if (pl_line_read(pl_arena_copy(&op->arena, text), &line, &why) != 0 ||
        pl_line_parse(&line, op, &why) != 0)
        abort();
}

/* The reply's count, or its failure. */
static int ask(struct pl_perilune *db, const char *text)
{
    struct pl_perilune_call *call = pl_perilune_begin(db, PL_OP_GET);
    int rc;

    parse(&call->op, pl_str(text));
    rc = pl_perilune_run(call);
    rc = rc != 0 ? rc : (int)call->op.reply.count;
    pl_perilune_end(call);
    return rc;
}

static struct pl_perilune *create_at(const char *dir)
{
    struct pl_perilune *db = open_at(dir);

    if (db == NULL || ask(db, "CREATE {\"table\":\"Things\",\"partition_key\":\"k:N\"}") != 0)
        abort();
    return db;
}

static int load_batch(struct pl_perilune *db, int batch, int text_bytes)
{
    static char text[TEXT_BYTES + 64];
    struct pl_perilune_call *call = pl_perilune_begin(db, PL_OP_BATCH_WRITE);
    struct pl_operation *op = &call->op;
    int rc;

    op->children = pl_arena_zalloc(&op->arena, BATCH_ITEMS, sizeof *op->children);
    for (int i = 0; i < BATCH_ITEMS; i++) {
        snprintf(text, sizeof text, "PUT Things {\"k\":%d,\"t\":\"%0*d\"}", i, text_bytes, batch);
        parse(&op->children[op->child_count++], pl_str(text));
    }
    rc = pl_perilune_run_children(call, BATCH_ITEMS);
    for (int i = 0; rc == 0 && i < BATCH_ITEMS; i++)
        rc = op->children[i].reply.rc;
    pl_perilune_end(call);
    return rc;
}

static void batches_share_one_sync_which_a_read_does_not_overtake(void)
{
    const char *dir = scratch_fresh("embed");
    struct pl_perilune *db = create_at(dir);

    fault_disk_fail(&fault, FAULT_SYNC, 0, false, PL_EIO);
    for (int batch = 0; batch < 20; batch++)
        CHECK(load_batch(db, batch, 10) == 0);
    CHECK(fault.count < 10); /* a slow machine may have taken checkpoints meanwhile */
    fault_disk_fail(&fault, FAULT_SYNC, 0, false, PL_EIO);
    CHECK(ask(db, "SCAN Things COUNT") == BATCH_ITEMS && fault.count > 0);
    CHECK(pl_perilune_sync(db) == 0);
    pl_perilune_close(db);
    scratch_remove(dir);
}

static void a_failed_shared_sync_is_reported(void)
{
    const char *dir = scratch_fresh("embed");
    struct pl_perilune *db = create_at(dir);

    CHECK(load_batch(db, 1, 10) == 0);
    fault_disk_fail(&fault, FAULT_SYNC, 1, false, PL_EIO);
    CHECK(ask(db, "SCAN Things COUNT") == BATCH_ITEMS);
    CHECK(pl_perilune_sync(db) == PL_EUNSURE);
    pl_perilune_close(db);
    scratch_remove(dir);
}

/* A disk that fails from some call on leaves what a process would that is killed there. */
static void closing_loses_nothing_wherever_the_disk_fails(void)
{
    bool has_failed = true;

    for (uint64_t n = 1; has_failed; n++) {
        const char *dir = scratch_fresh("embed");
        struct pl_perilune *db = create_at(dir);

        for (int batch = 0; batch < 3; batch++) /* more than the first segment holds */
            CHECK(load_batch(db, batch, TEXT_BYTES) == 0);
        CHECK(ask(db, "UPDATE Things {\"k\":7} SET is_last = true") == 0);
        fault_disk_fail(&fault, FAULT_ANY, n, true, PL_EIO);
        pl_perilune_close(db);
        has_failed = fault.failures > 0;
        CHECK(fault.open_files == 0 && (has_failed || n > 15));
        db = open_at(dir);
        CHECK_MSG(db != NULL && ask(db, "SCAN Things COUNT") == BATCH_ITEMS &&
                      ask(db, "SCAN Things FILTER is_last = true COUNT") == 1,
                  "call %llu", (unsigned long long)n);
        pl_perilune_close(db);
        scratch_remove(dir);
    }
}

/* A short run with one write. Returns the number of records in the history at its end. */
static long run_on_day(const char *dir, int day)
{
    static const char member[] = "\"history_records\":";
    struct pl_buf stats = { 0 };
    struct pl_perilune *db;
    const char *at;
    long records;

    days_ahead = day;
    db = open_at(dir);
    if (db == NULL || ask(db, "UPDATE Things {\"k\":1} ADD runs 1") != 0)
        abort();
    pl_perilune_stats(db, pl_str("Things"), &stats);
    pl_buf_append_byte(&stats, '\0');
    at = strstr(pl_buf_view(&stats).data, member);
    records = at == NULL ? -1 : strtol(at + strlen(member), NULL, 10);
    pl_buf_deinit(&stats);
    pl_perilune_close(db);
    days_ahead = 0;
    return records;
}

static void short_runs_trim_the_history_but_not_by_a_wrong_clock(void)
{
    const char *dir = scratch_fresh("embed");
    struct pl_perilune *db = create_at(dir);

    CHECK(ask(db, "ALTER Things {\"recovery_days\":1}") == 0);
    pl_perilune_close(db);
    CHECK(run_on_day(dir, 2) == 1);
    for (int day = 4; day <= 10; day += 2) {
        long records = run_on_day(dir, day);

        CHECK_MSG(records == 2, "day %d: %ld", day, records);
    }
    CHECK(run_on_day(dir, 365) == 2); /* the write of day 10 stays */
    CHECK(run_on_day(dir, 365) == 3);
    scratch_remove(dir);
}

int main(void)
{
    RUN(batches_share_one_sync_which_a_read_does_not_overtake);
    RUN(a_failed_shared_sync_is_reported);
    RUN(closing_loses_nothing_wherever_the_disk_fails);
    RUN(short_runs_trim_the_history_but_not_by_a_wrong_clock);
    return test_summary();
}
