/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_PUBLIC_PORT_H
#define PL_DAEMON_PUBLIC_PORT_H

#include "daemon/config.h"
#include "daemon/gateway/gateway.h"

/** Opens a server's gateway from its settings, and keeps the gateway's files current. Only the main thread calls these functions. */
struct pl_public_port {
    struct pl_gateway *gateway; /* NULL: --gateway is off, and the functions after the first do nothing */
    uint64_t files_stamp;       /* with --watch: of the files that were last read */
    uint64_t modules_hash;      /* in a cluster: of the modules with which they were read */
    int64_t reloaded_ms;        /* in a cluster: the latest reload that another node has reported */
};

/** `loop_count` and `budget_bytes` are as in struct pl_gateway_options. PL_ECONFIG: the settings would expose something. */
[[nodiscard]] int pl_public_port_open(struct pl_public_port *port, const struct pl_config *config,
                                      uint32_t loop_count, size_t budget_bytes, struct pl_reason *why);

/** Have each reload of the node's modules read the files too. */
void pl_public_port_follow_reloads(const struct pl_public_port *port, struct pl_node_options *options);

/** Read the files again, and log a failure. */
void pl_public_port_reload(const struct pl_public_port *port, const struct pl_logger *logger);

/** Call this a few times a second. It reads the files again if --watch sees a change, or another node has done a reload. */
void pl_public_port_tick(struct pl_public_port *port, const struct pl_config *config,
                         struct pl_cluster *cluster, const struct pl_logger *logger);

#endif
