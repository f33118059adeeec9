/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_DECLARED_TYPES_H
#define PL_MODEL_DECLARED_TYPES_H

#include "model/item.h"

struct cJSON;

/**
 * The types that a table declares for its attributes, or a procedure for its arguments:
 *
 *     { "Title": "S", "Tags": "L", "Bio": "S?" }
 *
 * Names that are not declared may have any value.
 */
struct pl_declared_type {
    struct pl_bytes name;
    enum pl_type type;
    bool is_optional; /* it may also be absent, or NULL */
};

/** Zeroes declare nothing. The memory belongs to an arena of the table or module. */
struct pl_declared_types {
    struct pl_declared_type *all; /* sorted by name, as an item's attributes are */
    uint32_t count;
};

enum { PL_DECLARED_TYPES_MAX = 1000 };

/** NULL if `name` is not declared. */
const struct pl_declared_type *pl_declared_types_find(struct pl_declared_types types, struct pl_bytes name);

bool pl_declared_types_is_optional(struct pl_declared_types types, struct pl_bytes name);

/** Add them to the JSON object `to` as its member `name`, in the form above. */
void pl_declared_types_describe(struct pl_declared_types types, struct cJSON *to, const char *name);

/**
 * PL_EINVALID if an attribute of `item` is missing or has a wrong type, unless it has the same fault in `stored`, which may
 * be NULL. `table` is a name for the error message.
 */
int pl_declared_types_check_item(struct pl_declared_types types, struct pl_bytes table, struct pl_item item,
                                 const struct pl_item *stored, struct pl_reason *why);

/** The same for the arguments of a procedure, where an empty map also counts as a list. */
int pl_declared_types_check_args(struct pl_declared_types types, struct pl_bytes procedure,
                                 struct pl_item args, struct pl_reason *why);

#endif
