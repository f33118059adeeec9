/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_JSON_RUN_H
#define PL_MODEL_JSON_RUN_H

#include "base/bytes.h"
#include "base/wide.h"

/**
 * Finds the part of a string that is the same inside and outside of JSON, sixteen or eight bytes at a time.
 * Reading stops where it ends; writing puts an escape there.
 */
#define PL_JSON_EACH(byte) (UINT64_C(0x0101010101010101) * (byte))
#define PL_JSON_HIGH_BITS  PL_JSON_EACH(0x80)

static inline uint64_t pl_json_zero_bytes(uint64_t eight)
{
    return (eight - PL_JSON_EACH(0x01)) & ~eight & PL_JSON_HIGH_BITS;
}

/* Flipping this bit leaves control characters where they are, below 0x20, and moves the quote, 0x22, right behind them. */
enum { PL_JSON_BESIDE_CONTROL = 0x02 };

/*
 * The top bit of each byte that ends a run: a quote, a backslash or a control character. A borrow may also
 * set the bit of bytes above one that ends it, so only the lowest set bit counts.
 */
static inline uint64_t pl_json_run_ends(uint64_t eight)
{
    uint64_t low = (eight ^ PL_JSON_EACH(PL_JSON_BESIDE_CONTROL)) - PL_JSON_EACH(0x21);

    return (low & ~eight & PL_JSON_HIGH_BITS) | pl_json_zero_bytes(eight ^ PL_JSON_EACH('\\'));
}

/* From `p` to the first byte that ends a run, or to the end. `*high` collects the bytes passed. */
static inline const char *pl_json_run_plain(const char *p, const char *end, uint64_t *high)
{
    while (end - p >= 8) {
        uint64_t eight, ends;

        memcpy(&eight, p, 8);
        ends = pl_json_run_ends(eight);
        if (ends != 0) {
            *high |= eight & ((ends & -ends) - 1);
            return p + (__builtin_ctzll(ends) >> 3);
        }
        *high |= eight;
        p += 8;
    }
    for (; p < end; p++) {
        unsigned char c = (unsigned char)*p;

        if (c < 0x20 || c == '"' || c == '\\')
            return p;
        *high |= c;
    }
    return p;
}

#if PL_WIDE
/* The top bit of each byte that ends a run. */
static inline pl_wide pl_json_wide_ends(pl_wide bytes)
{
    return (pl_wide)(((bytes ^ PL_JSON_BESIDE_CONTROL) < 0x21) | (bytes == '\\'));
}
#endif

/* The same as pl_json_run_plain(), but `*high` may also have bytes that follow the run. */
static inline const char *pl_json_run(const char *p, const char *end, uint64_t *high)
{
#if PL_WIDE
    for (; end - p >= PL_WIDE_BYTES; p += PL_WIDE_BYTES) {
        pl_wide bytes = pl_wide_load(p);
        unsigned len = pl_wide_first(pl_json_wide_ends(bytes));

        if (pl_wide_first(bytes) < PL_WIDE_BYTES)
            *high |= PL_JSON_HIGH_BITS;
        if (len < PL_WIDE_BYTES)
            return p + len;
    }
#endif
    return pl_json_run_plain(p, end, high);
}

/* Fewer than sixteen bytes: the first and the last ones, which overlap. */
[[gnu::always_inline]] static inline bool pl_json_copy_short_run(char *to, const char *from, size_t len)
{
    uint64_t first, last;
    uint32_t head, tail;

    if (len >= 8) {
        memcpy(&first, from, 8);
        memcpy(&last, from + len - 8, 8);
        memcpy(to, &first, 8);
        memcpy(to + len - 8, &last, 8);
        return (pl_json_run_ends(first) | pl_json_run_ends(last)) == 0;
    }
    if (len >= 4) {
        memcpy(&head, from, 4);
        memcpy(&tail, from + len - 4, 4);
        memcpy(to, &head, 4);
        memcpy(to + len - 4, &tail, 4);
        return pl_json_run_ends(head | (uint64_t)tail << 32) == 0;
    }
    first = PL_JSON_EACH('a');
    for (size_t i = 0; i < len; i++) {
        to[i] = from[i];
        first = first << 8 | (uint8_t)from[i];
    }
    return pl_json_run_ends(first) == 0;
}

#if PL_WIDE
/* Copy sixteen bytes, and add the marks of those that end a run. */
static inline pl_wide pl_json_copy_wide(char *to, const char *from, pl_wide ends)
{
    pl_wide bytes = pl_wide_load(from);

    memcpy(to, &bytes, sizeof bytes);
    return ends | pl_json_wide_ends(bytes);
}
#endif

/* Copy `len` bytes, with a look at them on the way. False: one of them ends a run, and what was copied is of no use. */
static inline bool pl_json_copy_run(char *to, const char *from, size_t len)
{
#if PL_WIDE
    pl_wide ends = { 0 };
    size_t i = 0;

    if (len < PL_WIDE_BYTES)
        return pl_json_copy_short_run(to, from, len);
    for (; i + 4 * PL_WIDE_BYTES <= len; i += 4 * PL_WIDE_BYTES) {
        ends = pl_json_copy_wide(to + i, from + i, ends);
        ends = pl_json_copy_wide(to + i + 16, from + i + 16, ends);
        ends = pl_json_copy_wide(to + i + 32, from + i + 32, ends);
        ends = pl_json_copy_wide(to + i + 48, from + i + 48, ends);
    }
    for (; i + PL_WIDE_BYTES < len; i += PL_WIDE_BYTES)
        ends = pl_json_copy_wide(to + i, from + i, ends);
    i = len - PL_WIDE_BYTES; /* overlaps the one before it */
    ends = pl_json_copy_wide(to + i, from + i, ends);
    return pl_wide_first(ends) == PL_WIDE_BYTES;
#else
    uint64_t high = 0;

    memcpy(to, from, len);
    return pl_json_run_plain(from, from + len, &high) == from + len;
#endif
}

enum { PL_JSON_RUN_ROOM = 16 }; /* more than `len` that pl_json_copy_run_within() may write */

/* The same for text inside of other bytes, which go on until `end`: a short one is copied with what follows it. */
static inline bool pl_json_copy_run_within(char *to, const char *from, size_t len, const char *end)
{
#if PL_WIDE
    pl_wide ends = { 0 };

    if (len <= PL_WIDE_BYTES && end - from >= PL_WIDE_BYTES)
        return pl_wide_first(pl_json_copy_wide(to, from, ends)) >= len;
#else
    (void)end;
#endif
    return pl_json_copy_run(to, from, len);
}

#endif
