/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_STREAM_POSITION_H
#define PL_NODE_STREAM_POSITION_H

#include "base/bytes.h"

/**
 * A position in a stream is the last sequence seen in each partition. Sequences move with their partition, so it is good at
 * any node and in any group. As text it is base64 of
 *
 *     format u8 (1) ▸ stream id u32 ▸ partitions u16 ▸ sequences ▸ check u32
 *
 * with a varint for each partition's sequence, and for a run of zeros a 0 and its length.
 */
struct pl_position {
    uint32_t stream_id;
    uint32_t partition_count;
    uint64_t *seen; /* for each partition */
};

/** Append it as text. Failures show in pl_buf_status(). */
void pl_position_write(const struct pl_position *position, struct pl_buf *out);

/**
 * Set `stream_id` and `seen` of `out`, which has its `partition_count` and the memory. PL_EINVALID: it is no position.
 * PL_ENOTFOUND: it has another number of partitions. PL_ENOMEM.
 */
int pl_position_read(struct pl_bytes text, struct pl_position *out);

/** The stream that a position belongs to. False: it is no position. */
bool pl_position_stream(struct pl_bytes text, uint32_t *stream_id);

#endif
