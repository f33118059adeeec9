/* SPDX-License-Identifier: MIT */
#include "node/embed/perilune.h"
#include "protocol/line/line.h"

#include "fault_disk.h"
#include "scratch_tree.h"
#include "test.h"

/* What an embedded database does with its disk: shared syncs, and shrinking the journal when it is closed. */
enum { BATCH_ITEMS = 8, TEXT_BYTES = 50000 };

static struct fault_disk fault;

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

int main(void)
{
    RUN(batches_share_one_sync_which_a_read_does_not_overtake);
    RUN(a_failed_shared_sync_is_reported);
    RUN(closing_loses_nothing_wherever_the_disk_fails);
    return test_summary();
}
