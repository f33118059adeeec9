/* SPDX-License-Identifier: MIT */
#include "engine/shard/inherited_rules.h"

#include "engine/shard/features.h"
#include "engine/shard/internal.h"

bool pl_inherited_rules_apply(const struct pl_shard *shard, const struct pl_catalog *catalog)
{
    return !shard->member || (catalog->features & PL_FEATURE_DEFINITIONS_5) != 0;
}

const struct pl_table *pl_inherited_rules_definition(const struct pl_shard *shard,
                                                     const struct pl_table_script *module,
                                                     const struct pl_catalog *next)
{
    return pl_inherited_rules_apply(shard, next) ? pl_table_script_definition(module)
                                                 : pl_table_script_own_definition(module);
}

/* The next module from `*at` on that inherits a rule, or NULL. */
static const struct pl_table_script *next_heir(struct pl_script *script, uint32_t *at)
{
    while (*at < pl_script_table_count(script)) {
        const struct pl_table *definition = pl_script_definition(script, (*at)++);
        const struct pl_table_script *module = pl_script_table(script, definition->name);

        if (pl_table_script_own_definition(module) != definition)
            return module;
    }
    return NULL;
}

static bool would_lose_rule(const struct pl_table_script *module, const struct pl_catalog *catalog)
{
    const struct pl_table *all = pl_table_script_definition(module);
    const struct pl_table *own = pl_table_script_own_definition(module);
    const struct pl_table *table = pl_tables_find(catalog->tables, all->name);

    return table != NULL && ((table->has_before_write && all->has_before_write != own->has_before_write) ||
                             (table->condition_count > 0 && all->condition_count != own->condition_count));
}

int pl_inherited_rules_enable(const struct pl_shard *shard, struct pl_script *script, struct pl_catalog *next,
                              struct pl_reason *why)
{
    const struct pl_table_script *module;
    struct pl_reason obstacle = { 0 };

    for (uint32_t at = 0;
         !pl_inherited_rules_apply(shard, next) && (module = next_heir(script, &at)) != NULL;) {
        struct pl_bytes file = pl_table_script_definition(module)->module;
        int rc = pl_shard_check_features(shard, PL_FEATURE_DEFINITIONS_5, &obstacle);

        if (rc == 0)
            next->features |= PL_FEATURE_DEFINITIONS_5;
        else if (would_lose_rule(module, next))
            return pl_reason_set(why, rc, "%.*s now inherits its before_write or conditions, but %s",
                                 (int)file.len, file.data, obstacle.text);
    }
    return 0;
}

static bool is_ignored(const struct pl_table_script *module, const struct pl_catalog *catalog)
{
    const struct pl_table *definition = pl_table_script_definition(module);
    const struct pl_table *table = pl_tables_find(catalog->tables, definition->name);

    return table != NULL && (table->has_before_write != definition->has_before_write ||
                             table->condition_count != definition->condition_count);
}

bool pl_inherited_rules_are_ignored(struct pl_script *script, const struct pl_catalog *catalog)
{
    const struct pl_table_script *module;

    for (uint32_t at = 0; (module = next_heir(script, &at)) != NULL;)
        if (is_ignored(module, catalog))
            return true;
    return false;
}

void pl_inherited_rules_log_ignored(struct pl_script *script, const struct pl_catalog *catalog,
                                    const struct pl_logger *logger)
{
    const struct pl_table_script *module;

    for (uint32_t at = 0; (module = next_heir(script, &at)) != NULL;) {
        struct pl_bytes file = pl_table_script_definition(module)->module;

        if (is_ignored(module, catalog))
            pl_log(
                logger, PL_LOG_WARN, "a script has a likely mistake",
                "%.*s: its inherited before_write or conditions are ignored: run RELOAD when all nodes are "
                "upgraded and connected",
                (int)file.len, file.data);
    }
}
