/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_PROXY_READS_H
#define PL_DAEMON_PROXY_READS_H

#include "daemon/proxy/proxy.h"

/** Reads that may be cached, whichever protocol they came by. Their permissions are checked already. */
enum pl_read_step {
    PL_READ_DONE,
    PL_READ_LATER,
    PL_READ_PASS, /* send the client's own request to the origin, and keep nothing */
};

/**
 * Make the plan of an operation as a codec has read it. All but an eventually consistent GET, BATCH_GET, QUERY or SCAN that is
 * valid for its table are passed. PL_READ_LATER: a table is being loaded. `task` then runs, and calls this again with NULL.
 */
enum pl_read_step pl_proxy_prepare(struct pl_proxy_thread *thread, struct pl_operation *op,
                                   struct pl_proxy_task *task);

/**
 * Answer a prepared GET or BATCH_GET as a router does, by `op->reply` and `op->row`: at once for hits, or later, followed by
 * `op->done`. If the origin has refused a fill, `op->reply.text` has its error as DynamoDB's JSON.
 *
 * A GET's item is a view of its entry. So write the reply during `op->done`, or after PL_READ_DONE before releasing `*held`.
 */
enum pl_read_step pl_proxy_read_items(struct pl_proxy_thread *thread, struct pl_operation *op,
                                      const struct pl_cache_value **held);

/** The key of a prepared QUERY or SCAN. `request` has all bytes that determine the reply. */
enum pl_proxy_protocol { PL_PROXY_HTTP, PL_PROXY_LINE };
struct pl_cache_key pl_proxy_walk_key(const struct pl_operation *op, enum pl_proxy_protocol protocol,
                                      struct pl_bytes request);

/** Make the failure of a fill the reply of `op`, as above. */
void pl_proxy_fail_read(struct pl_operation *op, const struct pl_cache_value *value);

#endif
