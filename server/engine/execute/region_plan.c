/* SPDX-License-Identifier: MIT */
#include "engine/execute/region_plan.h"

#include "engine/records/version.h"

#define NAME(bytes) (int)(bytes).len, (bytes).data

/* Later times would leave no room for the writes after them. */
#define RECEIVED_US_MAX (PL_TIME_US_MAX / 2)

static bool has_channel(const struct pl_region_request *request)
{
    return request->kind == PL_REGION_PULL || request->kind >= PL_REGION_APPLY;
}

static int check_table(struct pl_operation *op, const struct pl_region_request *request,
                       const struct pl_table *table)
{
    const struct pl_global *global = table->global;
    const struct pl_incarnation *other;

    if (request->kind == PL_REGION_STATUS)
        return 0;
    if (global == NULL)
        return pl_operation_refuse(op, PL_ENOTFOUND, "%.*s is not a global table", NAME(table->name));
    if (!has_channel(request) && request->own == 0)
        return 0;
    if (global->own == 0 || request->own != global->own)
        return pl_operation_refuse(op, PL_ENOTFOUND, "%.*s has another incarnation here", NAME(table->name));
    if (!has_channel(request))
        return 0;
    other = pl_global_find(global, request->other);
    if (other == NULL || other->is_removed || other->id == global->own)
        return pl_operation_refuse(op, PL_ENOTFOUND, "the other region's incarnation of %.*s %s",
                                   NAME(table->name),
                                   other != NULL && other->is_removed ? "was removed" : "is not known here");
    if (global->state == PL_GLOBAL_DETACHED ||
        (global->state == PL_GLOBAL_JOINING && request->kind == PL_REGION_APPLY))
        return pl_version_admit(table, true, pl_operation_why(op));
    return 0;
}

static int check_arc(struct pl_operation *op, const struct pl_region_request *request,
                     const struct pl_table *table, uint32_t partition_count)
{
    const struct pl_incarnation *other = pl_global_find(table->global, request->other);
    struct pl_arc first;
    uint32_t count = pl_arcs_of(request->partition, partition_count, other->partition_count, &first);

    if (request->arc.count == first.count && request->arc.index - first.index < count)
        return 0;
    return pl_operation_refuse(op, PL_EINVALID, "partition %u does not share arc %u of %u with %.*s",
                               request->partition, request->arc.index, request->arc.count,
                               NAME(other->region));
}

/* ---- the rows of a page ------------------------------------------------------------------------------- */

static int refuse_page(struct pl_operation *op, const char *problem)
{
    return pl_operation_refuse(op, PL_EINVALID, "the page is malformed: %s", problem);
}

static int prepare_row(struct pl_operation *op, struct pl_version_work *work, struct pl_received *received)
{
    const struct pl_region_request *request = &op->asked.region.plan->request;
    struct pl_timestamp at = received->row.version.at;
    int rc = pl_version_locate_item(work, received->row.item, &op->key_bytes);

    if (rc != 0)
        return rc == PL_EINVALID ? refuse_page(op, "an item has no valid key") : rc;
    if (pl_key_partition(pl_key_hash(work->pk), request->arc.count) != request->arc.index)
        return refuse_page(op, "a key is outside the arc");
    if (received->row.item.size_bytes > PL_ITEM_SIZE_MAX)
        return refuse_page(op, "an item is too large");
    if (at.incarnation == 0 || at.time_us == 0 || at.time_us > RECEIVED_US_MAX)
        return refuse_page(op, "a timestamp is out of range");
    received->source = request->other;
    received->pk = work->pk;
    received->tail = work->tail;
    received->place = work->item_place;
    return 0;
}

static int prepare_page(struct pl_operation *op, const struct pl_table *table, uint32_t partition_count)
{
    struct pl_region_plan *plan = op->asked.region.plan;
    struct pl_version_work work = { .table = table, .partition_count = partition_count, .arena = &op->arena };
    struct pl_fields in = { .rest = plan->request.rows };
    size_t room = in.rest.len / 24 < PL_REGION_PAGE_ROWS_MAX ? in.rest.len / 24 : PL_REGION_PAGE_ROWS_MAX;
    struct pl_version_row row;
    int rc = 0;

    if (plan->request.to < plan->request.after || plan->request.clock_floor_us > RECEIVED_US_MAX)
        return refuse_page(op, "its position or its clock is out of range");
    plan->rows = pl_arena_alloc(&op->arena, room * sizeof *plan->rows); /* a row has more than 24 bytes */
    if (plan->rows == NULL)
        return PL_ENOMEM;
    while (rc == 0 && pl_version_row_take(&in, &row)) {
        if (plan->row_count == room)
            return refuse_page(op, "it has too many rows");
        plan->rows[plan->row_count].row = row;
        rc = prepare_row(op, &work, &plan->rows[plan->row_count++]);
    }
    return in.failed ? refuse_page(op, "a row cannot be read") : rc;
}

/* ---- the interface ------------------------------------------------------------------------------------ */

static int prepare(struct pl_operation *op, const struct pl_tables *tables, uint32_t partition_count)
{
    struct pl_region_plan *plan = pl_arena_zalloc(&op->arena, 1, sizeof *plan);
    const struct pl_table *table = pl_tables_find(tables, op->asked.table_name);
    int rc = plan == NULL ? PL_ENOMEM : pl_region_request_read(op, &plan->request);

    if (rc != 0 || table == NULL)
        return rc != 0 ? rc : PL_ENOTABLE;
    if (plan->request.partition >= partition_count)
        return pl_operation_refuse(op, PL_EINVALID, "there is no partition %u", plan->request.partition);
    plan->table_id = table->id;
    plan->versions_id = table->versions_id;
    op->asked.region.plan = plan;
    op->plan.partition = plan->request.partition;
    rc = check_table(op, &plan->request, table);
    if (rc == 0 && has_channel(&plan->request))
        rc = check_arc(op, &plan->request, table, partition_count);
    return rc == 0 && plan->request.kind == PL_REGION_APPLY ? prepare_page(op, table, partition_count) : rc;
}

int pl_region_prepare(struct pl_operation *op, const struct pl_tables *tables, uint32_t partition_count)
{
    return op->reply.rc = prepare(op, tables, partition_count);
}

int pl_region_find_table(struct pl_operation *op, const struct pl_tables *tables, const struct pl_table **out)
{
    const struct pl_region_plan *plan = op->asked.region.plan;
    const struct pl_table *table = pl_tables_find_id(tables, plan->table_id);

    if (table == NULL)
        return PL_ENOTABLE;
    if (table->versions_id != plan->versions_id && plan->request.kind != PL_REGION_STATUS)
        return pl_operation_refuse(op, PL_ENOTFOUND, "%.*s has left its regions", NAME(table->name));
    *out = table;
    return check_table(op, &plan->request, table);
}
