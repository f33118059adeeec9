/* SPDX-License-Identifier: MIT */
#include "protocol/peer/frame.h"

enum { KEPT_BYTES_MAX = 64 * 1024 }; /* memory of a longer frame is given back */

void pl_frame_encode_header(const struct pl_frame *frame, char to[PL_FRAME_HEADER_BYTES])
{
    PL_ASSERT(frame->payload.len <= PL_FRAME_PAYLOAD_MAX);
    pl_put_le32(to, (uint32_t)frame->payload.len);
    to[4] = (char)frame->kind;
    to[5] = (char)frame->flags;
    pl_put_le16(to + 6, frame->group);
    pl_put_le32(to + 8, frame->request);
}

void pl_frame_append(struct pl_buf *out, const struct pl_frame *frame)
{
    char header[PL_FRAME_HEADER_BYTES];

    pl_frame_encode_header(frame, header);
    pl_buf_append(out, header, sizeof header);
    pl_buf_append_bytes(out, frame->payload);
}

size_t pl_frame_begin(struct pl_buf *out)
{
    static const char header[PL_FRAME_HEADER_BYTES];
    size_t begun = out->len;

    pl_buf_append(out, header, sizeof header);
    return begun;
}

int pl_frame_finish(struct pl_buf *out, size_t begun, enum pl_frame_kind kind, uint32_t request)
{
    struct pl_frame frame = { .kind = kind,
                              .request = request,
                              .payload.len = out->len - begun - PL_FRAME_HEADER_BYTES };
    int rc = pl_buf_status(out);

    if (rc == 0 && frame.payload.len > PL_FRAME_PAYLOAD_MAX)
        rc = PL_ELIMIT;
    if (rc == 0)
        pl_frame_encode_header(&frame, out->data + begun);
    else
        pl_frame_cancel(out, begun);
    return rc;
}

void pl_frame_cancel(struct pl_buf *out, size_t begun)
{
    out->len = begun;
    out->failed = false;
}

/* --- reading --- */

static int read_header(const struct pl_frame_reader *reader, const char *from, struct pl_frame *out,
                       size_t *len, struct pl_reason *why)
{
    uint32_t payload = pl_get_le32(from);
    uint8_t kind = (uint8_t)from[4], flags = (uint8_t)from[5];

    if (kind < PL_FRAME_HELLO || kind > PL_FRAME_LAST)
        return pl_reason_set(why, PL_ESYNTAX, "a frame is of the unknown kind %u", kind);
    if (payload > reader->payload_max)
        return pl_reason_set(why, PL_ESYNTAX, "a frame is too long: %u bytes, and at most %zu are allowed",
                             payload, reader->payload_max);
    if (flags != 0)
        return pl_reason_set(why, PL_ESYNTAX, "a frame has the unknown flags %u", flags);
    *out = (struct pl_frame){ .kind = (enum pl_frame_kind)kind,
                              .group = pl_get_le16(from + 6),
                              .request = pl_get_le32(from + 8),
                              .payload = pl_bytes(from + PL_FRAME_HEADER_BYTES, payload) };
    *len = PL_FRAME_HEADER_BYTES + (size_t)payload;
    return 0;
}

static void forget_given(struct pl_frame_reader *reader)
{
    if (!reader->given)
        return;
    reader->given = false;
    if (reader->partial.capacity > KEPT_BYTES_MAX)
        pl_buf_deinit(&reader->partial);
    else
        pl_buf_clear(&reader->partial);
}

/* Gather until there are `len` bytes. True: there are. The room is that of the frame, so that it grows only once. */
static bool gather(struct pl_frame_reader *reader, struct pl_bytes *in, size_t len)
{
    size_t missing = len - reader->partial.len, taken = in->len < missing ? in->len : missing;

    if (taken > 0 && pl_buf_reserve(&reader->partial, missing) != NULL)
        pl_buf_append(&reader->partial, in->data, taken);
    *in = pl_bytes(in->data + taken, in->len - taken);
    return taken == missing;
}

static int take_gathered(struct pl_frame_reader *reader, struct pl_bytes *in, struct pl_frame *out,
                         struct pl_reason *why)
{
    struct pl_frame frame;
    size_t len;
    int rc;

    if (reader->partial.len < PL_FRAME_HEADER_BYTES && !gather(reader, in, PL_FRAME_HEADER_BYTES))
        return pl_buf_status(&reader->partial);
    rc = pl_buf_status(&reader->partial);
    if (rc == 0)
        rc = read_header(reader, reader->partial.data, &frame, &len, why);
    if (rc != 0)
        return rc;
    if (!gather(reader, in, len))
        return pl_buf_status(&reader->partial);
    rc = pl_buf_status(&reader->partial);
    if (rc != 0)
        return rc;
    frame.payload.data = reader->partial.data + PL_FRAME_HEADER_BYTES; /* it may have moved */
    reader->given = true;
    *out = frame;
    return 1;
}

int pl_frame_take(struct pl_frame_reader *reader, struct pl_bytes *in, struct pl_frame *out,
                  struct pl_reason *why)
{
    struct pl_frame frame;
    size_t len;
    int rc;

    forget_given(reader);
    if (reader->partial.len > 0 || in->len < PL_FRAME_HEADER_BYTES)
        return in->len == 0 ? 0 : take_gathered(reader, in, out, why);
    rc = read_header(reader, in->data, &frame, &len, why);
    if (rc != 0)
        return rc;
    if (len > in->len)
        return take_gathered(reader, in, out, why);
    *in = pl_bytes(in->data + len, in->len - len);
    *out = frame;
    return 1;
}

int pl_frame_end(const struct pl_frame_reader *reader, struct pl_reason *why)
{
    if (reader->given || reader->partial.len == 0)
        return 0;
    return pl_reason_set(why, PL_ESYNTAX, "the connection ended within a frame, after %zu bytes of it",
                         reader->partial.len);
}

void pl_frame_reader_deinit(struct pl_frame_reader *reader)
{
    pl_buf_deinit(&reader->partial);
    reader->given = false;
}
