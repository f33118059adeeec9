/* SPDX-License-Identifier: MIT */
#include "model/text/words.h"

enum {
    WORD_POINTS_MAX = 2 * PL_WORD_BYTES_MAX, /* letters and their marks */
    CHARACTER_POINTS_MAX = 7,                /* so that a pair fits into PL_WORD_BYTES_MAX */
    COMBINING_DOT_ABOVE = 0x307,
    ZERO_WIDTH_SPACE = 0x200B,
    FULL_WIDTH = 0xFEE0, /* from an ASCII character to its wide form */
    END_OF_TEXT = -1,
    JOINED_PARTS_MAX = 6,
    JOINED_DIGITS_MIN = 6, /* 555-1234 is one number, but 10-20 is not */
};

#define NO_PART UINT32_MAX

void pl_words_init(struct pl_words *words, struct pl_bytes text)
{
    pl_words_init_with_i(words, text, 'i');
}

void pl_words_init_with_i(struct pl_words *words, struct pl_bytes text, int32_t capital_i)
{
    words->text = text;
    words->capital_i = capital_i;
    words->at = words->neighbor_len = words->character_len = 0;
    words->point_count = words->points_taken = 0;
    words->last_sign = PL_SIGN_NONE;
    words->has_fast_path = true;
    words->is_pair_due = words->is_joined_due = words->is_after_apostrophe = false;
    words->next_part_start = NO_PART;
}

/* ---- signs in and after a word ---------------------------------------------------------------------- */

static bool is_apostrophe(int32_t c)
{
    static const int32_t others[] = {
        U'´', U'ʹ', U'ʻ', U'ʼ', U'ʽ', 0x55A /* Armenian */, 0x5F3 /* Hebrew */, 0x5F4,
        U'‘', U'’', U'‛', U'′', U'＇'
    };

    for (size_t i = 0; i < sizeof others / sizeof *others && c >= others[i]; i++)
        if (c == others[i])
            return true;
    return c == '\'' || c == '`';
}

/* Catalan has the middle dot. */
static bool is_hyphen(int32_t c)
{
    return c == '-' || c == U'·' || c == 0x5BE /* Hebrew */ || c == U'‐' || c == U'‑' || c == U'－';
}

static bool is_number(struct pl_bytes spelling)
{
    int32_t c;

    for (size_t at = 0, len; (len = pl_unicode_decode(spelling, at, &c)) > 0; at += len)
        if (!pl_unicode_is_digit(c))
            return false;
    return true;
}

static bool is_one_letter(struct pl_bytes spelling)
{
    int32_t c;

    return pl_unicode_decode(spelling, 0, &c) == spelling.len && !pl_unicode_is_digit(c);
}

/* Hebrew abbreviations have a double quotation mark before their last letter. */
static bool acts_as_apostrophe(int32_t c, struct pl_bytes spelling)
{
    int32_t first;

    if (c != '"' && c != U'”')
        return is_apostrophe(c);
    pl_unicode_decode(spelling, 0, &first);
    return pl_unicode_is_hebrew_letter(first);
}

/* Take the character at `*at` if it is that sign in any width. */
static bool take_sign(struct pl_bytes text, uint32_t *at, int32_t sign)
{
    int32_t c;
    size_t len = pl_unicode_decode(text, *at, &c);

    if (c != sign && c != sign + FULL_WIDTH && !(sign == '#' && c == U'♯'))
        return false;
    *at += (uint32_t)len;
    return true;
}

/* The signs of C++17, C# and A+ belong to the name. Those of a+b and issue#7 do not. */
static void add_suffix(struct pl_words *words, struct pl_word *word)
{
    uint32_t end = word->end;
    const char *suffix;
    int32_t next;

    if (take_sign(words->text, &end, '+'))
        suffix = take_sign(words->text, &end, '+') ? "++" : "+";
    else if (take_sign(words->text, &end, '#'))
        suffix = "#";
    else
        return;
    pl_unicode_decode(words->text, end, &next);
    if (word->spelling.len > PL_WORD_BYTES_MAX || is_number(word->spelling) ||
        (suffix[1] == '\0' && !is_one_letter(word->spelling)) ||
        (pl_unicode_is_letter_or_digit(next) && !pl_word_is_unspaced_letter(next) &&
         (!pl_unicode_is_digit(next) || strcmp(suffix, "+") == 0)))
        return;
    memcpy(words->spelling + word->spelling.len, suffix, strlen(suffix));
    word->spelling.len += strlen(suffix);
    word->end = end;
    word->is_plain = false;
}

