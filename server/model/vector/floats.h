/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_VECTOR_FLOATS_H
#define PL_MODEL_VECTOR_FLOATS_H

#include "model/table.h"

/** Reads vectors, which items and requests hold as lists of decimal numbers, as 32-bit floats. */

/**
 * Convert a list. Returns how many elements it has before the first that is no number or too large for a float, but at most
 * `count_max`. `*rest` receives the elements after those.
 */
uint32_t pl_floats_from_list(struct pl_bytes payload, uint32_t count_max, float *out, struct pl_bytes *rest);

/**
 * Read the item's vector for a vector index into `out`, which has room for its dimensions. PL_ENOTFOUND: the item lacks the vector
 * or the tenant, so it is not in the index. PL_EINVALID with DynamoDB's message: the vector, or the type of the tenant or of a
 * filter attribute, is wrong. `why` may be NULL.
 */
int pl_floats_from_item(const struct pl_index *index, struct pl_item item, float *out, struct pl_reason *why);

/** The same for an item that may be in the index already. Any filter may be null, because it may have been optional then. */
int pl_floats_from_indexed(const struct pl_index *index, struct pl_item item, float *out);

#endif
