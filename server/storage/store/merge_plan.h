/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_MERGE_PLAN_H
#define PL_STORAGE_STORE_MERGE_PLAN_H

#include "storage/store/run_list.h"

/**
 * Decides which runs to merge next. It is a pure function of the list and these conditions.
 *
 * A *base merge* takes all runs, and removes what is overwritten or deleted. One begins when the runs above the base reach half its size,
 * or a third of all bytes is dead. So a store takes about one and a half times its records at most.
 *
 * In between, the newest runs are merged whenever about eight of them have
 * a similar size, which keeps their number small. Such a merge goes before an older one that is under way.
 */
struct pl_merge_conditions {
    bool is_paused;           /* clients have not written for a while */
    bool is_disk_low;         /* puts have stopped */
    bool lacked_space;        /* in the last step */
    bool has_damage;          /* so there can be no base merge */
    uint32_t damaged_count;   /* of the oldest runs, which must be left alone */
    uint64_t skipped_keys;    /* deleted ones that have held up walks */
    uint64_t discarded_bytes; /* see discards.h */
    bool is_corrupt;          /* a read has met damage, which a merge removes if it is discarded */
};

struct pl_merge_plan {
    uint32_t first, count; /* the inputs */
    bool takes_tree;
    bool
        is_new; /* otherwise its output follows the inputs. Merges among the inputs of a new one are given up */
};

enum { PL_MERGE_RUNS_MAX = 32 }; /* beyond this, flushes wait for merges */

/** False: there is nothing to merge. */
bool pl_merge_plan(const struct pl_run_list *list, const struct pl_merge_conditions *conditions,
                   struct pl_merge_plan *out);

/** True if merges have fallen behind the flushes. */
bool pl_merge_lags(const struct pl_run_list *list);

/** True if so much is dead that flushes must wait for merges: three quarters of the live bytes, and at least `bytes_min`. */
bool pl_merge_is_overdue(const struct pl_run_list *list, uint64_t bytes_min);

#endif
