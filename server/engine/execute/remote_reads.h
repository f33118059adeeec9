/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_REMOTE_READS_H
#define PL_ENGINE_EXECUTE_REMOTE_READS_H

#include "base/hash_table.h"
#include "engine/execute/commit.h"

#include <stdatomic.h>

/**
 * The reads of other groups that a CALL is expected to make, and their answers. A scouting run adds them (node/worker/scout.h),
 * the shard fetches them (engine/shard/calls/fetches.h), and the real run uses them (node/worker/prefetch.h). They travel with their
 * call, so one thread at a time has them.
 */
struct pl_remote_read {
    struct pl_remote_read *next;
    struct pl_hash_entry link;
    struct pl_place place; /* of a query, `key` is its request (model/wire.h) */
    struct pl_item answer; /* NULL bytes: the item is absent. Of a query, `bytes` is its reply */
    uint16_t partition, group;
    uint8_t round; /* from 1 on. 0: it is not sent yet */
    bool is_query, is_answered;
};

enum {
    PL_REMOTE_ROUNDS_MAX = 3,
    PL_REMOTE_READS_MAX = 2 * PL_READ_SET_ITEMS_MAX,
    PL_REMOTE_CALL_BYTES_MAX = 12 << 20,
};

/** Set the first two fields, and zero the rest. */
struct pl_remote_reads {
    atomic_uint_fast64_t *node_bytes; /* the sum of `size_bytes` of all the node's calls */
    uint64_t node_bytes_max;          /* the limit of that sum */
    uint64_t catalog_version;         /* of the tables for which the reads were prepared */
    struct pl_remote_read *wanted;    /* those of the coming or running round, linked by `next` */
    uint32_t count;                   /* of all rounds */
    uint8_t rounds;                   /* that have begun */
    bool is_due;            /* the shard must fetch them, instead of running or committing the call */
    bool has_failed;        /* a further round would not help */
    bool is_complete;       /* the last scouting run has found nothing new */
    bool is_foreseen;       /* `wanted` was kept from before a wait, so no scouting run need find it */
    bool follows_reset;     /* one of its scouting runs began with fresh variables */
    bool was_cut_short;     /* the last scouting run has used up its budget */
    uint8_t scouted_rounds; /* for so many rounds there was a scouting run, even if it found nothing */
    uint64_t scouted_work;  /* the most that one scouting run has done (engine/script/sandbox/run_budget.h) */

    /* While the shard fetches. */
    uint64_t id, since_ns;
    uint32_t pending; /* reads */

    /* Private. */
    struct pl_arena arena;
    size_t size_bytes;
    struct pl_remote_read *last;
    struct pl_hash_table by_place;
};

static inline bool pl_remote_reads_are_due(const struct pl_operation *op)
{
    return op->name == PL_OP_CALL && op->plan.commit != NULL && op->plan.commit->remote != NULL &&
           op->plan.commit->remote->is_due;
}

/** False if reads of the table must be migrated or throttled, which a fetch does not do. `table` may be NULL. */
bool pl_remote_reads_allow(const struct pl_table *table);

/** Forget everything, and free the memory. NULL is allowed. */
void pl_remote_reads_clear(struct pl_remote_reads *reads);

/** NULL: it was not added. */
const struct pl_remote_read *pl_remote_reads_find(const struct pl_remote_reads *reads,
                                                  const struct pl_place *place, bool is_query);

/** Add a new read to `wanted`, with a copy of `place`. False: there is no memory, or a limit is reached. */
bool pl_remote_reads_add(struct pl_remote_reads *reads, const struct pl_place *place, bool is_query,
                         uint16_t partition);

/** A copy that lives until the reads are cleared. Its `data` is NULL if there is no memory, or a limit is reached. */
struct pl_bytes pl_remote_reads_keep(struct pl_remote_reads *reads, struct pl_bytes bytes);

#endif
