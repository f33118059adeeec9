/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_LIVE_READ_H
#define PL_MODEL_LIVE_READ_H

#include "model/call_wait.h"

/**
 * A *live read* is a CALL that may not write, and that waits while its result is the one that its client has seen.
 * Its `reply.result` is an *update*, whose version begins with a hash of the rest:
 *
 *     {"version":..,"result":..}    {"version":..,"refusal":{"message":..,"code":..,"data":..}}    {"version":..}
 */
enum { PL_LIVE_HASH_DIGITS = 32, PL_LIVE_VERSION_BYTES_MAX = 64 };

static inline bool pl_call_is_live(const struct pl_operation *op)
{
    return op->name == PL_OP_CALL && op->asked.call.is_live;
}

/** The part of the client's version which says whether a result is new. */
static inline struct pl_bytes pl_live_read_seen_hash(const struct pl_operation *call)
{
    struct pl_bytes seen = call->asked.call.seen;

    return seen.len > PL_LIVE_HASH_DIGITS ? pl_bytes(seen.data, PL_LIVE_HASH_DIGITS) : seen;
}

/** Make the call a live read. `seen` must be UTF-8, and live as long as the call. */
static inline void pl_live_read_set_seen(struct pl_operation *call, struct pl_bytes seen)
{
    call->asked.call.is_live = true;
    call->asked.call.seen = seen;
}

/*
 * In a ring, a live read waits in the group of its first query. Any other group interrupts it, and names that query's
 * partition. The sender follows one such *redirect*.
 */

static inline bool pl_live_read_allows_redirect(const struct pl_operation *call)
{
    return call->asked.run.epochs.len > 0 && call->asked.call.target == 0;
}

/** Name the partition in the reply of an interrupted call. */
static inline void pl_live_read_redirect(struct pl_operation *call, uint16_t partition)
{
    call->reply.call.redirect = partition + 1U;
}

/** If the operation's reply is a redirect, make that partition its target, and return true. */
static inline bool pl_live_read_take_redirect(struct pl_operation *op, uint32_t partition_count)
{
    if (!pl_call_is_live(op) || !pl_call_is_interrupted(op) || op->reply.call.redirect == 0 ||
        op->reply.call.redirect > partition_count)
        return false;
    op->asked.call.target = op->reply.call.redirect;
    return true;
}

#endif
