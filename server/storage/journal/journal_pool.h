/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_JOURNAL_JOURNAL_POOL_H
#define PL_STORAGE_JOURNAL_JOURNAL_POOL_H

#include "storage/journal/journal_segment.h"

#include <pthread.h>
#include <stdatomic.h>

/**
 * The segments that are not in use: spares, and trimmed ones that become spares or are removed. The journal's
 * owner takes and trims, one worker prepares. `lock` guards the fields; `making` lets one thread at a time
 * make or recycle files.
 */
enum { PL_JOURNAL_SPARES_KEPT = 2, PL_JOURNAL_SPARES_MAX = 32 };

struct pl_journal_pool {
    const struct pl_journal_files *files;
    uint64_t segment_bytes;
    pthread_mutex_t lock;
    struct pl_journal_segment spares[PL_JOURNAL_SPARES_MAX]; /* oldest first, open */
    size_t spare_count;
    atomic_size_t
        extra_spares; /* trimmed segments are recycled up to so many more than PL_JOURNAL_SPARES_KEPT */
    _Atomic uint64_t leave_free_bytes;  /* see pl_journal_leave_free() */
    struct pl_journal_segment *trimmed; /* oldest first, still named *.journal, not open */
    size_t trimmed_count;
    size_t trimmed_capacity;
    bool full;
    atomic_bool is_urgent; /* needs no lock */
    pthread_mutex_t making;
    uint64_t next_number; /* under `making` */
    uint64_t made_bytes;  /* under `making`: size of the last one made; the next one is larger */
};

void pl_journal_pool_init(struct pl_journal_pool *pool, const struct pl_journal_files *files,
                          uint64_t segment_bytes);

/** Closes the spares. Their files stay for the next opening. */
void pl_journal_pool_deinit(struct pl_journal_pool *pool);

/** Take over a *.reserve file that was found, or remove it when there are enough. */
int pl_journal_pool_adopt(struct pl_journal_pool *pool, uint64_t number, struct pl_reason *why);

/**
 * The oldest spare with room for such a record; the caller owns it. Makes one if there is none, which waits
 * for the disk.
 */
int pl_journal_pool_take(struct pl_journal_pool *pool, uint64_t record_bytes,
                         struct pl_journal_segment *spare, struct pl_reason *why);

/**
 * If the spares have less than `room_bytes` together, wait for the worker, or make one that holds a record of
 * `record_bytes`. PL_EFULL is remembered until there is a spare again.
 */
int pl_journal_pool_provide(struct pl_journal_pool *pool, uint64_t room_bytes, uint64_t record_bytes,
                            struct pl_reason *why);

/** While the next spare is urgent, it is made at the disk's full speed. Otherwise the work is paced. */
static inline void pl_journal_pool_set_urgent(struct pl_journal_pool *pool, bool is_urgent)
{
    atomic_store_explicit(&pool->is_urgent, is_urgent, memory_order_relaxed);
}

bool pl_journal_pool_full(struct pl_journal_pool *pool);

/** There is a spare, or there can be none. */
bool pl_journal_pool_is_ahead(struct pl_journal_pool *pool);

/** Take a live segment that is no longer needed. False: no memory, ask again. */
bool pl_journal_pool_trim(struct pl_journal_pool *pool, const struct pl_journal_segment *segment);

/** Remove the files of all spares and trimmed segments. No worker may be preparing. */
int pl_journal_pool_clear(struct pl_journal_pool *pool);

/** Is there something to prepare, given whether the current segment runs `low`? */
bool pl_journal_pool_wants(struct pl_journal_pool *pool, bool low);

/**
 * pl_journal_prepare()'s work. PL_EUNSURE: a name could not be synced, so nobody knows what a crash would
 * leave.
 */
int pl_journal_pool_prepare(struct pl_journal_pool *pool, struct pl_reason *why);

#endif
