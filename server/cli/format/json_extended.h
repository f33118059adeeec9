/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_FORMAT_JSON_EXTENDED_H
#define PL_CLI_FORMAT_JSON_EXTENDED_H

#include "model/item.h"

/**
 * Read plain JSON in which other programs have used names that begin with a dollar sign. MongoDB's Extended JSON for
 * IDs, dates, numbers and binary data becomes the value that it stands for. Other such objects are kept as maps.
 *
 * The arguments and errors are those of pl_json_read_item().
 */
int pl_json_extended_read_item(struct pl_bytes text, struct pl_arena *arena, struct pl_buf *buf,
                               struct pl_item *out, struct pl_reason *why);

#endif
