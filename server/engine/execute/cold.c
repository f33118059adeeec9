/* SPDX-License-Identifier: MIT */
#include "engine/execute/cold.h"

#include "engine/execute/read.h"

enum {
    QUERY_LEAVES_MAX = 32,
    LEAF_ITEMS = 4, /* a leaf with fewer has large ones, and those fill a page of results soon */
};

static struct pl_store_range range_of_query(struct pl_operation *op, uint32_t partition_count)
{
    static const char last_tail[] = "\xff\xff\xff\xff";
    const struct pl_asked_walk *asked = &op->asked.walk;
    const struct pl_plan_walk *plan = &op->plan.walk;
    struct pl_bytes tail = asked->has_start_key ? plan->start_tail
                           : asked->descending  ? plan->high
                                                : plan->low;
    struct pl_keyspace space = pl_read_keyspace(op, partition_count);
    struct pl_store_range range = { .is_descending = asked->descending, .leaves_max = QUERY_LEAVES_MAX };
    struct pl_key start;

    pl_key_seek(&start, &space, op->plan.pk, asked->descending && tail.len == 0 ? pl_str(last_tail) : tail,
                &range.prefix_len);
    range.key = pl_arena_copy(&op->arena, pl_key_view(&start));
    if (asked->limit > 0 && asked->limit / LEAF_ITEMS < QUERY_LEAVES_MAX)
        range.leaves_max = (uint16_t)(asked->limit / LEAF_ITEMS);
    return range;
}

struct pl_store_range pl_cold_range(struct pl_operation *op, uint32_t partition_count)
{
    return op->name == PL_OP_QUERY ? range_of_query(op, partition_count)
                                   : (struct pl_store_range){ .key = op->plan.place.key };
}

bool pl_cold_check(struct pl_cold_sampler *sampler, struct pl_snapshot *snapshot, uint32_t partition_count,
                   struct pl_operation *op)
{
    struct pl_store_range range;
    bool is_cold;

    if (!pl_cold_sampler_is_due(sampler))
        return false;
    range = pl_cold_range(op, partition_count);
    is_cold = range.key.data != NULL && pl_snapshot_is_cold(snapshot, &range);
    pl_cold_sampler_note(sampler, 1, is_cold);
    return is_cold;
}
