/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_FILTER_CHECK_H
#define PL_ENGINE_EXECUTE_FILTER_CHECK_H

#include "engine/execute/read.h"

/**
 * Both groups' parts of model/filter_check.h. An entry may be older than its item, and lack an attribute only for that reason. So
 * the question says how much of their queue (engine/records/outbox.h) the entry reflects, and the item's group looks for a newer
 * entry in the rest.
 *
 *     question   the index's name ▸ the entry's key ▸ its full key (all sized) ▸ last number applied u64 ▸ sized names that it lacks
 */

/** An entry as a walk has found it. */
struct pl_checked_entry {
    struct pl_item item;
    struct pl_place place; /* `full` is used only in a bucket */
    struct pl_bytes record;
};

/** The first attribute of the filter that `entry` lacks and `item` has. With no item, the first that it lacks. NULL: none. */
const struct pl_bytes *pl_filter_check_find_unseen(const struct pl_operation *op, struct pl_item entry,
                                                   const struct pl_item *item);

/** 1 if the replica's group owns the partition, and 0 if not. It must own some partition. PL_EIO, PL_ECORRUPT. */
int pl_filter_check_owns(struct pl_snapshot *snapshot, uint16_t partition);

/**
 * For an item of the entry's own group: PL_EMOVED if the entry may be older than it, because its changes still pass a queue, as
 * they do just after a move. PL_EIO, PL_ECORRUPT.
 */
int pl_filter_check_queue(const struct pl_read_context *context, const struct pl_checked_entry *entry,
                          const struct pl_place *item);

/**
 * Leave the check of `entry` to the sender of `op`, by adding to `questions`. PL_EMOVED: `op` is not routed, and must be sent again as
 * a read that is. PL_EIO, PL_ECORRUPT, PL_ENOMEM.
 */
int pl_filter_check_ask(struct pl_read_context *context, const struct pl_operation *op,
                        const struct pl_checked_entry *entry, const struct pl_place *item,
                        struct pl_buf *questions);

/** Free `questions` after a walk that has returned `rc`. If that is 0, the reply gets them. Returns `rc` or PL_ENOMEM. */
int pl_filter_check_end(struct pl_operation *op, struct pl_buf *questions, int rc);

/** Answer the question of a prepared GET, at the leader. The reply gets no item. Also PL_EIO and PL_ECORRUPT. */
int pl_filter_check_answer(struct pl_snapshot *snapshot, struct pl_operation *get);

#endif
