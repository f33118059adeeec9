/* SPDX-License-Identifier: MIT */
#include "model/text/words.h"

enum {
    POINTS_MAX = 2 * PL_SPELLING_BYTES_MAX, /* ΐ has the most: three code points in two bytes */
    GRAVE = 0x300,
    ACUTE = 0x301,
    DIAERESIS = 0x308,
    DOUBLE_GRAVE = 0x30F,
    INVERTED_BREVE = 0x311,
    NUKTA = 0x93C,
};

/* A letter, and the one or two that are typed for it, if any. They are sorted. */
static const uint16_t REPLACEMENTS[][3] = {
    { U'æ', 'a', 'e' },
    /* The ligatures of Yiddish. */
    { 0x5F0, 0x5D5, 0x5D5 },
    { 0x5F1, 0x5D5, 0x5D9 },
    { 0x5F2, 0x5D9, 0x5D9 },
    /* Arabic: teh marbuta, the stretching line, alef maksura and alef wasla. */
    { 0x629, 0x647 },
    { 0x640 },
    { 0x649, 0x64A },
    { 0x671, 0x627 },
    /* The forms of kaf, heh and yeh in Persian and Urdu, and the small vowel letters of the Quran. */
    { 0x6A9, 0x643 },
    { 0x6C1, 0x647 },
    { 0x6C3, 0x647 },
    { 0x6CC, 0x64A },
    { 0x6D2, 0x64A },
    { 0x6D5, 0x647 },
    { 0x6E5 },
    { 0x6E6 },
    /* The two nasal marks of Devanagari. */
    { 0x901, 0x902 },
    /* The vowels of Hangul that take two keys. */
    { 0x116A, 0x1169, 0x1161 },
    { 0x116B, 0x1169, 0x1162 },
    { 0x116C, 0x1169, 0x1175 },
    { 0x116F, 0x116E, 0x1165 },
    { 0x1170, 0x116E, 0x1166 },
    { 0x1171, 0x116E, 0x1175 },
    { 0x1174, 0x1173, 0x1175 },
    /* Its final consonants that do. */
    { 0x11AA, 0x11A8, 0x11BA },
    { 0x11AC, 0x11AB, 0x11BD },
    { 0x11AD, 0x11AB, 0x11C2 },
    { 0x11B0, 0x11AF, 0x11A8 },
    { 0x11B1, 0x11AF, 0x11B7 },
    { 0x11B2, 0x11AF, 0x11B8 },
    { 0x11B3, 0x11AF, 0x11BA },
    { 0x11B4, 0x11AF, 0x11C0 },
    { 0x11B5, 0x11AF, 0x11C1 },
    { 0x11B6, 0x11AF, 0x11C2 },
    { 0x11B9, 0x11B8, 0x11BA },
};

/* In Cyrillic these are the marks of stress and the dots of ё. The acute of ѓ and ќ makes other letters. */
static bool is_optional_mark(int32_t letter, int32_t mark)
{
    if (pl_unicode_is_cyrillic(letter))
        return mark == GRAVE || mark == DOUBLE_GRAVE || mark == INVERTED_BREVE ||
               (mark == ACUTE && letter != U'г' && letter != U'к') || (mark == DIAERESIS && letter == U'е');
    return (letter >= 0x590 && letter <= 0x77F) /* Hebrew, Arabic and Syriac */ || mark == NUKTA;
}

/* The digits of each script are in a row, from 0 to 9. */
static int32_t ascii_digit(int32_t digit)
{
    int32_t zero = digit;

    while (pl_unicode_is_digit(zero - 1))
        zero--;
    return '0' + (digit - zero) % 10;
}

/* Returns how many code points it has written. */
static size_t replace_letter(int32_t c, int32_t out[2])
{
    const size_t count = sizeof REPLACEMENTS / sizeof *REPLACEMENTS;

    for (size_t i = 0; i < count && c >= REPLACEMENTS[i][0] && c <= REPLACEMENTS[count - 1][0]; i++) {
        if (c == REPLACEMENTS[i][0]) {
            out[0] = REPLACEMENTS[i][1];
            out[1] = REPLACEMENTS[i][2];
            return (size_t)(out[0] != 0) + (out[1] != 0);
        }
    }
    out[0] = c >= 0x660 && pl_unicode_is_digit(c) ? ascii_digit(c) : c;
    return 1;
}

/* The result is a view of `plain`, and may be empty. */
static struct pl_bytes simplify(struct pl_bytes spelling, int32_t plain[2 * POINTS_MAX + 1])
{
    int32_t points[POINTS_MAX], letter = 0;
    bool follows_letter = false;
    size_t count = pl_unicode_decompose_text(spelling, points, POINTS_MAX), kept = 0;

    count = pl_unicode_drop_accents(points, count, &follows_letter);
    for (size_t i = 0; i < count; i++) {
        if (!pl_unicode_is_mark(points[i]))
            letter = points[i];
        else if (is_optional_mark(letter, points[i]))
            continue;
        kept += replace_letter(points[i], plain + kept);
    }
    return pl_word_is_unspaced_letter(letter) ? pl_unicode_encode(plain, kept)
                                              : pl_unicode_compose(plain, kept);
}

static bool is_ascii(struct pl_bytes text)
{
    uint8_t all = 0;

    for (size_t i = 0; i < text.len; i++)
        all |= (uint8_t)text.data[i];
    return all < 0x80;
}

void pl_word_plain(struct pl_bytes spelling, struct pl_word_form *out)
{
    int32_t points[2 * POINTS_MAX + 1];
    struct pl_bytes plain;

    pl_word_cut_suffix(&spelling);
    plain = is_ascii(spelling) ? spelling : simplify(spelling, points);
    plain = pl_bytes_shortened(plain.len > 0 ? plain : spelling, PL_WORD_BYTES_MAX);
    memcpy(out->data, plain.data, plain.len);
    out->len = (uint8_t)plain.len;
}
