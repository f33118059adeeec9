/* SPDX-License-Identifier: MIT */
#include "engine/execute/ranked_index.h"

#include "engine/execute/index.h"
#include "engine/execute/read_set.h"
#include "engine/execute/unique.h"
#include "engine/records/rank.h"

/* ---- writes ----------------------------------------------------------------------------------------- */

size_t pl_ranked_shared_len(const struct pl_index *index, struct pl_bytes entry)
{
    enum { DIGEST_BYTES = 16 };
    size_t len;

    if (entry.len <= PL_KEY_HEAD_BYTES)
        return 0;
    len =
        entry.data[PL_KEY_PREFIX_BYTES] != 0
            ? DIGEST_BYTES
            : pl_key_component_length(pl_bytes(entry.data + PL_KEY_HEAD_BYTES, entry.len - PL_KEY_HEAD_BYTES),
                                      index->keys.partition[0].type);
    return len == 0 || PL_KEY_HEAD_BYTES + len >= entry.len ? 0 : PL_KEY_HEAD_BYTES + len;
}

/*
 * A unique index becomes ranked in a refill, which keeps its entries. Nothing tells which of those are ranked already. So each number
 * that a write or the refill meets is brought to the count of its unique value.
 */
static int add_missing(const struct pl_index_work *work, const struct pl_index *index,
                       const struct pl_place *entry, size_t shared_len, struct pl_rank_delta *delta)
{
    uint64_t stored = 0, ranked = 0;
    struct pl_key value;
    int rc = pl_unique_key(index, entry, &value);

    if (rc == 0)
        rc = pl_unique_get(work->view, pl_key_view(&value), &stored);
    if (rc == 0)
        rc = pl_rank_count_equal(work->view, entry->key, shared_len, &ranked);
    delta->count += (int64_t)stored - (int64_t)ranked;
    return rc;
}

static bool have_same_number(struct pl_bytes a, struct pl_bytes b, size_t shared_len)
{
    return pl_bytes_equal(pl_bytes(a.data, pl_rank_digits_end(a, shared_len)),
                          pl_bytes(b.data, pl_rank_digits_end(b, shared_len)));
}

int pl_ranked_update(const struct pl_index_work *work, const struct pl_index *index,
                     const struct pl_place *before, const struct pl_place *after)
{
    const struct pl_place *places[] = { before, after }, *any = after != NULL ? after : before;
    struct pl_rank_delta deltas[2] = { 0 };
    size_t shared_len;
    int rc = any == NULL ? 1 : pl_index_is_queued(work, index, any);

    if (rc != 0)
        return rc < 0 ? rc : 0;
    shared_len = pl_ranked_shared_len(index, any->key);
    if (shared_len == 0)
        return PL_ECORRUPT;
    if (before != NULL && after != NULL && have_same_number(before->key, after->key, shared_len))
        places[0] = NULL;
    for (int i = 0; i < 2 && rc == 0; i++) {
        if (places[i] == NULL)
            continue;
        deltas[i] = (struct pl_rank_delta){ places[i]->key, i == 0 ? -1 : places[0] == before };
        if (index->is_unique && pl_index_is_refilling(index))
            rc = add_missing(work, index, places[i], shared_len, &deltas[i]);
    }
    return rc != 0 ? rc : pl_rank_change(work->view, deltas, shared_len, work->scratch, work->change);
}

/* ---- counts ----------------------------------------------------------------------------------------- */

static struct pl_rank_range range_of(const struct pl_operation *op, uint32_t partition_count,
                                     struct pl_read_range *bounds)
{
    struct pl_keyspace space = pl_read_keyspace(op, partition_count);

    pl_read_range_begin(bounds, op, &space);
    return (struct pl_rank_range){ pl_bytes(bounds->low.bytes, bounds->low.len),
                                   pl_bytes(bounds->high.bytes, bounds->high.len),
                                   bounds->low.len - op->plan.walk.low.len };
}

static int charge(struct pl_operation *op)
{
    struct pl_index_capacity *used = pl_arena_alloc(&op->arena, sizeof *used);

    if (used == NULL)
        return PL_ENOMEM;
    *used = (struct pl_index_capacity){ .name = op->plan.index->name,
                                        .halves = pl_capacity_read(0, op->asked.consistent) };
    op->reply.capacity.indexes = used;
    op->reply.capacity.index_count = 1;
    return 0;
}

int pl_ranked_count(struct pl_read_context *context, struct pl_operation *op)
{
    struct pl_read_overlay *overlay = context->overlay;
    struct pl_write_view view = { .snapshot = context->snapshot,
                                  .inflight = overlay != NULL ? overlay->inflight : NULL };
    struct pl_read_range bounds;
    struct pl_rank_range range = range_of(op, context->partition_count, &bounds);
    uint64_t count;
    int rc = pl_rank_count(&view, range, &count);

    if (rc != 0)
        return rc;
    if (overlay != NULL) {
        overlay->has_met_write |= pl_inflight_count(overlay->inflight) > 0;
        if (!pl_run_budget_spend(overlay->budget,
                                 (op->plan.walk.low.len + op->plan.walk.high.len + 1) * PL_WORK_OF_ROW))
            return PL_EOVERLOAD;
    }
    if (op->plan.read_set != NULL)
        pl_read_set_add_count(op->plan.read_set, &range, count);
    op->reply.count = op->reply.scanned = count;
    return charge(op);
}

struct pl_bytes pl_ranked_cold_key(struct pl_operation *op, uint32_t partition_count)
{
    struct pl_read_range bounds;
    struct pl_rank_range range = range_of(op, partition_count, &bounds);
    struct pl_bytes bound = op->plan.walk.high.len > op->plan.walk.low.len ? range.high : range.low;
    struct pl_key key;

    pl_rank_key(bound, bound.len > range.shared_len ? bound.len - 1 : bound.len, &key);
    return pl_arena_copy(&op->arena, pl_key_view(&key));
}

/* No bound lies among the entries of one number, so the number alone compares as they do. */
bool pl_ranked_includes(const struct pl_operation *op, struct pl_item item)
{
    const struct pl_plan_walk *walk = &op->plan.walk;
    struct pl_value number;

    return pl_item_find(item, op->plan.index->keys.sort[0].name, &number) && number.type == PL_TYPE_N &&
           pl_bytes_compare(number.payload, walk->low) >= 0 &&
           (walk->high.len == 0 || pl_bytes_compare(number.payload, walk->high) < 0);
}
