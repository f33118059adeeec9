/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_FIELDS_H
#define PL_BASE_FIELDS_H

#include "base/bytes.h"

/** Little-endian numbers of 1 to 8 bytes, one after the other, for small records and messages. */

/** Failures show in pl_buf_status(). */
static inline void pl_fields_put(struct pl_buf *out, uint64_t number, size_t len)
{
    char bytes[8];

    pl_put_le64(bytes, number);
    pl_buf_append(out, bytes, len);
}

/** length u32 ▸ bytes */
static inline void pl_fields_put_sized(struct pl_buf *out, struct pl_bytes bytes)
{
    pl_fields_put(out, bytes.len, 4);
    pl_buf_append_bytes(out, bytes);
}

/** The same for bytes that are appended between these two calls. The second takes what the first has returned. */
static inline size_t pl_fields_begin_sized(struct pl_buf *out)
{
    pl_fields_put(out, 0, 4);
    return out->len;
}

static inline void pl_fields_end_sized(struct pl_buf *out, size_t begun)
{
    if (pl_buf_status(out) == 0)
        pl_put_le32(out->data + begun - 4, (uint32_t)(out->len - begun));
}

/** After the first failure it gives zeroes and empty views, so the caller checks only once, at the end. */
struct pl_fields {
    struct pl_bytes rest;
    bool failed;
};

static inline void pl_fields_require(struct pl_fields *in, bool condition)
{
    in->failed = in->failed || !condition;
}

/** A view of the next `len` bytes. */
static inline struct pl_bytes pl_fields_take_bytes(struct pl_fields *in, size_t len)
{
    struct pl_bytes taken = pl_bytes(in->rest.data, len);

    pl_fields_require(in, len <= in->rest.len);
    if (in->failed || len == 0)
        return pl_str("");
    in->rest = pl_bytes(in->rest.data + len, in->rest.len - len);
    return taken;
}

/** A number above `most` is a failure. */
static inline uint64_t pl_fields_take(struct pl_fields *in, size_t len, uint64_t most)
{
    struct pl_bytes taken = pl_fields_take_bytes(in, len);
    char bytes[8] = { 0 };

    memcpy(bytes, taken.data, taken.len);
    pl_fields_require(in, pl_get_le64(bytes) <= most);
    return in->failed ? 0 : pl_get_le64(bytes);
}

static inline bool pl_fields_take_bool(struct pl_fields *in)
{
    return pl_fields_take(in, 1, 1) == 1;
}

static inline uint16_t pl_fields_take_u16(struct pl_fields *in)
{
    return (uint16_t)pl_fields_take(in, 2, UINT16_MAX);
}

static inline uint32_t pl_fields_take_u32(struct pl_fields *in)
{
    return (uint32_t)pl_fields_take(in, 4, UINT32_MAX);
}

static inline uint64_t pl_fields_take_u64(struct pl_fields *in)
{
    return pl_fields_take(in, 8, UINT64_MAX);
}

static inline struct pl_bytes pl_fields_take_sized(struct pl_fields *in)
{
    return pl_fields_take_bytes(in, pl_fields_take_u32(in));
}

/** True while there is more to read. */
static inline bool pl_fields_remain(const struct pl_fields *in)
{
    return !in->failed && in->rest.len > 0;
}

#endif