enum pl_word_suffix pl_word_cut_suffix(struct pl_bytes *spelling)
{
    char last = spelling->len > 1 ? spelling->data[spelling->len - 1] : '\0';
    bool has_two = last == '+' && spelling->len > 2 && spelling->data[spelling->len - 2] == '+';

    if (last != '-' && last != '+' && last != '#')
        return PL_SUFFIX_NONE;
    spelling->len -= has_two ? 2 : 1;
    return last == '-'   ? PL_SUFFIX_JOINED
           : last == '#' ? PL_SUFFIX_SHARP
           : has_two     ? PL_SUFFIX_PLUSES
                         : PL_SUFFIX_PLUS;
}

/* False if it is too long to be a part. */
static bool add_part(struct pl_words *words, const struct pl_word *word)
{
    if (word->start != words->next_part_start || words->part_count == JOINED_PARTS_MAX ||
        words->joined_len + word->spelling.len > PL_WORD_BYTES_MAX) {
        words->joined_len = words->part_count = 0;
        words->joined_start = word->start;
    }
    if (word->spelling.len > PL_WORD_BYTES_MAX)
        return false;
    memcpy(words->joined + words->joined_len, word->spelling.data, word->spelling.len);
    words->joined_len += (uint8_t)word->spelling.len;
    words->joined_has_apostrophe = words->is_after_apostrophe;
    words->is_joined_due =
        ++words->part_count > 1 &&
        (words->joined_len >= JOINED_DIGITS_MIN || !is_number(pl_bytes(words->joined, words->joined_len)));
    return true;
}

/* A dot joins only the letters of an abbreviation, such as U.S.A. */
static void read_signs(struct pl_words *words, struct pl_word *word)
{
    int32_t c = word->end < words->text.len ? (uint8_t)words->text.data[word->end] : 0;
    size_t len = c < 0x80 ? 1 : pl_unicode_decode(words->text, word->end, &c);
    bool has_apostrophe = acts_as_apostrophe(c, word->spelling);
    bool goes_on = has_apostrophe || is_hyphen(c) || (c == '.' && is_one_letter(word->spelling));

    if (goes_on || word->start == words->next_part_start)
        goes_on &= add_part(words, word);
    words->next_part_start = goes_on ? word->end + (uint32_t)len : NO_PART;
    words->is_after_apostrophe = has_apostrophe;
    if (c == '+' || c == '#' || c >= 0x80)
        add_suffix(words, word);
    words->joined_end = word->end;
}

/* Most words have spaces on both sides. */
static inline void end_spaced(struct pl_words *words, struct pl_word *word)
{
    if (word->start == words->next_part_start ||
        (word->end < words->text.len && words->text.data[word->end] != ' '))
        read_signs(words, word);
}

static void take_joined(struct pl_words *words, struct pl_word *out)
{
    words->is_joined_due = false;
    words->joined[words->joined_len] = '-';
    *out = (struct pl_word){ .spelling = pl_bytes(words->joined, words->joined_len + 1U),
                             .start = words->joined_start,
                             .end = words->joined_end,
                             .kind = PL_WORD_JOINED,
                             .has_apostrophe = words->joined_has_apostrophe };
}

/* ---- ASCII ------------------------------------------------------------------------------------------ */

static bool is_ascii_word_byte(uint8_t byte)
{
    return (uint8_t)((byte | 0x20) - 'a') < 26 || (uint8_t)(byte - '0') < 10;
}

/* Skip ASCII separators, and take the word after them unless it might go on with other characters. */
static bool take_ascii(struct pl_words *words, struct pl_word *out)
{
    const uint8_t *text = (const uint8_t *)words->text.data;
    size_t start = words->at, end, len = words->text.len;

    while (start < len && text[start] < 0x80 && !is_ascii_word_byte(text[start]))
        start++;
    for (end = start; end < len && is_ascii_word_byte(text[end]); end++)
        if (end - start < PL_WORD_BYTES_MAX)
            words->spelling[end - start] = (char)(text[end] | 0x20); /* digits have that bit already */
    if (end > words->at) {
        words->last_sign = PL_SIGN_NONE;
        words->character_len = 0;
    }
    if (end == start || (end < len && text[end] >= 0x80) ||
        (words->capital_i != 'i' && memchr(text + start, 'I', end - start) != NULL)) {
        words->at = (uint32_t)start;
        return false;
    }
    words->at = (uint32_t)end;
    *out = (struct pl_word){
        .spelling =
            pl_bytes(words->spelling, end - start < PL_WORD_BYTES_MAX ? end - start : PL_WORD_BYTES_MAX),
        .start = (uint32_t)start,
        .end = (uint32_t)end,
        .is_plain = true,
    };
    end_spaced(words, out);
    return true;
}

