/* SPDX-License-Identifier: MIT */
#include "protocol/dax/token.h"

#include <cbor.h>

enum { HEAD_BYTES_MAX = 9 };

/* --- reading --- */

/* Lengths are size_t before libcbor 0.10, and uint64_t since then. Those are one type on the supported platforms. */
#define ON_NUMBER(name, parameter, kind)                                                                     \
    static void name(void *token, parameter number)                                                          \
    {                                                                                                        \
        *(struct pl_cbor_token *)token = (struct pl_cbor_token){ .type = (kind), .number = number };         \
    }
#define ON_MARK(name, kind, indefinite)                                                                      \
    static void name(void *token)                                                                            \
    {                                                                                                        \
        *(struct pl_cbor_token *)token =                                                                     \
            (struct pl_cbor_token){ .type = (kind), .is_indefinite = (indefinite) };                         \
    }

ON_NUMBER(on_unsigned8, uint8_t, PL_CBOR_UNSIGNED)
ON_NUMBER(on_unsigned16, uint16_t, PL_CBOR_UNSIGNED)
ON_NUMBER(on_unsigned32, uint32_t, PL_CBOR_UNSIGNED)
ON_NUMBER(on_unsigned64, uint64_t, PL_CBOR_UNSIGNED)
ON_NUMBER(on_negative8, uint8_t, PL_CBOR_NEGATIVE)
ON_NUMBER(on_negative16, uint16_t, PL_CBOR_NEGATIVE)
ON_NUMBER(on_negative32, uint32_t, PL_CBOR_NEGATIVE)
ON_NUMBER(on_negative64, uint64_t, PL_CBOR_NEGATIVE)
ON_NUMBER(on_array, uint64_t, PL_CBOR_ARRAY)
ON_NUMBER(on_map, uint64_t, PL_CBOR_MAP)
ON_NUMBER(on_tag, uint64_t, PL_CBOR_TAG)
ON_NUMBER(on_bool, bool, PL_CBOR_BOOL)
ON_MARK(on_indefinite_bytes, PL_CBOR_BYTES, true)
ON_MARK(on_indefinite_text, PL_CBOR_TEXT, true)
ON_MARK(on_indefinite_array, PL_CBOR_ARRAY, true)
ON_MARK(on_indefinite_map, PL_CBOR_MAP, true)
ON_MARK(on_null, PL_CBOR_NULL, false)
ON_MARK(on_break, PL_CBOR_BREAK, false)

static void on_bytes(void *token, cbor_data data, uint64_t len)
{
    *(struct pl_cbor_token *)token =
        (struct pl_cbor_token){ .type = PL_CBOR_BYTES, .bytes = pl_bytes(data, len) };
}

static void on_text(void *token, cbor_data data, uint64_t len)
{
    *(struct pl_cbor_token *)token =
        (struct pl_cbor_token){ .type = PL_CBOR_TEXT, .bytes = pl_bytes(data, len) };
}

static void on_double(void *token, double real)
{
    *(struct pl_cbor_token *)token = (struct pl_cbor_token){ .type = PL_CBOR_FLOAT, .real = real };
}

static void on_float(void *token, float real)
{
    on_double(token, (double)real);
}

static const struct cbor_callbacks callbacks = {
    .uint8 = on_unsigned8,
    .uint16 = on_unsigned16,
    .uint32 = on_unsigned32,
    .uint64 = on_unsigned64,
    .negint8 = on_negative8,
    .negint16 = on_negative16,
    .negint32 = on_negative32,
    .negint64 = on_negative64,
    .byte_string = on_bytes,
    .byte_string_start = on_indefinite_bytes,
    .string = on_text,
    .string_start = on_indefinite_text,
    .array_start = on_array,
    .indef_array_start = on_indefinite_array,
    .map_start = on_map,
    .indef_map_start = on_indefinite_map,
    .tag = on_tag,
    .float2 = on_float,
    .float4 = on_float,
    .float8 = on_double,
    .undefined = on_null,
    .null = on_null,
    .boolean = on_bool,
    .indef_break = on_break,
};

