/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_EXPR_SIMPLE_UPDATE_H
#define PL_MODEL_EXPR_SIMPLE_UPDATE_H

#include "model/expr/update.h"

/** A *simple* update has a few actions on top-level attributes, whose values are constants. It needs no text. */
enum { PL_SIMPLE_ACTIONS_MAX = 16 };

struct pl_simple_action {
    enum pl_action_kind kind;
    struct pl_bytes name;  /* a valid attribute name */
    struct pl_value value; /* zeroes for REMOVE */
};

/**
 * Make the tree that pl_update_parse() makes of these actions in a text with literals. There are from one to
 * PL_SIMPLE_ACTIONS_MAX of them, and their names and values are copied. PL_ENOMEM. PL_EINVALID, without a message, if
 * the parser would refuse them.
 */
int pl_simple_update_make(struct pl_arena *arena, const struct pl_simple_action *actions, uint32_t count,
                          struct pl_update **out);

bool pl_update_is_simple(const struct pl_update *update);

/** Copy a simple update with all that it points to. NULL: no memory. */
struct pl_update *pl_simple_update_copy(struct pl_arena *arena, const struct pl_update *update);

/** The length of the encoded values of a simple update. */
size_t pl_simple_update_value_bytes(const struct pl_update *update);

/**
 * A shortcut for pl_update_apply(), if the update only gives scalars to top-level attributes that exist, and adds short
 * integers to such attributes. False: it does something else, and `buf` has its old content.
 */
bool pl_simple_update_apply(const struct pl_update *update, struct pl_item old, struct pl_buf *buf,
                            struct pl_item *out);

#endif
