/* SPDX-License-Identifier: MIT */
#include "daemon/regions.h"

#include "daemon/membership/roster.h"
#include "daemon/region/region_settings.h"
#include "protocol/net/tls.h"

#include <stdlib.h>

static int refuse_sync(struct pl_reason *why)
{
    return pl_reason_set(
        why, PL_ECONFIG,
        "global tables need --sync always: a region must not lose a write that others have received");
}

static int prepare_tls(struct pl_server_regions *regions, const struct pl_config *config,
                       struct pl_reason *why)
{
    const struct pl_address *remote = pl_region_peers_find_remote(regions->peers);

    if (config->server.tls_cert != NULL || config->server.region_ca != NULL) {
        int rc = pl_tls_keys_new_client(config->server.region_ca, &regions->tls, why);

        if (rc == 0)
            pl_tls_keys_set_authority_flag(regions->tls, "--region-ca");
        return rc;
    }
    if (remote == NULL)
        return 0;
    return pl_reason_set(
        why, PL_ECONFIG,
        "regions: %s is another machine, so the link needs TLS: set --tls-cert and --tls-key in all "
        "regions, and --region-ca if their authority is private",
        remote->host);
}

int pl_server_regions_read(struct pl_server_regions *regions, const struct pl_config *config,
                           const struct pl_access_keys *keys, struct pl_reason *why)
{
    const char *user = config->server.region_user;
    int rc;

    if (config->engine.regions == NULL)
        return 0;
    regions->peers = calloc(1, sizeof *regions->peers);
    if (regions->peers == NULL)
        return PL_ENOMEM;
    rc = pl_region_peers_read(config->engine.regions, config->engine.region, regions->peers, why);
    if (rc != 0)
        return rc;
    if (!pl_region_name_is_valid(config->engine.region))
        return pl_reason_set(why, PL_ECONFIG, "region: with --regions it has at most %d characters",
                             PL_REGION_NAME_MAX);
    if (config->engine.sync.mode != PL_SYNC_ALWAYS)
        return refuse_sync(why);
    if (user != NULL &&
        pl_access_key_find(keys, pl_str(user)) == NULL) /* it may be ID:SECRET, so it is not shown */
        return pl_reason_set(
            why, PL_ECONFIG,
            "region-user: expected the ID of a key in this server's --keys-file or --access-keys");
    return prepare_tls(regions, config, why);
}

/* A detached table, such as a restored one, is not linked to any region. */
static int check_table(const struct pl_table *table, const struct pl_config *config, struct pl_reason *why)
{
    struct pl_bytes own = pl_global_own_region(table->global);

    if (table->global->state == PL_GLOBAL_DETACHED || own.len == 0)
        return 0;
    if (!pl_bytes_equal(own, config->engine.region))
        return pl_reason_set(
            why, PL_ECONFIG,
            "this database is region %.*s of the global table %.*s: start it with --region %.*s",
            (int)own.len, own.data, (int)table->name.len, table->name.data, (int)own.len, own.data);
    return config->engine.sync.mode == PL_SYNC_ALWAYS ? 0 : refuse_sync(why);
}

int pl_server_regions_check(struct pl_node *node, const struct pl_config *config, struct pl_reason *why)
{
    struct pl_tables *tables = pl_node_tables(node);
    int rc = 0;

    for (uint32_t i = 0; i < tables->count && rc == 0; i++)
        if (tables->tables[i]->global != NULL)
            rc = check_table(tables->tables[i], config, why);
    pl_tables_unref(tables);
    return rc;
}

static bool has_global_table(struct pl_node *node)
{
    struct pl_tables *tables = pl_node_tables(node);
    bool has_one = false;

    for (uint32_t i = 0; i < tables->count; i++)
        has_one = has_one || tables->tables[i]->global != NULL;
    pl_tables_unref(tables);
    return has_one;
}

static uint32_t other_nodes(void *cluster, uint16_t out[PL_REGION_NODES_MAX])
{
    struct pl_roster roster;
    uint32_t count = 0;

    _Static_assert((int)PL_PEERS_MAX <= (int)PL_REGION_NODES_MAX, "all nodes can be asked");
    pl_cluster_roster(cluster, &roster);
    for (uint32_t i = 1; i < roster.count; i++)
        if (roster.each[i].connected)
            out[count++] = roster.each[i].node;
    return count;
}

/* Without --regions, the driver still lets an operator list, remove and keep global tables. */
int pl_server_regions_open(struct pl_server_regions *regions, const struct pl_config *config,
                           struct pl_node *node, struct pl_cluster *cluster, const struct pl_logger *logger)
{
    struct pl_region_driver_options options = { .node = node,
                                                .settings = &config->engine,
                                                .tls = regions->tls,
                                                .user = config->server.region_user,
                                                .other_nodes = cluster == NULL ? NULL : other_nodes,
                                                .state = cluster,
                                                .logger = logger };

    if (regions->peers == NULL && !has_global_table(node))
        return 0;
    if (regions->peers == NULL)
        regions->peers = calloc(1, sizeof *regions->peers);
    options.peers = regions->peers;
    return regions->peers == NULL ? PL_ENOMEM : pl_region_driver_new(&options, &regions->driver);
}

void pl_server_regions_close(struct pl_server_regions *regions)
{
    pl_region_driver_free(regions->driver);
    pl_tls_keys_free(regions->tls);
    free(regions->peers);
}
