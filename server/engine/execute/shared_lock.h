/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_SHARED_LOCK_H
#define PL_ENGINE_EXECUTE_SHARED_LOCK_H

#include "engine/execute/lock_table.h"
#include "engine/records/write_view.h"
#include "model/tables.h"

/**
 * Updates that only add numbers give the same item in any order, so they can share its lock (lock_table.h). The intent of such
 * an update holds the amounts, and the resolve adds them to whatever is stored then.
 *
 * A resolve must not fail, and any of the holders may commit, in any order. So a lock is shared only if all of them together
 * cannot make a sum too long or the item too large. Each new holder checks that against fixed bounds, without knowing the
 * amounts of the others. An update that exceeds a bound takes the exclusive lock, as any other write does.
 *
 * A schema change does not wait for the holders. As with exclusive locks, a resolve derives its effects from the newest
 * definition, and migrations, restores and regions wait for the locks that are older than they are.
 */
enum {
    PL_SHARED_LOCK_WRITES_MAX = 512,   /* of one item, by all holders */
    PL_SHARED_LOCK_GROWTH_MAX = 512,   /* bytes by which one write may enlarge the item */
    PL_SHARED_LOCK_AMOUNT_DIGITS = 15, /* before the point */
    PL_SHARED_LOCK_STORED_DIGITS = 19, /* before the point */
    PL_SHARED_LOCK_DECIMALS = 18, /* of both. A sum has at most 20 digits before the point, so 38 in all */
};

/** True if the prepared `write` only adds numbers, and neither it nor `table` looks at the item or at the sums. */
bool pl_write_commutes(const struct pl_operation *write, const struct pl_table *table);

/**
 * Set `plan.shares_lock` in each write of a prepared operation, and return how many have it. The choice holds until the next
 * change is appended. A write whose item cannot be read does not share.
 */
uint32_t pl_shared_lock_choose(const struct pl_write_view *view, const struct pl_lock_table *locks,
                               const struct pl_tables *tables, struct pl_operation *op);

/**
 * Add the `amounts` of an intent, which also has the key, to the `stored` item. `out` is a view into `buf`. PL_ENOMEM;
 * PL_ECORRUPT: the item has changed in a way that the lock forbids.
 */
int pl_shared_lock_add(const struct pl_table *table, struct pl_item stored, struct pl_item amounts,
                       struct pl_arena *arena, struct pl_buf *buf, struct pl_item *out);

#endif
