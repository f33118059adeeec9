/* SPDX-License-Identifier: MIT */
#include "model/text/unicode.h"

#include "base/error.h"
#include "model/text/assigned.h"

#include <utf8proc.h>

#define CANONICAL (UTF8PROC_STABLE | UTF8PROC_COMPOSE)
#define CASELESS  (CANONICAL | UTF8PROC_CASEFOLD)
#define FOLDED    (CASELESS | UTF8PROC_COMPAT | UTF8PROC_IGNORE)

enum {
    SLICE_BYTES = 256,
    SEPARATED_BYTES_MAX = 2 * (PL_SLICE_BYTES_MAX + 4), /* with a space after each character */
    CAPITAL_SIGMA = 0x3A3,
    FINAL_SIGMA = 0x3C2,
};

/* ---- characters ------------------------------------------------------------------------------------- */

size_t pl_unicode_decode(struct pl_bytes text, size_t at, int32_t *out)
{
    utf8proc_ssize_t len;

    *out = 0;
    if (at == text.len)
        return 0;
    len = utf8proc_iterate((const uint8_t *)text.data + at, (utf8proc_ssize_t)(text.len - at), out);
    if (len > 0)
        return (size_t)len;
    *out = ' ';
    return 1;
}

static bool has_category(int32_t c, utf8proc_category_t first, utf8proc_category_t last)
{
    utf8proc_category_t category = utf8proc_category(c);

    return category >= first && category <= last && pl_unicode_is_assigned(c);
}

/* Unicode 17 no longer counts ʕ as a small letter. */
static bool has_case(int32_t c)
{
    return c == U'ʕ' || has_category(c, UTF8PROC_CATEGORY_LU, UTF8PROC_CATEGORY_LT);
}

bool pl_unicode_is_mark(int32_t c)
{
    return has_category(c, UTF8PROC_CATEGORY_MN, UTF8PROC_CATEGORY_ME);
}

bool pl_unicode_is_attached(int32_t c)
{
    return pl_unicode_is_mark(c) || (c >= 0x1160 && c <= 0x11FF);
}

bool pl_unicode_is_letter_or_digit(int32_t c)
{
    return has_category(c, UTF8PROC_CATEGORY_LU, UTF8PROC_CATEGORY_LO) ||
           has_category(c, UTF8PROC_CATEGORY_ND, UTF8PROC_CATEGORY_NO);
}

/* Hiragana and Han characters are written without spaces, and only a dictionary could group them. */
static bool stands_alone(int32_t c)
{
    return (c >= 0x3040 && c <= 0x309F) || (c >= 0x3400 && c <= 0x9FFF) || (c >= 0xF900 && c <= 0xFAFF) ||
           (c >= 0x20000 && c <= 0x3FFFF);
}

bool pl_unicode_continues_word(int32_t first, int32_t c)
{
    return (pl_unicode_is_letter_or_digit(c) && !stands_alone(first) && !stands_alone(c)) ||
           pl_unicode_is_attached(c);
}

bool pl_unicode_is_digit(int32_t c)
{
    return has_category(c, UTF8PROC_CATEGORY_ND, UTF8PROC_CATEGORY_ND);
}

/* ---- normal forms ----------------------------------------------------------------------------------- */

static int combining_class(int32_t c)
{
    int class = utf8proc_get_property(c)->combining_class;

    return class != 0 && pl_unicode_is_assigned(c) ? class : 0;
}

void pl_unicode_append_in_order(int32_t *points, size_t count, int32_t c)
{
    int class = combining_class(c);

    for (; class != 0 && count > 0 && combining_class(points[count - 1]) > class; count--)
        points[count] = points[count - 1];
    points[count] = c;
}

static size_t decompose_character(int32_t c, utf8proc_option_t options, int32_t out[PL_CHARACTER_POINTS_MAX])
{
    utf8proc_ssize_t count = 1;

    out[0] = c;
    if (pl_unicode_is_assigned(c))
        count = utf8proc_decompose_char(c, out, PL_CHARACTER_POINTS_MAX, options, NULL);
    PL_ASSERT(count >= 0 && count <= PL_CHARACTER_POINTS_MAX);
    return (size_t)count;
}

size_t pl_unicode_decompose(int32_t c, int32_t out[PL_CHARACTER_POINTS_MAX])
{
    return decompose_character(c, FOLDED, out);
}

