/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_RING_RPC_H
#define PL_STORAGE_RING_RPC_H

#include "base/fields.h"
#include "storage/ring/routing_table.h"

/**
 * RPCs between the leaders of two groups. They may be lost, doubled or late, and an answer is an RPC of its own.
 *
 *     RPC        kind u8 ▸ the sender's group u16 ▸ body
 *     MESSAGES   for each: kind u8 ▸ length u32 ▸ body
 *
 * Messages are addressed to partitions. Those of one turn for one group travel together.
 */
enum pl_group_rpc_kind {
    PL_GROUP_RPC_PULL = 1, /* engine/move/move.h, as is the next */
    PL_GROUP_RPC_ANSWER,
    PL_GROUP_RPC_ASK_CATALOG,
    PL_GROUP_RPC_CATALOG,
    PL_GROUP_RPC_MESSAGES,
    PL_GROUP_RPC_HISTORY_GAP, /* engine/shard/recovery/history_gaps.h. Older releases drop it */
    PL_GROUP_RPC_FEATURES,    /* engine/shard/features.h. Older releases drop it */
    PL_GROUP_RPC_MIGRATED,    /* engine/shard/migrations.h */
    PL_GROUP_RPC_ASK_GAP, /* engine/shard/recovery/history_gaps.h, as is the next. Older releases drop both */
    PL_GROUP_RPC_TELL_GAP,
    PL_GROUP_RPC_STAMPED,   /* engine/shard/archive/stamps.h. It needs PL_FEATURE_ARCHIVE */
    PL_GROUP_RPC_STOP_FILL, /* engine/shard/maintain.h */
};

enum pl_group_message_kind {
    /* engine/outbox/receiver.h */
    PL_MESSAGE_DELIVER = 1,
    PL_MESSAGE_DELIVERED,
    /* engine/two_phase/messages.h */
    PL_MESSAGE_PREPARE,
    PL_MESSAGE_PREPARED,
    PL_MESSAGE_RESOLVE,
    PL_MESSAGE_RESOLVED,
    PL_MESSAGE_INQUIRE,
    /* engine/shard/calls/fetches.h. Older releases drop both */
    PL_MESSAGE_FETCH = 32,
    PL_MESSAGE_FETCHED,
};

void pl_group_rpc_write_head(struct pl_buf *out, enum pl_group_rpc_kind kind, uint16_t from);

struct pl_group_rpc {
    struct pl_group_rpc *next;
    uint16_t group; /* that it is for */
    struct pl_buf bytes;
    uint64_t batch; /* it leaves when this is applied */
    bool is_open;   /* for more messages */
};

void pl_group_rpc_free(struct pl_group_rpc *rpc);

/** What a leader is about to send. Without memory an RPC is lost. Set the first two fields, and zero the rest. */
struct pl_rpc_queue {
    uint16_t group;
    const struct pl_routing_table *routing; /* NULL: there are no other groups */
    struct pl_buf message;                  /* write a body here, and then call pl_rpc_queue_send() */

    struct pl_group_rpc *first;
    uint8_t tries_target[PL_RING_PARTITIONS_MAX /
                         8]; /* a bit for each partition, which counts while that moves */
};

/** Drop all RPCs. A leader that is deposed must do this, because its batches may never be applied. */
void pl_rpc_queue_clear(struct pl_rpc_queue *queue);

/** Add a complete RPC. Takes `bytes`. */
void pl_rpc_queue_add(struct pl_rpc_queue *queue, uint16_t group, struct pl_buf *bytes);
/** The same, but it leaves only when `batch` is applied. */
void pl_rpc_queue_add_after(struct pl_rpc_queue *queue, uint16_t group, struct pl_buf *bytes, uint64_t batch);

/** Add `queue->message`, which is empty afterwards. It leaves when `batch` is applied; 0: at once. */
void pl_rpc_queue_send(struct pl_rpc_queue *queue, uint16_t group, enum pl_group_message_kind kind,
                       uint64_t batch);

/** Those that may leave, oldest first. The list is the caller's now. */
struct pl_group_rpc *pl_rpc_queue_take(struct pl_rpc_queue *queue, uint64_t applied_batch);

/** The group to ask about a partition. `epochs` are this group's (engine/records/ownership.h); NULL: it owns all. */
uint16_t pl_rpc_queue_owner(const struct pl_rpc_queue *queue, const uint32_t *epochs, uint16_t partition);

/** `group` has not answered for the partition, or does not own it. If that is moving, the other side is asked next. */
void pl_rpc_queue_doubt(struct pl_rpc_queue *queue, uint16_t partition, uint16_t group);

#endif
