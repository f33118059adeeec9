/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DAX_VALUE_H
#define PL_PROTOCOL_DAX_VALUE_H

#include "protocol/dax/translation.h"

/**
 * Attribute values, keys and items in DAX's encoding. `<a b>` is a byte string that holds the CBOR values a and b.
 *
 *     value    S, B, BOOL, NULL, L and M as themselves; a set is an array under a tag
 *     N        an integer, a big integer, a decimal fraction, or a double that stands for its shortest decimal
 *     key      one attribute: its bytes, or <number>. Two: <partition key>, with the sort key's bytes up to the end
 *     values   <number of an attribute list, value, value, ..>: an item without its key
 */

/* From a request to JSON. Those without `out` write members of the open object in `call->json`. */
void pl_dax_print_value(struct pl_dax_call *call, struct pl_bytes *in, struct pl_buf *out);
void pl_dax_print_key(struct pl_dax_call *call, struct pl_bytes key, const struct pl_dax_table *table);
/** The start key of an index: <{name: value}>. */
void pl_dax_print_named_key(struct pl_dax_call *call, struct pl_bytes key);
void pl_dax_print_values(struct pl_dax_call *call, struct pl_bytes values);

/** Append the names of an attribute list, as a CBOR array. */
void pl_dax_write_list(struct pl_dax_call *call, uint64_t number, struct pl_buf *out);

/* From the items of an answer to CBOR. */
void pl_dax_write_value(struct pl_buf *out, struct pl_value value);
void pl_dax_write_key(struct pl_dax_call *call, struct pl_buf *out, struct pl_item item,
                      const struct pl_dax_table *table);
void pl_dax_write_named_key(struct pl_buf *out, struct pl_item key);
void pl_dax_write_values(struct pl_dax_call *call, struct pl_buf *out, struct pl_item item,
                         const struct pl_dax_table *table);
/** For UPDATED_OLD and UPDATED_NEW: <number of a list, {index in that list: value}>. */
void pl_dax_write_updated(struct pl_dax_call *call, struct pl_buf *out, struct pl_item item);
/** {index of the path: value}, without the paths that the item lacks. */
void pl_dax_write_projection(struct pl_buf *out, struct pl_item item, const struct pl_dax_path *paths);

#endif
