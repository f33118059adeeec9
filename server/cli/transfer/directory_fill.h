/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_TRANSFER_DIRECTORY_FILL_H
#define PL_CLI_TRANSFER_DIRECTORY_FILL_H

#include "protocol/line/line_reply.h"

/**
 * Answers the lines of an import by a direct fill (engine/shard/direct_fill.h). They are parsed and answered as a server would, so
 * both ways accept the same rows, and refuse the others in the same words.
 */
struct pl_directory_fill;
struct pl_shard;

[[nodiscard]] int pl_directory_fill_begin(struct pl_shard *shard, const char *table,
                                          struct pl_directory_fill **out, struct pl_reason *why);
/** Unless the fill is finished, the table stays empty. NULL is allowed. */
void pl_directory_fill_free(struct pl_directory_fill *fill);

/** `out` is valid until the next call. An ERR is no failure. */
[[nodiscard]] int pl_directory_fill_answer(struct pl_directory_fill *fill, struct pl_bytes request,
                                           struct pl_reply_line *out, struct pl_reason *why);

/** Store the index entries, and make everything durable. It shows its progress, and can be cancelled. */
[[nodiscard]] int pl_directory_fill_finish(struct pl_directory_fill *fill, struct pl_reason *why);

#endif
