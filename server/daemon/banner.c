/* SPDX-License-Identifier: MIT */
#include "daemon/banner.h"

#include "daemon/http/console.h"

static void print_table(const struct pl_table *table, FILE *out)
{
    const char *separator = " (";
    uint32_t index_count = table->index_count + table->text_index_count;

    fprintf(out, "%.*s", (int)table->name.len, table->name.data);
    if (index_count > 0) {
        fprintf(out, "%s%u %s", separator, index_count, index_count == 1 ? "index" : "indexes");
        separator = ", ";
    }
    if (table->trigger_count > 0) {
        fprintf(out, "%s%u %s", separator, table->trigger_count,
                table->trigger_count == 1 ? "trigger" : "triggers");
        separator = ", ";
    }
    if (*separator == ',')
        fputc(')', out);
}

static void print_tables(const struct pl_banner *banner, FILE *out)
{
    struct pl_router *router = pl_attachment_router(banner->attachment);
    const struct pl_tables *all = pl_router_tables(router);

    fprintf(out, "  tables         ");
    if (banner->config->local.separates_pairs)
        fprintf(out, "separate for each pair of access key and region");
    else if (all->count == 0 && (pl_attachment_replica(banner->attachment) == NULL ||
                                 (banner->cluster != NULL && !pl_node_standing(banner->node).whole)))
        fprintf(out, "those of the cluster: see TABLES");
    else if (all->count == 0)
        fprintf(out, "none yet: HELP CREATE, or --scripts DIR");
    for (uint32_t i = 0; i < all->count; i++) {
        if (i > 0)
            fputs("   ", out);
        print_table(all->tables[i], out);
    }
    fputc('\n', out);
    pl_router_release_snapshot(router);
}

enum { MISSING_SHOWN_MAX = 10 };

struct missing {
    FILE *out;
    const char *scripts_path;
    bool clustered;
    uint32_t count;
};

static void print_missing(void *state, const struct pl_missing_module *module)
{
    struct missing *missing = state;

    if (missing->count++ >= MISSING_SHOWN_MAX)
        return;
    fprintf(missing->out, "  %s %.*s: its module %.*s is not ",
            module->refuses_writes ? "refuses writes" : "triggers wait ", (int)module->table.len,
            module->table.data, (int)module->module.len, module->module.data);
    if (missing->clustered)
        fputs("loaded: see the log\n", missing->out);
    else if (missing->scripts_path == NULL)
        fputs("loaded, for --scripts DIR is missing\n", missing->out);
    else
        fprintf(missing->out, "in --scripts %s\n", missing->scripts_path);
}

/*
 * A table that a module has defined cannot do much without it. Few people look for that in the log, so it is
 * also printed.
 */
static void print_missing_modules(const struct pl_banner *banner, FILE *out)
{
    struct missing missing = { .out = out,
                               .scripts_path = banner->config->engine.scripts,
                               .clustered = banner->cluster != NULL };

    pl_node_missing_modules(banner->node, print_missing, &missing);
    if (missing.count > MISSING_SHOWN_MAX)
        fprintf(out, "                 and %u more: see the log\n", missing.count - MISSING_SHOWN_MAX);
}

/* Only `perilune local` starts with such a port. */
static void warn_of_exposed_port(const struct pl_banner *banner, FILE *out)
{
    const char *port = pl_frontend_find_exposed_port(banner->front);

    if (port == NULL)
        return;
    pl_log(banner->logger, PL_LOG_WARN, "anybody may read and write everything",
           "other machines reach %s, and no access key is asked for", port);
    fprintf(
        out,
        "  *** WARNING: anybody on the network may read and write everything through %s: no access key is "
        "asked for ***\n",
        port);
}

/* Tools wait for these lines of DynamoDB Local, mostly for the first or the last. */
static void print_as_local(const struct pl_banner *banner, FILE *out)
{
    const struct pl_config *config = banner->config;

    fprintf(out,
            "Initializing DynamoDB Local with the following configuration:\n"
            "Port:\t%u\nInMemory:\t%s\nDbPath:\t%s\nSharedDb:\t%s\nshouldDelayTransientStatuses:\t%"
            "s\nCorsParams:\t%s\n\n",
            banner->front->http_listener.address.port, config->server.in_memory ? "true" : "false",
            config->server.in_memory ? "null" : config->engine.path,
            config->local.separates_pairs ? "false" : "true",
            config->http.table_delay_ms > 0 ? "true" : "false",
            config->http.origins != NULL ? config->http.origins : "null");
}

