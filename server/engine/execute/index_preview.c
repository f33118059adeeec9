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

/* Looks for a stored entry among those of its migrated item. */
struct check {
    struct pl_migration_trial trial;
    const struct pl_index_work *work;
    const struct pl_index *index;
    struct pl_index_preview *preview;
    bool is_found;
};

static int compare_entry(void *state, struct pl_item entry, struct pl_item item)
{
    struct check *check = state;

    (void)item;
    check->is_found |=
        pl_bytes_equal(entry.bytes, check->preview->items[check->preview->unchanged_count].bytes);
    return 0;
}

static int check_item(struct pl_migration_trial *trial, struct pl_item old, struct pl_item new, bool is_own)
{
    struct check *check = pl_container_of(trial, struct check, trial);
    struct pl_index_preview comparison = { .take = compare_entry, .state = check };

    (void)old;
    check->is_found = false;
    if (!is_own || preview_item(check->work, check->index, &new, &comparison) != 0 || !check->is_found)
        return PL_ECONFLICT;
    check->preview->unchanged_count++;
    return 0;
}

/* A failure counts as a change. The caller then migrates the items, and that reports it. */
static void check_entries(struct pl_writer *writer, const struct pl_index_work *work,
                          const struct pl_index *index, struct pl_index_preview *preview)
{
    struct check check = { .trial.visit = check_item, .work = work, .index = index, .preview = preview };

    preview->has_found_change =
        pl_migrate_foresee(writer, work->table, preview->items, preview->item_count, &check.trial) != 0;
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
    if (preview->take == NULL) {
        check_entries(writer, &work, &table->indexes[position], preview);
        return 0;
    }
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
    for (uint32_t i = 0; table != NULL && i < table->text_index_count; i++) {
        if (pl_bytes_equal(table->text_indexes[i].name, preview->text_index)) {
            preview->is_rekeyed = pl_migrate_changes_keys(writer, table, table->index_count + i);
            return 0;
        }
    }
    return PL_EOVERLOAD;
}
