/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_CONFIRMATION_H
#define PL_ENGINE_SHARD_CONFIRMATION_H

#include "engine/shard/shard.h"

/**
 * A leader may have been replaced without knowing it, for example while its machine was paused. So it tells of its state only after
 * a *confirmation*: a majority has answered a message that it sent after the question arrived (storage/raft/consensus.h).
 *
 * Whatever the shard evaluates is confirmed with its batch (pipeline.h). This file serves those who read beside the shard:
 *
 *     next ─ take a ticket ─▸ asked ┄▸ confirmed, or refused with PL_ENOTLEADER
 *
 * All that arrive during one round share the next. They are refused when the lead ends, when the shard fails, and after 3 s. A
 * single server and a sole voter confirm at once. All functions belong to the shard's thread.
 */
struct pl_confirmation {
    /** Called exactly once, perhaps at once, and never within a turn. `rc` is 0 or PL_ENOTLEADER. */
    void (*done)(struct pl_shard *shard, struct pl_confirmation *confirmation, int rc);
    struct pl_confirmation *next;
};

/** The shard's part. Zeroes: nobody waits. */
struct pl_confirmations {
    struct pl_confirmation_waiters {
        struct pl_operation_queue operations;
        struct pl_confirmation *others;
    } asked, next;
    uint64_t ticket, term, since_ns; /* of `asked` */
};

/** Set `done` first. The shard keeps `confirmation` until that is called. Call this between two turns. */
void pl_shard_confirm(struct pl_shard *shard, struct pl_confirmation *confirmation);

/**
 * The same for operations, which are not evaluated. pl_shard_take() returns them unchanged, or with PL_ENOTLEADER in `reply.rc`.
 */
void pl_shard_confirm_operations(struct pl_shard *shard, struct pl_operation_queue operations);

/** Call this between two turns, after messages and ticks. */
void pl_shard_step_confirmations(struct pl_shard *shard);

/** True while a round is awaited. Those who come now must wait for the next. */
bool pl_shard_is_confirming(const struct pl_shard *shard);

/** True if the shard leads, and a majority has confirmed the ticket, which is from pl_group_take_ticket(). */
bool pl_shard_is_confirmed(const struct pl_shard *shard, uint64_t ticket);

/** False on a single server, and for a leader that is the only voter. */
bool pl_shard_needs_confirmation(const struct pl_shard *shard);

#endif
