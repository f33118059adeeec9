/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DAX_TOKEN_H
#define PL_PROTOCOL_DAX_TOKEN_H

#include "base/error.h"

/**
 * CBOR (RFC 8949), one token at a time. Only libcbor's streaming decoder and its encoders of heads are used. They
 * allocate nothing, so the callers decide how deep and how large a value may be.
 */
enum pl_cbor_type {
    PL_CBOR_BAD,
    PL_CBOR_UNSIGNED,
    PL_CBOR_NEGATIVE, /* its value is -1 - `number` */
    PL_CBOR_BYTES,
    PL_CBOR_TEXT,
    PL_CBOR_ARRAY,
    PL_CBOR_MAP,
    PL_CBOR_TAG,
    PL_CBOR_FLOAT,
    PL_CBOR_BOOL,
    PL_CBOR_NULL,
    PL_CBOR_BREAK,
};

struct pl_cbor_token {
    enum pl_cbor_type type;
    bool is_indefinite; /* a string, array or map whose parts follow until a break */
    uint64_t number; /* an integer, a tag, a boolean, or the count of an array's elements or a map's pairs */
    double real;
    struct pl_bytes bytes; /* of a string: a view into the input */
};

/**
 * Read the token at the front of `in`. Returns how many bytes it has, which is more than `in.len` if it is incomplete,
 * or 0 if it is not CBOR. In those two cases its type is PL_CBOR_BAD.
 */
size_t pl_cbor_read(struct pl_bytes in, struct pl_cbor_token *out);

/* Writing appends to `out`. A lack of memory shows in pl_buf_status(). */
void pl_cbor_write_integer(struct pl_buf *out, int64_t value);
void pl_cbor_write_bytes(struct pl_buf *out, struct pl_bytes bytes);
void pl_cbor_write_text(struct pl_buf *out, struct pl_bytes text);
void pl_cbor_write_array(struct pl_buf *out, size_t count);
void pl_cbor_write_map(struct pl_buf *out, size_t pair_count);
void pl_cbor_write_tag(struct pl_buf *out, uint64_t tag);
void pl_cbor_write_double(struct pl_buf *out, double value);
void pl_cbor_write_bool(struct pl_buf *out, bool value);
void pl_cbor_write_null(struct pl_buf *out);

/* For content whose size is known only afterwards: insert the head before all that was written from `start` on. */
void pl_cbor_wrap_bytes(struct pl_buf *out, size_t start);
void pl_cbor_wrap_array(struct pl_buf *out, size_t start, size_t count);
void pl_cbor_wrap_map(struct pl_buf *out, size_t start, size_t pair_count);

#endif
