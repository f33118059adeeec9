/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_EVALUATE_H
#define PL_ENGINE_EXECUTE_EVALUATE_H

#include "base/clock.h"
#include "base/logger.h"
#include "engine/execute/item_mistakes.h"
#include "engine/execute/lock.h"
#include "engine/records/history_clock.h"
#include "engine/records/outbox.h"
#include "engine/records/sequence.h"
#include "engine/records/write_view.h"
#include "engine/script/script.h"
#include "model/fence.h"
#include "model/operation.h"

struct pl_lock_table;
struct pl_trusted_clock;

/**
 * Evaluates one write: from the stored item, the condition, the update and the table's Lua functions it makes
 * a change, or a refusal. It runs on the shard, one write at a time, so what it read stays true until the
 * next.
 *
 *     admission ─▸ old item ─▸ condition ─▸ new item ─▸ named condition ─▸ before_write ─▸ checks ─▸ effects
 */
struct pl_evaluator {
    struct pl_write_view view;
    uint32_t partition_count;
    pl_feature_set features;               /* of the database when the turn began */
    struct pl_sequences *sequences;        /* of the partitions' stream records */
    uint64_t run;                          /* marks the lists of global tables (model/region_request.h) */
    struct pl_clock clock;                 /* for the expiry of items and the capacity of the table */
    uint64_t collection_bytes_max;         /* engine/records/collection.h */
    const struct pl_outbox_routes *routes; /* NULL: all index entries are written directly */
    const struct pl_lock_table *locks;     /* with `routes`; may be NULL */
    struct pl_buf *intents;                /* not NULL during a prepare: receives each write (lock.h) */
    bool defers_unique;                    /* a transaction checks unique indexes after its last write */
    struct pl_history_clock history;       /* gives writes their times */
    struct pl_trusted_clock *trust;        /* of which `clock` is the view; NULL: all regions are believed */
    struct pl_fence *fence;                /* the node's; may be NULL */
    uint32_t kept_items;                   /* whose expiry arrived far too early; the owner resets it */
    const struct pl_logger *logger;        /* for likely mistakes in items; NULL: none are reported */
    struct pl_arena arena;                 /* emptied before each write */
    struct pl_buf new_bytes;               /* of the item an update or a script makes */
    struct pl_buf script_bytes;
    struct pl_buf scratch;
    struct pl_buf change; /* the result; empty: nothing changes */
    struct pl_buf claims; /* the changes of claims that the last write has yielded (claims.h) */
    struct pl_reason why; /* of a refusal, on its way into the reply */
    struct pl_index_capacity used[PL_CAPACITY_INDEXES_MAX]; /* by the table's indexes */
    uint64_t quiet_until_ns[251]; /* of the reports of likely mistakes, by their subject */
    struct pl_old_shapes old_shapes;
};

void pl_evaluator_deinit(struct pl_evaluator *evaluator);

/**
 * Evaluate a prepared PUT, UPDATE, DELETE or CONDITION_CHECK of `table` (the shard's current version).
 * `script` holds the table's functions, NULL when it has none.
 *
 * Fills `op->reply` and returns its `rc`. The caller charges the cost when it commits the write
 * (engine/execute/admission.h). With 0, `evaluator->change` holds the effects until the next call; after a failure
 * it is empty. PL_ELOCKED: the write needs a two-phase commit for its claims.
 */
int pl_evaluate(struct pl_evaluator *evaluator, struct pl_operation *op, const struct pl_table *table,
                struct pl_table_script *script);

/**
 * Put the effects of a committed intent into `evaluator->change`. No condition or limit applies any more, so it fails only
 * with PL_ENOMEM, PL_EIO or PL_ECORRUPT.
 */
int pl_evaluate_intent(struct pl_evaluator *evaluator, const struct pl_intent *intent,
                       const struct pl_table *table, struct pl_table_script *script);

struct pl_received;
struct pl_region_result;

/**
 * Put the effects of another region's version into `evaluator->change`, which stays empty unless it is newer than the stored
 * one. It is never refused for its content. Adds to `conflicts` and `left_out` in `counts`. PL_ENOMEM, PL_EIO, PL_ECORRUPT;
 * PL_ETHROUGHPUT: the group of a global index is too far behind.
 */
int pl_evaluate_received(struct pl_evaluator *evaluator, const struct pl_received *received,
                         const struct pl_table *table, struct pl_table_script *script,
                         struct pl_region_result *counts);

/** The item that a prepared operation names, as the next write would see it; a view. PL_ENOTFOUND: none. */
int pl_evaluate_find(struct pl_evaluator *evaluator, const struct pl_operation *op, struct pl_item *out);

#endif
