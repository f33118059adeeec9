/* SPDX-License-Identifier: MIT */
#include "storage/store/merge_plan.h"

enum {
    MANY_RUNS = PL_MERGE_RUNS_MAX / 2,
    DEAD_SHARE = 32,          /* of the base: fewer deleted bytes are not worth rewriting it */
    QUIET_SHARE = 64,         /* of all deleted bytes: with fewer in the newest run, the deleting has ended */
    LOW_DISK_SHARE = 16,      /* of the base */
    LOW_DISK_DEAD_SHARE = 64, /* of the base */
    LOW_DISK_DEAD_BYTES =
        256 << 20, /* are always worth a merge on a low disk, because they equal its largest reserve */
    SKIPPED_KEY_BYTES = 64, /* merging so many takes about as long as skipping one key */
};

struct sizes {
    uint64_t bytes, dead_bytes;
};

static struct sizes sizes_of(const struct pl_run_list *list, uint32_t first, uint32_t end)
{
    struct sizes sizes = { 0 };

    for (uint32_t i = first; i < end; i++) {
        sizes.bytes += list->runs[i].bytes;
        sizes.dead_bytes += list->runs[i].dead_bytes;
    }
    return sizes;
}

/*
 * A base that would shrink gets a merge of its own when a table was dropped or a partition has moved, but not while deletes go on.
 * Overwrites do not shrink it, and neither do records that came and went above it.
 */
static bool is_base_due(const struct pl_run_list *list, const struct pl_merge_conditions *conditions)
{
    struct sizes all = sizes_of(list, 0, list->count);
    uint64_t base, above, discarded = conditions->discarded_bytes, dead = all.dead_bytes + discarded;

    if (list->tree_has_items || list->count == 0)
        return list->tree_has_items;
    base = list->runs[list->count - 1].bytes;
    above = all.bytes - base;
    if (above + dead == 0)
        return false;
    if (above >= base / 2 || dead >= all.bytes / 3 ||
        discarded > (conditions->is_disk_low || conditions->is_corrupt ? 0 : base / DEAD_SHARE))
        return true;
    if (list->count == 2 && conditions->skipped_keys * SKIPPED_KEY_BYTES >= all.bytes)
        return true;
    if (conditions->is_disk_low)
        return dead >= base / LOW_DISK_DEAD_SHARE || dead >= LOW_DISK_DEAD_BYTES ||
               above >= base / LOW_DISK_SHARE;
    return dead > above + base / DEAD_SHARE &&
           (conditions->is_paused || list->runs[0].dead_bytes <= dead / QUIET_SHARE);
}

/*
 * How many of the newest `count` runs to merge. The output must be much larger than the largest input, so that no record is merged often:
 * seven times as large, or in haste one and a half times.
 */
static uint32_t count_similar(const struct pl_run_list *list, uint32_t count, bool is_hasty,
                              uint64_t bytes_max)
{
    uint64_t sum = 0, largest = 0;
    uint32_t found = 0;

    for (uint32_t i = 0; i < count; i++) {
        sum += list->runs[i].bytes;
        largest = list->runs[i].bytes > largest ? list->runs[i].bytes : largest;
        if (i > 0 && sum <= bytes_max && 2 * sum >= (is_hasty ? 3 : 14) * largest)
            found = i + 1;
    }
    return found;
}

/* Among the first `count` runs. */
static bool find_under_way(const struct pl_run_list *list, uint32_t count, struct pl_merge_plan *out)
{
    for (uint32_t i = 0; i < count; i++) {
        const struct pl_run *run = &list->runs[i];

        if (run->state != PL_RUN_COMPLETE) {
            *out = (struct pl_merge_plan){ .first = i - run->input_count,
                                           .count = run->input_count,
                                           .takes_tree = run->state == PL_RUN_MERGES_TREE_TOO };
            return true;
        }
    }
    return false;
}

bool pl_merge_plan(const struct pl_run_list *list, const struct pl_merge_conditions *conditions,
                   struct pl_merge_plan *out)
{
    uint32_t idle = list->count - conditions->damaged_count,
             similar; /* the newest runs, which no merge has */
    bool is_hasty = conditions->is_paused || list->count > MANY_RUNS;
    bool is_under_way = find_under_way(list, idle, out);
    uint64_t bytes_max = UINT64_MAX;

    if (is_under_way)
        idle = out->first;
    /* A merge that lacks space may get further if it begins again with the newest deletes. */
    if (!conditions->has_damage &&
        (is_under_way ? conditions->lacked_space && sizes_of(list, 0, idle).dead_bytes > 0
                      : is_base_due(list, conditions))) {
        *out = (struct pl_merge_plan){ .count = list->count,
                                       .takes_tree = list->tree_has_items,
                                       .is_new = true };
        return true;
    }
    if (!is_under_way && !conditions->has_damage && idle > 0) {
        idle--;
        bytes_max = is_hasty ? UINT64_MAX : list->runs[idle].bytes / 3; /* else a base merge is near */
    }
    similar = count_similar(list, idle, is_hasty, bytes_max);
    /* The rows of a queue rarely reach the base, so their tombstones go without it. */
    if (!is_under_way && !conditions->has_damage && idle > 1 &&
        conditions->skipped_keys * SKIPPED_KEY_BYTES >= sizes_of(list, 0, idle).bytes)
        similar = idle;
    if (similar > 0)
        *out = (struct pl_merge_plan){ .count = similar, .is_new = true };
    return similar > 0 || is_under_way;
}

bool pl_merge_lags(const struct pl_run_list *list)
{
    struct pl_merge_plan merge;
    uint64_t waiting_bytes;

    if (list->count > MANY_RUNS || !find_under_way(list, list->count, &merge))
        return list->count > MANY_RUNS;
    waiting_bytes = sizes_of(list, 0, merge.first).bytes;
    return waiting_bytes > sizes_of(list, merge.first, list->count).bytes / 4;
}

bool pl_merge_is_overdue(const struct pl_run_list *list, uint64_t bytes_min)
{
    struct sizes all = sizes_of(list, 0, list->count);

    return all.dead_bytes >= bytes_min && all.dead_bytes >= all.bytes / 7 * 3;
}
