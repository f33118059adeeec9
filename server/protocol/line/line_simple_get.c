/* SPDX-License-Identifier: MIT */
#include "protocol/line/line_simple_get.h"

#include "protocol/line/line.h"

/* Printable ASCII, and the blank after it. */
static inline const char *take_word(const char *at, const char *end, struct pl_bytes *out)
{
    const char *from = at;

    while (at < end && (uint8_t)*at > ' ' && (uint8_t)*at < 0x7F)
        at++;
    *out = pl_bytes(from, (size_t)(at - from));
    return pl_simple_take_text(at, end, " ");
}

bool pl_line_take_simple_get(struct pl_bytes in, struct pl_line_simple_get *out)
{
    const char *at = in.data, *end = in.data + in.len, *rest;

    out->tag = pl_bytes(NULL, 0);
    if (pl_simple_take_text(at, end, "#") != NULL) {
        at = take_word(at, end, &out->tag);
        if (out->tag.len == 1 || out->tag.len > 1 + PL_LINE_TAG_MAX)
            return false;
    }
    at = pl_simple_take_text(at, end, "GET ");
    if (at == NULL)
        return false;
    rest = at - 1;
    at = pl_simple_take_key(take_word(at, end, &out->table), end, PL_JSON_PLAIN, &out->key);
    if (at == NULL || out->table.len == 0)
        return false;
    out->text = pl_bytes(in.data, (size_t)(at - in.data));
    out->rest = pl_bytes(rest, (size_t)(at - rest));
    at += pl_simple_take_text(at, end, "\r") != NULL;
    out->len = (size_t)(at - in.data) + 1;
    return pl_simple_take_text(at, end, "\n") != NULL;
}