static bool has_tls(const struct pl_banner *banner)
{
    return banner->front->tls->keys != NULL;
}

static void print_line_port(const struct pl_banner *banner, FILE *out)
{
    char address[PL_ADDRESS_TEXT_MAX];

    pl_address_format(&banner->front->listener.address, address);
    fprintf(out, "  line protocol  %-19s try: perilune shell", address);
    if (banner->front->listener.address.port != 7890)
        fprintf(out, " --connect %s", address);
    if (has_tls(banner))
        fputs(" --tls", out);
    if (pl_frontend_has_keys(banner->front) && banner->config->clients.line_access == PL_LINE_ACCESS_KEYS)
        fputs(" --user ID", out);
    fputc('\n', out);
}

/* A browser cannot use the address that stands for all of them, so loopback is shown in its place. */
static void print_console(const struct pl_banner *banner, FILE *out)
{
    const char *host = banner->front->http_listener.address.host;
    char address[PL_ADDRESS_TEXT_MAX];

    pl_address_format(&banner->front->http_listener.address, address);
    if (strcmp(host, PL_ADDRESS_LOOPBACKS) == 0 || strcmp(host, "0.0.0.0") == 0)
        snprintf(address, sizeof address, "127.0.0.1:%u", banner->front->http_listener.address.port);
    else if (strcmp(host, "::") == 0)
        snprintf(address, sizeof address, "[::1]:%u", banner->front->http_listener.address.port);
    if (banner->front->http.has_console)
        fprintf(out, "  console        %s://%s/console/\n", has_tls(banner) ? "https" : "http", address);
    else if (banner->config->http.console == PL_CONSOLE_AUTO && pl_console_is_built())
        fputs("  console        off, because other machines can connect without a key: see --console\n", out);
}

void pl_banner_print(const struct pl_banner *banner, FILE *out)
{
    char address[PL_ADDRESS_TEXT_MAX];

    if (banner->config->local.imitates_local)
        print_as_local(banner, out);
    fprintf(out, "perilune %s  node %s  %u partitions  data %s  ready in %llu ms\n", PL_VERSION,
            banner->cluster == NULL ? "n1" : pl_node_facts(banner->node)->name,
            pl_node_partition_count(banner->node),
            banner->config->server.in_memory ? "in memory" : banner->config->engine.path,
            (unsigned long long)banner->ready_ms);
    if (banner->front->listening)
        print_line_port(banner, out);
    if (banner->front->http_listening) {
        pl_address_format(&banner->front->http_listener.address, address);
        if (strcmp(banner->front->http_listener.address.host, PL_ADDRESS_LOOPBACKS) == 0)
            snprintf(address, sizeof address, "127.0.0.1:%u", banner->front->http_listener.address.port);
        fprintf(out, "  DynamoDB API   %s://%s\n", has_tls(banner) ? "https" : "http", address);
    }
    if (banner->front->dax_listening) {
        pl_address_format(&banner->front->dax_listener.address, address);
        fprintf(out, "  DAX            %s://%s\n", has_tls(banner) ? "daxs" : "dax", address);
    }
    if (banner->front->gateway_listening) {
        pl_address_format(&banner->front->gateway_listener.address, address);
        fprintf(out, "  gateway        %s://%s\n", has_tls(banner) ? "https" : "http", address);
    }
    if (banner->admin != NULL) {
        pl_address_format(banner->admin, address);
        fprintf(out, "  metrics        http://%s/metrics\n", address);
    }
    if (banner->cluster != NULL)
        pl_cluster_print(banner->cluster, out);
    warn_of_exposed_port(banner, out);
    print_tables(banner, out);
    print_missing_modules(banner, out);
    if (banner->front->http_listening) /* last, because scripts count the lines before `tables` */
        print_console(banner, out);
    fflush(out);
}
