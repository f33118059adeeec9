/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_REPLICA_ATTACHMENT_H
#define PL_NODE_REPLICA_ATTACHMENT_H

#include "node/replica/replica_set.h"
#include "node/replica/watch.h"
#include "node/router/router.h"

/**
 * Connects a thread to the engine: its requests go out, replies and notifications come back.
 *
 *     the thread ─ router ─ flush ─▸ driver ─▸ shard
 *          ▴                                     │
 *          └── deliver ◂┄ wake ◂── returned ◂────┘
 *
 * Each I/O thread has one, and so does each worker that runs triggers, and an embedding program. Everything
 * but pl_attachment_return() and pl_attachment_post() belongs to the attachment's thread.
 */
struct pl_attachment;
struct pl_feed_source;
struct pl_node;

/** What all attachments share. It belongs to the node and outlives them. */
struct pl_attachment_source {
    struct pl_node *node; /* handed back by pl_attachment_node() */
    struct pl_replica_set *replicas;
    struct pl_replica *replica; /* a worker's, which outlives it. NULL: attachments follow the set */
    struct pl_watchers *watchers;
    struct pl_hot_keys_set *hot_keys;
    struct pl_search_pool *search_pool;
    uint32_t partition_count;
    struct pl_clock clock;
    const struct pl_logger *logger;
    bool threads; /* false: the caller's thread does everything */
    /** RUN_JOB, REPLAY_DEAD_LETTERS or PURGE_DEAD_LETTERS: `op` comes back through pl_attachment_return(). */
    void (*dead_letters)(struct pl_replica *replica, struct pl_operation *op);
    /** As pl_node_metrics_part(). */
    int (*metrics)(struct pl_attachment *attachment, struct pl_bytes table, struct pl_span span,
                   struct pl_buf *out);
    /** As pl_procedures_call(). */
    bool (*call)(struct pl_replica *replica, struct pl_operation *op);
    /** As pl_node_tables(), for an attachment without a replica. */
    struct pl_tables *(*tables)(struct pl_node *node);
    /** PL_ENOTLEADER: say where it can be done. `why` may be NULL. Any thread. */
    void (*tell_leader)(struct pl_node *node, struct pl_reason *why);
};

/**
 * It leads to this node's replica of `group`, which is 0 outside a ring. `wake` is called from other threads when something
 * waits for pl_attachment_deliver(). It may be NULL.
 */
int pl_attachment_open(const struct pl_attachment_source *source, uint16_t group, void (*wake)(void *state),
                       void *state, struct pl_attachment **out);
/** No operation may be on its way, except those of pl_router_load_if_cold(), for which it waits. NULL is allowed. */
void pl_attachment_close(struct pl_attachment *attachment);

struct pl_node *pl_attachment_node(struct pl_attachment *attachment);
struct pl_router *pl_attachment_router(struct pl_attachment *attachment);

/**
 * NULL: none. It changes only within pl_attachment_deliver(). When it is taken away, all watches are called first, and
 * find NULL here.
 */
struct pl_replica *pl_attachment_replica(struct pl_attachment *attachment);

/**
 * Once per turn of the caller's loop, after its requests were run: hands the turn's
 * writes to the shard in one go. Without threads, drives the shard until every reply is there.
 */
void pl_attachment_flush(struct pl_attachment *attachment);

/** Only hand the cold operations to the loader. It calls nothing back, so it may be used at any time. */
void pl_attachment_flush_cold(struct pl_attachment *attachment);

/** Without threads: let the shard do the work that is due by the clock, such as an interval's sync. */
void pl_attachment_tick(struct pl_attachment *attachment);

/** Take the replies that have come back: calls `done` of each. Of the cold walks it resumes only a few, and wakes the thread again. */
void pl_attachment_deliver(struct pl_attachment *attachment);

/**
 * What a feed needs to read streams (node/stream/feed.h), lent while the attachment has its replica. All feeds of the
 * attachment share the snapshot, one call at a time. PL_ENOMEM, PL_EIO.
 */
int pl_attachment_feed_source(struct pl_attachment *attachment, struct pl_feed_source *out);

/** Call `watch` when stream records were applied, or tables changed (watch.h), from within pl_attachment_deliver(). */
void pl_attachment_watch(struct pl_attachment *attachment, struct pl_watch *watch);
void pl_attachment_unwatch(struct pl_attachment *attachment, struct pl_watch *watch);
/** The first of them; NULL: there is none. */
struct pl_watch *pl_attachment_watches(const struct pl_attachment *attachment);

/** Return operations, linked by `next`, to their attachment, which must be the same for all. Any thread. */
void pl_attachment_return(struct pl_operation *first, struct pl_operation *last);

/** A message for an attachment's thread that is not a finished operation. */
struct pl_message {
    struct pl_message *next;
    struct pl_attachment *attachment; /* whose thread delivers it */
    void (*deliver)(struct pl_message *message);
};

/** Deliver the message on its attachment's thread. Any thread. */
void pl_attachment_post(struct pl_message *message);

/**
 * A longer task for an attachment. `body` runs in its own thread, or without threads in the caller's, and
 * ends by posting the message. Then `done` is called on the attachment's thread, and frees the job.
 */
struct pl_attachment_job {
    struct pl_message message;
    void (*body)(struct pl_attachment_job *job);
    void (*done)(struct pl_attachment_job *job);
    pthread_t thread;
    bool threaded;
};

/** Start `job`, which has its `body` and `done`. 0, or PL_ENOMEM: neither is called. */
int pl_attachment_start_job(struct pl_attachment *attachment, struct pl_attachment_job *job);

#endif
