/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_OUTBOX_SENDER_H
#define PL_ENGINE_OUTBOX_SENDER_H

#include "base/feature.h"
#include "engine/execute/leader_turn.h"
#include "storage/ring/rpc.h"

/**
 * A leader's side of its queues of index entries (engine/records/outbox.h). It sends the records that are applied, deletes those
 * that are acknowledged, and holds replies back until their entries have arrived. Memory has only the queues that are in use.
 *
 *     removed ≤ acknowledged ≤ sent ≤ drawn
 *
 * While writes go on, acknowledged records stay for up to 2 s, so that few need a change of their own. They cost a step nothing.
 *
 * A queue that keeps a reply waiting for 3 s is *lagging*: nobody waits for it until it is empty. While its group stays
 * silent, other queues to that group lag after their first time-out. All functions belong to the shard's thread.
 */
struct pl_outbox;

/** `rpcs` outlives it. NULL: no memory. */
struct pl_outbox *pl_outbox_new(struct pl_rpc_queue *rpcs, uint32_t partition_count);
/** Waiters are called with a NULL turn. NULL is allowed. */
void pl_outbox_free(struct pl_outbox *outbox);

/** For evaluations. The result is good as long as the outbox and `epochs`. */
struct pl_outbox_routes pl_outbox_routes(struct pl_outbox *outbox, const uint32_t *epochs);

/** The group owns this partition from now on, and all its records are applied. PL_ENOMEM, PL_EIO, PL_ECORRUPT. */
int pl_outbox_load(struct pl_outbox *outbox, const struct pl_leader_turn *turn, uint16_t partition);

/**
 * Call both for each change: the first before it is appended, and the second after that. `epochs` is as in struct pl_writer.
 * PL_ENOMEM.
 */
int pl_outbox_reserve(struct pl_outbox *outbox, const uint32_t *epochs, struct pl_bytes change);
void pl_outbox_note(struct pl_outbox *outbox, struct pl_bytes change, uint64_t now_ns);

/* ---- waiting ---- */

/** Forget which queues were *touched*. pl_outbox_note() touches those that get a record. */
void pl_outbox_begin(struct pl_outbox *outbox);

/** Touch the queues of one source partition, or all with PL_OUTBOX_ALL. */
void pl_outbox_touch(struct pl_outbox *outbox, uint32_t source);
enum { PL_OUTBOX_ALL = UINT16_MAX + 1 };

bool pl_outbox_is_touched(const struct pl_outbox *outbox);

struct pl_outbox_waiter {
    /** Called once, within pl_outbox_step(), when the entries have arrived or are late. */
    void (*done)(struct pl_outbox_waiter *waiter, const struct pl_leader_turn *turn);
    /** Its reply is held back. The wait outlasts the leadership unless it has failed. NULL: the wait ends with that. */
    const struct pl_operation *op;
    /** The wait ends after this time, without making a queue lag. 0: no such limit. */
    uint32_t limit_ms;
    uint32_t pending; /* private; begins as 0 */
};

/** Wait for all that the touched queues hold. False: there is nothing to wait for, and `done` is not called. */
bool pl_outbox_await(struct pl_outbox *outbox, struct pl_outbox_waiter *waiter, uint64_t now_ns);

/** A backfill has filled the touched queues. They stay *gated* until that has arrived, however long it takes. */
void pl_outbox_gate(struct pl_outbox *outbox);

/* ---- turns ---- */

/** A DELIVERED from group `from`. What is malformed is dropped. */
void pl_outbox_hear(struct pl_outbox *outbox, const struct pl_leader_turn *turn, uint16_t from,
                    struct pl_bytes body);

/** In each turn, also of a replica that has lost the lead. */
void pl_outbox_step(struct pl_outbox *outbox, struct pl_leader_turn *turn);

/** The leadership has ended, or the group has handed off this source partition. Only the waits go on. */
void pl_outbox_give_up(struct pl_outbox *outbox, uint32_t source);

/** As of the last step, except for the first three. */
struct pl_outbox_stats {
    uint32_t queues, waits;
    bool is_gated;
    bool is_lagging;    /* a queue is */
    bool is_delivering; /* a queue that is not lagging has records that are not acknowledged */
    uint64_t records, bytes;
    uint64_t lag_ms; /* the longest time since a queue with records has advanced */
    uint64_t
        age_ms; /* of the oldest record that is not acknowledged. One that was loaded counts from then on */
};
struct pl_outbox_stats pl_outbox_stats(const struct pl_outbox *outbox);

#endif