size_t pl_cbor_read(struct pl_bytes in, struct pl_cbor_token *out)
{
    struct cbor_decoder_result result;

    *out = (struct pl_cbor_token){ .type = PL_CBOR_BAD };
    if (in.len == 0)
        return 1;
    result = cbor_stream_decode((cbor_data)in.data, in.len, &callbacks, out);
    if (result.status == CBOR_DECODER_FINISHED && result.read <= in.len && out->bytes.len < result.read)
        return result.read;
    *out = (struct pl_cbor_token){ .type = PL_CBOR_BAD };
    if (result.status != CBOR_DECODER_NEDATA)
        return 0;
    return result.required > in.len ? result.required : SIZE_MAX; /* a length near 2^64 wraps in libcbor */
}

/* --- writing --- */

typedef size_t head_encoder(size_t argument, unsigned char *to, size_t room);

static void write_head(struct pl_buf *out, head_encoder *encode, size_t argument)
{
    char *to = pl_buf_reserve(out, HEAD_BYTES_MAX);

    if (to != NULL)
        out->len += encode(argument, (unsigned char *)to, HEAD_BYTES_MAX);
}

void pl_cbor_write_integer(struct pl_buf *out, int64_t value)
{
    if (value >= 0)
        write_head(out, cbor_encode_uint, (uint64_t)value);
    else
        write_head(out, cbor_encode_negint, (uint64_t)(-1 - value));
}

void pl_cbor_write_bytes(struct pl_buf *out, struct pl_bytes bytes)
{
    write_head(out, cbor_encode_bytestring_start, bytes.len);
    pl_buf_append_bytes(out, bytes);
}

void pl_cbor_write_text(struct pl_buf *out, struct pl_bytes text)
{
    write_head(out, cbor_encode_string_start, text.len);
    pl_buf_append_bytes(out, text);
}

void pl_cbor_write_array(struct pl_buf *out, size_t count)
{
    write_head(out, cbor_encode_array_start, count);
}

void pl_cbor_write_map(struct pl_buf *out, size_t pair_count)
{
    write_head(out, cbor_encode_map_start, pair_count);
}

void pl_cbor_write_tag(struct pl_buf *out, uint64_t tag)
{
    write_head(out, cbor_encode_tag, tag);
}

void pl_cbor_write_double(struct pl_buf *out, double value)
{
    unsigned char head[HEAD_BYTES_MAX];

    pl_buf_append(out, head, cbor_encode_double(value, head, sizeof head));
}

void pl_cbor_write_bool(struct pl_buf *out, bool value)
{
    unsigned char head[HEAD_BYTES_MAX];

    pl_buf_append(out, head, cbor_encode_bool(value, head, sizeof head));
}

void pl_cbor_write_null(struct pl_buf *out)
{
    unsigned char head[HEAD_BYTES_MAX];

    pl_buf_append(out, head, cbor_encode_null(head, sizeof head));
}

static void wrap(struct pl_buf *out, size_t start, head_encoder *encode, size_t argument)
{
    unsigned char head[HEAD_BYTES_MAX];
    size_t len = encode(argument, head, sizeof head);

    if (pl_buf_reserve(out, len) == NULL)
        return;
    memmove(out->data + start + len, out->data + start, out->len - start);
    memcpy(out->data + start, head, len);
    out->len += len;
}

void pl_cbor_wrap_bytes(struct pl_buf *out, size_t start)
{
    wrap(out, start, cbor_encode_bytestring_start, out->len - start);
}

void pl_cbor_wrap_array(struct pl_buf *out, size_t start, size_t count)
{
    wrap(out, start, cbor_encode_array_start, count);
}

void pl_cbor_wrap_map(struct pl_buf *out, size_t start, size_t pair_count)
{
    wrap(out, start, cbor_encode_map_start, pair_count);
}
