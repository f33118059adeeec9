/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_TEXT_TYPED_H
#define PL_MODEL_TEXT_TYPED_H

#include "base/arena.h"
#include "base/error.h"

/**
 * Divides what a user has typed into a row of tokens, which can be sent to other nodes and hashed:
 *
 *     token = role u8 ▸ length u8 ▸ spelling
 *
 * A phrase has its words as exact words, which are scored, and then again as the sequence that an item must have. The language is
 * still unknown, so the spelling of a scored word keeps a capital I.
 */
enum { PL_TEXT_QUERY_BYTES_MAX = 4096 };

enum pl_typed_role {
    PL_TYPED_WORD,
    PL_TYPED_PREFIX,
    PL_TYPED_EXACT,
    PL_TYPED_PHRASE_FIRST,
    PL_TYPED_PHRASE_NEXT
};

/**
 * A *note* says more about the words after it. It is written as a phrase of one word, whose first byte is one of these. 0.7.0 ignores
 * such a phrase, so both releases count the same words, and can answer one search together.
 */
enum pl_typed_note {
    PL_NOTE_SPELLING = '=',      /* of the next word, whose token has no suffix, and ae for æ */
    PL_NOTE_JOINED = '|',        /* the joined form of which the next word is a part */
    PL_NOTE_JOINED_PREFIX = '*', /* the same, if it ends the query */
    PL_NOTE_COMPOUND =
        '~',            /* parts that were typed as one word such as well-known, with spaces between them */
    PL_NOTE_CODE = '^', /* the same with digits or other signs, such as 10.0.1.2 */
};

/** `out` is in the arena, and empty if the text has no words. PL_EINVALID if the text is too long, PL_ENOMEM. */
int pl_text_query_divide(struct pl_bytes text, struct pl_arena *arena, struct pl_bytes *out,
                         struct pl_reason *why);

#endif
