/* SPDX-License-Identifier: MIT */
#include "engine/catalog/schema_request.h"

#include "engine/catalog/schema.h"
#include "engine/catalog/schema_recovery.h"
#include "engine/catalog/schema_region.h"
#include "model/matched_words.h"

/* Streams and triggers are found by their table's name. A table that is being restored has neither yet. */
static int check_name(const struct pl_catalog *catalog, const struct pl_table *table, struct pl_bytes name,
                      struct pl_operation *op)
{
    if (pl_bytes_equal(name, table->name))
        return 0;
    if (table->stream_id != 0 || memmem(table->name.data, table->name.len, PL_CATALOG_INCOMPLETE,
                                        strlen(PL_CATALOG_INCOMPLETE)) == NULL)
        return pl_operation_refuse(op, PL_EINVALID, "table: a table cannot be renamed");
    if (pl_tables_find(catalog->tables, name) != NULL)
        return pl_operation_refuse(op, PL_EINUSE, "Table already exists: %.*s", (int)name.len, name.data);
    return 0;
}

static int alter(struct pl_catalog *next, const struct pl_table *table, struct pl_operation *op,
                 int64_t now_ms, struct pl_buf *change)
{
    struct pl_table *definition;
    int rc;

    if (pl_table_is_defined_by_module(table))
        return pl_operation_refuse(
            op, PL_EINVALID, "the table %.*s is defined by %.*s: change it there and reload",
            (int)table->name.len, table->name.data, (int)table->module.len, table->module.data);
    rc = pl_schema_patch(table, op->asked.definition, &definition, pl_operation_why(op));
    if (rc != 0)
        return rc;
    rc = check_name(next, table, definition->name, op);
    if (rc == 0)
        rc = pl_schema_alter(next, table, definition, pl_catalog_code(next, table->id), now_ms, change,
                             pl_operation_why(op));
    pl_table_unref(definition);
    return rc;
}

static int drop(struct pl_catalog *next, const struct pl_table *table, struct pl_operation *op,
                struct pl_script *script, int64_t now_ms, struct pl_buf *change)
{
    const struct pl_table_script *module = script == NULL ? NULL : pl_script_table(script, table->name);

    if (module != NULL && !pl_table_script_definition(module)->is_attached)
        return pl_operation_refuse(
            op, PL_EINVALID, "the table %.*s is defined by %.*s: remove it there and reload, then drop it",
            (int)table->name.len, table->name.data, (int)table->module.len, table->module.data);
    return pl_schema_drop(next, table, now_ms, change, pl_operation_why(op));
}

/* Only the reset of a server for tests asks for this (daemon/local/session.h). It loads the modules again afterwards. */
static int drop_all(struct pl_catalog *next, struct pl_operation *op, struct pl_script *script,
                    int64_t now_ms, struct pl_buf *change)
{
    struct pl_tables *before = pl_tables_ref(next->tables);
    int rc = 0;

    for (uint32_t i = 0; i < before->count && rc == 0; i++) {
        /* Dropping a table that is being restored changes its source. */
        const struct pl_table *table = pl_tables_find_id(next->tables, before->tables[i]->id);

        rc = table->global == NULL ? pl_schema_discard(next, table, now_ms, change)
                                   : drop(next, table, op, script, now_ms, change);
    }
    pl_tables_unref(before);
    while (rc == 0 && next->tables->closed_stream_count > 0)
        rc = pl_catalog_forget_stream(next, next->tables->closed_streams[0].table->stream_id, change);
    return rc != 0 ? rc : pl_schema_discard_backups(next, change);
}

static int create(struct pl_catalog *next, struct pl_operation *op, int64_t now_ms, struct pl_buf *change)
{
    struct pl_table *definition;
    int rc = pl_schema_parse(op->asked.definition, &definition, pl_operation_why(op));

    if (rc != 0)
        return rc;
    rc = pl_schema_create(next, definition, 0, now_ms, change, pl_operation_why(op));
    pl_table_unref(definition);
    return rc;
}

int pl_schema_request_apply(struct pl_catalog *next, struct pl_operation *op, struct pl_script *script,
                            int64_t now_ms, struct pl_buf *change)
{
    const struct pl_table *table;

    if (op->name == PL_OP_CREATE)
        return create(next, op, now_ms, change);
    if (op->name == PL_OP_REGION_ALTER)
        return pl_schema_alter_region(next, op, now_ms, change);
    if (op->name == PL_OP_DROP && op->asked.actor == PL_ACTOR_RAW && op->asked.table_name.len == 0)
        return drop_all(next, op, script, now_ms, change);
    table = pl_tables_find(next->tables, op->asked.table_name);
    if (table == NULL)
        return pl_operation_refuse(op, PL_ENOTABLE, "Requested resource not found: Table: %.*s not found",
                                   (int)op->asked.table_name.len, op->asked.table_name.data);
    if (op->name == PL_OP_ALTER)
        return alter(next, table, op, now_ms, change);
    return drop(next, table, op, script, now_ms, change);
}
