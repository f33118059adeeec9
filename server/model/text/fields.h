/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_TEXT_FIELDS_H
#define PL_MODEL_TEXT_FIELDS_H

#include "model/item.h"

enum { PL_TEXT_FIELDS_MAX = 16, PL_TEXT_WEIGHT_MAX = 100 };

struct pl_text_field {
    struct pl_bytes name;
    uint32_t weight; /* 1 to PL_TEXT_WEIGHT_MAX */
};

/** The attributes that a text index reads, and their language. */
struct pl_text_fields {
    struct pl_text_field list[PL_TEXT_FIELDS_MAX];
    uint8_t count;
    uint8_t language; /* see model/text/stem.h */
};

/** A walk over the strings of one attribute: itself, or the strings in its list or set. Other values have none. */
struct pl_text_strings {
    enum pl_type type;
    struct pl_bytes rest;
};

struct pl_text_strings pl_text_strings_of(struct pl_item item, struct pl_bytes name);
/** `out` is a view of the item. False at the end. */
bool pl_text_strings_take(struct pl_text_strings *strings, struct pl_bytes *out);

/** Two versions of an item have the same hash if these attributes are the same. It is not for storing. */
uint64_t pl_text_fields_hash(const struct pl_text_fields *fields, struct pl_item item);

#endif
