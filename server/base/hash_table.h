/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_HASH_TABLE_H
#define PL_BASE_HASH_TABLE_H

#include <stddef.h>
#include <stdint.h>

/**
 * A chained hash table of entries that their owners allocate. It knows only their hashes, so the caller compares the keys:
 *
 *     PL_HASH_TABLE_EACH_WITH (at, &table, hash)
 *         if (pl_bytes_equal(pl_container_of(at, struct thing, entry)->key, key))
 *             ...
 *
 * Entries with the same hash are found from the newest to the oldest. A walk over all of them goes from the oldest to the newest,
 * whatever their hashes are, so a simulator can repeat it. Zeroes are an empty table.
 */
struct pl_hash_entry {
    struct pl_hash_entry *next_in_bucket, *older, *newer;
    uint64_t hash;
};

struct pl_hash_table {
    size_t count;
    struct pl_hash_entry *oldest, *newest;

    /* Private. */
    struct pl_hash_entry **buckets; /* NULL: `only_bucket` has all entries */
    struct pl_hash_entry *only_bucket;
    unsigned bits; /* the logarithm of the number of buckets */
};

/** Leave the table empty. The entries stay with their owners, and are not read. */
void pl_hash_table_deinit(struct pl_hash_table *table);

/** `entry` must not move until it is removed. This cannot fail: without memory, the chains only get longer. */
void pl_hash_table_add(struct pl_hash_table *table, struct pl_hash_entry *entry, uint64_t hash);

void pl_hash_table_remove(struct pl_hash_table *table, struct pl_hash_entry *entry);

/* The multiplication spreads hashes that are only counters. `bits` is not 0. */
static inline size_t pl_hash_bucket(uint64_t hash, unsigned bits)
{
    return (size_t)(hash * UINT64_C(0x9e3779b97f4a7c15) >> (64 - bits));
}

/** `entry`, or the next in its bucket that has this hash. NULL: there is none. */
static inline struct pl_hash_entry *pl_hash_entry_match(struct pl_hash_entry *entry, uint64_t hash)
{
    while (entry != NULL && entry->hash != hash)
        entry = entry->next_in_bucket;
    return entry;
}

/** The newest entry with this hash, or NULL. */
static inline struct pl_hash_entry *pl_hash_table_find(const struct pl_hash_table *table, uint64_t hash)
{
    return pl_hash_entry_match(table->buckets != NULL ? table->buckets[pl_hash_bucket(hash, table->bits)]
                                                      : table->only_bucket,
                               hash);
}

/** The body may remove the entry `at`, but no other, and must add none. */
#define PL_HASH_TABLE_EACH_WITH(at, table, wanted)                                                           \
    for (struct pl_hash_entry * (at) = pl_hash_table_find(table, wanted), *at##_next;                        \
         (at) != NULL && (at##_next = pl_hash_entry_match((at)->next_in_bucket, (at)->hash), true);          \
         (at) = at##_next)

/** The body may remove the entry `at`, but no other. The walk can miss entries that the body adds. */
#define PL_HASH_TABLE_EACH(at, table)                                                                        \
    for (struct pl_hash_entry * (at) = (table)->oldest, *at##_next;                                          \
         (at) != NULL && (at##_next = (at)->newer, true); (at) = at##_next)

#endif
