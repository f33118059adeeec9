/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_REPLICA_WATCH_H
#define PL_NODE_REPLICA_WATCH_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>

/**
 * Tells threads that there is more to read in streams:
 *
 *     notify ─▸ each watcher with a watch: wakes its thread ┄▸ deliver ─▸ watch, watch, ...
 *
 * A watcher belongs to one thread, and costs nothing while it has no watch. Further notifications before the
 * delivery do not wake the thread again.
 */

/** A function to call on the watcher's thread. The memory belongs to the caller. */
struct pl_watch {
    void (*notified)(struct pl_watch *watch);
    struct pl_watch *previous, *next;
};

struct pl_watchers {
    pthread_mutex_t lock;
    struct pl_watcher *first; /* those that have a watch */
};

struct pl_watcher {
    struct pl_watchers *all;
    void (*wake)(void *state); /* called by the thread that notifies; may be NULL */
    void *state;
    struct pl_watch *watches;
    struct pl_watcher *next;
    atomic_bool notified;
    bool is_worker; /* set it before the first watch */
};

void pl_watchers_init(struct pl_watchers *all);
/** No watcher may have a watch any more. */
void pl_watchers_deinit(struct pl_watchers *all);

/** There is more to read. Any thread. */
void pl_watchers_notify(struct pl_watchers *all);
/** The same for news that only clients wait for. */
void pl_watchers_notify_except_workers(struct pl_watchers *all);

void pl_watcher_init(struct pl_watcher *watcher, struct pl_watchers *all, void (*wake)(void *state),
                     void *state);

/* The watcher's thread. */
void pl_watcher_add(struct pl_watcher *watcher, struct pl_watch *watch);
void pl_watcher_remove(struct pl_watcher *watcher, struct pl_watch *watch);
/** Call every watch if there was a notification since the last call. A watch may remove itself in the call. */
void pl_watcher_deliver(struct pl_watcher *watcher);
/** The same without a notification. */
void pl_watcher_deliver_now(struct pl_watcher *watcher);

#endif
