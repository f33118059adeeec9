/* SPDX-License-Identifier: MIT */
#include "engine/shard/index_changes.h"

#include "engine/shard/catalog_state.h"
#include "engine/shard/internal.h"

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
