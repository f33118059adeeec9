/* SPDX-License-Identifier: MIT */
#include "load/grpc.h"

#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

/* A frame begins with its length (3 bytes), type, flags and stream (4 bytes). */
enum { AT_TYPE = 3, AT_FLAGS = 4, AT_STREAM = 5, FRAME_HEAD = 9 };
enum { DATA = 0, HEADERS = 1, RST_STREAM = 3, GOAWAY = 7, CONTINUATION = 9 };
enum { END_STREAM = 1, END_HEADERS = 4 };
/* A message follows a compression flag and its length (4 bytes). */
enum { MESSAGE_HEAD = 5 };

int grpc_greet(int fd)
{
    static const char greeting[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
                                   "\0\0\0\4\0\0\0\0\0"               /* default settings */
                                   "\0\0\0\4\1\0\0\0\0"               /* the server's are accepted */
                                   "\0\0\4\10\0\0\0\0\0\x7f\xff\0\0"; /* the largest window */

    return send(fd, greeting, sizeof greeting - 1, MSG_NOSIGNAL) < 0 ? -1 : 0;
}

static void put_number(char *out, int bytes, uint32_t number)
{
    for (; bytes > 0; number >>= 8)
        out[--bytes] = (char)number;
}

static void put_frame_head(char *out, uint32_t len, char type, char flags)
{
    put_number(out, 3, len);
    out[AT_TYPE] = type;
    out[AT_FLAGS] = flags;
    put_number(out + AT_STREAM, 4, 0);
}

static uint32_t frame_bytes(const char *frame)
{
    const unsigned char *at = (const unsigned char *)frame;

    return FRAME_HEAD + (uint32_t)(at[0] << 16 | at[1] << 8 | at[2]);
}

uint32_t grpc_write_head(char *out, const char *path, uint32_t message_bytes)
{
    /* HPACK for POST, http, :path, :authority, content-type and te. */
    uint32_t len = (uint32_t)sprintf(out + FRAME_HEAD,
                                     "\x83\x86\4%c%s\1\11localhost\17\20\20application/grpc%c\2te\10trailers",
                                     (int)strlen(path), path, 0);
    char *data = out + FRAME_HEAD + len;

    put_frame_head(out, len, HEADERS, END_HEADERS);
    put_frame_head(data, MESSAGE_HEAD + message_bytes, DATA, END_STREAM);
    data[FRAME_HEAD] = 0;
    put_number(data + FRAME_HEAD + 1, 4, message_bytes);
    return FRAME_HEAD + len + FRAME_HEAD + MESSAGE_HEAD;
}

void grpc_set_stream(char *request, uint32_t number)
{
    put_number(request + AT_STREAM, 4, 2 * number + 1);
    put_number(request + frame_bytes(request) + AT_STREAM, 4, 2 * number + 1);
}

/* Each reply of etcd begins with a short header: a tag, a length, and so many bytes. */
static bool has_only_header(const char *frame)
{
    const char *message = frame + FRAME_HEAD + MESSAGE_HEAD;

    return frame_bytes(frame) <= FRAME_HEAD + MESSAGE_HEAD + 2u + (unsigned char)message[1];
}

/*
 * Returns 1 if the frame in `head` ends a reply. The status is in compressed headers, but a call has failed exactly if its
 * stream ends without a message.
 */
static int take_frame(struct reply_reader *r, struct reply_totals *totals)
{
    char type = r->head[AT_TYPE];

    if (type == DATA) {
        r->elements++;
        totals->empty += has_only_header(r->head);
    }
    if (type != RST_STREAM && !(type == HEADERS && (r->head[AT_FLAGS] & END_STREAM) != 0))
        return 0;
    if (r->elements > 0)
        r->elements--;
    else if (totals->errors++ == 0)
        strcpy(totals->first_error, "a gRPC call ended without a message");
    return 1;
}

int64_t grpc_count_replies(struct reply_reader *r, const char *data, size_t len, struct reply_totals *totals)
{
    int64_t replies = 0;

    while (len > 0) {
        size_t piece = (r->line_len < FRAME_HEAD ? FRAME_HEAD : frame_bytes(r->head)) - r->line_len;

        piece = piece < len ? piece : len;
        reply_add_to_head(r, data, piece);
        data += piece;
        len -= piece;
        if (r->line_len < FRAME_HEAD)
            break;
        if (r->head[AT_TYPE] == GOAWAY || (unsigned char)r->head[AT_TYPE] > CONTINUATION)
            return -1;
        if (r->line_len == frame_bytes(r->head)) {
            replies += take_frame(r, totals);
            r->line_len = r->head_len = 0;
        }
    }
    return replies;
}