enum { BLOCK_BYTES = 16 };

/* True if a block is ASCII, and has those two letters nowhere in a row. Compilers turn the loop into a few vector instructions. */
static bool lacks_letters(const uint8_t *block, uint8_t first, uint8_t second)
{
    uint8_t found = 0;

    for (int i = 0; i < BLOCK_BYTES; i++)
        found +=
            (uint8_t)((block[i] >> 7) | (((block[i] | 0x20) == first) & ((block[i + 1] | 0x20) == second)));
    return found == 0;
}

void pl_words_skip_toward(struct pl_words *words, struct pl_bytes plain)
{
    const uint8_t *text = (const uint8_t *)words->text.data;
    size_t at = words->at;

    if (plain.len < 2 || words->is_pair_due || words->points_taken < words->point_count)
        return;
    while (at + BLOCK_BYTES < words->text.len &&
           lacks_letters(text + at, (uint8_t)plain.data[0], (uint8_t)plain.data[1]))
        at += BLOCK_BYTES;
    if (at == words->at)
        return;
    /* Go back to the separator before the word that has been entered. Taking it also ends a run of neighbors. */
    do
        at--;
    while (at > words->at && is_ascii_word_byte(text[at]));
    words->at = (uint32_t)at;
}

/* ---- folded code points ----------------------------------------------------------------------------- */

static bool is_before_mark(const struct pl_words *words)
{
    int32_t c;

    return pl_unicode_decode(words->text, words->at, &c) > 0 && pl_unicode_is_mark(c);
}

static void decompose_next(struct pl_words *words)
{
    int32_t c;
    size_t len = pl_unicode_decode(words->text, words->at, &c);
    enum pl_sign sign;

    words->points_start = words->at;
    words->at += (uint32_t)len;
    words->point_count = words->points_taken = 0;
    sign = pl_unicode_sign_of(c);
    if (pl_signs_are_apart(words->last_sign, sign) && !pl_unicode_is_attached(c)) {
        words->points[words->point_count++] = ' ';
        words->last_sign = sign;
    }
    if (c == ZERO_WIDTH_SPACE) /* folding would remove it */
        words->points[words->point_count++] = c;
    else if (is_apostrophe(c)) /* some of them are letters */
        words->points[words->point_count++] = '\'';
    else if (c == 'I' && !is_before_mark(words))
        words->points[words->point_count++] = words->capital_i;
    else if (sign != PL_SIGN_TRADEMARK)
        words->point_count += (uint8_t)pl_unicode_decompose(c, words->points + words->point_count);
}

static int32_t peek(struct pl_words *words)
{
    while (words->points_taken == words->point_count) {
        if (words->at == words->text.len)
            return END_OF_TEXT;
        decompose_next(words);
    }
    return words->points[words->points_taken];
}

struct points {
    int32_t list[WORD_POINTS_MAX + 1];
    uint32_t count;
};

static void add_point(struct points *points, int32_t c, uint32_t count_max)
{
    if (points->count < count_max)
        pl_unicode_append_in_order(points->list, points->count++, c);
}

/* ---- scripts without spaces ------------------------------------------------------------------------- */

bool pl_word_is_unspaced_letter(int32_t c)
{
    static const int32_t ranges[][2] = {
        { 0xE00, 0xEFF },     /* Thai and Lao */
        { 0x1000, 0x109F },   /* Burmese */
        { 0x1100, 0x11FF },   /* Hangul, whose syllables are decomposed here */
        { 0x1780, 0x17FF },   /* Khmer */
        { 0x3005, 0x3007 },   /* 々, 〆 and 〇 */
        { 0x3040, 0x312F },   /* Hiragana, Katakana and Bopomofo */
        { 0x31F0, 0x31FF },   /* more Katakana */
        { 0x3400, 0x9FFF },   /* Han */
        { 0xF900, 0xFAFF },   /* more Han */
        { 0x20000, 0x3FFFF }, /* rare Han */
    };

    for (size_t i = 0; i < sizeof ranges / sizeof *ranges && c >= ranges[i][0]; i++)
        if (c <= ranges[i][1])
            return pl_unicode_is_letter_or_digit(c) && !pl_unicode_is_digit(c);
    return false;
}

