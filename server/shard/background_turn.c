/* SPDX-License-Identifier: MIT */
#include "shard/internal.h"

#include "shard/schema.h"

static int append_background_change(void *state, uint16_t partition, struct pl_buf *change)
{
    struct pl_shard *shard = state;
    int rc = pl_shard_append(
        shard, partition, pl_buf_view(change),
        shard->background.kind == PL_BACKGROUND_SWEEP ? PL_JOURNAL_SHRINK : PL_JOURNAL_GROW, NULL);

    if (rc == 0)
        shard->background_batch = shard->gathering->number;
    return rc;
}

/* The newest batch that has any content. */
static uint64_t newest_batch(const struct pl_shard *shard)
{
    return pl_batch_is_empty(shard->gathering) ? shard->gathering->number - 1 : shard->gathering->number;
}

/* All records were walked: record in the catalog that the work is complete. */
static int complete_background_work(struct pl_shard *shard)
{
    struct pl_catalog next;
    struct pl_buf change = { 0 };
    const struct pl_table *table;
    int rc = pl_catalog_copy(&shard->catalog, &next);

    if (rc != 0)
        return rc;
    if (shard->background.kind == PL_BACKGROUND_SWEEP) {
        pl_catalog_remove_garbage(&next, shard->background.space.id, &change);
    } else {
        table = pl_tables_find_id(next.tables, shard->background.table_id);
        if (table != NULL)
            rc = pl_schema_activate(&next, table, shard->background.fill_id, &change);
    }
    rc = pl_shard_adopt_catalog(shard, rc, &next, &change, PL_JOURNAL_SHRINK, NULL);
    if (rc != 0)
        return rc;
    shard->background_batch = newest_batch(shard);
    pl_background_work_deinit(&shard->background);
    return 0;
}

/* Logged once, however often it is tried again. */
static void fail_background_work(struct pl_shard *shard, int rc)
{
    if (rc != shard->background_failure && rc != PL_ETHROUGHPUT)
        pl_log(shard->options.logger, PL_LOG_WARN,
               shard->background.kind == PL_BACKGROUND_BACKFILL ? "an index cannot be filled for now"
                                                                : "what was dropped cannot be swept for now",
               "%s", pl_reason_text(NULL, rc));
    shard->background_failure = rc;
    shard->background_failed_ns = pl_shard_now_ns(shard);
}

/* Filling makes the store larger, so without room it waits, and sweeping goes first. */
static bool choose_background_work(struct pl_shard *shard)
{
    if (shard->full && shard->background.kind == PL_BACKGROUND_BACKFILL && shard->catalog.garbage_count > 0)
        pl_background_work_deinit(&shard->background);
    if (shard->background.kind != PL_BACKGROUND_NONE)
        return !shard->full || shard->background.kind == PL_BACKGROUND_SWEEP;
    if (!shard->background_pending)
        return false;
    if (!pl_background_work_choose(&shard->background, &shard->catalog, shard->script, shard->partition_count,
                                   shard->full)) {
        shard->background_pending = shard->full;
        return false;
    }
    /* The catalog that asked for the work may still be in flight, and so may writes from before it. */
    shard->background_batch = newest_batch(shard);
    return shard->background_batch <= shard->applied_batch;
}

/* Do one step, when the one before is applied: then the snapshot includes it. True when more is to come. */
bool pl_shard_step_background_work(struct pl_shard *shard)
{
    struct pl_background_context context = { .append = append_background_change,
                                             .state = shard,
                                             .view = &shard->evaluator.view,
                                             .partition_count = shard->partition_count,
                                             .clock = shard->options.clock,
                                             .script = shard->script,
                                             .left_out = shard->left_out,
                                             .logger = shard->options.logger,
                                             .keeps_bookmark = shard->member };
    int rc;

    if (!shard->leads || shard->failed != 0 || shard->stuck != 0 || shard->background_stopped ||
        shard->background_batch > shard->applied_batch)
        return false; /* the next turn after applying continues */
    if (!pl_shard_memory_has_room(shard))
        return false; /* the next turn after the flush continues */
    if (!choose_background_work(shard))
        return false;
    rc = pl_shard_renew_view(shard);
    if (rc == 0)
        rc = pl_background_work_step(&shard->background, &shard->catalog, &context);
    if (rc == 1)
        rc = complete_background_work(shard);
    if (rc == PL_ESCRIPT) {
        /* The module with its function was removed. This index waits for it, but others do not. */
        pl_background_work_deinit(&shard->background);
        rc = 0;
    }
    /* There is no memory, no room, or no capacity of the index left: a later tick tries again. */
    shard->background_pending = rc >= 0;
    if (rc < 0)
        fail_background_work(shard, rc);
    else
        shard->background_failure = 0;
    return rc == 0 && shard->background_batch <= shard->applied_batch;
}

bool pl_shard_has_background_work(const struct pl_shard *shard)
{
    return shard->leads && shard->background_pending && !shard->background_stopped && shard->failed == 0 &&
           (!shard->full || shard->catalog.garbage_count > 0) && pl_shard_memory_has_room(shard);
}

void pl_shard_stop_background_work(struct pl_shard *shard)
{
    shard->background_stopped = true;
}
