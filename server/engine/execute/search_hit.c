/* SPDX-License-Identifier: MIT */
#include "engine/execute/search_hit.h"

#include "engine/execute/prepare.h"
#include "model/vector/floats.h"

void pl_search_probe_init(const struct pl_operation *op, struct pl_probe *probe)
{
    const struct pl_vector_index *index = op->plan.index->vector;
    struct pl_bytes rest;

    pl_floats_from_list(op->asked.vector->payload, index->dimensions, probe->vector, &rest);
    pl_probe_init(probe, index->dimensions, index->distance);
}

bool pl_search_hit_score(const struct pl_operation *op, const struct pl_probe *probe, struct pl_hit *hit)
{
    float vector[PL_VECTOR_DIMENSIONS_MAX];

    if ((op->plan.filter != NULL && !pl_condition_test_without_nulls(op->plan.filter, &hit->item)) ||
        pl_floats_from_indexed(op->plan.index, hit->item, vector) != 0)
        return false;
    hit->score = pl_probe_score(probe, vector);
    hit->rank = probe->distance == PL_DISTANCE_DOT_PRODUCT ? -hit->score : hit->score;
    return true;
}

int pl_search_hit_project(const struct pl_operation *op, struct pl_hit *hit, struct pl_arena *scratch,
                          struct pl_buf *bytes)
{
    struct pl_bytes rest = hit->item.bytes, name;
    struct pl_value value;
    struct pl_builder b;

    pl_buf_clear(bytes);
    if (op->plan.projection != NULL)
        return pl_projection_apply(op->plan.projection, hit->item, scratch, bytes, &hit->item);
    pl_builder_init(&b, bytes, scratch);
    pl_builder_begin_item(&b);
    while (pl_attribute_take(&rest, &name, &value)) {
        if (!pl_prepare_search_returns(op, name))
            continue;
        pl_builder_name(&b, name);
        pl_builder_value(&b, value);
    }
    pl_builder_end(&b);
    return pl_builder_finish_item(&b, &hit->item, NULL);
}
