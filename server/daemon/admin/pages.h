/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_ADMIN_PAGES_H
#define PL_DAEMON_ADMIN_PAGES_H

#include "daemon/loop/loop.h"

struct pl_cache;
struct pl_cluster;
struct pl_gateway;

/** What the admin port reports on. Zeroes: the server is starting or stopping. */
struct pl_admin_subject {
    struct pl_node *node;
    struct pl_cluster *cluster;   /* NULL: the node is in none */
    struct pl_cache *cache;       /* of `perilune cache`, which has no node */
    struct pl_loop *const *loops; /* at least one */
    uint32_t loop_count;
    const struct pl_gateway *gateway; /* may be NULL */
    struct pl_request_metrics *requests;
    int64_t certificate_expiry; /* in seconds since 1970; 0: no TLS */
};

/** Append the body of /livez, /readyz or /metrics, and return the HTTP status. Failures show in pl_buf_status(). Any thread. */
unsigned pl_admin_write_page(const struct pl_admin_subject *subject, struct pl_bytes path,
                             struct pl_bytes query, struct pl_buf *out);

#endif
