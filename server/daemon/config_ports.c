/* SPDX-License-Identifier: MIT */
#include "daemon/config_ports.h"

#include "daemon/http/web_origin.h"

int pl_config_read_web_lists(struct pl_config *config, struct pl_reason *why)
{
    int rc = pl_web_origin_check_list("http-origins", config->http.origins, why);

    if (rc == 0)
        rc = pl_web_origin_check_list("gateway-origins", config->server.gateway_origins, why);
    return rc != 0 ? rc : pl_proxies_read(config->server.gateway_proxies, &config->proxies, why);
}

/* These have no pair of key and region by which they could choose a database. */
static const char *needs_shared_database(const struct pl_config *config)
{
    if (config->server.listen.host[0] != '\0')
        return "--listen";
    if (config->server.dax.host[0] != '\0')
        return "--dax";
    if (config->server.gateway.host[0] != '\0')
        return "--gateway";
    return config->engine.regions != NULL ? "--regions" : NULL;
}

int pl_config_check_local(const struct pl_config *config, struct pl_reason *why)
{
    if (config->cluster.peer.host[0] != '\0')
        return pl_reason_set(why, PL_ECONFIG, "--peer needs perilune serve: this is a single server");
    if (config->server.http.host[0] == '\0')
        return pl_reason_set(why, PL_ECONFIG, "--http cannot be off: this is a server for the DynamoDB API");
    if (config->local.separates_pairs && needs_shared_database(config) != NULL)
        return pl_reason_set(
            why, PL_ECONFIG,
            "%s needs -sharedDb: without it, each pair of access key and region has its own tables",
            needs_shared_database(config));
    return 0;
}
