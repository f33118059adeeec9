/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_ROUTER_ROUTER_H
#define PL_NODE_ROUTER_ROUTER_H

#include "base/clock.h"
#include "engine/execute/lock_table.h"
#include "engine/execute/read.h"
#include "engine/records/counters.h"
#include "model/operation.h"
#include "model/tables.h"
#include "node/router/hot_keys.h"
#include "storage/disk/datadir.h"
#include "storage/raft/lead.h"
#include "storage/store/state.h"

/**
 * Sends each operation where it belongs. A read runs right here, on this thread's own snapshot. A write
 * travels to the shard that owns the partition, and its reply comes back to this thread. Each I/O thread (and
 * each embedding program) has one router.
 *
 * In a cluster a consistent read is set aside until a majority has confirmed the lead (engine/shard/confirmation.h), so it needs
 * `op->resume`. Without that confirmation it fails with PL_ENOTLEADER, and also if the lead ends after some of its rows. The reply
 * that a table or an index does not exist is confirmed too, because a later leader may know it.
 *
 * In a ring, whatever needs a partition that the replica's group does not own fails with PL_EMOVED. A consistent
 * GET or QUERY must not pass the lock of a transaction. If it is routed, it waits at the shard; otherwise it fails with PL_ENOTLEADER.
 *
 * The router is told where the shards are and how to reach them. It knows nothing of sockets, so the line
 * protocol, HTTP and the embedded engine all use it.
 */
struct pl_router;
struct pl_encoded_key;
struct pl_logger;
struct pl_ownership;

/** What a router needs from its node. All functions are called on the router's own thread. */
struct pl_router_callbacks {
    /** Hand `op` to shard `shard`. From now on it belongs to the shard, until pl_router_returned(). */
    void (*submit)(void *state, uint32_t shard, struct pl_operation *op);
    /** Hand a cold `op` to the replica's loader, until pl_router_returned(). NULL: nothing is set aside (cold_queue.h). */
    void (*load)(void *state, struct pl_operation *op);
    /**
     * Hand `op` to pl_shard_confirm_operations(), until pl_router_returned(). NULL: reads only check that the term lasts, and the
     * router's owner has them confirmed.
     */
    void (*confirm)(void *state, struct pl_operation *op);
    /** The newest set of tables, with a reference for the caller. Never NULL. */
    struct pl_tables *(*tables)(void *state);
    /** How far the background filling of index `id` has come; zeroes when it has not begun. */
    struct pl_fill_progress (*filled)(void *state, uint32_t id);
    /** Append the table's metrics for these partitions, as a part of a sum (metrics_sum.h). */
    int (*metrics)(void *state, struct pl_bytes table, struct pl_span span, struct pl_buf *out);
    /** RUN_JOB, REPLAY_DEAD_LETTERS or PURGE_DEAD_LETTERS: the code that runs triggers owns `op` until pl_router_returned(). */
    void (*dead_letters)(void *state, struct pl_operation *op);
    /**
     * A new CALL, or one that came back with an error. False: pl_router_returned() follows. True: it has its final error, or else it
     * is for the shard to run.
     */
    bool (*call)(void *state, struct pl_operation *op);
    /** Run a prepared SEARCH. The result is as for `call`. */
    bool (*search)(void *state, struct pl_operation *op);
    /** PL_ENOTLEADER: write the sentence that says where it can be done. `why` may be NULL. */
    void (*tell_leader)(void *state, struct pl_reason *why);
    void *state;
};

struct pl_router_options {
    uint32_t partition_count;
    uint32_t shard_count;
    struct pl_clock clock;
    struct pl_hot_keys_set *hot_keys; /* outlives the router, which adds its operations */
    struct pl_router_callbacks callbacks;
    const struct pl_logger *logger; /* may be NULL */
};

/** What a router reads from a replica on its node. */
struct pl_router_replica {
    struct pl_state *state;
    struct pl_counters *counters; /* for DESCRIBE */
    const struct pl_lead *lead;   /* for consistent reads; NULL: this node's state is always the newest */
    const struct pl_sequences *sequences; /* for RECORDS */
    const struct pl_datadir *dir;         /* says whether the ring is on; NULL on a single server */
    uint16_t group;
    const struct pl_lock_table *locks;      /* for consistent reads in a ring */
    const atomic_bool *may_lack_partitions; /* the shard's; only read if there is a `dir` */
};

/** It begins without a replica, and then fails all operations with PL_ENOTLEADER. */
int pl_router_new(const struct pl_router_options *options, struct pl_router **out);
void pl_router_free(struct pl_router *router);

/**
 * Use `replica` until the next call; NULL: none. No GET may be deferred. After PL_ENOMEM or PL_EIO the router has no
 * replica.
 */
int pl_router_set_replica(struct pl_router *router, const struct pl_router_replica *replica);

/**
 * Run or send `op`. True: it is complete, `op->reply` is set, and `op->done` is not called. Rows were given
 * to `op->row`. False: it travels, and `op->done` will be called exactly once, later, on this thread. If it is
 * set aside, `op->resume` is called instead.
 */
