/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_ROUTER_READ_LOCKS_H
#define PL_NODE_ROUTER_READ_LOCKS_H

#include "engine/execute/lock_table.h"

/**
 * How a consistent GET or QUERY in a ring heeds the locks of transactions, without taking one. It looks at them before its
 * snapshot is taken. It looks again when its result is fixed: a get after it has read, and a query when it has pinned the
 * snapshot. Any thread.
 */

/** False if the other two functions are not for this prepared operation. `locks` may be NULL. */
bool pl_read_heeds_locks(const struct pl_lock_table *locks, const struct pl_operation *op);

/** Ask before the read. True: it must wait at the shard first. */
bool pl_read_must_wait(const struct pl_lock_table *locks, struct pl_operation *op);

/** Ask when the result is fixed. True: a lock was granted meanwhile, so it may show a later write without that transaction's. */
bool pl_read_must_repeat(const struct pl_lock_table *locks, const struct pl_operation *op);

#endif
