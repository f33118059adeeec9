/* SPDX-License-Identifier: MIT */
#include "engine/shard/index_changes.h"

#include "engine/catalog/schema.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/features.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"
#include "engine/shard/modules.h"

#define NAME(bytes) (int)(bytes).len, (bytes).data

bool pl_index_is_rule_paused(const struct pl_index *index)
{
    return index->is_unique && !pl_index_has_all_counts(index) && !index->has_duplicates;
}

static void log_pause(const struct pl_logger *logger, const struct pl_table *table,
                      const struct pl_index *index)
{
    pl_log(logger, PL_LOG_WARN, "the rule of a unique index pauses",
           "table %.*s, index %.*s: until it is active, a write is compared only with the "
           "items that its backfill has reached",
           NAME(table->name), NAME(index->name));
}

static bool has_paused_rule(const struct pl_table *table, uint32_t index_id)
{
    for (uint32_t i = 0; i < table->index_count; i++)
        if (table->indexes[i].id == index_id)
            return pl_index_is_rule_paused(&table->indexes[i]);
    return false;
}

void pl_shard_log_paused_rules(const struct pl_shard *shard, const struct pl_logger *logger,
                               const struct pl_tables *next)
{
    for (uint32_t t = 0; t < next->count; t++) {
        const struct pl_table *table = next->tables[t], *before = NULL;

        if (pl_table_has_unique_index(table))
            before = pl_tables_find_id(pl_shard_catalog(shard)->tables, table->id);
        for (uint32_t i = 0; before != NULL && i < table->index_count; i++)
            if (pl_index_is_rule_paused(&table->indexes[i]) && !has_paused_rule(before, table->indexes[i].id))
                log_pause(logger, table, &table->indexes[i]);
    }
}

void pl_shard_log_unfilled_rules(const struct pl_shard *shard)
{
    const struct pl_tables *tables = pl_shard_catalog(shard)->tables;

    for (uint32_t t = 0; shard->is_meta && t < tables->count; t++) {
        const struct pl_table *table = tables->tables[t];

        for (uint32_t i = 0; i < table->index_count; i++)
            if (pl_index_is_rule_paused(&table->indexes[i]))
                log_pause(shard->options.logger, table, &table->indexes[i]);
    }
}

/* ---- perilune.terms ----------------------------------------------------------------------------------- */

static bool has_computed_index(const struct pl_table *table)
{
    for (uint32_t i = 0; i < table->index_count; i++)
        if (table->indexes[i].projection == PL_PROJECT_FUNCTION)
            return true;
    return false;
}

/* The next table from `*at` on whose entries may have come from the old function. NULL: there is none. */
static const struct pl_table *find_outdated(const struct pl_catalog *catalog, struct pl_script *script,
                                            uint32_t *at)
{
    while (script != NULL && *at < pl_script_table_count(script)) {
        const struct pl_table *definition = pl_script_definition(script, (*at)++), *table;

        if (!has_computed_index(definition) ||
            !pl_table_script_may_use_terms(pl_script_table(script, definition->name)))
            continue;
        table = pl_tables_find(catalog->tables, definition->name);
        if (table != NULL && table->origin.fill_id == 0 && !pl_catalog_has_current_terms(catalog, table->id))
            return table;
    }
    return NULL;
}

static bool may_renew(const struct pl_shard *shard)
{
    return pl_shard_check_space(shard) == 0 && pl_shard_is_upgraded(shard);
}

/* A unique index has counted the old terms, so it does not know an item's new value until the rebuild reaches that item. */
static void log_renewal(const struct pl_logger *logger, const struct pl_table *table)
{
    pl_log(logger, PL_LOG_INFO, "indexes are rebuilt after an upgrade",
           "table %.*s: its module may use perilune.terms, whose results have changed", NAME(table->name));
    for (uint32_t i = 0; i < table->index_count; i++)
        if (table->indexes[i].is_unique && table->indexes[i].projection == PL_PROJECT_FUNCTION)
            log_pause(logger, table, &table->indexes[i]);
}

int pl_shard_renew_terms(const struct pl_shard *shard, struct pl_script *script,
                         const struct pl_logger *logger, struct pl_catalog *next, struct pl_buf *change)
{
    const struct pl_table *table;
    uint32_t at = 0;
    int rc = 0;

    while (rc >= 0 && (table = find_outdated(next, script, &at)) != NULL && may_renew(shard)) {
        uint32_t id = table->id;

        rc = pl_schema_rebuild_computed(next, table, pl_shard_catalog(shard)->next_id, false, change);
        if (rc == 1)
            log_renewal(logger, pl_tables_find_id(next->tables, id));
        if (rc >= 0)
            rc = pl_catalog_set_current_terms(next, id, change);
    }
    return rc;
}

/* After a failure, the next tick tries again. */
void pl_shard_watch_terms(struct pl_shard *shard)
{
    struct pl_script *script = pl_shard_script(shard);
    struct pl_buf change = { 0 };
    struct pl_catalog next;
    uint32_t at = 0;
    int rc;

    if (!shard->is_meta || !pl_shard_leads(shard) || shard->holds_writes ||
        pl_shard_check_running(shard) != 0 || (shard->member && !pl_shard_has_modules(shard)))
        return;
    if (find_outdated(pl_shard_catalog(shard), script, &at) == NULL || !may_renew(shard) ||
        pl_catalog_copy(pl_shard_catalog(shard), &next) != 0)
        return;
    rc = pl_shard_renew_terms(shard, script, shard->options.logger, &next, &change);
    (void)pl_shard_adopt_catalog(shard, rc, &next, &change, PL_JOURNAL_SHRINK, NULL);
}
