/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_UNIT_HTTP_READERS_H
#define PL_TESTS_UNIT_HTTP_READERS_H

#include "protocol/http/http_internal.h"

/**
 * Heads of the usual form are read without llhttp. What is read must be the same. Shared by http_test and the fuzz target.
 */
static inline bool same_text(const struct pl_http_head *a, struct pl_http_span in_a,
                             const struct pl_http_head *b, struct pl_http_span in_b)
{
    return pl_bytes_equal(pl_http_text(a, in_a), pl_http_text(b, in_b));
}

static inline bool same_fields(const struct pl_http_head *a, const struct pl_http_head *b)
{
    for (uint16_t i = 0; i < a->field_count; i++)
        if (!same_text(a, a->fields[i].name, b, b->fields[i].name) ||
            !same_text(a, a->fields[i].value, b, b->fields[i].value))
            return false;
    return a->field_count == b->field_count && memcmp(a->known, b->known, sizeof a->known) == 0;
}

/** `usual`: was `text`, which was scanned, read without llhttp? False: llhttp does not read the same in it. */
static inline bool readers_agree(struct pl_bytes text, bool *usual)
{
    struct pl_http_head a, b;

    *usual = pl_http_head_read_usual(&a, text);
    if (!*usual)
        return true;
    return pl_http_head_read_any(&b, text) == 0 && a.method == b.method && a.minor == b.minor &&
           same_text(&a, a.method_word, &b, b.method_word) && same_text(&a, a.path, &b, b.path) &&
           same_text(&a, a.query, &b, b.query) && a.keep_alive == b.keep_alive && a.chunked == b.chunked &&
           a.expects_continue == b.expects_continue && a.content_length == b.content_length &&
           same_fields(&a, &b);
}

#endif
