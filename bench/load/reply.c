/* SPDX-License-Identifier: MIT */
#include "load/reply.h"

#include "load/grpc.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

static void note_error(struct reply_reader *r, struct reply_totals *totals)
{
    if (totals->errors++ == 0) {
        memcpy(totals->first_error, r->head, r->head_len);
        totals->first_error[r->head_len] = '\0';
    }
}

void reply_add_to_head(struct reply_reader *r, const char *data, size_t len)
{
    size_t room = sizeof r->head - 1 - r->head_len;

    r->line_len += len;
    if (len > room)
        len = room;
    memcpy(r->head + r->head_len, data, len);
    r->head_len += (uint32_t)len;
}

static void begin_line(struct reply_reader *r)
{
    r->head_len = 0;
    r->line_len = 0;
}

static bool head_is(const struct reply_reader *r, const char *word)
{
    size_t len = strlen(word);

    return r->head_len >= len && memcmp(r->head, word, len) == 0;
}

static void drop_tag(struct reply_reader *r)
{
    const char *space = head_is(r, "#") ? memchr(r->head, ' ', r->head_len) : NULL;
    uint32_t len = space == NULL ? 0 : (uint32_t)(space + 1 - r->head);

    if (len == 0)
        return;
    r->head_len -= len;
    r->line_len -= len;
    memmove(r->head, r->head + len, r->head_len);
}

/* A whole line is in `head`. These return 1 when it ends a reply, 0 when not, -1 when it is none. */

/* ROW lines belong to the reply that END closes; everything else is a whole reply. */
static int take_own_line(struct reply_reader *r, struct reply_totals *totals)
{
    drop_tag(r);
    if (head_is(r, "ROW ")) {
        totals->rows++;
        return 0;
    }
    if (head_is(r, "OK") || head_is(r, "END"))
        totals->empty += r->line_len < 8;
    else if (head_is(r, "ERR "))
        note_error(r, totals);
    else
        return -1;
    return 1;
}

/* A hit has three lines: VALUE, the value and END. Our values contain no line end. */
static int take_memcached_line(struct reply_reader *r, struct reply_totals *totals)
{
    if (r->elements > 0)
        return --r->elements == 0;
    if (head_is(r, "VALUE ")) {
        r->elements = 2;
        return 0;
    }
    if (head_is(r, "END"))
        totals->empty++;
    else if (!head_is(r, "STORED"))
        note_error(r, totals);
    return 1;
}

static int64_t count_line_replies(struct reply_reader *r, const char *data, size_t len,
                                  struct reply_totals *totals)
{
    int64_t replies = 0;

    while (len > 0) {
        const char *end = memchr(data, '\n', len);
        size_t piece = end != NULL ? (size_t)(end - data) : len;
        int rc;

        reply_add_to_head(r, data, piece);
        if (end == NULL)
            return replies;
        data += piece + 1;
        len -= piece + 1;
        rc = r->protocol == PROTOCOL_LINE ? take_own_line(r, totals) : take_memcached_line(r, totals);
        if (rc < 0)
            return -1;
        replies += rc;
        begin_line(r);
    }
    return replies;
}

static bool element_is_last(struct reply_reader *r)
{
    return --r->elements == 0;
}

/* A whole RESP header stands in `head`. Returns 1 when it ends a reply, 0 when not, -1 when it is none. */
static int take_header(struct reply_reader *r, struct reply_totals *totals)
{
    long number;

    if (r->elements == 0)
        r->elements = 1 + r->more_commands;
    r->head[r->head_len] = '\0';
    number = strtol(r->head + 1, NULL, 10);
    switch (r->head[0]) {
    case '-':
        note_error(r, totals);
        return element_is_last(r);
    case '+':
    case ':':
        return element_is_last(r);
    case '$':
        if (number < 0) {
            totals->empty++;
            return element_is_last(r);
        }
        r->skip = (uint64_t)number + 2;
        return 0;
    case '*':
        if (number <= 0) {
            totals->empty++;
            return element_is_last(r);
        }
        totals->rows += (uint64_t)number;
        r->elements += (uint64_t)number - 1;
        return 0;
    default:
        return -1;
    }
}

