/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_DIGEST_SERVICE_H
#define PL_DAEMON_MEMBERSHIP_DIGEST_SERVICE_H

#include "daemon/peers/peers.h"
#include "node/digest.h"

/**
 * Carries requests for digests (node/digest.h) and their answers, and serves each read on a thread of its own. They travel as
 * two kinds of roll call (roll_call.h), so only nodes that take roll calls may be asked. Numbers are little-endian:
 *
 *     request   0 kind u8   1 number u64   9 action u8   10 entry u64   18 group u16   20 replica u16   22 bytes u32   26 key
 *     answer    0 kind u8   1 number u64   9 status u8   10 entry u64   18 digest u64   26 key
 *
 * All functions may be called on any thread.
 */
struct pl_digest_service {
    pthread_mutex_t lock; /* of all fields */
    pthread_cond_t changed;
    struct pl_digest_round *rounds;
    struct pl_digest_reader *readers;
    uint32_t thread_count; /* a reader leaves the list before it sends its answer */
    uint64_t last_number;
    bool is_stopped;
};

/** The same request to several replicas. */
struct pl_digest_round {
    struct pl_digest_request request; /* `replica` is set from each call */
    uint32_t count;
    struct pl_digest_call {
        uint16_t node, replica;
        bool is_over; /* it is answered, or given up */
        struct pl_digest_answer answer;
    } calls[PL_CONSENSUS_PEERS_MAX];

    uint64_t number;
    struct pl_digest_round *next;
};

/** `service` is zeroed. */
void pl_digest_service_init(struct pl_digest_service *service);
void pl_digest_service_deinit(struct pl_digest_service *service);

/** End all waits, and wait for the threads. Call it before the node is closed. */
void pl_digest_service_stop(struct pl_digest_service *service);

/** False if the payload of this PL_FRAME_ROLL_CALL is of another kind. What is malformed is ignored. */
bool pl_digest_service_hear(struct pl_digest_service *service, struct pl_node *node, struct pl_peers *peers,
                            uint16_t from, struct pl_bytes payload);

/** Send the requests, which may include one to this node. The round is lent until pl_digest_round_end(). */
void pl_digest_round_begin(struct pl_digest_service *service, struct pl_node *node, struct pl_peers *peers,
                           struct pl_digest_round *round);

/** Send those requests again that have no answer yet, because a link that breaks loses its frames. */
void pl_digest_round_repeat(struct pl_digest_service *service, struct pl_node *node, struct pl_peers *peers,
                            struct pl_digest_round *round);

/** 0 once all calls are over. PL_EINUSE after `ms`. PL_ECLOSED: the service is stopped. */
int pl_digest_round_wait(struct pl_digest_service *service, struct pl_digest_round *round, uint32_t ms);

/** Wait no longer for this call. */
void pl_digest_round_give_up(struct pl_digest_service *service, struct pl_digest_call *call);

/** Afterwards the answers may be read. Those that are missing have PL_DIGEST_SILENT. */
void pl_digest_round_end(struct pl_digest_service *service, struct pl_digest_round *round);

#endif