/* A syllable of Hangul is a consonant, a vowel, and perhaps a final consonant. A further vowel, as in 좋아ㅠㅠ, is not part of it. */
static bool continues_character(int32_t last, int32_t c)
{
    enum { CONSONANTS = 0x1100, VOWELS = 0x1160, FINALS = 0x11A8, END = 0x1200 };

    if (c >= VOWELS && c < FINALS)
        return last >= CONSONANTS && last < VOWELS;
    if (c >= FINALS && c < END)
        return last >= VOWELS && last < FINALS;
    return c != END_OF_TEXT && pl_unicode_is_mark(c);
}

static void take_character(struct pl_words *words, struct pl_word *out)
{
    struct points points;
    struct pl_bytes spelling;
    int32_t c = peek(words), last;

    memmove(words->spelling, words->spelling + words->neighbor_len, words->character_len);
    words->neighbor_len = words->character_len;
    words->neighbor_start = words->character_start;
    words->character_start = words->points_start;
    points.count = 0;
    do {
        add_point(&points, last = c, CHARACTER_POINTS_MAX);
        words->points_taken++;
        words->character_end = words->at;
    } while (continues_character(last, c = peek(words)));
    spelling = pl_unicode_compose(points.list, points.count);
    memcpy(words->spelling + words->neighbor_len, spelling.data, spelling.len);
    words->character_len = (uint32_t)spelling.len;
    words->is_pair_due = words->neighbor_len > 0;
    *out = (struct pl_word){ .spelling = pl_bytes(words->spelling + words->neighbor_len, spelling.len),
                             .start = words->character_start,
                             .end = words->character_end,
                             .kind = PL_WORD_CHARACTER };
}

static void take_pair(struct pl_words *words, struct pl_word *out)
{
    words->is_pair_due = false;
    *out =
        (struct pl_word){ .spelling = pl_bytes(words->spelling, words->neighbor_len + words->character_len),
                          .start = words->neighbor_start,
                          .end = words->character_end,
                          .kind = PL_WORD_PAIR };
}

/* ---- other words ------------------------------------------------------------------------------------ */

/* Folding leaves the dot of İ on its i, where no stemmer expects one. */
static void add_to_word(struct points *points, int32_t c)
{
    if (c == U'œ') {
        add_point(points, 'o', WORD_POINTS_MAX);
        add_point(points, 'e', WORD_POINTS_MAX);
    } else if (c != COMBINING_DOT_ABOVE || points->count == 0 || points->list[points->count - 1] != 'i') {
        add_point(points, c, WORD_POINTS_MAX);
    }
}

/* All digits count as Latin, so that it makes no difference which ones are typed. */
static int32_t latin_if_digit(int32_t c)
{
    return c >= 0x660 && pl_unicode_is_digit(c) ? '0' : c;
}

static void take_spaced(struct pl_words *words, struct pl_word *out)
{
    int32_t c = peek(words), first = latin_if_digit(c);
    uint32_t letters = 0;
    struct points points;
    struct pl_bytes spelling;

    *out = (struct pl_word){ .start = words->points_start };
    points.count = 0;
    do {
        letters += !pl_unicode_is_mark(c);
        if (letters <= PL_WORD_BYTES_MAX)
            add_to_word(&points, c);
        words->points_taken++;
        out->end = words->at;
        c = peek(words);
    } while (c != END_OF_TEXT && pl_unicode_continues_term(first, latin_if_digit(c)) &&
             !pl_word_is_unspaced_letter(c));
    spelling = pl_unicode_compose(points.list, points.count);
    spelling = pl_bytes_shortened(spelling, PL_SPELLING_BYTES_MAX);
    memcpy(words->spelling, spelling.data, spelling.len);
    out->spelling = pl_bytes(words->spelling, spelling.len);
    words->character_len = 0;
    end_spaced(words, out);
}

bool pl_words_take(struct pl_words *words, struct pl_word *out)
{
    if (words->is_pair_due) {
        take_pair(words, out);
        return true;
    }
    if (words->is_joined_due) {
        take_joined(words, out);
        return true;
    }
    for (;; words->points_taken++) {
        int32_t c;

        if (words->points_taken == words->point_count && words->has_fast_path && take_ascii(words, out))
            return true;
        c = peek(words);
        if (c == END_OF_TEXT)
            return false;
        if (pl_word_is_unspaced_letter(c)) {
            take_character(words, out);
            return true;
        }
        if (pl_unicode_is_letter_or_digit(c)) {
            take_spaced(words, out);
            return true;
        }
        /* Thai and Khmer texts have such spaces between words, but nobody types them into a query. */
        if (c != ZERO_WIDTH_SPACE)
            words->character_len = 0;
    }
}
