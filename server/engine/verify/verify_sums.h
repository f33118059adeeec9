/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_VERIFY_VERIFY_SUMS_H
#define PL_ENGINE_VERIFY_VERIFY_SUMS_H

#include "engine/execute/index.h"

/**
 * Compares a global index with its table without a lookup. For each partition, it adds up the hashes of the entries that the items
 * should have there, and subtracts those of the entries that it finds. Over all groups, each such sum must be 0.
 *
 * The hash of an entry covers its place and its content. Of a function's entries, an item knows the places, and the hashes of the
 * contents only if they are a list. So those contents have a second sum, which counts only where no entry is *unlisted*.
 */
struct pl_index_sums;

/** Free the result with free(). NULL: no memory. `is_narrow` gives the sums of 0.7.0, which miss entries with swapped contents. */
struct pl_index_sums *pl_index_sums_new(const struct pl_index *index, uint32_t partition_count,
                                        bool is_narrow);

/** An item should have this entry. `content_hash` is NULL unless it is one of a list. */
void pl_index_sums_expect(struct pl_index_sums *sums, const struct pl_index_entry *entry,
                          const uint64_t *content_hash);

/** The index has this entry. A function's entry is not at its place if its own keys lead to another one. */
void pl_index_sums_find(struct pl_index_sums *sums, const struct pl_index_entry *entry, bool is_at_its_place);

/**
 * Append them as a JSON member and a comma. Each partition has a number if the sums are narrow. Otherwise it has the two halves
 * of its sum, and for a function also those of the contents' sum, and 1 if an entry is unlisted:
 *
 *     "Table/Index":[[0,0],..],
 */
void pl_index_sums_write(const struct pl_index_sums *sums, const struct pl_table *table, struct pl_buf *out);

/** The sums of all partitions of one index, which are not narrow. Zeroes are a new one. */
struct pl_index_balance {
    uint32_t lanes[4];
    bool has_lists, has_unlisted;
};

void pl_index_balance_add(struct pl_index_balance *balance, const struct pl_index_sums *sums);

/** True if the sums prove that the index agrees with its table. False: only lookups can tell. */
bool pl_index_balance_is_even(const struct pl_index_balance *balance);

#endif
