/* SPDX-License-Identifier: MIT */
#include "model/text/snippet.h"

#include "model/text/stem.h"

#include <stdlib.h>

#define ELLIPSIS "…"

/* How far a cut moves to fall between two words. */
enum { CUT_BYTES_MAX = 40 };

/* Where a string has a word of the query. */
struct mark {
    uint32_t start, end;                     /* in bytes */
    uint32_t start_character, end_character; /* the same in characters */
    uint32_t word;
};

/* A string with its marks, and the bytes from the first to the last mark that a snippet of it must show. */
struct passage {
    struct pl_bytes text;
    struct pl_buf marks; /* by their starts */
    uint32_t start, end;
    uint32_t word_count; /* distinct ones */
};

static bool is_continuation(char byte)
{
    return ((uint8_t)byte & 0xC0) == 0x80;
}

static uint32_t count_characters(struct pl_bytes text, uint32_t start, uint32_t end)
{
    uint32_t count = 0;

    for (uint32_t at = start; at < end; at++)
        count += !is_continuation(text.data[at]);
    return count;
}

static struct mark *marks_of(const struct passage *passage, size_t *count)
{
    *count = passage->marks.len / sizeof(struct mark);
    return (void *)passage->marks.data;
}

/* ---- the best passage ------------------------------------------------------------------------------- */

static int compare_marks(const void *a, const void *b)
{
    const struct mark *first = a, *second = b;

    if (first->start != second->start)
        return first->start < second->start ? -1 : 1;
    return (first->end > second->end) - (first->end < second->end);
}

static int find_marks(const struct pl_text_query *query, struct pl_word_match *matches,
                      struct passage *passage)
{
    struct mark mark = { 0 }, *marks;
    struct pl_words words;
    struct pl_word word;
    size_t mark_count;

    pl_buf_clear(&passage->marks);
    pl_words_init_with_i(&words, passage->text, pl_language_small_i(query->fields->language));
    while (pl_words_take(&words, &word)) {
        int count = pl_text_query_match(query, &word, matches);

        if (count < 0)
            return count;
        for (int i = 0; i < count; i++) {
            mark.end_character += count_characters(passage->text, mark.end, word.end);
            mark.start_character = mark.end_character - count_characters(passage->text, word.start, word.end);
            mark.start = word.start;
            mark.end = word.end;
            mark.word = matches[i].word;
            pl_buf_append(&passage->marks, &mark, sizeof mark);
        }
    }
    marks = marks_of(passage, &mark_count);
    if (mark_count > 0)
        qsort(marks, mark_count, sizeof *marks, compare_marks);
    return pl_buf_status(&passage->marks);
}

/* Slide a window over the marks. `occurrences` counts each word within it, and is all zero before and after. */
static void choose_marks(struct passage *passage, uint32_t *occurrences)
{
    size_t count, next = 0;
    const struct mark *marks = marks_of(passage, &count);
    uint32_t word_count = 0;

    passage->start = passage->end = passage->word_count = 0;
    for (size_t first = 0; first < count; first++) {
        uint32_t limit = marks[first].start_character + PL_SNIPPET_CHARACTERS;

        for (; next < count && (next == first || marks[next].end_character <= limit); next++)
            word_count += occurrences[marks[next].word]++ == 0;
        if (word_count > passage->word_count) {
            passage->word_count = word_count;
            passage->start = marks[first].start;
            passage->end = marks[next - 1].end;
        }
        word_count -= --occurrences[marks[first].word] == 0;
    }
}

static int find_best(const struct pl_text_query *query, struct pl_text_strings strings,
                     struct pl_arena *arena, struct passage *best)
{
    struct pl_word_match *matches = pl_arena_zalloc(arena, query->word_count + 1, sizeof *matches);
    uint32_t *occurrences = pl_arena_zalloc(arena, query->word_count + 1, sizeof *occurrences);
    struct passage next = { 0 };
    int rc = matches == NULL || occurrences == NULL ? PL_ENOMEM : 0;

    while (rc == 0 && pl_text_strings_take(&strings, &next.text)) {
        rc = find_marks(query, matches, &next);
        choose_marks(&next, occurrences);
        if (best->text.len == 0 || next.word_count > best->word_count) {
            struct passage worse = *best;

            *best = next;
            next = worse;
        }
    }
    pl_buf_deinit(&next.marks);
    return rc;
}

/* ---- the text around it ----------------------------------------------------------------------------- */

/* These move by up to `*budget` characters, and subtract those from it. */
static uint32_t move_back(struct pl_bytes text, uint32_t at, uint32_t *budget)
{
    while (at > 0 && *budget > 0)
        *budget -= !is_continuation(text.data[--at]);
    return at;
}

