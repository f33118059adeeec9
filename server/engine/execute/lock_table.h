/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_LOCK_TABLE_H
#define PL_ENGINE_EXECUTE_LOCK_TABLE_H

#include "engine/execute/lock.h"

/**
 * The locks in a leader's memory: those of its LOCK records, and those that requests wait for. Conflicts are settled by
 * wait-die: a request that holds locks elsewhere waits only for younger ones, so there is no deadlock.
 *
 *                    READ   RESERVE   WRITE   ADD       held, or wanted by an older waiter
 *     wants READ      -        -        x      x
 *           RESERVE   -        x        x      x
 *           WRITE     x      if older   x      x
 *           ADD       x      if older   x      -
 *
 * ADD is a write lock that its holders share (shared_lock.h). Since a waiter keeps younger requests away, a stream of new
 * holders cannot starve a reader or another writer.
 *
 * A reservation keeps younger writers away from what a function is about to read again. It only prevents starvation. Its
 * owner's own locks pass it, and also pass those who wait for it.
 *
 * A lock on a whole partition key has the mode READ or RESERVE.
 *
 * Everything belongs to the shard's thread, except the functions that say otherwise.
 */
struct pl_lock_table;

struct pl_lock {
    struct pl_lock *next, **at;              /* in its bucket by partition key. A read lock is in none */
    struct pl_lock *next_of_item, **item_at; /* in its bucket by item */
    struct pl_lock_request *request;
    struct pl_lock_key key;
};

/** Locks that are taken together. Free it with free(). */
struct pl_lock_request {
    struct pl_priority priority;
    bool holds_nothing; /* elsewhere, so it may wait for anybody */
    bool
        is_plain_read; /* it waits only for holders: a waiter may be waiting for the reader's own reservation */
    bool has_reservation;  /* and yet holds nothing, because it commits within one group */
    bool is_prepare;       /* it will hold its locks. Other operations only wait until the locks are free */
    bool passes_own_reads; /* it locks the claims of a transaction, which may have looked them up */
    bool is_held;
    bool is_awaited;   /* it was in the way of another */
    bool is_reading;   /* see pl_lock_table_begin_read() */
    bool awaits_reads; /* at its last check, only such reads were in its way */
    uint32_t count;
    struct pl_lock locks[];
};

/** `keys` are as in lock.h. NULL: no memory. */
struct pl_lock_request *pl_lock_request_new(struct pl_bytes keys, struct pl_priority priority);

/** NULL: no memory. Free it with free(). */
struct pl_lock_table *pl_lock_table_new(void);

bool pl_lock_table_is_empty(const struct pl_lock_table *table);

enum pl_lock_verdict { PL_LOCK_FREE, PL_LOCK_WAIT, PL_LOCK_DIE };

/** `request` may be in the table as a waiter. */
enum pl_lock_verdict pl_lock_table_check(const struct pl_lock_table *table, struct pl_lock_request *request);

/** True if a transaction holds a lock on this item that a write would have to wait for. */
bool pl_lock_table_holds(const struct pl_lock_table *table, const struct pl_place *place);

/** True if a transaction holds a write lock on this item. */
bool pl_lock_table_is_written(const struct pl_lock_table *table, const struct pl_place *place);

/** The number of ADD locks that are held on this item. */
uint32_t pl_lock_table_count_sharers(const struct pl_lock_table *table, const struct pl_place *place);

/** As a holder if `request->is_held`, and otherwise as a waiter. */
void pl_lock_table_add(struct pl_lock_table *table, struct pl_lock_request *request);
/** Writes go on at once. After that of a holder, call the next function when readers can see its result. */
void pl_lock_table_remove(struct pl_lock_table *table, struct pl_lock_request *request);
void pl_lock_table_admit_readers(struct pl_lock_table *table, const struct pl_lock_request *request);

/** While the table lacks locks of a partition that its group owns, every read may be blocked. */
void pl_lock_table_set_incomplete(struct pl_lock_table *table, bool is_incomplete);

/** False if no item with this partition key has a write lock. Any thread. Ask before the snapshot is taken. */
bool pl_lock_table_may_block(const struct pl_lock_table *table, uint64_t pk_hash);

/*
 * A plain read takes no lock, so one may be granted after its check, to a transaction that then commits in another group. A get
 * could then show a later addition without that holder's, and a query a later write of another item. So the table logs the grants
 * of write locks, and such a read is repeated.
 */
enum { PL_LOCK_LOG_LENGTH = 8192 };

/** The position in the log. Any thread. A read notes it before pl_lock_table_may_block(), or when its wait ends. */
uint32_t pl_lock_table_position(const struct pl_lock_table *table);

/**
 * True if a lock that concerns a read of `key` may have been granted since `position`. For an item that is an ADD lock, and for a
 * whole partition key any write lock. Any thread.
 */
bool pl_lock_table_was_granted(const struct pl_lock_table *table, uint32_t position, struct pl_lock_key key);

/**
 * Add the request of a plain read that nothing is in the way of. Until it is removed, a get makes younger ADDs wait, and a query
 * all prepares that write. Otherwise a hot key could never be read. Later queries wait behind such a prepare, or it could never
 * write. Returns the new position in the log, which names the read.
 */
uint32_t pl_lock_table_begin_read(struct pl_lock_table *table, struct pl_lock_request *request);
/** Any thread. This only changes the answer of the next function, so readers may call it with their constant table. */
void pl_lock_table_end_read(const struct pl_lock_table *table, uint32_t position);
bool pl_lock_table_is_reading(const struct pl_lock_table *table, uint32_t position);

/** Set `*limit` to the priority of the youngest holder of a write lock that is not younger than `*limit`. False: there is none. */
bool pl_lock_table_find_writer(const struct pl_lock_table *table, struct pl_priority *limit);

#endif
