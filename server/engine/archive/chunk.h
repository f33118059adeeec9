/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_ARCHIVE_CHUNK_H
#define PL_ENGINE_ARCHIVE_CHUNK_H

#include "base/error.h"
#include "base/feature_set.h"
#include "engine/archive/progress.h"

/**
 * The `data` of one reply to ARCHIVE PAGE or LOG. Archives keep these for years, so every later release must read this form.
 *
 *     chunk   format u8 ▸ kind u8 ▸ group u16 ▸ partitions u32 ▸ features u32 ▸ at u64 ▸ cursor ▸ [upper] ▸ body
 *     upper   the upper half of the features u32 ▸ 0 u64, if the lower half says so (base/feature_set.h)
 *     HEADS   records (engine/shard/heads.h), as of the cursor
 *     PAGE    an answer with a page (storage/raft/state_transfer.h)
 *     LOG     units from the cursor on
 *     unit    next u64 ▸ length u32 ▸ effects (engine/records/change.h)
 *
 * A unit is applied completely or not at all. It is an entry in a cluster, and a change on a single server. `next` is the cursor's
 * after it.
 *
 * An archiver may be older than its database, and reads the units of a LOG. To one that does not know `upper`, it looks
 * like a unit without effects.
 */
enum { PL_ARCHIVE_FORMAT = 1 };

enum pl_archive_chunk_kind { PL_ARCHIVE_CHUNK_HEADS = 1, PL_ARCHIVE_CHUNK_PAGE, PL_ARCHIVE_CHUNK_LOG };

struct pl_archive_chunk {
    enum pl_archive_chunk_kind kind;
    uint16_t group;
    uint32_t partition_count;
    pl_feature_set features;
    int64_t at_ms; /* HEADS and PAGE show no change with a later time */
    struct pl_archive_cursor cursor;
    struct pl_bytes body; /* a view */
};

/** Failures show in pl_buf_status(). */
void pl_archive_chunk_write(const struct pl_archive_chunk *chunk, struct pl_buf *out);

/** PL_ECORRUPT. PL_EFORMAT: it needs a newer release. */
int pl_archive_chunk_read(struct pl_bytes bytes, struct pl_archive_chunk *out, struct pl_reason *why);

/** The same, but with any features, because an archiver may be older than its database. */
int pl_archive_chunk_look(struct pl_bytes bytes, struct pl_archive_chunk *out, struct pl_reason *why);

/** The cursor of a group's first entry. */
static inline struct pl_archive_cursor pl_archive_cursor_of_new_group(void)
{
    return (struct pl_archive_cursor){ .is_entry = true, .next = 1 };
}

#endif
