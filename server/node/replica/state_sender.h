/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_REPLICA_STATE_SENDER_H
#define PL_NODE_REPLICA_STATE_SENDER_H

#include "node/replica/driver.h"
#include "node/replica/transport.h"
#include "storage/ring/routing_table.h"

/**
 * Carries the parts of state transfers (storage/raft/state_transfer.h) between the transport and the shard. It reads the
 * pages that other members ask for on a thread of its own, so that they do not hold up writes:
 *
 *     leader      request ─▸ queue ─▸ thread: read records ─▸ shard: stamp with the log index ─▸ send_copy
 *     newcomer    answer ───────────────────────────────────▸ shard: store the records
 *
 * A newcomer repeats a request that gets no answer. So a part is dropped if the queue is full or memory is short.
 */
struct pl_state_sender;

/** Everything that these point to outlives the sender. */
struct pl_state_sender_options {
    struct pl_driver *driver;
    struct pl_state *state;
    const struct pl_transport *transport;
    const struct pl_routing_table *routing;
    const uint16_t *asked; /* the member that this replica has asked last. Read on the shard's thread */
    const _Atomic uint64_t
        *requested_ns; /* when the node last had a request for an item. NULL: it always has some */
    uint16_t group;
    struct pl_clock clock;
    const struct pl_logger *logger;
};

/** PL_ENOMEM, PL_EIO. */
int pl_state_sender_start(const struct pl_state_sender_options *options, struct pl_state_sender **out);

/* All functions below accept NULL. */

/** Call the first before the driver is stopped, and the second after it. */
void pl_state_sender_stop(struct pl_state_sender *sender);
void pl_state_sender_free(struct pl_state_sender *sender);

/** Hand over what node `from` has sent. The bytes are copied. Any thread, until pl_state_sender_stop(). */
void pl_state_sender_take_request(struct pl_state_sender *sender, uint16_t from, struct pl_bytes request);
void pl_state_sender_take_answer(struct pl_state_sender *sender, uint16_t from, struct pl_bytes answer);

/** How far a copy has come. */
struct pl_copy_progress {
    uint32_t percent;
    uint64_t bytes;   /* of the whole state, about; 0: too little has come to tell */
    uint64_t left_ms; /* at the rate so far */
};

/** Estimate the rest of a transfer to this replica, which has `percent` of the state. Any thread. */
struct pl_copy_progress pl_state_sender_progress(struct pl_state_sender *sender, uint32_t percent);

#endif
