/* SPDX-License-Identifier: MIT */
#include "node/router/read_locks.h"

bool pl_read_heeds_locks(const struct pl_lock_table *locks, const struct pl_operation *op)
{
    bool has_key = op->name == PL_OP_GET ||
                   (op->name == PL_OP_QUERY && (op->plan.index == NULL || !op->plan.index->global));

    return has_key && (op->asked.consistent || op->asked.waits_for_locks) && locks != NULL;
}

bool pl_read_must_wait(const struct pl_lock_table *locks, struct pl_operation *op)
{
    if (op->plan.has_waited)
        return false; /* the shard has noted the grants */
    op->plan.shared_grants = pl_lock_table_position(locks);
    return pl_lock_table_may_block(locks, pl_key_hash(op->plan.pk));
}

bool pl_read_must_repeat(const struct pl_lock_table *locks, const struct pl_operation *op)
{
    struct pl_lock_key key;

    if (pl_lock_table_position(locks) == op->plan.shared_grants)
        return false;
    key = op->name == PL_OP_GET ? pl_lock_key_of(&op->plan.place, PL_LOCK_READ)
                                : (struct pl_lock_key){ .pk_hash = pl_key_hash(op->plan.pk) };
    return pl_lock_table_was_granted(locks, op->plan.shared_grants, key);
}
