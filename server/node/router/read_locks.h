/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_ROUTER_READ_LOCKS_H
#define PL_NODE_ROUTER_READ_LOCKS_H

#include "engine/execute/lock_table.h"

/**
 * How a consistent GET or QUERY in a ring heeds the locks of transactions, without taking one. It looks at them before its
 * snapshot is taken, and again after it has read. Any thread.
 */

/** False if the other two functions are not for this prepared operation. `locks` may be NULL. */
bool pl_read_heeds_locks(const struct pl_lock_table *locks, const struct pl_operation *op);

/** Ask before the read. True: it must wait at the shard first. */
bool pl_read_must_wait(const struct pl_lock_table *locks, struct pl_operation *op);

/** Ask after the read. True: it may have seen a later addition without an earlier one, because a lock was shared meanwhile. */
bool pl_read_must_repeat(const struct pl_lock_table *locks, const struct pl_operation *op);

#endif
