/* SPDX-License-Identifier: MIT */
#include "node/router/cold_queue.h"

#include "base/machine.h"

enum {
    LOADING_WEIGHT_MAX = 2048,
    FIRST_LOADING_WEIGHT_MAX = 16 * LOADING_WEIGHT_MAX, /* for a connection that has nothing cold yet */
    ROWS_WEIGHT = 16,                                   /* of a read of several items */
};

static uint32_t weight_of(const struct pl_operation *op)
{
    return pl_rehearsal_is_needed(op) || op->child_count > 0 ? ROWS_WEIGHT : 1;
}

/* ---- what an operation will read ---- */

/* `*next` counts the keys that have been checked: the operation's own, and then those of its children. */
static uint32_t find_cold_keys(struct pl_snapshot *snapshot, uint32_t partition_count,
                               struct pl_operation *op, uint32_t *next, struct pl_store_range *out)
{
    uint32_t count = 0;

    for (; *next <= op->child_count && count < PL_STORE_LOAD_MAX; ++*next) {
        out[count] = (struct pl_store_range){ .key = *next == 0 ? pl_cold_key(op, partition_count)
                                                                : op->children[*next - 1].plan.place.key };
        count += out[count].key.data != NULL && pl_snapshot_is_cold(snapshot, &out[count]);
    }
    return count;
}

static void note(struct pl_cold_queue *cold_queue, const struct pl_operation *op, uint32_t key_count,
                 bool has_walk)
{
    pl_cold_alert_note(&cold_queue->alert, op->child_count > 0 ? op->child_count : 1,
                       key_count + (has_walk ? PL_REHEARSAL_READS : 0));
}

/* NULL if the walk is cached, and without memory. */
static struct pl_rehearsal *find_cold_walk(struct pl_snapshot *snapshot, uint32_t partition_count,
                                           struct pl_operation *op)
{
    struct pl_rehearsal rehearsal, *copy;

    if (!pl_rehearsal_begin(snapshot, partition_count, op, &rehearsal))
        return NULL;
    copy = pl_arena_alloc(&op->arena, sizeof *copy);
    if (copy != NULL)
        *copy = rehearsal;
    return copy;
}

static void find_cold(struct pl_cold_queue *cold_queue, struct pl_cold_state *cold,
                      struct pl_snapshot *snapshot, uint32_t partition_count, struct pl_operation *op)
{
    uint32_t next = 0;

    cold->range_count = find_cold_keys(snapshot, partition_count, op, &next, cold->ranges);
    if (pl_rehearsal_is_needed(op))
        cold->rehearsal = find_cold_walk(snapshot, partition_count, op);
    if (cold->rehearsal != NULL)
        cold->deadline_ms = pl_machine_uptime_ms() + PL_COLD_WAIT_S * UINT64_C(1000);
    note(cold_queue, op, cold->range_count, cold->rehearsal != NULL);
    cold->is_loading = cold->range_count > 0 || cold->rehearsal != NULL;
}

bool pl_cold_queue_is_cold(struct pl_cold_queue *cold_queue, struct pl_snapshot *snapshot,
                           uint32_t partition_count, struct pl_operation *op)
{
    return pl_cold_check(&cold_queue->alert, snapshot, NULL, partition_count, op);
}

int pl_cold_queue_wait(struct pl_cold_queue *cold_queue, struct pl_snapshot *snapshot,
                       uint32_t partition_count, struct pl_operation *op, const struct pl_disk_wait *wait)
{
    struct pl_store_range keys[PL_STORE_LOAD_MAX];
    struct pl_rehearsal rehearsal;
    uint32_t next = 0, count = find_cold_keys(snapshot, partition_count, op, &next, keys);
    bool has_walk =
        pl_rehearsal_is_needed(op) && pl_rehearsal_begin(snapshot, partition_count, op, &rehearsal);

    note(cold_queue, op, count, has_walk);
    if (count == 0 && !has_walk)
        return 0;
    if (!wait->note(wait->context, true))
        return PL_EOVERLOAD;
    for (; count > 0; count = find_cold_keys(snapshot, partition_count, op, &next, keys))
        pl_snapshot_load(snapshot, keys, count);
    while (has_walk)
        has_walk = pl_rehearsal_load(snapshot, partition_count, op, &rehearsal);
    (void)wait->note(wait->context, false);
    return 0;
}

/* ---- waiting and resuming ---- */

static void append(struct pl_operation_sequence *sequence, struct pl_operation *op)
{
    if (sequence->first == NULL)
        sequence->first = op;
    else
        sequence->last->cold->next = op;
    sequence->last = op;
}

static int add(struct pl_cold_queue *cold_queue, struct pl_snapshot *snapshot, uint32_t partition_count,
               struct pl_operation *op, bool is_unconfirmed)
{
    bool is_behind = op->sequence != NULL && op->sequence->first != NULL;
    uint32_t weight_max = op->sequence != NULL && !is_behind ? FIRST_LOADING_WEIGHT_MAX : LOADING_WEIGHT_MAX;
    struct pl_cold_state *cold =
        pl_arena_zalloc(&op->arena, 1, sizeof *cold + (1 + op->child_count) * sizeof cold->ranges[0]);

    if (cold == NULL)
        return is_behind || is_unconfirmed ? PL_ENOMEM : 0;
    if (snapshot != NULL && cold_queue->loading_weight < weight_max)
        find_cold(cold_queue, cold, snapshot, partition_count, op);
    if (!cold->is_loading && !is_behind && !is_unconfirmed)
        return 0;
    cold->is_unconfirmed = is_unconfirmed;
    op->cold = cold;
    if (cold->is_loading)
        cold_queue->loading_weight += weight_of(op);
    if (op->sequence != NULL)
        append(op->sequence, op);
    return 0;
}

int pl_cold_queue_add(struct pl_cold_queue *cold_queue, struct pl_snapshot *snapshot,
                      uint32_t partition_count, struct pl_operation *op)
{
    return add(cold_queue, snapshot, partition_count, op, false);
}

int pl_cold_queue_add_unconfirmed(struct pl_cold_queue *cold_queue, struct pl_snapshot *snapshot,
                                  uint32_t partition_count, struct pl_operation *op)
{
    return add(cold_queue, snapshot, partition_count, op, true);
}

bool pl_cold_queue_add_ranges(struct pl_cold_queue *cold_queue, struct pl_operation *op,
                              const struct pl_store_range *ranges, uint32_t count)
{
    op->cold = pl_arena_zalloc(&op->arena, 1, sizeof *op->cold + count * sizeof *ranges);
    if (op->cold == NULL)
        return false;
    memcpy(op->cold->ranges, ranges, count * sizeof *ranges);
    op->cold->range_count = count;
    op->cold->is_loading = true;
    cold_queue->loading_weight += weight_of(op);
    return true;
}

void pl_cold_queue_loaded(struct pl_cold_queue *cold_queue, struct pl_operation *op)
{
    cold_queue->loading_weight -= weight_of(op);
    op->cold->is_loading = false;
}

void pl_cold_queue_resume(struct pl_operation *op)
{
    struct pl_operation *end = NULL;

    /* They leave the sequence before any of them resumes, because its owner may end with the last. */
    if (op->sequence != NULL) {
        if (op->sequence->first != op)
            return;
        for (end = op; end != NULL && !end->cold->is_loading && !end->cold->is_unconfirmed;)
            end = end->cold->next;
        op->sequence->first = end;
    }
    while (op != end) {
        struct pl_operation *next = op->cold->next;

        op->resume(op);
        op = next;
    }
}
