/* SPDX-License-Identifier: MIT */
#include "base/hash_table.h"

#include <stdlib.h>

static constexpr unsigned FIRST_BITS = 5;
static constexpr size_t ONLY_BUCKET_ENTRIES_MAX = 4;

void pl_hash_table_deinit(struct pl_hash_table *table)
{
    free(table->buckets);
    *table = (struct pl_hash_table){ 0 };
}

static struct pl_hash_entry **bucket_of(struct pl_hash_table *table, uint64_t hash)
{
    return table->buckets != NULL ? &table->buckets[pl_hash_bucket(hash, table->bits)] : &table->only_bucket;
}

static void chain(struct pl_hash_table *table, struct pl_hash_entry *entry)
{
    struct pl_hash_entry **bucket = bucket_of(table, entry->hash);

    entry->next_in_bucket = *bucket;
    *bucket = entry;
}

/* Half of the buckets stay empty, so that most searches in vain read no entry. */
static bool is_crowded(const struct pl_hash_table *table)
{
    return table->count >=
           (table->buckets == NULL ? ONLY_BUCKET_ENTRIES_MAX : (size_t)1 << (table->bits - 1));
}

static void grow(struct pl_hash_table *table)
{
    unsigned bits = table->buckets == NULL ? FIRST_BITS : table->bits + 1;
    struct pl_hash_entry **buckets = calloc((size_t)1 << bits, sizeof(struct pl_hash_entry *));

    if (buckets == NULL)
        return;
    free(table->buckets);
    table->buckets = buckets;
    table->bits = bits;
    for (struct pl_hash_entry *entry = table->oldest; entry != NULL; entry = entry->newer)
        chain(table, entry);
}

void pl_hash_table_add(struct pl_hash_table *table, struct pl_hash_entry *entry, uint64_t hash)
{
    if (is_crowded(table))
        grow(table);
    *entry = (struct pl_hash_entry){ .older = table->newest, .hash = hash };
    *(table->newest != NULL ? &table->newest->newer : &table->oldest) = entry;
    table->newest = entry;
    table->count++;
    chain(table, entry);
}

void pl_hash_table_remove(struct pl_hash_table *table, struct pl_hash_entry *entry)
{
    struct pl_hash_entry **at = bucket_of(table, entry->hash);

    while (*at != entry)
        at = &(*at)->next_in_bucket;
    *at = entry->next_in_bucket;
    *(entry->older != NULL ? &entry->older->newer : &table->oldest) = entry->newer;
    *(entry->newer != NULL ? &entry->newer->older : &table->newest) = entry->older;
    table->count--;
}
