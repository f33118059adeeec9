/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_REPLICA_SEARCH_POOL_H
#define PL_NODE_REPLICA_SEARCH_POOL_H

#include "engine/text/search.h"
#include "engine/vector/search.h"
#include "node/replica/replica_set.h"

/**
 * The threads that run a node's searches, so that no I/O thread or shard waits for one. They start on demand, up to half
 * the cores. A few searches take turns in slices of 2 ms, so a short one does not wait for the end of a long one. Others wait in a
 * queue, and need no memory until they begin. While the searches hold too much memory, only the largest goes on.
 *
 * They also do the background work of text indexes, one slice after each slice of a search. A search that waits for that work is
 * *parked*, and takes no turn. A text search begins on its caller's thread, because most end sooner than a change of threads takes.
 */
enum { PL_SEARCH_THREADS_MAX = 16, PL_SEARCHES_RUNNING_MAX = 16, PL_SEARCHES_WAITING_MAX = 256 };

struct pl_search_queue {
    struct pl_search_job *first, *last;
};

/** All members are private. */
struct pl_search_pool {
    pthread_mutex_t lock;
    pthread_cond_t wake;
    struct pl_search_queue ready, waiting, parked;
    uint32_t count;            /* of the searches in all queues, and on threads */
    atomic_uint running_count; /* of those that are ready, or on threads */
    uint32_t patient_count;    /* of those that have been parked */
    struct pl_text_keeper *keeper;
    bool keeper_has_work, keeper_runs;
    pthread_t threads[PL_SEARCH_THREADS_MAX];
    uint32_t thread_count, threads_max;
    bool refuses_waiting, stops;
    uint32_t busy_count; /* of the threads that are in a slice */
    size_t held_bytes, limit_bytes;
};

/** `keeper` must outlive the pool. */
void pl_search_pool_init(struct pl_search_pool *pool, struct pl_text_keeper *keeper);
/** The keeper's `wake`. Its state is the pool. */
void pl_search_pool_wake(void *state);
/** Set the memory that the searches may hold together. One of them may exceed it. At first there is no limit. */
void pl_search_pool_limit(struct pl_search_pool *pool, size_t bytes);
size_t pl_search_pool_held_bytes(struct pl_search_pool *pool);
/** The searches in the queue fail with PL_ECLOSED, and so do later ones that would wait. Those that take turns go on. */
void pl_search_pool_refuse_waiting(struct pl_search_pool *pool);
/** Ends the threads. No search may be under way. */
void pl_search_pool_deinit(struct pl_search_pool *pool);

struct pl_attachment_source;

/**
 * Run a prepared SEARCH on `replica`. False: `op` comes back through pl_attachment_return(). True: it is complete, because the
 * source has no threads, or it was short, or it has failed at once. It fails with PL_EOVERLOAD if the queue is full.
 * `alert` belongs to the caller's thread.
 */
bool pl_search_pool_run(const struct pl_attachment_source *source, struct pl_replica *replica,
                        struct pl_cold_alert *alert, struct pl_operation *op);

#endif
