/* SPDX-License-Identifier: MIT */
#include "gateway_stage.h"

/* Each line of the input is a text message on the gateway's socket. */
static const char handshake[] = "GET /perilune/socket HTTP/1.1\r\nHost: h\r\nConnection: Upgrade\r\n"
                                "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
                                "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n";

/* Its mask is zero. */
static void append_frame(struct pl_buf *frames, struct pl_bytes text)
{
    enum { LONG_LEN_MIN = 126 };
    uint8_t head[8] = { 0x81, 0x80 | (text.len < LONG_LEN_MIN ? (uint8_t)text.len : LONG_LEN_MIN) };

    if (text.len >= LONG_LEN_MIN)
        pl_put_be16(head + 2, (uint16_t)text.len);
    pl_buf_append(frames, head, text.len < LONG_LEN_MIN ? 6 : 8);
    pl_buf_append_bytes(frames, text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pl_buf frames = { 0 };

    for (size_t at = 0, len; at < size; at += len + 1) {
        const uint8_t *end = memchr(data + at, '\n', size - at);

        len = end == NULL ? size - at : (size_t)(end - data) - at;
        append_frame(&frames, pl_bytes(data + at, len));
    }
    talk(pl_str(handshake), pl_buf_view(&frames));
    pl_buf_deinit(&frames);
    return 0;
}
