/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_INDEX_VECTOR_H
#define PL_ENGINE_EXECUTE_INDEX_VECTOR_H

#include "engine/execute/index.h"

/**
 * The entries of a vector index. One holds the table's keys, the tenant and the filter attributes, and the vector's code
 * (model/vector/code.h) under the vector's name. A search reads everything else from the item.
 *
 * An entry lies in its item's partition, so it needs no outbox. Its key is like that of a global index, but of the kind
 * PL_KIND_LOCAL_INDEX, and with the item's partition in the top bits of the tenant's hash. So a tenant's entries in one partition
 * share their first PL_KEY_PREFIX_BYTES, and are called a *range*.
 */

/** As pl_index_entry_of(). With `is_indexed`, the item is read as by pl_floats_from_indexed(). */
int pl_vector_entry_of(const struct pl_index_work *work, const struct pl_index *index, struct pl_item item,
                       bool is_indexed, struct pl_index_entry *out, struct pl_reason *why);

/**
 * True if the index is a vector index, and one of its filters is null in the item. Only the store knows whether such an item has
 * an entry. That depends on whether the filter was optional when the item was indexed, and on the release that did it.
 */
bool pl_vector_has_null_filter(const struct pl_index *index, struct pl_item item);

/** True if two versions of an item agree in all that the entry is made from. */
bool pl_vector_entry_is_same(const struct pl_index *index, struct pl_item a, struct pl_item b);

/** 0 if the index can take the item, or leaves it out. Otherwise PL_EINVALID, or PL_ENOMEM. */
int pl_vector_entry_check(const struct pl_index *index, struct pl_item item, struct pl_reason *why);

/** The size of what the index projects of an item, without the vector. */
uint32_t pl_vector_projected_bytes(const struct pl_table *table, const struct pl_index *index,
                                   struct pl_item item);

/** The size for which the write of an item is charged. An indexed vector counts as its name and 4 bytes for each dimension. */
uint64_t pl_vector_charged_bytes(const struct pl_table *table, struct pl_item item);

/** Add DynamoDB's VectorWriteRequestBytes for each vector index whose projection changes. Either item may be NULL. */
void pl_vector_report_write(const struct pl_table *table, const struct pl_item *before,
                            const struct pl_item *after, struct pl_capacity *out);

/** The prefix of a range. `tenant` is encoded, and empty if the index has none. */
void pl_vector_range_start(struct pl_key *out, const struct pl_index *index, struct pl_bytes tenant,
                           uint16_t partition, uint32_t partition_count);

#endif
