/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_REPLICA_REPLICA_H
#define PL_NODE_REPLICA_REPLICA_H

#include "node/replica/cold_loader.h"
#include "node/replica/driver.h"
#include "node/replica/role.h"
#include "node/replica/state_sender.h"
#include "storage/ring/routing_table.h"

/**
 * This node's copy of one group: a shard, the threads that drive it, and its side of state transfers. A single server
 * has one too, without a transport.
 *
 *     open ─▸ (the caller loads modules into the shard) ─▸ start ─▸ stop ─▸ free
 */
struct pl_replica_callbacks {
    /** Operations are finished: a list linked by `next`. Called on the shard's thread, as are the others, and on the loader's. */
    void (*finished)(void *state, struct pl_operation *first);
    /** The tables have changed. */
    void (*changed)(void *state);
    /** Stream records were applied. */
    void (*streamed)(void *state);
    /** A reader of `invalidations` has asked to be notified, and there are some now. */
    void (*invalidated)(void *state);
    /** A member's shard has had a turn, which is every few milliseconds. It must not wait. */
    void (*turned)(void *state, struct pl_shard *shard);
    void *state;
};

struct pl_replica_options {
    struct pl_shard_options shard;
    struct pl_transport transport; /* zeroes on a single server */
    struct pl_replica_callbacks callbacks;
    /* Both outlive the replica. */
    struct pl_role *role; /* a member publishes there */
    const struct pl_routing_table *routing;
    const _Atomic uint64_t *requested_ns; /* see state_sender.h; may be NULL */
    bool threads;                         /* false: see driver.h */
};

/** Any thread may use these until pl_replica_stop(). */
struct pl_replica {
    struct pl_driver *driver;       /* NULL before pl_replica_start() */
    struct pl_state_sender *sender; /* NULL if the transport carries no state transfers */
    struct pl_cold_loader *loader;  /* NULL without threads */
    struct pl_store *store;
    struct pl_state *state;
    struct pl_counters *counters;
    struct pl_left_out *left_out;
    struct pl_invalidations *invalidations;
    struct pl_vector_blocks *vector_blocks;
    struct pl_text_copies *text_copies;
    const struct pl_sequences *sequences;
    struct pl_due_notes *due_notes;
    const struct pl_lead *lead; /* NULL on a single server, as is the next */
    const struct pl_lock_table *locks;
    const atomic_bool *may_lack_partitions;
    struct pl_role *role;
    const struct pl_routing_table *routing;
    const struct pl_datadir *dir;
    void *owner; /* the callbacks' state */
    uint16_t group;
    uint16_t member_id; /* in the group; 0 on a single server */
    uint64_t opened_ns, opened_term, opened_entry;
    struct pl_clock clock;

    /* These belong to the replica's set (replica_set.h). */
    struct pl_replica *next;
    uint32_t references;
};

/** Recover the shard. Waits for the disk. */
int pl_replica_open(const struct pl_replica_options *options, struct pl_replica **out, struct pl_reason *why);

/** The caller may use it only before pl_replica_start(). Afterwards, see pl_driver_run(). */
struct pl_shard *pl_replica_shard(struct pl_replica *replica);

/** Start the threads. Callbacks may come before this returns. */
int pl_replica_start(struct pl_replica *replica, struct pl_reason *why);

/**
 * Finish what was submitted, take a last checkpoint and close the shard. If the checkpoint fails, that is returned,
 * but no data is lost. A replica that was not started is only closed.
 */
int pl_replica_stop(struct pl_replica *replica, struct pl_reason *why);

/** Stops it first, if necessary. NULL is allowed. */
void pl_replica_free(struct pl_replica *replica);

/* From pl_replica_start() on, on any thread. */

/**
 * Hand over a message that has come from another node. It is given back at once unless it is for this replica, and from the
 * one on that node.
 */
void pl_replica_receive(struct pl_replica *replica, struct pl_group_message *message);

/** The newest applied set of tables, with a reference for the caller. */
struct pl_tables *pl_replica_tables(struct pl_replica *replica);

/**
 * Wait until a majority has confirmed that this replica leads (engine/shard/confirmation.h). PL_ENOTLEADER. Not on the shard's
 * thread, nor on an I/O thread.
 */
int pl_replica_confirm_lead(const struct pl_replica *replica);

/** 0, or why the shard takes no more writes until the next start. */
int pl_replica_failed(const struct pl_replica *replica);

/** A number that changes whenever a reader of the stream may find something new, and seldom otherwise. Any thread. */
uint32_t pl_replica_stream_news(struct pl_replica *replica, uint32_t stream_id);

#endif
