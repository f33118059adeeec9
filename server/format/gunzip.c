/* SPDX-License-Identifier: MIT */
#include "format/gunzip.h"

#include <stdlib.h>
#include <zlib.h>

enum { BUFFER_BYTES = 64 << 10, GZIP_WINDOW_BITS = 16 + MAX_WBITS };

struct pl_gunzip {
    const char *name;
    FILE *file;
    off_t start;
    enum { UNREAD, PLAIN, IN_MEMBER, AFTER_MEMBER } state;
    z_stream stream;
    uint8_t buffer[BUFFER_BYTES];
};

struct pl_gunzip *pl_gunzip_open(int fd, const char *name)
{
    struct pl_gunzip *gunzip = calloc(1, sizeof *gunzip);

    if (gunzip == NULL)
        return NULL;
    if (inflateInit2(&gunzip->stream, GZIP_WINDOW_BITS) != Z_OK || (gunzip->file = fdopen(fd, "r")) == NULL) {
        pl_gunzip_close(gunzip);
        return NULL;
    }
    gunzip->name = name;
    gunzip->start = ftello(gunzip->file);
    return gunzip;
}

void pl_gunzip_close(struct pl_gunzip *gunzip)
{
    if (gunzip->file != NULL)
        fclose(gunzip->file);
    inflateEnd(&gunzip->stream);
    free(gunzip);
}

int pl_gunzip_rewind(struct pl_gunzip *gunzip, struct pl_reason *why)
{
    gunzip->state = UNREAD;
    gunzip->stream.avail_in = 0;
    inflateReset(&gunzip->stream);
    return fseeko(gunzip->file, gunzip->start, SEEK_SET) == 0 ? 0 : pl_file_failed("read", gunzip->name, why);
}

static int fill(struct pl_gunzip *gunzip, struct pl_reason *why)
{
    size_t len = fread(gunzip->buffer, 1, sizeof gunzip->buffer, gunzip->file);

    gunzip->stream.next_in = gunzip->buffer;
    gunzip->stream.avail_in = (unsigned)len;
    if (gunzip->state == UNREAD)
        gunzip->state = len >= 2 && memcmp(gunzip->buffer, "\x1F\x8B", 2) == 0 ? IN_MEMBER : PLAIN;
    return ferror(gunzip->file) ? pl_file_failed("read", gunzip->name, why) : 0;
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
        if (stream->avail_in == 0 && !feof(gunzip->file))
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
