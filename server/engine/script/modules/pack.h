/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_MODULES_PACK_H
#define PL_ENGINE_SCRIPT_MODULES_PACK_H

#include "engine/script/script.h"

/**
 * A set of Lua modules as bytes: that is how it is stored in a cluster's catalog, and sent to the leader.
 *
 *     01 ▸ (length varint ▸ file name ▸ length varint ▸ text) for each module or shared file
 *
 * Modules stand in the order of their names, so equal sets have equal bytes. A set without modules is one byte.
 */
enum { PL_PACK_BYTES_MAX = 8 << 20 }; /* in a cluster, where a set is part of one change */

void pl_pack_begin(struct pl_buf *packed);
void pl_pack_add(struct pl_buf *packed, struct pl_script_file file);

/**
 * Iterate over a packed set, beginning with `*offset` 0. `out` gets views into `packed`, with the name relative to
 * the scripts directory ("lib/mail.lua"). Returns false at the end, and at damaged bytes.
 */
bool pl_pack_next(struct pl_bytes packed, size_t *offset, struct pl_script_file *out);

static inline bool pl_pack_is_empty(struct pl_bytes packed)
{
    return packed.len <= 1;
}

/** Never 0. */
uint64_t pl_pack_hash(struct pl_bytes packed);

/** As pl_lua_files_init(). PL_EINVALID: the bytes are no packed set. */
int pl_pack_read_files(struct pl_bytes packed, struct pl_lua_files *out);

/** As pl_script_load(). PL_EINVALID: the bytes are no packed set. */
int pl_pack_load(struct pl_bytes packed, const struct pl_script_limits *limits, struct pl_clock clock,
                 struct pl_script_log *log, struct pl_script **out, struct pl_reason *why);

#endif
