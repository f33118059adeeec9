/* SPDX-License-Identifier: MIT */
#include "engine/execute/write_cost.h"

#include "engine/execute/index_vector.h"
#include "engine/execute/prepare.h"

static uint64_t charged_bytes(const struct pl_table *table, const struct pl_item *item)
{
    if (item == NULL)
        return 0;
    return table->index_count == 0 ? item->size_bytes : pl_vector_charged_bytes(table, *item);
}

/* Only DynamoDB's API has this figure. An older node could not read it in a reply. */
static bool reports_vectors(const struct pl_operation *op, pl_feature_set features)
{
    return op->asked.report == PL_CAPACITY_INDEXES && !pl_prepare_names_causes(op) &&
           op->name != PL_OP_CONDITION_CHECK && (features & PL_FEATURE_RELEASE_8) != 0;
}

int pl_write_cost_of_success(struct pl_operation *op, const struct pl_table *table,
                             const struct pl_item *before, const struct pl_item *after,
                             const struct pl_capacity *of_indexes, pl_feature_set features)
{
    struct pl_capacity *capacity = &op->reply.capacity;

    *capacity = *of_indexes;
    capacity->table_halves = pl_capacity_write(charged_bytes(table, before), charged_bytes(table, after));
    if (reports_vectors(op, features))
        pl_vector_report_write(table, before, after, capacity);
    return pl_capacity_keep(capacity, &op->arena);
}

void pl_write_cost_of_refusal(struct pl_operation *op, const struct pl_table *table,
                              const struct pl_item *before, const struct pl_item *after)
{
    if (before == NULL || op->asked.failure_costs_old)
        after = NULL;
    else if (op->name == PL_OP_PUT && after == NULL)
        after = &op->asked.item;
    op->reply.capacity.table_halves =
        pl_capacity_write(charged_bytes(table, before), charged_bytes(table, after));
}
