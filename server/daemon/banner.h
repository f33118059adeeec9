/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_BANNER_H
#define PL_DAEMON_BANNER_H

#include "daemon/frontend.h"
#include "daemon/membership/cluster.h"

/** What a server prints once it is ready: its addresses, its tables, and warnings. All pointers are lent for the call. */
struct pl_banner {
    const struct pl_config *config;
    const struct pl_logger *logger;
    struct pl_node *node;
    struct pl_attachment *attachment; /* of the calling thread */
    struct pl_cluster *cluster;       /* NULL: the node is in none */
    const struct pl_frontend *front;
    const struct pl_address *admin; /* NULL: off */
    uint64_t ready_ms;              /* how long the start took */
};

void pl_banner_print(const struct pl_banner *banner, FILE *out);

#endif
