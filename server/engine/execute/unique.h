/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_UNIQUE_H
#define PL_ENGINE_EXECUTE_UNIQUE_H

#include "engine/records/write_view.h"
#include "model/operation.h"

struct pl_lock_table;
struct pl_table_script;

/**
 * A unique index counts its entries for each value. The entries themselves cannot show whether a value is taken, because their keys
 * end with the item's key, and writes in flight can be found only by their whole keys.
 *
 *     key     the first PL_KEY_PREFIX_BYTES of the entries, with the kind UNIQUE ▸ pk ▸ the value; a long one ends with a digest
 *     value   entries u64 (little-endian); the record is deleted at 0
 *
 * With PL_FEATURE_RELEASE_8, the highest bit *marks* a value that a backfill has found to be shared. The counter pl_claim_shared_id()
 * has the marked values with several entries, as it has the shared values of a global index. A marked record is never deleted, because a
 * transaction may take all entries from a value and then give it others.
 *
 * Counting never refuses, so the order of writes does not matter: a transaction may swap two values, and a restore or a backfill may
 * pass through duplicates. A write or transaction is checked once all its effects are known. A backfill is checked at its end
 * (engine/maintenance/duplicates.h). Until then counts are missing, so a new value is also compared with the items of its partition key.
 */

/** The key of the count for the entry at `entry`. PL_ECORRUPT. */
int pl_unique_key(const struct pl_index *index, const struct pl_place *entry, struct pl_key *out);

/** 0 if there is no record. PL_ECORRUPT, PL_EIO. */
int pl_unique_get(const struct pl_write_view *view, struct pl_bytes key, uint64_t *out);

/** Append the effect for an entry that is added, or else removed. PL_ECORRUPT, PL_EIO. */
int pl_unique_count(const struct pl_write_view *view, const struct pl_index *index,
                    const struct pl_place *entry, bool is_added, struct pl_buf *change);

/** Append the effects that mark a shared value, unless it is marked already. PL_ECORRUPT, PL_EIO. */
[[nodiscard]] int pl_unique_mark(const struct pl_write_view *view, struct pl_bytes key,
                                 struct pl_buf *change);

/** For a record's `value`, which has been checked. */
bool pl_unique_is_marked(struct pl_bytes value);

/** Write the refusal of a duplicate, for a local or a global index. `write` may be NULL. Returns PL_EREJECTED. */
int pl_unique_explain(const struct pl_index *index, const struct pl_operation *write, struct pl_reason *why);

/** The check of one write, or of all writes of a transaction. */
struct pl_unique_check {
    const struct pl_write_view *before; /* the state without them */
    const struct pl_write_view *after;  /* of a transaction: the state with them. Otherwise NULL */
    uint32_t partition_count;
    uint32_t cost; /* private; begin with 0 */
};

struct pl_unique_write {
    struct pl_operation *op;
    const struct pl_table *table;
    struct pl_table_script *script; /* NULL: the table has no functions */
    struct pl_bytes change;
};

/**
 * PL_EREJECTED if the write adds a duplicate, which the reply of its `op` gets. PL_EOVERLOAD if an index is being filled, and too many
 * items would have to be compared.
 */
int pl_unique_check(struct pl_unique_check *check, const struct pl_unique_write *write,
                    struct pl_reason *why);

/** True if `change` stores a count. */
bool pl_unique_is_in(struct pl_bytes change);

/**
 * What a write of `item` locks beside the item: all values under its partition key in its table. Locks are taken before the write
 * is evaluated, when its own values are not known yet.
 */
static inline struct pl_place pl_unique_lock_place(const struct pl_place *item)
{
    return (struct pl_place){ .key = pl_bytes(item->key.data, PL_KEY_PREFIX_BYTES) };
}

/** True if a transaction holds that lock. `locks` may be NULL. */
bool pl_unique_is_locked(const struct pl_lock_table *locks, const struct pl_place *item);

#endif
