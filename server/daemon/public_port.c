/* SPDX-License-Identifier: MIT */
#include "daemon/public_port.h"

#include "daemon/gateway/files.h"
#include "daemon/membership/module_watch.h"

static int check_folder(const struct pl_config *config, struct pl_reason *why)
{
    const char *const private[][2] = {
        { "data", config->server.in_memory ? NULL : config->engine.path },
        { "scripts", config->engine.scripts },
        { "script-settings", config->engine.script_settings },
        { "seed", config->server.seed },
        { "keys-file", config->server.keys_file },
        { "tls-key", config->server.tls_key },
        { "cluster-secret", config->cluster.cluster_secret },
        { "config", config->file },
    };
    const char *folder = config->server.gateway_files;

    for (size_t i = 0; folder != NULL && i < sizeof private / sizeof private[0]; i++)
        if (private[i][1] != NULL && pl_public_files_would_expose(folder, private[i][1]))
            return pl_reason_set(
                why, PL_ECONFIG,
                "--gateway-files %s contains %s (--%s), which everybody could then download: "
                "give the public files a folder of their own",
                folder, private[i][1], private[i][0]);
    return 0;
}

static int check_settings(const struct pl_config *config, struct pl_reason *why)
{
    if (!pl_address_is_loopback(&config->server.gateway) && config->server.tls_cert == NULL &&
        config->proxies.count == 0)
        return pl_reason_set(why, PL_ECONFIG,
                             "other machines reach --gateway, and would send passwords and sessions in clear "
                             "text: set --tls-cert and --tls-key, or name the proxy that adds TLS in "
                             "--gateway-proxies");
    return check_folder(config, why);
}

int pl_public_port_open(struct pl_public_port *port, const struct pl_config *config, uint32_t loop_count,
                        size_t budget_bytes, struct pl_reason *why)
{
    const struct pl_server_settings *settings = &config->server;
    struct pl_gateway_options options = { .folder = settings->gateway_files,
                                          .origins = settings->gateway_origins,
                                          .proxies = &config->proxies,
                                          .rate = settings->gateway_rate,
                                          .body_bytes_max = settings->gateway_body_bytes,
                                          .connections_max = (uint32_t)settings->gateway_connections,
                                          .budget_bytes = budget_bytes,
                                          .loop_count = loop_count };
    int rc;

    if (settings->gateway.host[0] == '\0')
        return 0;
    rc = check_settings(config, why);
    if (rc != 0)
        return rc;
    if (settings->watches_scripts && options.folder != NULL)
        port->files_stamp = pl_public_files_stamp(options.folder);
    return pl_gateway_open(&options, &port->gateway, why);
}

static bool has_folder(const struct pl_public_port *port)
{
    return port->gateway != NULL && port->gateway->options.folder != NULL;
}

static int reload_with_modules(void *gateway, struct pl_reason *why)
{
    return pl_gateway_reload(gateway, why);
}

void pl_public_port_follow_reloads(const struct pl_public_port *port, struct pl_node_options *options)
{
    options->reload_more = has_folder(port) ? reload_with_modules : NULL;
    options->reload_state = port->gateway;
}

void pl_public_port_reload(const struct pl_public_port *port, const struct pl_logger *logger)
{
    struct pl_reason why = { { 0 } };
    int rc = has_folder(port) ? pl_gateway_reload(port->gateway, &why) : 0;

    if (rc != 0)
        pl_log(logger, PL_LOG_ERROR, "kept the gateway's old files", "%s", pl_reason_text(&why, rc));
}

/* While no leader is known, the old hash stays. */
static void note_modules(struct pl_public_port *port, struct pl_cluster *cluster)
{
    struct pl_roster roster;

    pl_cluster_roster(cluster, &roster);
    if (pl_module_watch_running_hash(&roster) != 0)
        port->modules_hash = pl_module_watch_running_hash(&roster);
    for (const struct pl_roster_node *node = roster.each + 1; node < roster.each + roster.count; node++)
        if (node->reloaded_ms > port->reloaded_ms)
            port->reloaded_ms = node->reloaded_ms;
}

void pl_public_port_tick(struct pl_public_port *port, const struct pl_config *config,
                         struct pl_cluster *cluster, const struct pl_logger *logger)
{
    struct pl_public_port before = *port;

    if (!has_folder(port))
        return;
    if (config->server.watches_scripts)
        port->files_stamp = pl_public_files_stamp(config->server.gateway_files);
    if (cluster != NULL)
        note_modules(port, cluster);
    if (port->files_stamp != before.files_stamp || port->modules_hash != before.modules_hash ||
        port->reloaded_ms != before.reloaded_ms)
        pl_public_port_reload(port, logger);
}
