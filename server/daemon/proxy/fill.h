/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_PROXY_FILL_H
#define PL_DAEMON_PROXY_FILL_H

#include "daemon/proxy/proxy.h"

/** One GetItem or BatchGetItem to the origin, for whole items of one table in their newest state. It belongs to no client. */
struct pl_fill_batch;

/** Gets the answer for a key that has no fill. `value` is good during the call. */
typedef void (*pl_fill_batch_done_fn)(void *state, const struct pl_cache_value *value);

/** For up to `count` keys, at most 100. NULL: no memory. */
struct pl_fill_batch *pl_fill_batch_new(struct pl_proxy_thread *thread, struct pl_table *table,
                                        uint32_t count);

/** `key` has the table's key attributes, and may have others. Its answer ends `fill`, or without one goes to `done`. */
void pl_fill_batch_add(struct pl_fill_batch *batch, struct pl_item key, struct pl_cache_fill *fill,
                       pl_fill_batch_done_fn done, void *state);

/** Each key gets one answer: later, or at once after a failure. A key that is unprocessed gets PL_ETHROUGHPUT. Takes `batch`. */
void pl_fill_batch_send(struct pl_fill_batch *batch);

#endif
