/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_FORMAT_JSON_MIXED_H
#define PL_CLI_FORMAT_JSON_MIXED_H

#include "model/item.h"

/**
 * Read typed JSON in which some values have no type, as the maps in some models of NoSQL Workbench. An object whose only name is
 * a type counts as typed. Any other value is plain JSON, with all that it contains.
 *
 * The arguments and errors are those of pl_json_read_item().
 */
int pl_json_mixed_read_item(struct pl_bytes text, struct pl_arena *arena, struct pl_buf *buf,
                            struct pl_item *out, struct pl_reason *why);

#endif
