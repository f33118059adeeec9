/* SPDX-License-Identifier: MIT */
/* Answers DESCRIBE, TABLES and BACKUPS with the sizes and states that this replica has. describe.c writes the JSON. */
#include "engine/execute/migration_record.h"
#include "engine/records/claim.h"
#include "node/router/describe.h"
#include "node/router/internal.h"

static struct pl_keyspace_size size_of(struct pl_router *router, uint32_t id, struct pl_span span)
{
    struct pl_count count = pl_counters_sum(router->replica.counters, id, span.first, span.last);

    return (struct pl_keyspace_size){ .items = count.items, .size_bytes = count.size_bytes };
}

/* A group answers for several runs, and reports its backfill with the one that has its first partition. */
static bool has_first_partition(const struct pl_router *router, struct pl_span span)
{
    struct pl_ownership ownership;
    uint32_t first = 0;

    if (span.first == 0)
        return true;
    if (pl_ownership_read(router->read_context.snapshot, router->replica.group, &ownership) != 0)
        return false;
    while (first < span.first && pl_ownership_epoch(&ownership, first) == 0)
        first++;
    return first == span.first;
}

static void measure_fill(const struct pl_router *router, struct pl_span span, uint32_t fill_id,
                         int64_t item_count, struct pl_keyspace_size out[PL_PROGRESS_SIZES])
{
    const struct pl_router_callbacks *callbacks = &router->options.callbacks;
    struct pl_fill_progress fill;

    if (fill_id == 0 || callbacks->filled == NULL)
        return;
    fill = callbacks->filled(callbacks->state, fill_id);
    if (fill.phase == PL_FILL_ENDED) {
        out[PL_ITEMS_DONE].items = out[PL_ITEMS_READ].items = item_count;
    } else if (has_first_partition(router, span)) {
        out[PL_ITEMS_DONE].items = (int64_t)fill.items_done;
        out[PL_ITEMS_READ].items = (int64_t)fill.items_read;
        out[PL_GROUPS_SORTING].items = fill.phase == PL_FILL_SORTING;
        out[PL_GROUPS_STORING].items = fill.phase == PL_FILL_STORING;
    }
}

/* Counters are not part of a snapshot, so the partitions must be owned before and after. */
static int measure(struct pl_router *router, struct pl_operation *op, const struct pl_table *table)
{
    const struct pl_router_callbacks *callbacks = &router->options.callbacks;
    struct pl_span span = pl_run_span(&op->asked.run, router->options.partition_count);
    struct pl_keyspace_size *sizes =
        pl_arena_zalloc(&op->arena, pl_describe_count_sizes(table), sizeof *sizes);
    bool has_owner = pl_router_is_in_ring(router);
    int rc = sizes == NULL ? PL_ENOMEM : has_owner ? pl_router_refresh_snapshot(router) : 0;
    uint64_t epochs = 0;

    if (rc == 0 && has_owner)
        rc = pl_router_check_owner(router, op, span, &epochs);
    if (rc != 0)
        return rc;
    for (uint32_t i = 0; i <= table->index_count; i++)
        sizes[i] = size_of(router, i == 0 ? table->id : table->indexes[i - 1].id, span);
    if (pl_table_migration_id(table) != 0)
        sizes[1 + table->index_count] = size_of(router, pl_table_migration_id(table), span);
    for (uint32_t i = 0; i < table->index_count; i++)
        if (table->indexes[i].has_claims || table->indexes[i].is_unique)
            sizes[pl_describe_first_shared(table) + i] =
                size_of(router, pl_claim_shared_id(table->indexes[i].id), span);
    for (uint32_t i = 0; i < table->index_count; i++)
        measure_fill(router, span, pl_index_unfinished_fill_id(&table->indexes[i]), sizes[0].items,
                     &sizes[pl_describe_first_progress(table) + PL_PROGRESS_SIZES * i]);
    op->reply.keyspace_sizes = sizes;
    op->reply.keyspace_count = pl_describe_count_sizes(table);
    if (op->name == PL_OP_DESCRIBE && op->asked.run.epochs.len > 0 && op->asked.wants_metrics)
        rc = callbacks->metrics(callbacks->state, table->name, span, &op->reply_bytes);
    if (rc == 0 && has_owner)
        rc = pl_router_take_snapshot(router);
    return rc != 0 || !has_owner ? rc : pl_router_check_same_owner(router, op, span, epochs);
}

static int describe_table(struct pl_router *router, struct pl_operation *op)
{
    const struct pl_router_callbacks *callbacks = &router->options.callbacks;
    struct pl_table *table = pl_tables_find_described(pl_router_tables(router), op->asked.table_name);
    struct pl_span span = pl_run_span(&op->asked.run, router->options.partition_count);
    struct pl_description description = { .table = table,
                                          .now_ms = pl_clock_wall_ms(&router->options.clock),
                                          .filled = callbacks->filled,
                                          .state = callbacks->state };
    int rc;

    if (table == NULL && pl_bytes_has_prefix(op->asked.table_name, pl_str(PL_BACKUP_PREFIX)))
        return PL_ENOBACKUP;
    if (table == NULL)
        return PL_ENOTABLE;
    pl_table_unref(op->plan.table);
    op->plan.table = pl_table_ref(table);
    rc = measure(router, op, table);
    description.sizes = op->reply.keyspace_sizes;
    if (pl_table_migration_id(table) != 0 && pl_router_refresh_snapshot(router) == 0)
        description.migration_error = pl_migration_find_error(
            router->read_context.snapshot, pl_table_migration_id(table), span.first, span.last);
    description.lacks_space = table->origin.fill_id != 0 && !pl_state_has_spare_room(router->replica.state);
    if (rc == 0 && op->asked.run.epochs.len > 0 && !op->asked.wants_metrics) {
        pl_buf_append_bytes(&op->reply_bytes,
                            description.migration_error); /* for the node that adds up the runs */
        return pl_buf_status(&op->reply_bytes);
    }
    if (rc != 0 || op->asked.run.epochs.len > 0 || op->asked.walk.select == PL_SELECT_COUNT)
        return rc; /* only the sizes are wanted */
    return pl_describe_table(&description, &op->reply_bytes);
}

int pl_router_describe(struct pl_router *router, struct pl_operation *op)
{
    int rc;

    pl_buf_clear(&op->reply_bytes);
    if (op->name == PL_OP_TABLES)
        rc = pl_describe_tables(pl_router_tables(router), &op->reply_bytes);
    else if (op->name == PL_OP_BACKUPS)
        rc = pl_describe_backups(pl_router_tables(router), op->asked.table_name, &op->reply_bytes);
    else
        rc = describe_table(router, op);
    if (rc == PL_ENOTABLE)
        return pl_operation_refuse(op, rc, "Requested resource not found: Table: %.*s not found",
                                   (int)op->asked.table_name.len, op->asked.table_name.data);
    op->reply.text = pl_buf_view(&op->reply_bytes);
    return rc;
}
