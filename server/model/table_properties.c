/* SPDX-License-Identifier: MIT */
#include "model/table_properties.h"

static uint32_t properties_of_index(const struct pl_index *index)
{
    uint32_t found = 0;

    found |= pl_index_is_local(index) ? PL_TABLE_HAS_LOCAL_INDEX : 0;
    found |= index->global ? PL_TABLE_HAS_GLOBAL_INDEX : 0;
    found |= index->vector != NULL ? PL_TABLE_HAS_VECTOR_INDEX : 0;
    found |= index->projection == PL_PROJECT_FUNCTION ? PL_TABLE_HAS_COMPUTED_INDEX : 0;
    found |= index->is_unique ? PL_TABLE_HAS_UNIQUE_INDEX : 0;
    found |= index->has_claims ? PL_TABLE_HAS_CLAIMS : 0;
    found |= index->is_ranked ? PL_TABLE_HAS_RANKED_INDEX : 0;
    return found;
}

static uint32_t compute(const struct pl_table *table)
{
    uint32_t found = 0;

    found |= table->ttl_attribute.len > 0 ? PL_TABLE_HAS_TTL : 0;
    found |= table->stream != PL_STREAM_OFF ? PL_TABLE_HAS_STREAM : 0;
    found |= table->trigger_count > 0 ? PL_TABLE_HAS_TRIGGERS : 0;
    found |= table->throughput.provisioned ? PL_TABLE_HAS_THROUGHPUT : 0;
    found |= table->has_before_write ? PL_TABLE_HAS_BEFORE_WRITE : 0;
    found |= table->condition_count > 0 ? PL_TABLE_HAS_CONDITIONS : 0;
    found |= table->attributes.count > 0 ? PL_TABLE_HAS_DECLARED_TYPES : 0;
    found |= table->history.id != 0 ? PL_TABLE_HAS_HISTORY : 0;
    found |= table->region_count > 0 ? PL_TABLE_NAMES_REGIONS : 0;
    found |= table->global != NULL ? PL_TABLE_IS_GLOBAL : 0;
    found |= pl_table_migration_id(table) != 0 ? PL_TABLE_IS_MIGRATING : 0;
    for (uint32_t i = 0; i < table->index_count; i++)
        found |= properties_of_index(&table->indexes[i]);
    return found;
}

uint32_t pl_table_properties(const struct pl_table *table)
{
    _Atomic uint32_t *cache = (_Atomic uint32_t *)&table->properties;
    uint32_t found = atomic_load_explicit(cache, memory_order_relaxed);

    if (found == 0) {
        found = compute(table) | PL_TABLE_PROPERTIES_CACHED;
        atomic_store_explicit(cache, found, memory_order_relaxed);
    }
    return found & ~(uint32_t)PL_TABLE_PROPERTIES_CACHED;
}
