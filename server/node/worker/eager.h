/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_WORKER_EAGER_H
#define PL_NODE_WORKER_EAGER_H

#include "engine/execute/direct.h"
#include "node/procedure/write_buffer.h"

/**
 * An *eager* run is a direct run that evaluates each write only once. Where a worker needs a dry run, it stages the
 * writes so far in the shard's transaction (engine/execute/transact.h), and the commit goes on from there.
 *
 *     write buffer   ● ● ● ● ○ ○       ● staged: its effects are in the transaction's change
 *                            └─ the next request that needs a result, or the commit, continues here
 *
 * The write buffer has all writes, exactly as on a worker, so what is staged only saves work. When a run does
 * something that staging does not cover, it *stops*: the staged effects are dropped, and dry runs and the commit
 * evaluate the buffer as usual. The function notices nothing, and is not abandoned. The shard also drops the effects
 * if anything comes between the run and its commit.
 *
 * It belongs to the shard's thread.
 */
struct pl_eager {
    const struct pl_direct_view *view;
    struct pl_write_buffer *buffer;
    struct pl_arena *arena; /* the call's */
    bool is_stopped;
    uint32_t count; /* so many writes at the front of the buffer are staged */
    struct pl_staged staged[PL_WRITE_BUFFER_UNCOMBINED_MAX + 1];
    /* The last request is staged, and the runner adds it to the buffer only afterwards. */
    bool awaits_write;
    struct pl_capacity awaited_capacity;
};

/** All three must live until the run ends. */
void pl_eager_begin(struct pl_eager *eager, const struct pl_direct_view *view, struct pl_write_buffer *buffer,
                    struct pl_arena *arena);

/** If the run has written the item of a prepared GET, find it as it was before the run. False: it must be read. */
bool pl_eager_find_stored(struct pl_eager *eager, const struct pl_operation *get, struct pl_item *out);

/**
 * Answer a DRY_RUN of a request, and put the `rc` for its reply into `rc`. False: the run has stopped, and the shard
 * must answer.
 */
bool pl_eager_dry_run(struct pl_eager *eager, struct pl_operation *op, int *rc);

/** The call has got the buffer's writes as its children. True if some are staged, and the commit may use that. */
bool pl_eager_end(struct pl_eager *eager, struct pl_operation *call);

/** Whether writes of the table can be staged. */
bool pl_eager_supports(const struct pl_table *table, bool has_other_groups);

#endif
