/* SPDX-License-Identifier: MIT */
#include "cli/format/gunzip.h"

#include "cli/format/cancel.h"

#include <poll.h>
#include <stdlib.h>
#include <unistd.h>
#include <zlib.h>

enum { MAGIC_BYTES = 2, BUFFER_BYTES = 64 << 10, GZIP_WINDOW_BITS = 16 + MAX_WBITS, PAUSE_MS = 1000 };

struct pl_gunzip {
    const char *name;
    int fd;
    bool ended;
    off_t start;
    enum { UNREAD, PLAIN, IN_MEMBER, AFTER_MEMBER } state;
    int (*pause)(void *state, struct pl_reason *why); /* may be NULL */
    void *pause_state;
    z_stream stream;
    uint8_t buffer[BUFFER_BYTES];
};

struct pl_gunzip *pl_gunzip_open(int fd, const char *name)
{
    struct pl_gunzip *gunzip = calloc(1, sizeof *gunzip);

    if (gunzip == NULL)
        return NULL;
    if (inflateInit2(&gunzip->stream, GZIP_WINDOW_BITS) != Z_OK) {
        free(gunzip);
        return NULL;
    }
    gunzip->name = name;
    gunzip->fd = fd;
    gunzip->start = lseek(fd, 0, SEEK_CUR);
    return gunzip;
}

void pl_gunzip_close(struct pl_gunzip *gunzip)
{
    close(gunzip->fd);
    inflateEnd(&gunzip->stream);
    free(gunzip);
}

int pl_gunzip_rewind(struct pl_gunzip *gunzip, struct pl_reason *why)
{
    gunzip->state = UNREAD;
    gunzip->ended = false;
    gunzip->stream.avail_in = 0;
    inflateReset(&gunzip->stream);
    return lseek(gunzip->fd, gunzip->start, SEEK_SET) >= 0 ? 0 : pl_file_failed("read", gunzip->name, why);
}

void pl_gunzip_report_pauses(struct pl_gunzip *gunzip, int (*pause)(void *state, struct pl_reason *why),
                             void *state)
{
    gunzip->pause = pause;
    gunzip->pause_state = state;
}

static int await_bytes(struct pl_gunzip *gunzip, struct pl_reason *why)
{
    int rc = 0;

    if (gunzip->pause != NULL &&
        poll(&(struct pollfd){ .fd = gunzip->fd, .events = POLLIN }, 1, PAUSE_MS) == 0)
        rc = gunzip->pause(gunzip->pause_state, why);
    return rc != 0 ? rc : pl_cancel_wait(gunzip->fd, POLLIN, why);
}

static int fill(struct pl_gunzip *gunzip, struct pl_reason *why)
{
    size_t len = 0;

    while (len < MAGIC_BYTES && !gunzip->ended) {
        int rc = await_bytes(gunzip, why);
        ssize_t got;

        if (rc != 0)
            return rc;
        got = read(gunzip->fd, gunzip->buffer + len, sizeof gunzip->buffer - len);
        if (got < 0)
            return pl_file_failed("read", gunzip->name, why);
        gunzip->ended = got == 0;
        len += (size_t)got;
    }
    gunzip->stream.next_in = gunzip->buffer;
    gunzip->stream.avail_in = (unsigned)len;
    if (gunzip->state == UNREAD)
        gunzip->state =
            len >= MAGIC_BYTES && memcmp(gunzip->buffer, "\x1F\x8B", MAGIC_BYTES) == 0 ? IN_MEMBER : PLAIN;
    return 0;
}

static void copy_plain(z_stream *stream)
{
    unsigned len = stream->avail_in < stream->avail_out ? stream->avail_in : stream->avail_out;

    memcpy(stream->next_out, stream->next_in, len);
    stream->next_in += len;
    stream->avail_in -= len;
    stream->next_out += len;
    stream->avail_out -= len;
}

/* Zeros after a member fill a block, and gzip accepts them too. */
static void skip_padding(struct pl_gunzip *gunzip)
{
    z_stream *stream = &gunzip->stream;

    for (; stream->avail_in > 0 && *stream->next_in == 0; stream->avail_in--)
        stream->next_in++;
    if (stream->avail_in > 0)
        gunzip->state = IN_MEMBER;
}

static int inflate_member(struct pl_gunzip *gunzip, struct pl_reason *why)
{
    switch (inflate(&gunzip->stream, Z_NO_FLUSH)) {
    case Z_OK:
        return 0;
    case Z_STREAM_END:
        gunzip->state = AFTER_MEMBER;
        inflateReset(&gunzip->stream);
        return 0;
    case Z_MEM_ERROR:
        return PL_ENOMEM;
    default:
        return pl_reason_set(why, PL_ECORRUPT, "%s is a gzip file that is damaged or cut short",
                             gunzip->name);
    }
}

int pl_gunzip_read(struct pl_gunzip *gunzip, unsigned len, struct pl_buf *out, struct pl_reason *why)
{
    z_stream *stream = &gunzip->stream;
    int rc = 0;

    stream->next_out = (uint8_t *)pl_buf_reserve(out, len);
    stream->avail_out = len;
    if (stream->next_out == NULL)
        return PL_ENOMEM;
    while (rc == 0 && stream->avail_out > 0) {
        if (stream->avail_in == 0 && !gunzip->ended)
            rc = fill(gunzip, why);
        else if (gunzip->state == IN_MEMBER)
            rc = inflate_member(gunzip, why);
        else if (stream->avail_in == 0)
            break;
        else if (gunzip->state == PLAIN)
            copy_plain(stream);
        else
            skip_padding(gunzip);
    }
    if (rc == 0)
        out->len += len - stream->avail_out;
    return rc;
}
