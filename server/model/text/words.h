/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_TEXT_WORDS_H
#define PL_MODEL_TEXT_WORDS_H

#include "model/text/unicode.h"

/**
 * Divides a text into the words of a text index, by the rules of model/text/unicode.h. A word has three forms:
 *
 *     in the text      spelling         plain form       stem
 *     INFORMACIÓN      información      informacion      inform
 *
 * Two words match if their plain forms or their stems are equal. In scripts without spaces each character is a word, and so is
 * each pair of neighbors: 東京都 gives 東, 京, 東京, 都, 京都.
 */
enum { PL_WORD_BYTES_MAX = 60, PL_SPELLING_BYTES_MAX = 4 * PL_WORD_BYTES_MAX };

enum pl_word_kind { PL_WORD_SPACED, PL_WORD_CHARACTER, PL_WORD_PAIR };

struct pl_word {
    struct pl_bytes spelling; /* never empty, and valid until the next word is taken */
    uint32_t start, end;      /* its bytes in the text. Words from one sign, such as ½, share them */
    enum pl_word_kind kind;
    bool is_plain; /* if true, the spelling is also the plain form */
};

/** A plain form or a stem. */
struct pl_word_form {
    uint8_t len;
    char data[PL_WORD_BYTES_MAX];
};

static inline struct pl_bytes pl_word_form_view(const struct pl_word_form *form)
{
    return pl_bytes(form->data, form->len);
}

/** A walk over the words of a text. It allocates nothing, and its members are private. */
struct pl_words {
    struct pl_bytes text;
    uint32_t at;        /* the first byte that is not decomposed yet */
    bool has_fast_path; /* only tests clear it */
    int32_t capital_i;

    /* The code points of the character from `points_start` to `at`, after a space if it is a sign. */
    int32_t points[1 + PL_CHARACTER_POINTS_MAX];
    uint32_t points_start;
    uint8_t point_count, points_taken;
    enum pl_sign last_sign;

    /* The spelling has the current character of a script without spaces after its neighbor, so that both make the pair. */
    char spelling[PL_SPELLING_BYTES_MAX];
    uint32_t neighbor_len, neighbor_start;
    uint32_t character_len, character_start, character_end;
    bool is_pair_due;
};

/** Bytes that are not UTF-8 separate words. The text must have less than 4 GB, and outlive the walk. */
void pl_words_init(struct pl_words *words, struct pl_bytes text);
/**
 * The same, but an I without marks is spelled as `capital_i` instead of i. That is ı in Turkish, whose stemmer needs the difference.
 * While the language is unknown it can stay I, and such a spelling has no plain form or stem yet.
 */
void pl_words_init_with_i(struct pl_words *words, struct pl_bytes text, int32_t capital_i);
/** False at the end. A pair comes after its second character. */
bool pl_words_take(struct pl_words *words, struct pl_word *out);

/** Step quickly over some of the next words, but over none that has this plain form. */
void pl_words_skip_toward(struct pl_words *words, struct pl_bytes plain);

/** `spelling` is UTF-8 of at most PL_SPELLING_BYTES_MAX. */
void pl_word_plain(struct pl_bytes spelling, struct pl_word_form *out);

/** The plain form of a word that was just taken, as a view of its spelling or of `form`. */
static inline struct pl_bytes pl_word_plain_view(const struct pl_word *word, struct pl_word_form *form)
{
    if (word->is_plain)
        return word->spelling;
    pl_word_plain(word->spelling, form);
    return pl_word_form_view(form);
}

#endif
