/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_RUN_GAPS_H
#define PL_STORAGE_STORE_RUN_GAPS_H

#include "storage/store/memtable.h"
#include "storage/store/run_list.h"

#include <pthread.h>

/**
 * Remembers *gaps*, which are long ranges of keys that have only tombstones in the runs, so that a walk can jump over them. Without this,
 * the first row of a queue would cost a step for each row that was deleted since the last merge. deleted_ranges.h does the same for memtables.
 *
 * A gap has its low key, but not its high one. All readers of a store share the gaps. Merges change no value, so a gap lasts until a flush
 * puts a key into it, or newer gaps displace it. Without memory, one is just not remembered.
 */
enum { PL_RUN_GAP_BUCKETS = 256, PL_RUN_GAPS_IN_A_BUCKET = 8 };

struct pl_run_gaps {
    pthread_mutex_t lock;
    uint64_t flush_count; /* of the newest list for which they hold */
    uint64_t use_count;
    struct pl_run_gap *buckets[PL_RUN_GAP_BUCKETS][PL_RUN_GAPS_IN_A_BUCKET]; /* NULL: this place is free */
};

/** `gaps` must be zeroed. */
void pl_run_gaps_init(struct pl_run_gaps *gaps);
void pl_run_gaps_deinit(struct pl_run_gaps *gaps);

/** Writer: call it after each flush that has succeeded. `list` has the records of `table` now. */
void pl_run_gaps_note_flush(struct pl_run_gaps *gaps, const struct pl_run_list *list,
                            const struct pl_memtable *table);

/* Any thread, for a walk over `list` that stays among the keys with `prefix`. Those must belong in runs. */

/** Find the far end of a gap that has `key`, for a walk that goes `by` 1 or -1. False: there is none. */
bool pl_run_gaps_find(struct pl_run_gaps *gaps, const struct pl_run_list *list, struct pl_bytes prefix,
                      struct pl_bytes key, int by, struct pl_run_key *out);

/** The walk has found no value from `low` up to `high`. */
void pl_run_gaps_add(struct pl_run_gaps *gaps, const struct pl_run_list *list, struct pl_bytes prefix,
                     struct pl_bytes low, struct pl_bytes high);

#endif
