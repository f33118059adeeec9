/* SPDX-License-Identifier: MIT */
#include "engine/execute/remote_reads.h"
#include "engine/execute/shared_lock.h"
#include "engine/shard/load.h"
#include "model/expr/update.h"
#include "model/table_properties.h"
#include "node/worker/eager.h"

#include "test.h"

enum { SHORTCUTS = 5 };

static int count_shortcuts(const struct pl_table *table)
{
    struct pl_update only_adds = { 0 };
    struct pl_operation write = { .name = PL_OP_UPDATE, .plan.update = &only_adds };

    return pl_eager_supports(table, false) + pl_eager_supports(table, true) + pl_load_supports(table) +
           pl_write_commutes(&write, table) + pl_remote_reads_allow(table);
}

static void no_shortcut_accepts_a_new_property(void)
{
    for (uint32_t added = PL_TABLE_HAS_RANKED_INDEX << 1; added < PL_TABLE_PROPERTIES_CACHED; added <<= 1) {
        struct pl_table table = { 0 };

        CHECK(count_shortcuts(&table) == SHORTCUTS);
        table.properties |= added;
        CHECK(count_shortcuts(&table) == 0);
    }
}

/* A field without properties changes nothing about the reads and writes of items. */
static void each_field_of_a_definition_has_its_properties(void)
{
#define NAME_OF(name, ...) name,
    static const char *const fields[] = { PL_TABLE_FIELDS(NAME_OF) };
    struct pl_global global = { 0 };
    struct pl_index indexes[] = { { .is_unique = true, .is_ranked = true },
                                  { .global = true, .has_claims = true, .projection = PL_PROJECT_FUNCTION },
                                  { .vector = &(struct pl_vector_index){ .dimensions = 2 } } };
    struct {
        const char *field;
        uint32_t properties;
        struct pl_table table;
    } rows[] = {
        { "table" },
        { "partition_key" },
        { "sort_key", 0, { .keys.sort_count = 1 } },
        { "ttl", PL_TABLE_HAS_TTL, { .ttl_attribute = pl_str("At") } },
        { "stream", PL_TABLE_HAS_STREAM, { .stream = PL_STREAM_KEYS_ONLY } },
        { "throughput", PL_TABLE_HAS_THROUGHPUT, { .throughput.provisioned = true } },
        { "deletion_protection", 0, { .deletion_protection = true } },
        { "indexes",
          PL_TABLE_HAS_LOCAL_INDEX | PL_TABLE_HAS_UNIQUE_INDEX | PL_TABLE_HAS_GLOBAL_INDEX |
              PL_TABLE_HAS_COMPUTED_INDEX | PL_TABLE_HAS_VECTOR_INDEX | PL_TABLE_HAS_CLAIMS |
              PL_TABLE_HAS_RANKED_INDEX,
          { .indexes = indexes, .index_count = 3 } },
        { "before_write", PL_TABLE_HAS_BEFORE_WRITE, { .has_before_write = true } },
        { "conditions", PL_TABLE_HAS_CONDITIONS, { .condition_count = 1 } },
        { "triggers", PL_TABLE_HAS_TRIGGERS, { .trigger_count = 1 } },
        { "dynamodb", 0, { .dynamodb = pl_str("{}") } },
        { "regions", PL_TABLE_NAMES_REGIONS | PL_TABLE_IS_GLOBAL, { .region_count = 2, .global = &global } },
        { "migrations",
          PL_TABLE_IS_MIGRATING,
          { .migrations = &(struct pl_migration){ .id = 7 }, .migration_count = 1 } },
        { "recovery_days", PL_TABLE_HAS_HISTORY, { .history.id = 7 } },
        { "attributes", PL_TABLE_HAS_DECLARED_TYPES, { .attributes.count = 1 } },
        { "attach", 0, { .is_attached = true } },
        { "schedule", 0, { .is_schedule = true } },
        { "sessions", 0, { .holds_sessions = true } },
    };

    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        CHECK_MSG(i < sizeof rows / sizeof rows[0] && strcmp(rows[i].field, fields[i]) == 0, "%s has no row",
                  fields[i]);
        CHECK_MSG(pl_table_properties(&rows[i].table) == rows[i].properties, "%s", fields[i]);
    }
}

int main(void)
{
    RUN(no_shortcut_accepts_a_new_property);
    RUN(each_field_of_a_definition_has_its_properties);
    return test_summary();
}
