/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_TEXT_SNIPPET_H
#define PL_MODEL_TEXT_SNIPPET_H

#include "model/text/query.h"

enum { PL_SNIPPET_CHARACTERS = 200 };

struct pl_snippet_part {
    struct pl_bytes text; /* never empty */
    bool is_match;
};

/** Parts that match alternate with parts that do not. */
struct pl_snippet {
    const struct pl_snippet_part *parts;
    uint32_t count;
};

/**
 * The PL_SNIPPET_CHARACTERS of the attribute `name` that have the most distinct phrases of the query, and then the most words, with
 * … where the text is cut. Cuts and parts lie between grapheme clusters. They come from one of its strings. Without a match they are the beginning of the first, and without a string there are no parts.
 * All of `out` is in the arena. PL_ENOMEM.
 */
int pl_text_snippet(const struct pl_text_query *query, struct pl_item item, struct pl_bytes name,
                    struct pl_arena *arena, struct pl_snippet *out);

#endif
