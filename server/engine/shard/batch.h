/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_BATCH_H
#define PL_ENGINE_SHARD_BATCH_H

#include "model/operation.h"
#include "model/tables.h"

/**
 * The changes of a turn, which go through the journal together, and the operations that wait for them. An
 * operation that changed nothing also waits when it has read something that is still in flight. So no client
 * learns of a write before it is durable.
 *
 *     gathering ─▸ in flight (write, sync) ─▸ durable ─▸ applied, replies go out
 */
struct pl_batch_change {
    struct pl_bytes bytes; /* in the batch's arena */
    uint16_t partition;
    uint64_t index; /* in its group */
};

struct pl_batch {
    struct pl_batch *next;
    uint64_t number; /* grows */
    struct pl_arena arena;
    struct pl_batch_change *changes;
    size_t change_count, change_capacity;
    size_t size_bytes; /* of the changes */
    struct pl_operation_queue operations;
    size_t operation_count;
    size_t delivery_count;    /* messages of other groups whose index entries are among the changes */
    struct pl_tables *tables; /* the set to be published when applied; NULL: as before. One reference */
    bool must_sync;           /* sync it in every sync mode: it holds a checkpoint's record */
    bool needs_confirmation;  /* a majority must confirm the lead before it counts as applied */
    uint64_t end;             /* journal position behind it, once sealed */

    /* In a cluster, once sealed. */
    uint64_t entry; /* which it is in the group's log; 0: it changes nothing */
    uint64_t after; /* the newest entry then: it has seen no later one */
    uint64_t term;
    uint64_t closed_ns;
    uint64_t ticket;  /* for that confirmation, if it has no entry; else 0 */
    uint64_t lost_ns; /* when the node lost the lead before the batch was applied; 0: it has not */
};

struct pl_batch *pl_batch_new(void);
void pl_batch_free(struct pl_batch *batch);

/** Empty it for another use. Memory of ordinary size is kept. */
void pl_batch_reset(struct pl_batch *batch);

/** Copy `bytes` into the batch and reserve a place in its list, so that the next pl_batch_add_change() cannot fail. */
int pl_batch_copy_change(struct pl_batch *batch, struct pl_bytes bytes, struct pl_bytes *copy);
void pl_batch_add_change(struct pl_batch *batch, struct pl_bytes copy, uint16_t partition, uint64_t index);

void pl_batch_add_operation(struct pl_batch *batch, struct pl_operation *op);

bool pl_batch_is_empty(const struct pl_batch *batch);

/** Fail the batch's writes with `rc`. Operations that changed nothing get PL_ENOTLEADER, because they are safe to repeat. */
void pl_batch_fail_after_lost_lead(struct pl_batch *batch, int rc);

#endif
