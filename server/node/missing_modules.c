/* SPDX-License-Identifier: MIT */
#include "node/internal.h"

#include "engine/script/program.h"

static bool is_defined(struct pl_host *host, const struct pl_table *table)
{
    bool defined;

    pthread_mutex_lock(&host->lock);
    defined = pl_scripts_define(pl_buf_view(&host->defined), table->name);
    pthread_mutex_unlock(&host->lock);
    return defined;
}

static bool misses_module(const struct pl_table *table)
{
    return table->module.len > 0 && (pl_table_needs_module(table) || table->trigger_count > 0);
}

static void show_all(struct pl_host *host, void (*show)(void *state, const struct pl_missing_module *missing),
                     void *state)
{
    struct pl_tables *tables = pl_replica_tables(host->replica);

    for (uint32_t i = 0; i < tables->count; i++) {
        const struct pl_table *table = tables->tables[i];
        struct pl_missing_module missing = { .table = table->name,
                                             .module = table->module,
                                             .refuses_writes = pl_table_needs_module(table) };

        if (misses_module(table) && !is_defined(host, table))
            show(state, &missing);
    }
    pl_tables_unref(tables);
}

void pl_node_missing_modules(struct pl_node *node,
                             void (*show)(void *state, const struct pl_missing_module *missing), void *state)
{
    struct pl_host *host = pl_host_hold(node);

    if (host != NULL)
        show_all(host, show, state);
    pl_host_release(host);
}

void pl_host_warn_of_missing_module(const struct pl_host *host, const struct pl_logger *logger,
                                    const struct pl_table *table)
{
    /* A program can define its tables only after it has opened the database. */
    if (!misses_module(table) ||
        (host->node->options.program != NULL && pl_bytes_equal(table->module, pl_str(PL_PROGRAM_MODULE))))
        return;
    pl_log(logger, PL_LOG_WARN, "a table's module is not loaded", "table %.*s, module %.*s: %s",
           (int)table->name.len, table->name.data, (int)table->module.len, table->module.data,
           pl_table_needs_module(table) ? "writes are refused" : "its triggers wait");
}

void pl_host_warn_of_missing_modules(struct pl_host *host)
{
    struct pl_tables *tables = pl_replica_tables(host->replica);

    for (uint32_t i = 0; i < tables->count && !host->node->options.no_background_work; i++)
        if (!is_defined(host, tables->tables[i]))
            pl_host_warn_of_missing_module(host, host->node->options.logger, tables->tables[i]);
    pl_tables_unref(tables);
}
