/* SPDX-License-Identifier: MIT */
#include "node/router/parking.h"

#include "engine/execute/cold.h"

enum {
    FETCHING_WEIGHT_MAX = 2048,
    ROWS_WEIGHT = 16, /* of a read of several items */
};

static uint32_t weight_of(const struct pl_operation *op)
{
    return op->name == PL_OP_QUERY || op->child_count > 0 ? ROWS_WEIGHT : 1;
}

/* ---- what an operation will read ---- */

static void add_if_cold(struct pl_parked *parked, struct pl_snapshot *snapshot, struct pl_store_range range)
{
    if (range.key.data != NULL && parked->range_count < PL_STORE_FETCH_MAX &&
        pl_snapshot_is_cold(snapshot, &range))
        parked->ranges[parked->range_count++] = range;
}

static void find_cold_ranges(struct pl_parked *parked, struct pl_snapshot *snapshot, uint32_t partition_count,
                             struct pl_operation *op)
{
    add_if_cold(parked, snapshot, pl_cold_range(op, partition_count));
    for (uint32_t i = 0; i < op->child_count; i++)
        add_if_cold(parked, snapshot, (struct pl_store_range){ .key = op->children[i].plan.place.key });
}

bool pl_parking_is_cold(struct pl_parking *parking, struct pl_snapshot *snapshot, uint32_t partition_count,
                        struct pl_operation *op)
{
    return pl_cold_check(&parking->sampler, snapshot, partition_count, op);
}

/* ---- parking and resuming ---- */

static void append(struct pl_operation_sequence *sequence, struct pl_operation *op)
{
    if (sequence->first == NULL)
        sequence->first = op;
    else
        sequence->last->parked->next = op;
    sequence->last = op;
}

int pl_parking_add(struct pl_parking *parking, struct pl_snapshot *snapshot, uint32_t partition_count,
                   struct pl_operation *op)
{
    bool is_behind = op->sequence != NULL && op->sequence->first != NULL;
    struct pl_parked *parked =
        pl_arena_zalloc(&op->arena, 1, sizeof *parked + (1 + op->child_count) * sizeof parked->ranges[0]);

    if (parked == NULL)
        return is_behind ? PL_ENOMEM : 0;
    if (snapshot != NULL && parking->fetching_weight < FETCHING_WEIGHT_MAX) {
        find_cold_ranges(parked, snapshot, partition_count, op);
        pl_cold_sampler_note(&parking->sampler, op->child_count > 0 ? op->child_count : 1,
                             parked->range_count);
        parked->is_fetching = parked->range_count > 0;
    }
    if (!parked->is_fetching && !is_behind)
        return 0;
    op->parked = parked;
    if (parked->is_fetching)
        parking->fetching_weight += weight_of(op);
    if (op->sequence != NULL)
        append(op->sequence, op);
    return 0;
}

bool pl_parking_add_ranges(struct pl_parking *parking, struct pl_operation *op,
                           const struct pl_store_range *ranges, uint32_t count)
{
    op->parked = pl_arena_zalloc(&op->arena, 1, sizeof *op->parked + count * sizeof *ranges);
    if (op->parked == NULL)
        return false;
    memcpy(op->parked->ranges, ranges, count * sizeof *ranges);
    op->parked->range_count = count;
    op->parked->is_fetching = true;
    parking->fetching_weight += weight_of(op);
    return true;
}

void pl_parking_fetched(struct pl_parking *parking, struct pl_operation *op)
{
    struct pl_operation *end = NULL;

    parking->fetching_weight -= weight_of(op);
    op->parked->is_fetching = false;
    /* They leave the sequence before any of them resumes, because its owner may end with the last. */
    if (op->sequence != NULL) {
        if (op->sequence->first != op)
            return;
        for (end = op; end != NULL && !end->parked->is_fetching;)
            end = end->parked->next;
        op->sequence->first = end;
    }
    while (op != end) {
        struct pl_operation *next = op->parked->next;

        op->resume(op);
        op = next;
    }
}
