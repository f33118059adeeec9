/* SPDX-License-Identifier: MIT */
#ifndef PL_PROXY_ORIGIN_WATCHER_H
#define PL_PROXY_ORIGIN_WATCHER_H

#include "base/logger.h"
#include "cache/cache.h"
#include "net/line_client.h"

/**
 * The thread that keeps a cache fresh in front of Perilune. It finds the leader of each group, keeps a WATCH open there, and
 * hands the replies to cache/watch.h. The cache itself reports which tables are in use.
 */
struct pl_origin_watcher;

/** All pointers are lent until pl_origin_watcher_close() returns. The callbacks run on the watcher's thread. */
struct pl_origin_watcher_options {
    struct pl_cache *cache;                  /* with a `max_stale_ms` */
    const struct pl_address_list *addresses; /* --origin-line */
    struct pl_tls_keys *tls; /* these three as in net/line_client.h, with `proof_names_user` */
    const char *user;
    int (*prove)(void *state, struct pl_bytes nonce, struct pl_buf *out, struct pl_reason *why);
    /** The table was dropped or altered, so its definition must be read again. Until then, its reads are passed through. */
    void (*table_changed)(void *state, struct pl_bytes name);
    /** The origin's id, as in the reply to HELLO: when it is first known, and when it changes. */
    void (*database_found)(void *state, struct pl_bytes id);
    /** The origin was asked for its leaders. `failure` is empty if it has answered. */
    void (*searched)(void *state, struct pl_bytes failure);
    void *state;
    const struct pl_logger *logger;
};

/** Start the thread. An origin that cannot be reached is logged and tried again. */
int pl_origin_watcher_open(const struct pl_origin_watcher_options *options, struct pl_origin_watcher **out,
                           struct pl_reason *why);

/** End all cache leases, answer the waiters of pl_cache_sync(), and join the thread. Other threads may go on. NULL is allowed. */
void pl_origin_watcher_close(struct pl_origin_watcher *watcher);

#endif
