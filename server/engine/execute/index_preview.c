/* SPDX-License-Identifier: MIT */
#include "engine/execute/index_preview.h"

#include "engine/execute/computed_entries.h"
#include "engine/execute/migrate.h"

static int preview_item(const struct pl_index_work *work, const struct pl_index *index,
                        const struct pl_item *item, const struct pl_index_preview *preview)
{
    struct pl_computed_entries entries;
    struct pl_index_entry entry;
    struct pl_reason unused;
    int rc;

    if (index->projection == PL_PROJECT_FUNCTION) {
        rc = pl_computed_entries_of(work, index, item, &entries, &unused);
        for (uint32_t i = 0; rc == 0 && i < entries.count; i++)
            rc = preview->take(preview->state, entries.all[i].item, *item);
    } else {
        rc = pl_index_entry_of(work, index, item, &entry, &unused);
        if (rc == 0)
            rc = preview->take(preview->state, entry.item, *item);
    }
    return rc == PL_ENOTFOUND || pl_index_cannot_take(rc) ? 0 : rc;
}

static int preview_index(struct pl_writer *writer, const struct pl_table *table, uint32_t position,
                         struct pl_index_preview *preview)
{
    struct pl_index_work work = { .view = writer->view,
                                  .partition_count = writer->partition_count,
                                  .table = table,
                                  .script = writer->script == NULL
                                                ? NULL
                                                : pl_script_table(writer->script, table->name),
                                  .arena = &writer->evaluator->arena,
                                  .scratch = &writer->evaluator->scratch };
    int rc = 0;

    if (work.script == NULL && table->indexes[position].projection == PL_PROJECT_FUNCTION)
        return PL_EOVERLOAD;
    preview->is_rekeyed = pl_migrate_changes_keys(writer, table, position);
    for (uint32_t i = 0; i < preview->item_count && rc == 0; i++) {
        pl_arena_reset(work.arena);
        rc = preview_item(&work, &table->indexes[position], &preview->items[i], preview);
    }
    return rc;
}

int pl_index_preview_run(struct pl_writer *writer, const struct pl_tables *tables,
                         struct pl_index_preview *preview)
{
    const struct pl_table *table = pl_tables_find_id(tables, preview->table_id);

    for (uint32_t i = 0; table != NULL && i < table->index_count; i++)
        if (table->indexes[i].id == preview->index_id)
            return preview_index(writer, table, i, preview);
    return PL_EOVERLOAD;
}
