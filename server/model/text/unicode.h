/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_TEXT_UNICODE_H
#define PL_MODEL_TEXT_UNICODE_H

#include "base/bytes.h"

/**
 * The rules by which texts are folded and divided into words, for text indexes and for `perilune.lower`, `perilune.fold`,
 * `perilune.words` and `perilune.terms`. Programs store the results of those functions, so the rules must not change.
 * They are those of Unicode 15.0. A later character counts as unassigned: it is no letter, and is left as it is.
 */

/** The character at byte `at`, or 0 at the end. A byte that is not UTF-8 is read as a space. Returns its length in bytes. */
size_t pl_unicode_decode(struct pl_bytes text, size_t at, int32_t *out);

bool pl_unicode_is_letter_or_digit(int32_t c);
bool pl_unicode_is_digit(int32_t c); /* 0 to 9, in any script */
bool pl_unicode_is_mark(int32_t c);
/** Combining marks, and the vowels and final consonants of Hangul, belong to the character before them. */
bool pl_unicode_is_attached(int32_t c);

static inline bool pl_unicode_is_hebrew_letter(int32_t c)
{
    return c >= 0x5D0 && c <= 0x5F2;
}

static inline bool pl_unicode_is_cyrillic(int32_t c)
{
    return c >= 0x400 && c <= 0x52F;
}

/** Does `c` belong to the word that begins with `first`? A term also ends where the script changes. */
bool pl_unicode_continues_word(int32_t first, int32_t c);
bool pl_unicode_continues_term(int32_t first, int32_t c);

/** NFKC turns some symbols into letters, which must not become a part of the word beside them. */
enum pl_sign {
    PL_SIGN_NONE,
    PL_SIGN_ENCLOSED,     /* one letter, such as Ⓐ. Several in a row make a word */
    PL_SIGN_ABBREVIATION, /* several letters, such as № or ㎏, which make a word of their own */
    PL_SIGN_TRADEMARK,    /* raised letters, such as ™, which make no word, as ® does not */
};

enum pl_sign pl_unicode_sign_of(int32_t c);

static inline bool pl_signs_are_apart(enum pl_sign first, enum pl_sign second)
{
    return first != second || second > PL_SIGN_ENCLOSED;
}

/* ---- code points ---- */

enum { PL_CHARACTER_POINTS_MAX = 18 };

/** Fold the case of a character, and decompose it as NFKD does. Returns the number of code points, which is 0 for an invisible one. */
size_t pl_unicode_decompose(int32_t c, int32_t out[PL_CHARACTER_POINTS_MAX]);

/** Decompose a text as NFD does. Returns the number of code points, which must not exceed `count_max`. */
size_t pl_unicode_decompose_text(struct pl_bytes text, int32_t *points, size_t count_max);

/** Add `c` to `count` code points. Marks are kept in their canonical order, whichever was typed first. */
void pl_unicode_append_in_order(int32_t *points, size_t count, int32_t c);

/**
 * Remove the accents from decomposed code points, and return how many are left. `follows_letter` says whether a Latin or Greek
 * letter comes before them, and is updated.
 */
size_t pl_unicode_drop_accents(int32_t *points, size_t count, bool *follows_letter);

/** Turn code points into UTF-8 in place. The array needs one more element than `count`. */
struct pl_bytes pl_unicode_encode(int32_t *points, size_t count);
/** The same, but compose them first. */
struct pl_bytes pl_unicode_compose(int32_t *points, size_t count);

/* ---- whole texts ---- */

enum {
    PL_SLICE_BYTES_MAX = 512, /* it takes quadratic time to order a run of combining marks */
    PL_SLICE_POINTS_MAX =
        7 * PL_SLICE_BYTES_MAX, /* a character decomposes into at most 6 code points for each byte */
};

/** A part of a text that is converted at once, so that nothing is allocated. Zero it before the first one. */
struct pl_text_slice {
    struct pl_bytes text;
    bool follows_letter;
    int32_t next; /* the character after it */
};

/** Take the next slice from `rest`, which is valid UTF-8 and not empty. */
void pl_unicode_cut_slice(struct pl_bytes *rest, struct pl_text_slice *slice);

/** `points` has PL_SLICE_POINTS_MAX + 1 elements, and the result is a view of it. Only the last function removes accents. */
struct pl_bytes pl_unicode_lower_slice(struct pl_text_slice *slice, int32_t *points);
struct pl_bytes pl_unicode_caseless_slice(struct pl_text_slice *slice, int32_t *points);
struct pl_bytes pl_unicode_fold_slice(struct pl_text_slice *slice, int32_t *points);

#endif