static uint32_t move_on(struct pl_bytes text, uint32_t at, uint32_t *budget)
{
    while (at < text.len && (*budget > 0 || is_continuation(text.data[at])))
        *budget -= !is_continuation(text.data[at++]);
    return at;
}

static bool is_space(char byte)
{
    return (uint8_t)byte <= ' ';
}

/* The nearest start of a word from `cut` to `limit`. Scripts without spaces have none, and keep the cut. */
static uint32_t start_between_words(struct pl_bytes text, uint32_t cut, uint32_t limit)
{
    for (uint32_t at = cut; cut > 0 && at <= limit && at <= cut + CUT_BYTES_MAX; at++)
        if (at == limit || (is_space(text.data[at - 1]) && !is_space(text.data[at])))
            return at;
    return cut;
}

static uint32_t end_between_words(struct pl_bytes text, uint32_t cut, uint32_t limit)
{
    for (uint32_t at = cut; cut < text.len && at >= limit && at > 0 && at + CUT_BYTES_MAX >= cut; at--)
        if (at == limit || (is_space(text.data[at]) && !is_space(text.data[at - 1])))
            return at;
    return cut;
}

/* Put the marks in the middle. What one side cannot use goes to the other. */
static void widen(struct passage *passage)
{
    struct pl_bytes text = passage->text;
    uint32_t used = count_characters(text, passage->start, passage->end);
    uint32_t before = used < PL_SNIPPET_CHARACTERS ? (PL_SNIPPET_CHARACTERS - used) / 2 : 0;
    uint32_t rest = PL_SNIPPET_CHARACTERS - before;
    uint32_t start = move_back(text, passage->start, &before), end;

    rest += before;
    end = move_on(text, passage->start, &rest);
    start = move_back(text, start, &rest);
    passage->start = start_between_words(text, start, passage->start);
    passage->end = end_between_words(text, end, passage->end);
}

/* ---- parts ------------------------------------------------------------------------------------------ */

/* The texts of the parts lie one after another, so a part grows by its length alone. */
struct writer {
    struct pl_snippet_part *parts;
    uint32_t count;
    char *next;
};

static void write_part(struct writer *writer, struct pl_bytes text, bool is_match)
{
    if (text.len == 0)
        return;
    if (writer->count == 0 || writer->parts[writer->count - 1].is_match != is_match)
        writer->parts[writer->count++] = (struct pl_snippet_part){ pl_bytes(writer->next, 0), is_match };
    writer->parts[writer->count - 1].text.len += text.len;
    memcpy(writer->next, text.data, text.len);
    writer->next += text.len;
}

static int write_parts(const struct passage *passage, struct pl_arena *arena, struct pl_snippet *out)
{
    size_t count, parts_max;
    const struct mark *marks = marks_of(passage, &count);
    const char *text = passage->text.data;
    uint32_t at = passage->start;
    struct writer writer = { 0 };

    parts_max = 2 * (count < PL_SNIPPET_CHARACTERS ? count : PL_SNIPPET_CHARACTERS) + 1;
    writer.parts = pl_arena_zalloc(arena, parts_max, sizeof *writer.parts);
    writer.next = pl_arena_alloc(arena, passage->end - at + 2 * strlen(ELLIPSIS));
    if (writer.parts == NULL || writer.next == NULL)
        return PL_ENOMEM;
    write_part(&writer, pl_str(at > 0 ? ELLIPSIS : ""), false);
    for (size_t i = 0; i < count && marks[i].start < passage->end; i++) {
        uint32_t start = marks[i].start > at ? marks[i].start : at;
        uint32_t end = marks[i].end < passage->end ? marks[i].end : passage->end;

        if (end <= at)
            continue;
        write_part(&writer, pl_bytes(text + at, start - at), false);
        write_part(&writer, pl_bytes(text + start, end - start), true);
        at = end;
    }
    write_part(&writer, pl_bytes(text + at, passage->end - at), false);
    write_part(&writer, pl_str(passage->end < passage->text.len ? ELLIPSIS : ""), false);
    *out = (struct pl_snippet){ writer.parts, writer.count };
    return 0;
}

int pl_text_snippet(const struct pl_text_query *query, struct pl_item item, struct pl_bytes name,
                    struct pl_arena *arena, struct pl_snippet *out)
{
    struct passage best = { .text = pl_str("") };
    int rc = find_best(query, pl_text_strings_of(item, name), arena, &best);

    if (rc == 0) {
        widen(&best);
        rc = write_parts(&best, arena, out);
    }
    pl_buf_deinit(&best.marks);
    return rc;
}
