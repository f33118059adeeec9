/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_TEXT_ENTRY_H
#define PL_MODEL_TEXT_ENTRY_H

#include "model/table.h"

/** What a text index reads of an item beside its texts. An attribute of another type than the index has declared counts as absent. */

/** Append the encoded partition key of the index, if it has one. False: the item lacks it, and so is not in the index. */
bool pl_text_entry_tenant(const struct pl_index *index, struct pl_item item, struct pl_buf *out);

/** A set of an index's filters has a bit for each, by their positions. */
#define PL_TEXT_ALL_FILTERS UINT32_MAX

/** The set with only the filter of that name. It is empty for any other name. */
uint32_t pl_text_entry_filter_named(const struct pl_index *index, struct pl_bytes name);

/** Append an item with only the index's partition key and these filters. A search's condition can name nothing else. */
void pl_text_entry_filters(const struct pl_index *index, uint32_t filters, struct pl_item item,
                           struct pl_buf *out);

/** True if the index cannot tell two versions of an item apart. */
bool pl_text_entry_is_same(const struct pl_index *index, struct pl_item a, struct pl_item b);

#endif