static size_t decompose_text(struct pl_bytes text, utf8proc_option_t options, int32_t *points,
                             size_t count_max)
{
    size_t count = 0;
    int32_t c;

    for (size_t at = 0, len; (len = pl_unicode_decode(text, at, &c)) > 0; at += len) {
        int32_t parts[PL_CHARACTER_POINTS_MAX];
        size_t part_count = decompose_character(c, options, parts);

        PL_ASSERT(count + part_count <= count_max);
        for (size_t i = 0; i < part_count; i++)
            pl_unicode_append_in_order(points, count++, parts[i]);
    }
    return count;
}

size_t pl_unicode_decompose_text(struct pl_bytes text, int32_t *points, size_t count_max)
{
    return decompose_text(text, CANONICAL, points, count_max);
}

struct pl_bytes pl_unicode_encode(int32_t *points, size_t count)
{
    return pl_bytes(points, (size_t)utf8proc_reencode(points, (utf8proc_ssize_t)count, 0));
}

/* Nothing combines with an unassigned character, so the library sees only the runs between those. */
struct pl_bytes pl_unicode_compose(int32_t *points, size_t count)
{
    size_t kept = 0;

    for (size_t start = 0, end; start < count; start = end + 1) {
        for (end = start; end < count && pl_unicode_is_assigned(points[end]);)
            end++;
        memmove(points + kept, points + start, (end - start) * sizeof *points);
        kept += (size_t)utf8proc_normalize_utf32(points + kept, (utf8proc_ssize_t)(end - start), CANONICAL);
        if (end < count)
            points[kept++] = points[end];
    }
    return pl_unicode_encode(points, kept);
}

/* ---- lower case ------------------------------------------------------------------------------------- */

void pl_unicode_cut_slice(struct pl_bytes *rest, struct pl_text_slice *slice)
{
    size_t at = 0, len;

    while ((len = pl_unicode_decode(*rest, at, &slice->next)) > 0 &&
           at < (at >= SLICE_BYTES && pl_unicode_is_attached(slice->next) ? PL_SLICE_BYTES_MAX : SLICE_BYTES))
        at += len;
    slice->text = pl_bytes(rest->data, at);
    *rest = pl_bytes(rest->data + at, rest->len - at);
}

struct pl_bytes pl_unicode_lower_slice(struct pl_text_slice *slice, int32_t *points)
{
    size_t count = decompose_text(slice->text, CANONICAL, points, PL_SLICE_POINTS_MAX);

    points[count] = slice->next;
    for (size_t i = 0; i < count; i++) {
        int32_t c = points[i];

        if (c == CAPITAL_SIGMA && slice->follows_letter && !has_case(points[i + 1]))
            points[i] = FINAL_SIGMA;
        else if (pl_unicode_is_assigned(c))
            points[i] = utf8proc_tolower(c);
        slice->follows_letter = has_case(c) || (slice->follows_letter && pl_unicode_is_attached(c));
    }
    return pl_unicode_compose(points, count);
}

/* The marks are put in order first, because folding turns one of them, the iota subscript, into a letter. */
struct pl_bytes pl_unicode_caseless_slice(struct pl_text_slice *slice, int32_t *points)
{
    int32_t decomposed[PL_SLICE_POINTS_MAX];
    size_t count = decompose_text(slice->text, CANONICAL, decomposed, PL_SLICE_POINTS_MAX), used = 0;

    for (size_t i = 0; i < count; i++) {
        PL_ASSERT(used + PL_CHARACTER_POINTS_MAX <= PL_SLICE_POINTS_MAX);
        used += decompose_character(decomposed[i], CASELESS, points + used);
    }
    return pl_unicode_compose(points, used);
}

/* ---- terms ------------------------------------------------------------------------------------------ */

enum { LATIN = 0, GREEK = 0x370, HANGUL = 0x1100, KATAKANA = 0x30A0 };

