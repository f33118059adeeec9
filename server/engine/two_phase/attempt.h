/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_TWO_PHASE_ATTEMPT_H
#define PL_ENGINE_TWO_PHASE_ATTEMPT_H

#include "engine/execute/leader_turn.h"
#include "engine/two_phase/holds.h"
#include "engine/two_phase/messages.h"

/**
 * One attempt of a transaction (coordinator.h): which groups it asks for what, and what they have answered. A *share* is what
 * it needs of one partition, and a *part* is what it asks of one group. Only coordinator.c uses this.
 *
 * If the answers report changes of claims (engine/execute/claims.h), a second round adds shares and parts for those. So a
 * partition can have two shares, and a group two parts.
 */
struct pl_attempt_share {
    uint16_t partition, part;
    bool is_resolved;
    bool is_of_claims;
    struct pl_lock_id prepare; /* zeroes: it is not locked */
};

struct pl_attempt_part {
    uint16_t group;
    enum { PL_PART_UNSENT, PL_PART_SENT, PL_PART_ANSWERED } state;
    uint32_t child_count;
    bool is_large; /* so it is sent only once, and its repeats are probes (messages.h) */
    bool is_of_claims;
    bool only_validates; /* see struct pl_prepare_message */
};

/** Zeroes, with the first three fields set, are one without shares. */
struct pl_attempt {
    struct pl_lock_id id;
    struct pl_priority priority;
    uint16_t coordinator;
    bool reserves;        /* it only reserves the read set */
    bool has_reservation; /* from an earlier run of the function, so it never holds nothing */

    struct pl_attempt_share *shares;
    struct pl_attempt_part *parts;
    uint32_t share_count, part_count;
    uint16_t
        *positions; /* by partition: 1 + the position of its share. NULL unless the transaction is large */
    uint32_t first; /* 1 + the partition whose group is asked before the others; 0: none */

    uint32_t repeats;     /* of its prepares or resolves */
    uint64_t large_bytes; /* of its large prepares */
    uint32_t
        transit_ms; /* that a slow link needs for them, or for those of an earlier attempt. The deadlines are so much later */

    /* All parts are prepared with this version, so that a backup has all of the transaction or nothing. */
    uint64_t catalog_version;

    /* From the answers. */
    struct pl_buf claims;    /* their changes, whose writers are positions among the operation's children */
    bool is_in_second_round; /* then `claims` are summed */
    int failure;
    bool out_of_time;
    uint64_t time_ms;
};

/** A group that is silent for so many repetitions may have no leader, and have handed its partition off. */
enum { PL_ATTEMPT_DOUBT_REPEATS = 8 };

void pl_attempt_deinit(struct pl_attempt *attempt);

/** Find the operation's shares and their groups, and forget earlier answers. PL_ENOMEM. */
int pl_attempt_plan(struct pl_attempt *attempt, const struct pl_rpc_queue *rpcs,
                    const struct pl_leader_turn *turn, struct pl_operation *op);

/**
 * Send the prepares that may be sent now, and with `again` also those without an answer. After an attempt has died, the next
 * asks only that group at first. It holds nothing then, so it may wait there for its turn. When all items are locked, this begins
 * the second round. PL_EMOVED: a silent group does not
 * own its part any more. PL_ELIMIT, PL_ENOMEM.
 */
int pl_attempt_prepare(struct pl_attempt *attempt, struct pl_rpc_queue *rpcs,
                       const struct pl_leader_turn *turn, struct pl_operation *op, bool again);

/** Give the children of a part that is locked or refused their replies. A failure goes into `attempt->failure`. */
void pl_attempt_take_answer(struct pl_attempt *attempt, const struct pl_prepared *prepared,
                            struct pl_operation *op);

bool pl_attempt_is_answered(const struct pl_attempt *attempt);

/** True if it may commit: every share is prepared, and no part has failed. */
bool pl_attempt_is_prepared(const struct pl_attempt *attempt);

/** Does it write? With `only_stored`, items and claims that are locked in memory do not count. */
bool pl_attempt_writes(const struct pl_attempt *attempt, const struct pl_operation *op, bool only_stored);

static inline bool pl_attempt_share_is_in_memory(const struct pl_attempt_share *share)
{
    return (share->prepare.retry & PL_PREPARE_IN_MEMORY) != 0;
}

/**
 * Append the intents of the shares that are locked in memory. False: the attempt must be repeated, because a move has ended those
 * locks or the catalog has changed. Backups of tables, new indexes and regions wait only for the locks that are stored.
 */
bool pl_attempt_copy_own_intents(const struct pl_attempt *attempt, const struct pl_holds *holds,
                                 const struct pl_leader_turn *turn, struct pl_buf *intents);

/** Tell the groups that were asked, once `batch` is applied. If that is lost, they inquire. */
void pl_attempt_release(struct pl_attempt *attempt, struct pl_rpc_queue *rpcs, uint64_t batch);
/** The same, at once. */
void pl_attempt_abort(struct pl_attempt *attempt, struct pl_rpc_queue *rpcs);

/** Its share of the first round. NULL: it has none in that partition. */
struct pl_attempt_share *pl_attempt_share(const struct pl_attempt *attempt, uint16_t partition);

/** The same for the partition and the round that a message names. */
struct pl_attempt_share *pl_attempt_share_of(const struct pl_attempt *attempt,
                                             const struct pl_resolution *resolution);

/** Append the effect that stores its COMMIT record. */
void pl_attempt_put_record(const struct pl_attempt *attempt, uint64_t token_hash, struct pl_buf *change);

/** Take the shares of a COMMIT record. PL_ENOMEM, PL_ECORRUPT. */
int pl_attempt_restore(struct pl_attempt *attempt, const struct pl_commit_record *record,
                       uint32_t partition_count);

#endif
