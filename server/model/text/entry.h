/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_TEXT_ENTRY_H
#define PL_MODEL_TEXT_ENTRY_H

#include "model/table.h"

/** What a text index reads of an item beside its texts. An attribute of another type than the index has declared counts as absent. */

/** Append the encoded partition key of the index, if it has one. False: the item lacks it, and so is not in the index. */
bool pl_text_entry_tenant(const struct pl_index *index, struct pl_item item, struct pl_buf *out);

/** Append an item with only the attributes that a search's condition may name. */
void pl_text_entry_filters(const struct pl_index *index, struct pl_item item, struct pl_buf *out);

/** True if the index cannot tell two versions of an item apart. */
bool pl_text_entry_is_same(const struct pl_index *index, struct pl_item a, struct pl_item b);

#endif