/* utf8proc does not know scripts, so the first code point of a script's main block stands for it. ASCII digits count as Latin. */
static int32_t script_of(int32_t c)
{
    static const int32_t starts[] = { LATIN,  GREEK,  0x400,  0x530,  0x590,    0x600,  0x900,    0x980,
                                      0xA00,  0xA80,  0xB00,  0xB80,  0xC00,    0xC80,  0xD00,    0xD80,
                                      0xE00,  0xE80,  0xF00,  0x1000, 0x10A0,   HANGUL, 0x1200,   0x13A0,
                                      0x1400, 0x1780, 0x1800, 0x3000, KATAKANA, 0x3100, INT32_MAX };
    const int32_t *start = starts;

    if ((c >= 0x1D00 && c <= 0x1EFF) || (c >= 0x2C60 && c <= 0x2C7F) || (c >= 0xA720 && c <= 0xA7FF))
        return LATIN;
    if (c >= 0xAC00 && c <= 0xD7FF)
        return HANGUL;
    if (c >= 0x31F0 && c <= 0x31FF)
        return KATAKANA;
    while (start[1] <= c)
        start++;
    return *start;
}

/* Unicode does not decompose these letters, but people type them without their strokes too. */
static int32_t plain_letter(int32_t c)
{
    static const int32_t pairs[][2] = { { U'ø', 'o' }, { U'đ', 'd' }, { U'ħ', 'h' },
                                        { U'ı', 'i' }, { U'ł', 'l' }, { U'ŧ', 't' } };

    for (size_t i = 0; i < sizeof pairs / sizeof *pairs && c >= pairs[i][0]; i++)
        if (c == pairs[i][0])
            return pairs[i][1];
    return c;
}

enum pl_sign pl_unicode_sign_of(int32_t c)
{
    int32_t first;

    if (c < 0x80 || !has_category(c, UTF8PROC_CATEGORY_SM, UTF8PROC_CATEGORY_SO) ||
        utf8proc_get_property(c)->decomp_type == 0)
        return PL_SIGN_NONE;
    if (utf8proc_decompose_char(c, &first, 1, UTF8PROC_DECOMPOSE | UTF8PROC_COMPAT, NULL) == 1)
        return PL_SIGN_ENCLOSED;
    return utf8proc_get_property(c)->decomp_type == UTF8PROC_DECOMP_TYPE_SUPER ? PL_SIGN_TRADEMARK
                                                                               : PL_SIGN_ABBREVIATION;
}

/* Copy the slice to `out`, with a space wherever a sign ends a word. The result is a view of `out`. */
static struct pl_bytes separate_signs(const struct pl_text_slice *slice, char out[SEPARATED_BYTES_MAX])
{
    size_t len = 0, step;
    enum pl_sign last = PL_SIGN_NONE;
    int32_t c;

    for (size_t at = 0; at <= slice->text.len; at += step) {
        enum pl_sign sign;

        step = pl_unicode_decode(slice->text, at, &c);
        sign = pl_unicode_sign_of(step > 0 ? c : slice->next);
        if (at > 0 && pl_signs_are_apart(last, sign) && !pl_unicode_is_attached(c))
            out[len++] = ' ';
        if (step == 0)
            break;
        if (sign != PL_SIGN_TRADEMARK) {
            memcpy(out + len, slice->text.data + at, step);
            len += step;
        }
        last = at > 0 && pl_unicode_is_attached(c) ? last : sign;
    }
    return pl_bytes(out, len);
}

/* In scripts other than Latin and Greek, marks are vowels or make other letters. */
size_t pl_unicode_drop_accents(int32_t *points, size_t count, bool *follows_letter)
{
    size_t kept = 0;

    for (size_t i = 0; i < count; i++) {
        if (!pl_unicode_is_mark(points[i]))
            *follows_letter = script_of(points[i]) <= GREEK;
        else if (*follows_letter)
            continue;
        points[kept++] = plain_letter(points[i]);
    }
    return kept;
}

struct pl_bytes pl_unicode_fold_slice(struct pl_text_slice *slice, int32_t *points)
{
    char separated[SEPARATED_BYTES_MAX];
    size_t count = decompose_text(separate_signs(slice, separated), FOLDED, points, PL_SLICE_POINTS_MAX);

    return pl_unicode_compose(points, pl_unicode_drop_accents(points, count, &slice->follows_letter));
}

/* The modifier letters, such as the apostrophe of Ukrainian, are used in several scripts. */
bool pl_unicode_continues_term(int32_t first, int32_t c)
{
    return pl_unicode_continues_word(first, c) &&
           (script_of(c) == script_of(first) || pl_unicode_is_attached(c) || (c >= 0x2B0 && c <= 0x2FF));
}
