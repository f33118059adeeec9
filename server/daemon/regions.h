/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_REGIONS_H
#define PL_DAEMON_REGIONS_H

#include "daemon/config.h"
#include "daemon/region/region_driver.h"

/** What a server needs for global tables. All is zeroes, and nothing runs, without --regions and without a global table. */
struct pl_server_regions {
    struct pl_region_peers *peers;
    struct pl_tls_keys *tls;
    struct pl_region_driver *driver;
    struct pl_loop *loop;
};

/** Check the settings, before anything is opened. `keys` are all that the server has. PL_ECONFIG, PL_ENOMEM. */
int pl_server_regions_read(struct pl_server_regions *regions, const struct pl_config *config,
                           const struct pl_access_keys *keys, struct pl_reason *why);

/** PL_ECONFIG if a global table of the node forbids these settings. */
int pl_server_regions_check(struct pl_node *node, const struct pl_config *config, struct pl_reason *why);

/** Make the driver, if one is needed. `cluster` may be NULL. PL_ENOMEM. */
int pl_server_regions_open(struct pl_server_regions *regions, const struct pl_config *config,
                           struct pl_node *node, struct pl_cluster *cluster, const struct pl_logger *logger);

/** After all loops were joined. */
void pl_server_regions_close(struct pl_server_regions *regions);

#endif
