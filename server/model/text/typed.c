/* SPDX-License-Identifier: MIT */
#include "model/text/typed.h"

#include "model/text/words.h"

enum { CLITIC_LETTERS_MAX = 2 };

/* A word between two quotation marks, or between two phrases. */
struct part {
    struct pl_bytes spelling;
    struct pl_bytes joined; /* the longest joined form that it is in, or empty */
    uint32_t start, end, joined_end;
    bool is_spaced, follows_apostrophe;
};

struct division {
    struct pl_arena *arena;
    struct pl_buf tokens;
    struct pl_buf parts; /* of the current piece of the text */
};

/* ---- tokens ----------------------------------------------------------------------------------------- */

static void add_token(struct pl_buf *out, enum pl_typed_role role, struct pl_bytes spelling)
{
    size_t start = out->len + 2;

    pl_word_cut_suffix(&spelling);
    pl_buf_append_byte(out, (uint8_t)role);
    pl_buf_append_byte(out, (uint8_t)spelling.len);
    pl_buf_append_bytes(out, spelling);
    for (char *at; !out->failed && (at = memmem(out->data + start, spelling.len, "æ", 2)) != NULL;)
        memcpy(at, (char[]){ 'a', 'e' }, 2);
}

static void add_note(struct pl_buf *out, enum pl_typed_note note, struct pl_bytes text)
{
    text = pl_bytes_shortened(text, PL_SPELLING_BYTES_MAX - 1);
    pl_buf_append_byte(out, PL_TYPED_PHRASE_FIRST);
    pl_buf_append_byte(out, (uint8_t)(text.len + 1));
    pl_buf_append_byte(out, (uint8_t)note);
    pl_buf_append_bytes(out, text);
}

static bool has_suffix(struct pl_bytes spelling)
{
    return pl_word_cut_suffix(&spelling) != PL_SUFFIX_NONE;
}

static void add_word(struct pl_buf *out, enum pl_typed_role role, struct pl_bytes spelling)
{
    if (has_suffix(spelling) || memmem(spelling.data, spelling.len, "æ", 2) != NULL)
        add_note(out, PL_NOTE_SPELLING, spelling);
    add_token(out, role, spelling);
}

/* ---- parts ------------------------------------------------------------------------------------------ */

static struct part *parts_of(const struct division *division, size_t *count)
{
    *count = division->parts.len / sizeof(struct part);
    return (void *)division->parts.data;
}

static void join_parts(struct division *division, const struct pl_word *word, struct pl_bytes joined)
{
    size_t count;
    struct part *parts = parts_of(division, &count);

    parts[count - 1].follows_apostrophe = word->has_apostrophe;
    pl_word_cut_suffix(&joined);
    for (; count > 0 && parts[count - 1].start >= word->start; count--) {
        parts[count - 1].joined = joined;
        parts[count - 1].joined_end = word->end;
    }
}

/* A pair takes the place of its two characters, so only a character that stands alone remains. */
static void find_parts(struct division *division, struct pl_bytes text)
{
    size_t character_count = 0; /* at the end of the parts */
    struct pl_words words;
    struct pl_word word;

    division->parts.len = 0;
    for (pl_words_init_with_i(&words, text, 'I'); !division->parts.failed && pl_words_take(&words, &word);) {
        struct part part = { .spelling = pl_arena_copy(division->arena, word.spelling),
                             .start = word.start,
                             .end = word.end,
                             .is_spaced = word.kind == PL_WORD_SPACED };

        if (part.spelling.data == NULL) {
            division->parts.failed = true;
        } else if (word.kind == PL_WORD_JOINED) {
            join_parts(division, &word, part.spelling);
        } else {
            if (word.kind == PL_WORD_PAIR)
                division->parts.len -= (character_count < 2 ? character_count : 2) * sizeof part;
            character_count = word.kind == PL_WORD_CHARACTER ? character_count + 1 : 0;
            pl_buf_append(&division->parts, &part, sizeof part);
        }
    }
}

static size_t count_letters(const struct part *part)
{
    size_t count = 0;

    for (size_t i = 0; i < part->spelling.len; i++)
        count += ((uint8_t)part->spelling.data[i] & 0xC0) != 0x80;
    return count;
}

/* Such as the s of women's and the l of l'hôtel, which would find a large part of all texts. */
static bool is_clitic(const struct part *part, const struct part *end)
{
    size_t letters = count_letters(part);

    return letters <= CLITIC_LETTERS_MAX &&
           ((part->follows_apostrophe && count_letters(part - 1) > letters) ||
            (part + 1 < end && part[1].follows_apostrophe && count_letters(part + 1) > letters));
}

/* In scripts without spaces, more keys can still change the last character, unless it is Chinese. */
static bool may_go_on(const struct part *part)
{
    struct pl_word_form plain;
    int32_t last;

    if (part->is_spaced)
        return !has_suffix(part->spelling) &&
               !(part->follows_apostrophe && count_letters(part) <= CLITIC_LETTERS_MAX);
    pl_word_plain(part->spelling, &plain);
    pl_unicode_decode(pl_word_form_view(&plain), plain.len < 3 ? 0 : plain.len - 3U, &last);
    return last >= 0xE00 && last < 0x3100;
}

/* ---- parts that were typed as one word -------------------------------------------------------------- */

/* Only ASCII signs and joiners hold parts together. Others, such as a dash or a no-break space, stand between words. */
static bool continues_run(struct pl_bytes text, const struct part *part)
{
    if (!part->is_spaced || !part[-1].is_spaced)
        return false;
    if (part->joined.len > 0 && part->joined_end == part[-1].joined_end)
        return true;
    for (uint32_t at = part[-1].end; at < part->start; at++)
        if ((uint8_t)text.data[at] <= ' ' || (uint8_t)text.data[at] > '~')
            return false;
    return true;
}

