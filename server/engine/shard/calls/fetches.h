/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_FETCHES_H
#define PL_ENGINE_SHARD_FETCHES_H

#include "engine/execute/leader_turn.h"
#include "engine/execute/peek.h"
#include "engine/execute/remote_reads.h"

/**
 * Fetches the remote reads of calls, with one message to each group, while the calls wait in a list.
 *
 *     FETCH     id u64 ▸ catalog version u64 ▸ for each read: is a query u8 ▸ partition u16 ▸ sized key ▸ sized full key
 *     FETCHED   id u64 ▸ for each read: sized answer ▸ is answered u8
 *
 * Nothing is sent again, because the call can make any read by itself. A group that has not answered in time is *silent*. It may
 * lack a leader, or that may run an older release, which drops the message. Only large calls wait for such a group. It gets empty
 * fetches, until it answers one.
 *
 * Zeroes are an empty list. All functions belong to the shard's thread.
 */
struct pl_fetches {
    struct pl_operation_queue calls; /* the oldest first */
    uint32_t count;
    uint32_t serial;
    uint8_t silent[(UINT16_MAX + 1) / 8]; /* a bit for each group */
    struct pl_peek peek;
};

struct pl_shard;

/** Take a discarded call whose reads are due. Later a direct call is queued again, and any other is finished with PL_ECONFLICT. */
void pl_fetches_begin(struct pl_fetches *fetches, struct pl_shard *shard, struct pl_operation *call);

/** Answer a FETCH. The turn must allow writes. What is malformed is dropped. */
void pl_fetches_serve(struct pl_fetches *fetches, const struct pl_leader_turn *turn, uint16_t from,
                      struct pl_bytes body);

/** Take a FETCHED, which may be late or doubled. */
void pl_fetches_hear(struct pl_fetches *fetches, struct pl_shard *shard, uint16_t from, struct pl_bytes body);

/** End the waits that are overdue, or all if the shard stops or does not lead. */
void pl_fetches_step(struct pl_fetches *fetches, const struct pl_leader_turn *turn);

#endif
