/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_TWO_PHASE_COORDINATOR_H
#define PL_ENGINE_TWO_PHASE_COORDINATOR_H

#include "engine/execute/leader_turn.h"
#include "storage/ring/rpc.h"

/**
 * Two-phase commit for transactions that need partitions of other groups. The *coordinator* is the operation's partition: that
 * of its token, its first item or its trigger. Its leader runs *attempts*, which exist only in memory:
 *
 *     check ─▸ PREPARE to each group ┄▸ all are locked ─▸ check ─▸ COMMIT record ┄▸ RESOLVE to each partition ┄▸ reply
 *       ▴                               │
 *       └───────── abort ◂──────────────┘ an older request is in the way, or a partition has moved
 *
 * If the writes change claims (engine/execute/claims.h), a second round of PREPARE locks those before the commit. A single write
 * may become a transaction for that.
 *
 * The own group is a participant too (participant.h). It keeps its locks in memory, and its
 * writes are in the change that commits. If other groups are only read, there is then no COMMIT record.
 *
 * An abort writes nothing here: a lock that belongs to no
 * running attempt and to no COMMIT record is aborted. A transaction without writes needs no COMMIT record. A new leader or owner
 * resolves the records that it finds. All functions belong to the shard's thread.
 */
struct pl_coordinator;
struct pl_holds;

/** How long a reply waits for the resolves. A participant's answer may itself wait PL_CROSS_GROUP_WAIT_MS for index entries. */
enum { PL_RESOLVE_WAIT_MS = PL_CROSS_GROUP_WAIT_MS + 2000 };

/** What the shard does for it. */
struct pl_coordinator_callbacks {
    /** Before each attempt. 0: go on. 1: the reply is complete, because the token is known. Otherwise the failure. */
    int (*check)(void *state, struct pl_operation *op);
    /** Check again, with the same results, and append the effects in `record` with the token or checkpoint. There may be none. */
    int (*commit)(void *state, struct pl_operation *op, struct pl_bytes record);
    /** A participant has refused with `rc`, and the children have their replies. Returns the operation's failure. */
    int (*refuse)(void *state, struct pl_operation *op, int rc, bool out_of_time);
    /** Answer with `rc` when all that is appended is applied, and when `op->holds` are released. */
    void (*answer)(void *state, struct pl_operation *op, int rc);
    /** Release one of those. Without any, and without `answer`, the reply goes out as it is. */
    void (*release)(void *state, struct pl_operation *op);
    void *state;
};

/** `rpcs` and `holds`, which are those of the group's participant, must last while it is used. NULL: no memory. */
struct pl_coordinator *pl_coordinator_new(struct pl_rpc_queue *rpcs, struct pl_holds *holds,
                                          const struct pl_coordinator_callbacks *callbacks);
/** Operations are not answered. NULL is allowed. */
void pl_coordinator_free(struct pl_coordinator *c);

/** Younger than all that it has given out before, unless the clock was set back. */
struct pl_priority pl_coordinator_next_priority(struct pl_coordinator *c, const struct pl_clock *clock);

/** True if a transaction with the token of `op` may be under way. Then `op` must wait for it here. */
bool pl_coordinator_has_token(const struct pl_coordinator *c, const struct pl_operation *op);

/**
 * Take a prepared transaction or single write whose partition the group owns. If it has not committed after 3 s, it fails with PL_ECLOSED.
 * If it has, but its resolves are not confirmed in time, it fails with PL_EUNSURE. PL_ENOMEM, PL_EOVERLOAD: it is not taken.
 */
int pl_coordinator_begin(struct pl_coordinator *c, struct pl_leader_turn *turn, struct pl_operation *op);

/** A PREPARED, RESOLVED or INQUIRE from group `from`. The turn must allow writes. What is malformed is dropped. */
void pl_coordinator_hear(struct pl_coordinator *c, struct pl_leader_turn *turn, uint16_t from,
                         enum pl_group_message_kind kind, struct pl_bytes body);

/** In each turn, also of a replica that has lost the lead. */
void pl_coordinator_step(struct pl_coordinator *c, struct pl_leader_turn *turn);

/** The group owns this partition from now on, and all its records are applied. PL_ENOMEM, PL_EIO, PL_ECORRUPT. */
int pl_coordinator_load(struct pl_coordinator *c, const struct pl_leader_turn *turn, uint16_t partition);

/** `op` commits without an attempt. If an earlier run of its function has a reservation, release that. */
void pl_coordinator_end_reservation(struct pl_coordinator *c, const struct pl_operation *op);

/** With one group no commit uses a reservation, so it would only be in the way. Those who wait for one get PL_ECONFLICT. */
void pl_coordinator_end_reservations(struct pl_coordinator *c);

/** The newest change has handed it off. Its transactions that have not committed fail with PL_EMOVED. */
void pl_coordinator_drop(struct pl_coordinator *c, uint16_t partition);

/** Those that have not committed fail with PL_ENOTLEADER. The replies of the others wait for the next leader's resolves. */
void pl_coordinator_lose_lead(struct pl_coordinator *c);

struct pl_coordinator_stats {
    uint64_t attempts, retries; /* since the start */
    uint32_t unresolved;        /* transactions that have committed, and may still hold locks */
    uint32_t operations;        /* whose replies it holds */
    bool is_idle;
};
struct pl_coordinator_stats pl_coordinator_stats(const struct pl_coordinator *c);

#endif
