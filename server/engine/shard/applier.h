/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_APPLIER_H
#define PL_ENGINE_SHARD_APPLIER_H

#include "engine/shard/shard.h"

/**
 * Makes committed changes visible (pl_shard_apply()). A single server applies each batch when it is durable. In a
 * cluster, a leader applies its own batches when they are committed, and a follower applies entries of the log.
 */
struct pl_applier;

/** NULL: no memory. */
struct pl_applier *pl_applier_new(bool is_member);
/** NULL is allowed. */
void pl_applier_free(struct pl_applier *applier);

/** How much the state contains. */
struct pl_applied {
    uint64_t entry;    /* of a cluster's log */
    uint64_t position; /* in the journal; everything before it is applied */
    uint64_t changes;  /* grows whenever the state changes */
};

/** Lives as long as the shard. */
const struct pl_applied *pl_shard_applied(const struct pl_shard *shard);

/** Called once, when a member has just applied `entry` and nothing after it. A state transfer may skip that entry. */
struct pl_entry_hook {
    uint64_t entry;
    void (*applied)(struct pl_shard *shard, struct pl_entry_hook *hook);
    struct pl_entry_hook *next;
};

/** `hook` is lent until it is called or removed. Removing one that was called does nothing. */
void pl_shard_add_entry_hook(struct pl_shard *shard, struct pl_entry_hook *hook);
void pl_shard_remove_entry_hook(struct pl_shard *shard, struct pl_entry_hook *hook);

/** The state was loaded or replaced, and is as of `entry`. A single server ignores that, and has its whole journal. */
void pl_shard_set_applied(struct pl_shard *shard, uint64_t entry);

/**
 * Apply the rest of a member's log, committed or not, and however much memory that takes. Only for a complete replica at rest:
 * no checkpoint may follow. PL_ENOMEM, PL_EIO, PL_ECORRUPT.
 */
int pl_shard_apply_whole_log(struct pl_shard *shard, struct pl_reason *why);

/** The same with the log of another replica of the group. Does nothing unless that log continues what is applied here. */
int pl_shard_apply_log_of(struct pl_shard *shard, struct pl_shard *newer, struct pl_reason *why);

/** A state transfer has changed the state. */
void pl_shard_count_applied_page(struct pl_shard *shard);

/** Before a state transfer overwrites it: publish what is left of a batch that ran out of memory. */
void pl_shard_publish_partial_batch(struct pl_shard *shard);

/** Make the next pl_shard_take_streamed() return true. */
void pl_shard_wake_stream_readers(struct pl_shard *shard);

#endif
