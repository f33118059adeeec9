/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_VECTOR_BLOCK_H
#define PL_ENGINE_VECTOR_BLOCK_H

#include "model/table.h"
#include "storage/store/state.h"

/**
 * An immutable copy of consecutive entries of one range of a vector index (engine/execute/index_vector.h), with their codes side
 * by side. Any thread may use one while it has a reference.
 *
 * A block ends before a key whose hash says so, about one in 128. So the block that is read again after a write has the
 * same bounds, and blocks do not get smaller over time.
 */
struct pl_vector_block {
    atomic_uint references;
    uint32_t count;
    size_t size_bytes; /* of its memory */
    struct pl_bytes from,
        to; /* it has all entries from this key on, and before that one. An empty `to` is the range's end */
    const uint8_t *codes; /* `count` times pl_code_bytes() */
    const char *attributes;
    uint32_t ends[]; /* of each entry's attributes */
};

/** An entry without its code. It has no size. */
static inline struct pl_item pl_vector_block_entry(const struct pl_vector_block *block, uint32_t position)
{
    uint32_t start = position == 0 ? 0 : block->ends[position - 1];

    return (struct pl_item){ .bytes = pl_bytes(block->attributes + start, block->ends[position] - start) };
}

/** What reads blocks from the store. The caller sets the first two. The rest is scratch memory, which begins as zeroes. */
struct pl_vector_reader {
    const struct pl_vector_index *index;
    struct pl_snapshot *snapshot;
    struct pl_buf codes, attributes, ends;
};

void pl_vector_reader_deinit(struct pl_vector_reader *reader);

/**
 * Read the block that begins at `from`, which is a range's prefix or the `to` of another block. It has one reference, and all that
 * was applied before the call. The snapshot may be renewed. PL_ENOMEM, PL_EIO, PL_ECORRUPT.
 */
int pl_vector_block_read(struct pl_vector_reader *reader, struct pl_bytes from, struct pl_vector_block **out);

void pl_vector_block_unref(struct pl_vector_block *block);

#endif
