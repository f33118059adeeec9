/* SPDX-License-Identifier: MIT */
#include "node/stream/position.h"

#include "model/base64.h"
#include "model/key.h"

enum {
    FORMAT = 1,
    HEAD_BYTES = 1 + 4 + 2,
    CHECK_BYTES = 4,
    TEXT_MAX = 64 << 10, /* far more than 4096 partitions need */
};

static void append_number(struct pl_buf *out, uint64_t number)
{
    while (number >= 0x80) {
        pl_buf_append_byte(out, (uint8_t)(number | 0x80));
        number >>= 7;
    }
    pl_buf_append_byte(out, (uint8_t)number);
}

static bool take_number(struct pl_bytes *in, uint64_t *out)
{
    uint64_t number = 0;

    for (unsigned shift = 0; shift < 64 && in->len > 0; shift += 7) {
        uint8_t byte = (uint8_t)in->data[0];

        in->data++;
        in->len--;
        number |= (uint64_t)(byte & 0x7F) << shift;
        if (byte < 0x80) {
            *out = number;
            return true;
        }
    }
    return false;
}

static uint32_t check_of(struct pl_bytes bytes)
{
    return (uint32_t)pl_key_hash(bytes);
}

static void append_sequences(const struct pl_position *position, struct pl_buf *out)
{
    uint32_t p = 0, count = position->partition_count;

    while (p < count) {
        uint32_t zeros = 0;

        while (p + zeros < count && position->seen[p + zeros] == 0)
            zeros++;
        append_number(out, position->seen[p]);
        if (zeros > 0)
            append_number(out, zeros);
        p += zeros > 0 ? zeros : 1;
    }
}

void pl_position_write(const struct pl_position *position, struct pl_buf *out)
{
    struct pl_buf bytes = { 0 };
    uint8_t head[HEAD_BYTES] = { FORMAT }, check[CHECK_BYTES];

    pl_put_le32(head + 1, position->stream_id);
    pl_put_be16(head + 5, (uint16_t)position->partition_count);
    pl_buf_append(&bytes, head, sizeof head);
    append_sequences(position, &bytes);
    if (pl_buf_status(&bytes) == 0) {
        pl_put_le32(check, check_of(pl_buf_view(&bytes)));
        pl_buf_append(&bytes, check, sizeof check);
    }
    if (pl_buf_status(&bytes) == 0)
        pl_base64_write(out, pl_buf_view(&bytes));
    else
        out->failed = true;
    pl_buf_deinit(&bytes);
}

/* `bytes` gets the head and the sequences. PL_EINVALID: it is no position. The caller must free `bytes` in every case. */
static int decode(struct pl_bytes text, struct pl_buf *bytes)
{
    if (text.len == 0 || text.len > TEXT_MAX)
        return PL_EINVALID;
    if (!pl_base64_read(text, bytes))
        return pl_buf_status(bytes) != 0 ? PL_ENOMEM : PL_EINVALID;
    if (bytes->len < HEAD_BYTES + CHECK_BYTES || bytes->data[0] != FORMAT)
        return PL_EINVALID;
    bytes->len -= CHECK_BYTES;
    return pl_get_le32(bytes->data + bytes->len) == check_of(pl_buf_view(bytes)) ? 0 : PL_EINVALID;
}

bool pl_position_stream(struct pl_bytes text, uint32_t *stream_id)
{
    struct pl_buf bytes = { 0 };
    int rc = decode(text, &bytes);

    if (rc == 0)
        *stream_id = pl_get_le32(bytes.data + 1);
    pl_buf_deinit(&bytes);
    return rc == 0;
}

static bool take_sequences(struct pl_bytes in, struct pl_position *out)
{
    uint32_t p = 0, count = out->partition_count;

    while (p < count) {
        uint64_t number, times = 1;

        if (!take_number(&in, &number) ||
            (number == 0 && (!take_number(&in, &times) || times == 0 || times > count - p)))
            return false;
        while (times-- > 0)
            out->seen[p++] = number;
    }
    return in.len == 0;
}

int pl_position_read(struct pl_bytes text, struct pl_position *out)
{
    struct pl_buf bytes = { 0 };
    int rc = decode(text, &bytes);

    if (rc == 0 && pl_get_be16(bytes.data + 5) != out->partition_count)
        rc = PL_ENOTFOUND;
    else if (rc == 0 && !take_sequences(pl_bytes(bytes.data + HEAD_BYTES, bytes.len - HEAD_BYTES), out))
        rc = PL_EINVALID;
    if (rc == 0)
        out->stream_id = pl_get_le32(bytes.data + 1);
    pl_buf_deinit(&bytes);
    return rc;
}
