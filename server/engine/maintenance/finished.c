/* SPDX-License-Identifier: MIT */
#include "engine/maintenance/finished.h"

#include "engine/catalog/schema.h"
#include "engine/catalog/schema_migration.h"

#include <stdlib.h>

void pl_finished_deinit(struct pl_finished *finished)
{
    free(finished->each);
    *finished = (struct pl_finished){ 0 };
}

int pl_finished_add(struct pl_finished *finished, uint32_t id, bool is_backfill)
{
    struct pl_finished_work *grown = realloc(finished->each, (finished->count + 1) * sizeof *grown);

    if (grown == NULL)
        return PL_ENOMEM;
    grown[finished->count++] = (struct pl_finished_work){ id, is_backfill };
    finished->each = grown;
    return 0;
}

bool pl_finished_has(const struct pl_finished *finished, uint32_t id, bool is_backfill)
{
    for (uint32_t i = 0; i < finished->count; i++)
        if (finished->each[i].id == id && finished->each[i].is_backfill == is_backfill)
            return true;
    return false;
}

enum { OTHER_FILLS = 3 };

/* The table's indexes, and after them its expiries, its versions and its restore. 0: that one needs no backfill. */
static uint32_t fill_id_at(const struct pl_table *table, uint32_t i)
{
    if (i < table->index_count)
        return pl_schema_due_fill_id(table, &table->indexes[i]);
    if (i == table->index_count)
        return table->expiry_filling ? table->expiry_id : 0;
    if (i == table->index_count + 1)
        return table->versions_filling ? table->versions_id : 0;
    return table->origin.fill_id;
}

uint32_t pl_finished_count_missing(const struct pl_finished *finished, const struct pl_catalog *catalog)
{
    const struct pl_table *table;
    uint32_t count = 0;

    for (uint32_t i = 0; i < catalog->garbage_count; i++)
        count += !pl_finished_has(finished, catalog->garbage[i].id, false);
    for (uint32_t t = 0; (table = pl_tables_stored_at(catalog->tables, t)) != NULL; t++)
        for (uint32_t i = 0; i < table->index_count + OTHER_FILLS; i++) {
            uint32_t id = fill_id_at(table, i);

            count += id != 0 && !pl_finished_has(finished, id, true);
        }
    return count;
}

static int activate(struct pl_catalog *catalog, uint32_t id, struct pl_buf *change)
{
    const struct pl_table *table;

    for (uint32_t t = 0; (table = pl_tables_stored_at(catalog->tables, t)) != NULL; t++)
        for (uint32_t i = 0; i < table->index_count + OTHER_FILLS; i++)
            if (fill_id_at(table, i) == id)
                return pl_schema_activate(catalog, table, id, change);
    return 0;
}

int pl_finished_conclude(const struct pl_finished *finished, struct pl_catalog *catalog,
                         struct pl_buf *change)
{
    int rc = 0;

    for (uint32_t i = catalog->garbage_count; i-- > 0;)
        if (pl_finished_has(finished, catalog->garbage[i].id, false))
            pl_catalog_remove_garbage(catalog, catalog->garbage[i].id, change);
    for (uint32_t i = 0; i < finished->count && rc == 0; i++)
        if (finished->each[i].is_backfill)
            rc = activate(catalog, finished->each[i].id, change);
    return rc;
}
