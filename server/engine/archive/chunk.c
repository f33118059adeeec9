/* SPDX-License-Identifier: MIT */
#include "engine/archive/chunk.h"

#include "base/feature.h"
#include "engine/archive/stamp.h"

void pl_archive_chunk_write(const struct pl_archive_chunk *chunk, struct pl_buf *out)
{
    pl_fields_put(out, PL_ARCHIVE_FORMAT, 1);
    pl_fields_put(out, chunk->kind, 1);
    pl_fields_put(out, chunk->group, 2);
    pl_fields_put(out, chunk->partition_count, 4);
    pl_fields_put(out, pl_features_lower_half(chunk->features), 4);
    pl_fields_put(out, (uint64_t)chunk->at_ms, 8);
    pl_archive_cursor_write(&chunk->cursor, out);
    if (pl_features_upper_half(chunk->features) != 0) {
        pl_fields_put(out, pl_features_upper_half(chunk->features), 4);
        pl_fields_put(out, 0, 8);
    }
    pl_buf_append_bytes(out, chunk->body);
}

static int read_chunk(struct pl_bytes bytes, pl_feature_set known_features, struct pl_archive_chunk *out,
                      struct pl_reason *why)
{
    struct pl_fields in = { .rest = bytes };
    uint64_t format = pl_fields_take(&in, 1, UINT8_MAX);
    struct pl_archive_chunk chunk = { .kind = (enum pl_archive_chunk_kind)pl_fields_take(
                                          &in, 1, PL_ARCHIVE_CHUNK_LOG) };
    uint32_t lower_half, upper_half = 0;

    chunk.group = pl_fields_take_u16(&in);
    chunk.partition_count = pl_fields_take_u32(&in);
    lower_half = pl_fields_take_u32(&in);
    chunk.at_ms = (int64_t)pl_fields_take(&in, 8, PL_ARCHIVE_MS_MAX);
    chunk.cursor = pl_archive_cursor_take(&in);
    if (pl_features_has_upper_half(lower_half)) {
        upper_half = pl_fields_take_u32(&in);
        pl_fields_require(&in, pl_fields_take_u64(&in) == 0 && upper_half != 0);
    }
    chunk.features = pl_features_join(lower_half, upper_half);
    chunk.body = in.rest;
    if (format > PL_ARCHIVE_FORMAT || (chunk.features & ~known_features) != 0)
        return pl_reason_set(why, PL_EFORMAT,
                             "a newer release has made this archive: restore it with that one");
    if (in.failed || format == 0 || chunk.kind == 0 || chunk.partition_count == 0)
        return pl_reason_set(why, PL_ECORRUPT, "a part of the archive cannot be read");
    *out = chunk;
    return 0;
}

int pl_archive_chunk_read(struct pl_bytes bytes, struct pl_archive_chunk *out, struct pl_reason *why)
{
    return read_chunk(bytes, pl_features_supported(), out, why);
}

int pl_archive_chunk_look(struct pl_bytes bytes, struct pl_archive_chunk *out, struct pl_reason *why)
{
    return read_chunk(bytes, UINT64_MAX, out, why);
}
