/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_TWO_PHASE_PARTICIPANT_H
#define PL_ENGINE_TWO_PHASE_PARTICIPANT_H

#include "engine/execute/lock_table.h"
#include "engine/execute/transact.h"
#include "engine/outbox/sender.h"

/**
 * A leader's side of the transactions that need its partitions (coordinator.h), and the queue of requests that wait for locks.
 *
 *     PREPARE ─▸ (wait) ─▸ evaluate ─▸ LOCK records ┄▸ PREPARED          RESOLVE ─▸ the writes ┄▸ RESOLVED
 *
 * Waiters go on in the order of their priorities. Single writes, transactions within the group and consistent reads hold
 * nothing, so they always wait. Their ADDs pass a shared lock (engine/execute/shared_lock.h), like a holder that is resolved
 * at once. A read that has passed keeps younger ADDs waiting until its router has read. All functions belong to the shard's thread.
 */
struct pl_participant;

/** Everything that these point to outlives the participant. */
struct pl_participant_options {
    struct pl_lock_table *locks;
    struct pl_rpc_queue *rpcs;
    struct pl_outbox *outbox;
    struct pl_transact *transact;
    /** An operation has waited. With 0 nothing is in its way, and it must be evaluated now. Otherwise it has failed. */
    void (*resume)(void *state, struct pl_operation *op, int rc);
    void *state;
};

/** NULL: no memory. */
struct pl_participant *pl_participant_new(const struct pl_participant_options *options);
/** Operations that wait are not resumed. NULL is allowed. */
void pl_participant_free(struct pl_participant *participant);

/** For the coordinator of the same group. They live as long as the participant. */
struct pl_holds *pl_participant_holds(struct pl_participant *participant);

/** The group owns this partition from now on, and all its records are applied. PL_ENOMEM, PL_EIO, PL_ECORRUPT. */
int pl_participant_load(struct pl_participant *participant, const struct pl_leader_turn *turn,
                        uint16_t partition);

/** The newest change has handed it off. */
void pl_participant_drop(struct pl_participant *participant, const struct pl_leader_turn *turn,
                         uint16_t partition);

/** Operations that wait fail with PL_ENOTLEADER. */
void pl_participant_lose_lead(struct pl_participant *participant);

/**
 * 0: no lock is in the way of the prepared operation. 1: it waits, and is resumed later. PL_EOVERLOAD, PL_ENOMEM. A function
 * with a reservation uses that reservation's priority instead.
 */
int pl_participant_admit(struct pl_participant *participant, const struct pl_leader_turn *turn,
                         struct pl_operation *op, struct pl_priority priority);

/** A PREPARE or RESOLVE from group `from`. The turn must allow writes. What is malformed is dropped. */
void pl_participant_hear(struct pl_participant *participant, struct pl_leader_turn *turn, uint16_t from,
                         enum pl_group_message_kind kind, struct pl_bytes body);

/** In each turn of a leader. True: it has left waiters for lack of time. */
bool pl_participant_step(struct pl_participant *participant, struct pl_leader_turn *turn);

struct pl_participant_stats {
    uint32_t locks;       /* LOCK records */
    uint32_t waiters;     /* now */
    uint64_t waits;       /* since the start */
    uint64_t shared_adds; /* writes that were prepared under a shared lock, since the start */
    bool awaits_readers;  /* waiters may go on as soon as a router has read, and nothing announces that */
    bool is_idle;
};
struct pl_participant_stats pl_participant_stats(const struct pl_participant *participant);

#endif