/* O'Neill and can't are other words than Neill and can, but women's is not. */
static bool changes_word(const struct part *part)
{
    return part->follows_apostrophe && !pl_bytes_equal(part->spelling, pl_str("s"));
}

static void add_run(struct pl_buf *out, const struct part *first, const struct part *end)
{
    bool is_code = first->joined.len == 0 || first->joined_end != end[-1].joined_end;
    char run[PL_SPELLING_BYTES_MAX];
    size_t len = 0;

    for (const struct part *part = first; part < end && len + part->spelling.len < sizeof run; part++) {
        for (size_t i = 0; i < part->spelling.len; i++) {
            run[len++] = part->spelling.data[i];
            is_code |= run[len - 1] >= '0' && run[len - 1] <= '9';
        }
        run[len++] = ' ';
        is_code |= changes_word(part);
    }
    if (len > 0)
        add_note(out, is_code ? PL_NOTE_CODE : PL_NOTE_COMPOUND, pl_bytes(run, len - 1));
}

static void add_runs(struct pl_buf *out, struct pl_bytes text, const struct part *parts, size_t count)
{
    for (size_t first = 0, end; first < count; first = end) {
        for (end = first + 1; end < count && continues_run(text, &parts[end]);)
            end++;
        if (end - first > 1)
            add_run(out, parts + first, parts + end);
    }
}

/* ---- words and phrases ------------------------------------------------------------------------------ */

static void add_words(struct division *division, struct pl_bytes text, bool ends_query)
{
    struct pl_buf *out = &division->tokens;
    const struct part *parts;
    size_t count;

    find_parts(division, text);
    parts = parts_of(division, &count);
    add_runs(out, text, parts, count);
    for (size_t i = 0; i < count; i++) {
        const struct part *part = &parts[i];
        bool is_last = ends_query && i + 1 == count && part->end == text.len;

        if (is_clitic(part, parts + count))
            continue;
        if (part->joined.len > 0)
            add_note(out, ends_query && part->joined_end == text.len ? PL_NOTE_JOINED_PREFIX : PL_NOTE_JOINED,
                     part->joined);
        add_word(out, is_last && may_go_on(part) ? PL_TYPED_PREFIX : PL_TYPED_WORD, part->spelling);
    }
}

static void add_phrase(struct division *division, struct pl_bytes text)
{
    enum pl_typed_role role = PL_TYPED_PHRASE_FIRST;
    const struct part *parts;
    struct pl_words words;
    struct pl_word word;
    size_t count;

    find_parts(division, text);
    parts = parts_of(division, &count);
    for (size_t i = 0; i < count; i++)
        add_word(&division->tokens, PL_TYPED_EXACT, parts[i].spelling);
    for (pl_words_init(&words, text); pl_words_take(&words, &word); role = PL_TYPED_PHRASE_NEXT)
        if (!pl_word_is_repetition(&word))
            add_token(&division->tokens, role, word.spelling);
}

/* ---- quotation marks -------------------------------------------------------------------------------- */

static bool is_quotation_mark(int32_t c)
{
    return c == '"' || c == U'“' || c == U'”' || c == U'„' || c == U'‟' || c == U'«' || c == U'»' ||
           c == U'＂';
}

/* After a letter or digit a mark stands for inches, unless the script has no spaces. Within a Hebrew word it makes an abbreviation. */
static bool belongs_to_word(int32_t before, int32_t after, bool opens)
{
    bool is_unspaced = pl_word_is_unspaced_letter(before) || (before >= 0xAC00 && before <= 0xD7A3);

    if (opens)
        return pl_unicode_is_letter_or_digit(before) && !is_unspaced;
    return pl_unicode_is_hebrew_letter(before) && pl_unicode_is_hebrew_letter(after);
}

/* Split `*rest` at the first mark that opens or closes a phrase. False if it has none. */
static bool split_at_mark(struct pl_bytes *rest, bool opens, struct pl_bytes *before)
{
    int32_t last = ' ', c, next;

    for (size_t at = 0, len; (len = pl_unicode_decode(*rest, at, &c)) > 0; at += len) {
        if (is_quotation_mark(c)) {
            pl_unicode_decode(*rest, at + len, &next);
            if (!belongs_to_word(last, next, opens)) {
                *before = pl_bytes(rest->data, at);
                *rest = pl_bytes(rest->data + at + len, rest->len - at - len);
                return true;
            }
        }
        last = pl_unicode_is_mark(c) ? last : c;
    }
    return false;
}

int pl_text_query_divide(struct pl_bytes text, struct pl_arena *arena, struct pl_bytes *out,
                         struct pl_reason *why)
{
    struct pl_bytes rest = text, before, phrase, divided = pl_str("");
    struct division division = { .arena = arena };
    bool failed;

    if (text.len > PL_TEXT_QUERY_BYTES_MAX)
        return pl_reason_set(why, PL_EINVALID, "the text of a search can have at most %d bytes, but has %zu",
                             PL_TEXT_QUERY_BYTES_MAX, text.len);
    for (; split_at_mark(&rest, true, &before) && split_at_mark(&rest, false, &phrase); text = rest) {
        add_words(&division, before, false);
        add_phrase(&division, phrase);
    }
    add_words(&division, text, true);
    if (division.tokens.len > 0)
        divided = pl_arena_copy(arena, pl_buf_view(&division.tokens));
    failed = division.tokens.failed || division.parts.failed || divided.data == NULL;
    pl_buf_deinit(&division.tokens);
    pl_buf_deinit(&division.parts);
    if (failed)
        return PL_ENOMEM;
    *out = divided;
    return 0;
}
