/* SPDX-License-Identifier: MIT */
#include "storage/store/compaction.h"

#include "storage/store/merge.h"
#include "storage/store/store_internal.h"

/* While writes go on, the next flushes will use many of the free pages. Long values cannot use scattered ones, so a pause keeps few. */
static bool are_holes_due(struct pl_store *store, const struct pl_compaction_conditions *conditions)
{
    const struct pl_store_room *room = &conditions->room;
    const struct pl_run_list *list = store->runs->current;
    bool is_shrinking = conditions->is_paused || room->low || (list != NULL && list->tree_has_items);
    /* Pieces cannot use the tree's free pages, so a migration may need them long before they are an eighth. */
    bool is_needed =
        list != NULL && room->unused_bytes > 0 &&
        (room->low || store->runs->lacked_space || room->unused_bytes > room->disk_free_bytes / 4);

    return (is_needed || (store->punch_from != 0 && is_shrinking && room->unused_bytes > 0) ||
            (room->unused_bytes >= store->runs->piece_bytes_min / 2 &&
             room->unused_bytes > room->tree_disk_bytes / 8 * (is_shrinking ? 1 : 6))) &&
           pl_store_has_new_free_pages(store);
}

static bool choose_merge(struct pl_store *store, const struct pl_compaction_conditions *conditions,
                         struct pl_merge_plan *out)
{
    return pl_merge_choose(store->runs,
                           (struct pl_merge_conditions){ .is_paused = conditions->is_paused,
                                                         .is_disk_low = conditions->room.low },
                           out);
}

bool pl_compaction_is_due(struct pl_store *store, const struct pl_compaction_conditions *conditions)
{
    struct pl_merge_plan plan;

    if (store->read_only || store->is_unwritable || pl_store_usable(store) != 0)
        return false;
    return are_holes_due(store, conditions) || store->purge_from != PL_SPAN_NONE ||
           (store->runs->current != NULL &&
            (choose_merge(store, conditions, &plan) || pl_runs_have_garbage(store->runs)));
}

void pl_compaction_collect(struct pl_store *store)
{
    if (store->runs != NULL)
        pl_runs_collect_garbage(store->runs);
}

struct step {
    struct pl_store *store;
    const struct pl_compaction_conditions *conditions;
    bool *has_committed;
    struct pl_reason *why;
};

static int take_step(void *arg)
{
    const struct step *step = arg;
    struct pl_store *store = step->store;
    struct pl_merge_plan plan;
    int rc = 0;

    pl_compaction_collect(store);
    if (are_holes_due(store, step->conditions))
        pl_store_punch_holes(store);
    if (store->purge_from != PL_SPAN_NONE) {
        rc = pl_store_purge(store, step->has_committed);
        if (rc != PL_EFULL)
            return rc;
    }
    if (!choose_merge(store, step->conditions, &plan))
        return rc;
    rc = pl_merge_step(store->runs, &plan, true, step->why);
    *step->has_committed = rc == 0;
    return rc == PL_ECORRUPT ? 0 : rc;
}

int pl_compaction_step(struct pl_store *store, const struct pl_compaction_conditions *conditions,
                       bool *has_committed, struct pl_reason *why)
{
    int rc;

    *has_committed = false;
    rc = pl_store_guard_write(store, take_step, &(struct step){ store, conditions, has_committed, why });
    return rc == PL_ECORRUPT ? 0 : rc;
}