bool pl_router_run(struct pl_router *router, struct pl_operation *op);

/**
 * Have the lead confirmed, for a reader that does not use pl_router_run(). `op` is fresh but for `done`, and is not run. Returns as
 * pl_router_run(), and the result is 0, PL_ENOTLEADER or PL_ENOMEM.
 */
bool pl_router_confirm(struct pl_router *router, struct pl_operation *op);

/**
 * Answer a routed GET if that takes no waiting. True: it is complete, with its result or PL_ETHROUGHPUT, and the item is its own.
 * False: it is cold, needs a confirmation, a lock is in its way, or it has failed otherwise. Then `op` is as it was, and can be run or sent.
 * After pl_router_set_disk_wait(), it waits for cold pages.
 */
bool pl_router_try_get(struct pl_router *router, struct pl_operation *op);

/**
 * Call this at the end of the caller's turn. It does the GETs that were deferred, several at a time, so that
 * their memory can be prefetched together. Calls `done` of each.
 */
void pl_router_flush(struct pl_router *router);

/*
 * Eventual GETs of whole items of one table, whose keys the caller encodes (model/json/simple_key.h). They share a
 * fresh `op`, and never wait. What these three functions do not accept needs pl_router_run(), with a fresh operation.
 */

/** Find `op->asked.table_name`, and set `op->plan.table`. */
bool pl_router_begin_simple_gets(struct pl_router *router, struct pl_operation *op);

/**
 * Complete and prefetch PL_STORE_PREFETCH_MAX keys at most. Returns how many of them come before the first cold one.
 */
size_t pl_router_prepare_simple_gets(struct pl_router *router, struct pl_operation *op,
                                     struct pl_encoded_key *keys, size_t count);

/** Read the next of those keys. True: `op->reply` has the result or PL_ETHROUGHPUT. `op->plan` has views of `key`. */
bool pl_router_simple_get(struct pl_router *router, struct pl_operation *op,
                          const struct pl_encoded_key *key);

/** `done` of a routed read calls this if `op->plan.has_waited`. Then the read is complete, as after pl_router_run(). */
void pl_router_read_after_wait(struct pl_router *router, struct pl_operation *op);

/** A write came back from its shard: completes it (or its batch) by calling `done`. One that is back from the loader resumes. */
void pl_router_returned(struct pl_router *router, struct pl_operation *op);

/**
 * Between the requests of one loop turn, reads share a snapshot taken at the first read. Call this before the
 * loop sleeps: a snapshot that is kept pins every page, and the file grows without end. The router also calls
 * it after a write came back, so that the next read sees the write.
 */
void pl_router_release_snapshot(struct pl_router *router);

/*
 * For a reader that does not use pl_router_run(). If the first function returns true, it describes its next read as an operation with
 * `resume` and without a sequence, and gives that to the second, with a renewed snapshot of the replica. True: `resume` will be
 * called when the pages are cached, and need not run the operation.
 */
bool pl_router_checks_next(struct pl_router *router);
bool pl_router_load_if_cold(struct pl_router *router, struct pl_snapshot *snapshot, struct pl_operation *op);

/** For `op->resume`: let the next pl_router_run() fail with PL_ENOTLEADER, and do nothing. */
void pl_router_refuse_cold(struct pl_operation *op);

/** True while the loader has operations of this router. */
bool pl_router_has_cold(const struct pl_router *router);

/**
 * For a thread that serves one request at a time. From now on the router reads the cold pages of its operations on this thread, before
 * they run or go to the shard. It calls `on_disk_wait` before and after each such wait, which must not use the router. NULL ends that.
 * If it returns false before a wait, the operation fails with PL_EOVERLOAD instead.
 */
void pl_router_set_disk_wait(struct pl_router *router, bool (*on_disk_wait)(void *context, bool begins),
                             void *context);

/**
 * Do the same for the prepared children of `op`, without running it, so that the shard need not wait for their old items.
 * It may renew the snapshot, so call pl_router_release_snapshot() before the thread sleeps. PL_EOVERLOAD, as above.
 */
int pl_router_load_children(struct pl_router *router, struct pl_operation *op);

/** Release the router's snapshot, and return it. With `keeps`, the caller renews it, and all reads use it as it is until the next call. */
struct pl_snapshot *pl_router_keep_snapshot(struct pl_router *router, bool keeps);

/** The reads that run on the router's thread add their charges to `deferred`, until a call with NULL (engine/execute/admission.h). */
struct pl_deferred_charges;
void pl_router_defer_charges(struct pl_router *router, struct pl_deferred_charges *deferred);

/** Let the next operation see the newest tables, although this turn has begun with others. */
void pl_router_renew_tables(struct pl_router *router);

/** Which partitions the replica owns now. Good until the router's next operation. PL_ENOMEM, PL_EIO, PL_ECORRUPT. */
int pl_router_ownership(struct pl_router *router, struct pl_ownership *out);

/** The tables that this thread's requests see now. Good until pl_router_release_snapshot(). */
const struct pl_tables *pl_router_tables(struct pl_router *router);

#endif
