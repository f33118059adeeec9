/* SPDX-License-Identifier: MIT */
#include "engine/region/attachment.h"

#include "base/error.h"

#include <sys/param.h>

enum { RUN_BYTES_MAX = UINT8_MAX - ' ' };

void pl_region_attachment_write(struct pl_buf *out, struct pl_bytes bytes)
{
    pl_buf_append_byte(out, '\t');
    for (size_t at = 0; at <= bytes.len;) {
        size_t most = MIN(bytes.len - at, RUN_BYTES_MAX);
        const char *run = bytes.data + at, *end = memchr(run, '\n', most);
        size_t len = end != NULL ? (size_t)(end - run) : most;

        pl_buf_append_byte(out, (uint8_t)(' ' + len));
        pl_buf_append(out, run, len);
        at += len + (len < RUN_BYTES_MAX);
    }
}

int pl_region_attachment_take(struct pl_bytes *reply, struct pl_buf *out)
{
    const char *tab = reply->len > 0 ? memchr(reply->data, '\t', reply->len) : NULL, *end;

    if (tab == NULL)
        return 0;
    end = reply->data + reply->len;
    reply->len = (size_t)(tab - reply->data);
    for (const char *at = tab + 1; at < end;) {
        int len = (uint8_t)*at++ - ' ';

        if (len < 0 || len > end - at)
            return PL_ESYNTAX;
        pl_buf_append(out, at, (size_t)len);
        at += len;
        if (len < RUN_BYTES_MAX && at < end)
            pl_buf_append_byte(out, '\n');
    }
    return pl_buf_status(out);
}
