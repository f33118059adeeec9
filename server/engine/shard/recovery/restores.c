/* SPDX-License-Identifier: MIT */
#include "engine/shard/recovery/restores.h"

#include "engine/catalog/schema.h"
#include "engine/catalog/schema_attach.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/code_hash.h"
#include "engine/shard/internal.h"
#include "engine/shard/modules.h"

#define NAME(bytes) (int)(bytes).len, (bytes).data

static bool is_restoring(const struct pl_table *table)
{
    return table != NULL && table->origin.fill_id != 0;
}

static int take_over(struct pl_shard *shard, const struct pl_table *table, struct pl_catalog *next,
                     struct pl_buf *change, struct pl_reason *why)
{
    const struct pl_table_script *module = pl_script_table(pl_shard_script(shard), table->name);
    const struct pl_table *definition = module == NULL ? NULL : pl_table_script_definition(module);

    /* Loading refuses other keys, but a module may be older than the restore. That must not keep the restore from ending. */
    if (definition == NULL ||
        (definition->is_attached ? pl_schema_check_attachable(table, NULL)
                                 : pl_schema_check_keys(table, definition, true, NULL)) != 0)
        return 0;
    return pl_schema_create_or_alter(next, definition, pl_code_hash_choose(shard, module, next),
                                     pl_clock_wall_ms(&shard->options.clock), change, why);
}

int pl_shard_take_over_restored(struct pl_shard *shard, struct pl_catalog *next, struct pl_buf *change,
                                struct pl_reason *why)
{
    const struct pl_tables *before = pl_shard_catalog(shard)->tables;
    int rc = 0;

    for (uint32_t i = 0; rc == 0 && pl_shard_script(shard) != NULL && i < before->count; i++) {
        const struct pl_table *old = before->tables[i];
        const struct pl_table *table = is_restoring(old) ? pl_tables_find_id(next->tables, old->id) : NULL;

        if (table != NULL && !is_restoring(table))
            rc = take_over(shard, table, next, change, why);
    }
    return rc;
}

static void log_restore(struct pl_shard *shard, const char *event, const struct pl_table *table,
                        const char *advice)
{
    pl_log(shard->options.logger, PL_LOG_INFO, event,
           "table %.*s, from %.*s as it was at %lld ms since 1970%s", NAME(table->name),
           NAME(table->origin.table_name), (long long)table->origin.at_ms, advice);
}

/* `table` is NULL if it was dropped. Its history then stays, in a system backup. */
static void log_change(struct pl_shard *shard, const struct pl_table *old, const struct pl_table *table)
{
    if (is_restoring(old) && table == NULL)
        log_restore(shard, "a restore was cancelled", old, "");
    else if (is_restoring(old) && !is_restoring(table))
        log_restore(shard, "a restore is complete", old,
                    ". It has no ttl, stream, recovery_days, deletion_protection or tags: set them again");
    if (table != NULL && table->recovery_days < old->recovery_days)
        pl_log(shard->options.logger, PL_LOG_WARN, "discarded a table's history",
               "table %.*s: recovery_days went from %u to %u", NAME(table->name), old->recovery_days,
               table->recovery_days);
}

void pl_shard_log_recovery(struct pl_shard *shard, const struct pl_catalog *next)
{
    const struct pl_tables *before = pl_shard_catalog(shard)->tables, *after = next->tables;

    for (uint32_t i = 0; i < before->count; i++) {
        const struct pl_table *old = before->tables[i];

        if (is_restoring(old) || old->recovery_days != 0)
            log_change(shard, old, pl_tables_find_id(after, old->id));
    }
    for (uint32_t i = 0; i < after->count; i++)
        if (is_restoring(after->tables[i]) && pl_tables_find_id(before, after->tables[i]->id) == NULL)
            log_restore(shard, "a restore has begun", after->tables[i], "");
}
