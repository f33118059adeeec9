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
 * each pair of neighbors: 東京都 gives 東, 京, 東京, 都, 京都. Parts with a hyphen or an apostrophe between them also give their
 * joined form: O'Neill's gives o, neill, oneill-, s, oneills-.
 */
enum { PL_WORD_BYTES_MAX = 60, PL_SPELLING_BYTES_MAX = 4 * PL_WORD_BYTES_MAX };

enum pl_word_kind { PL_WORD_SPACED, PL_WORD_CHARACTER, PL_WORD_PAIR, PL_WORD_JOINED };

/** What a spelling has after its letters. It is no part of the plain form or the stem. */
enum pl_word_suffix {
    PL_SUFFIX_NONE,
    PL_SUFFIX_JOINED, /* a hyphen, which marks a joined form */
    PL_SUFFIX_PLUS,   /* as in A+ */
    PL_SUFFIX_PLUSES, /* as in C++ */
    PL_SUFFIX_SHARP,  /* as in C# */
};

struct pl_word {
    struct pl_bytes spelling; /* never empty, and valid until the next word is taken */
    uint32_t start, end;      /* its bytes in the text. Words from one sign, such as ½, share them */
    enum pl_word_kind kind;
    bool is_plain;       /* if true, the spelling is also the plain form */
    bool has_apostrophe; /* of a joined form: before its last part */
};

/** Pairs and joined forms repeat other words, so they are in no phrase, and add nothing to the length of a text. */
static inline bool pl_word_is_repetition(const struct pl_word *word)
{
    return word->kind >= PL_WORD_PAIR;
}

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

    /* The parts so far of a word with hyphens or apostrophes. A word that starts at `next_part_start` continues it. */
    char joined[PL_WORD_BYTES_MAX + 1];
    uint32_t joined_start, joined_end, next_part_start;
    uint8_t joined_len, part_count;
    bool is_joined_due, is_after_apostrophe, joined_has_apostrophe;
};

/** Bytes that are not UTF-8 separate words. The text must have less than 4 GB, and outlive the walk. */
void pl_words_init(struct pl_words *words, struct pl_bytes text);
/**
 * The same, but an I without marks is spelled as `capital_i` instead of i. That is ı in Turkish, whose stemmer needs the difference.
 * While the language is unknown it can stay I, and such a spelling has no plain form or stem yet.
 */
void pl_words_init_with_i(struct pl_words *words, struct pl_bytes text, int32_t capital_i);
/** False at the end. A pair or a joined form comes after its last part. */
bool pl_words_take(struct pl_words *words, struct pl_word *out);

/** Step quickly over some of the next words, but over none that has this plain form, unless it is a repetition. */
void pl_words_skip_toward(struct pl_words *words, struct pl_bytes plain);

/** Is `c` a letter of a script without spaces? Hangul is one, too. */
bool pl_word_is_unspaced_letter(int32_t c);

/** Remove the suffix from a spelling, and return it. */
enum pl_word_suffix pl_word_cut_suffix(struct pl_bytes *spelling);

/**
 * The plain form lacks all that people leave out or type in several ways. Its beginnings are the stages of typing the word, so
 * characters of scripts without spaces are decomposed into keystrokes. `spelling` is UTF-8 of at most PL_SPELLING_BYTES_MAX.
 */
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
