/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_TWO_PHASE_HOLDS_H
#define PL_ENGINE_TWO_PHASE_HOLDS_H

#include "base/hash_table.h"
#include "engine/execute/lock_table.h"
#include "engine/execute/transact.h"
#include "engine/outbox/sender.h"
#include "engine/two_phase/messages.h"

/**
 * A participant's LOCK records in memory, from the prepare to the resolve. A *hold* is one record with its locks. Locks never
 * expire: the participant asks the coordinator about those that are old, or that others wait for. Only this folder uses this.
 */
struct pl_hold;

/** Set the first four fields, and zero the rest. */
struct pl_holds {
    struct pl_lock_table *locks;
    struct pl_rpc_queue *rpcs;
    struct pl_outbox *outbox;
    struct pl_transact *transact;

    struct pl_hash_table held; /* by their attempts */
    bool has_changed;          /* so waiters must look again. The participant clears it */
    uint64_t inquire_ns;
    struct pl_hold *released; /* readers still wait for these, until their batch is applied */
};

/** Add those that are applied in a partition. After a failure, drop the partition. PL_ENOMEM, PL_EIO, PL_ECORRUPT. */
int pl_holds_load(struct pl_holds *holds, const struct pl_leader_turn *turn, uint16_t partition);

/** Append a change of LOCK records, and add them. A failure changes nothing. */
int pl_holds_append(struct pl_holds *holds, struct pl_leader_turn *turn, struct pl_bytes change, bool grows);

/**
 * Add the LOCK records of a reservation or of the coordinator's own items, but do not store them. They end with the leadership
 * or with a move. After PL_ENOMEM some are added, and are released by the abort like all others.
 */
int pl_holds_reserve(struct pl_holds *holds, const struct pl_leader_turn *turn, struct pl_bytes change);

/** Append the intents of a hold that is not stored. False: it is gone. */
bool pl_holds_copy_intents(const struct pl_holds *holds, struct pl_lock_id attempt, uint16_t partition,
                           struct pl_lock_id prepare, struct pl_buf *intents);

/** Release those of the attempt that are not stored. Readers go on when the newest change is applied. */
void pl_holds_release_unstored(struct pl_holds *holds, const struct pl_leader_turn *turn,
                               struct pl_lock_id attempt);

/** Forget a partition's. Readers go on when `batch` is applied. */
void pl_holds_drop(struct pl_holds *holds, uint16_t partition, uint64_t batch);

/** Forget all at once, and free their memory. */
void pl_holds_clear(struct pl_holds *holds);

/** True if the attempt has locks here from its second round, or else from its first. */
bool pl_holds_has(const struct pl_holds *holds, struct pl_lock_id attempt, bool of_claims);

/** Whether a lock that has kept a request waiting has been held for PL_CROSS_GROUP_WAIT_MS. It looks at every hold. */
bool pl_holds_are_stalled(const struct pl_holds *holds, const struct pl_leader_turn *turn);

/** Carry out a RESOLVE from group `from`, and answer a commit. After a failure the coordinator sends it again. */
void pl_holds_resolve(struct pl_holds *holds, struct pl_leader_turn *turn, uint16_t from,
                      const struct pl_resolution *resolution);

/** In each turn of a leader. */
void pl_holds_step(struct pl_holds *holds, const struct pl_leader_turn *turn);

#endif
