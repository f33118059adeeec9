/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_REPLICA_TRANSPORT_H
#define PL_NODE_REPLICA_TRANSPORT_H

#include "storage/raft/group.h"

/** How a replica reaches the nodes of the other members. The engine has no sockets, so the caller carries the bytes. */
struct pl_transport {
    /** Messages to others, linked by `next`, oldest first: the callee's now. Called on the shard's thread: it must not wait. */
    void (*send)(void *state, struct pl_group_message *first);
    /** A message that came by pl_replica_receive() is the callee's again. Any thread. */
    void (*take_back)(void *state, struct pl_group_message *message);
    /** Before each turn of the shard, on its thread: it leads in this term; 0: it does not, hands over, or has ended. */
    void (*beat)(void *state, uint16_t member, uint64_t lead_term);
    /**
     * A state transfer's request for the next part, and the answer. The other side hands them to its state sender
     * (state_sender.h). Either may be lost. `bytes` are valid during the call. Called on the shard's thread. NULL: no
     * state is transferred.
     */
    void (*ask_copy)(void *state, uint16_t from, uint16_t group, struct pl_bytes bytes);
    void (*send_copy)(void *state, uint16_t to, uint16_t group, struct pl_bytes bytes);
    /* Only in a ring. Both are called on a shard's thread. */
    /** Carry an RPC for the group's leader (engine/shard/ring/ring.h) to node `to`. It may be lost. */
    void (*send_rpc)(void *state, uint16_t to, uint16_t group, struct pl_bytes bytes);
    /** A report or the metadata has changed, and others should hear of it soon. */
    void (*announce)(void *state);
    void *state;
};

#endif
