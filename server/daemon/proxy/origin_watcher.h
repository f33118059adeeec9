/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_PROXY_ORIGIN_WATCHER_H
#define PL_DAEMON_PROXY_ORIGIN_WATCHER_H

#include "daemon/proxy/proxy.h"

/**
 * The thread that keeps a cache fresh in front of Perilune. It finds the leader of each group, keeps a WATCH open there, and
 * hands the replies to daemon/cache/watch.h. The cache itself reports which tables are in use.
 */
struct pl_origin_watcher;

/** Start the thread. `proxy` has its cache, tables and credentials. An origin that cannot be reached is logged and tried again. */
int pl_origin_watcher_open(struct pl_proxy *proxy, struct pl_origin_watcher **out, struct pl_reason *why);

/** End all cache leases, answer the waiters of pl_cache_sync(), and join the thread. Other threads may go on. NULL is allowed. */
void pl_origin_watcher_close(struct pl_origin_watcher *watcher);

#endif