/* The same for a line of an HTTP head. A response is one element. */
static int take_http_line(struct reply_reader *r, struct reply_totals *totals)
{
    static const char length[] = "content-length:";

    r->head[r->head_len] = '\0';
    if (r->elements == 0) {
        if (!head_is(r, "HTTP/1.1 "))
            return -1;
        if (!head_is(r, "HTTP/1.1 200"))
            note_error(r, totals);
        r->elements = 1;
        r->content_length = 0;
    } else if (strncasecmp(r->head, length, sizeof length - 1) == 0) {
        r->content_length = strtoull(r->head + sizeof length - 1, NULL, 10);
    } else if (head_is(r, "\r\n")) {
        r->skip = r->content_length;
        return r->skip == 0 && element_is_last(r);
    }
    return 0;
}

/* In RESP and HTTP, lines announce how many bytes follow them. */
static int64_t count_sized_replies(struct reply_reader *r, const char *data, size_t len,
                                   struct reply_totals *totals)
{
    int64_t replies = 0;

    while (len > 0) {
        size_t piece;

        if (r->skip > 0) {
            piece = r->skip < len ? r->skip : len;
            r->skip -= piece;
            if (r->skip == 0)
                replies += element_is_last(r);
        } else {
            const char *end = memchr(data, '\n', len);
            int rc;

            piece = end != NULL ? (size_t)(end - data) + 1 : len;
            reply_add_to_head(r, data, piece);
            if (end == NULL)
                return replies;
            rc = r->protocol == PROTOCOL_HTTP ? take_http_line(r, totals) : take_header(r, totals);
            if (rc < 0)
                return -1;
            replies += rc;
            begin_line(r);
        }
        data += piece;
        len -= piece;
    }
    return replies;
}

/* A frame of Tarantool or PostgreSQL begins with a tag and a length of 4 bytes. PostgreSQL's length includes itself. */
enum { FRAME_HEAD = 5, IPROTO_STATUS_AT = 8 };

static uint64_t number_in_head(const struct reply_reader *r, size_t offset)
{
    uint32_t number;

    memcpy(&number, r->head + offset, sizeof number);
    return ntohl(number);
}

static uint64_t frame_bytes(const struct reply_reader *r)
{
    if (r->line_len < FRAME_HEAD)
        return FRAME_HEAD;
    return number_in_head(r, 1) + (r->protocol == PROTOCOL_IPROTO ? FRAME_HEAD : 1);
}

/* Returns whether the frame ends a reply. PostgreSQL ends each with ReadyForQuery, even after an error. */
static bool take_frame(struct reply_reader *r, struct reply_totals *totals)
{
    if (r->protocol == PROTOCOL_IPROTO ? number_in_head(r, IPROTO_STATUS_AT) != 0 : r->head[0] == 'E') {
        for (uint32_t i = 0; i < r->head_len; i++)
            if (!isprint((unsigned char)r->head[i]))
                r->head[i] = ' ';
        note_error(r, totals);
    }
    totals->rows += r->protocol == PROTOCOL_POSTGRES && r->head[0] == 'D';
    return r->protocol == PROTOCOL_IPROTO || r->head[0] == 'Z';
}

static int64_t count_framed_replies(struct reply_reader *r, const char *data, size_t len,
                                    struct reply_totals *totals)
{
    int64_t replies = 0;

    while (len > 0) {
        size_t missing = frame_bytes(r) - r->line_len, piece = missing < len ? missing : len;

        reply_add_to_head(r, data, piece);
        data += piece;
        len -= piece;
        if (frame_bytes(r) < FRAME_HEAD || (r->protocol == PROTOCOL_IPROTO && r->head[0] != '\xce'))
            return -1;
        if (r->line_len == frame_bytes(r)) {
            replies += take_frame(r, totals);
            begin_line(r);
        }
    }
    return replies;
}

int64_t reply_count(struct reply_reader *r, const char *data, size_t len, struct reply_totals *totals)
{
    if (r->protocol == PROTOCOL_IPROTO || r->protocol == PROTOCOL_POSTGRES)
        return count_framed_replies(r, data, len, totals);
    if (r->protocol == PROTOCOL_GRPC)
        return grpc_count_replies(r, data, len, totals);
    if (r->protocol == PROTOCOL_RESP || r->protocol == PROTOCOL_HTTP)
        return count_sized_replies(r, data, len, totals);
    return count_line_replies(r, data, len, totals);
}
