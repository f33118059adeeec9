/* SPDX-License-Identifier: MIT */
#include "model/text/snippet.h"

#include "model/text/stem.h"

#include <stdlib.h>
#include <utf8proc.h>

#define ELLIPSIS "…"

/* How far a cut moves to fall between two words. */
enum { CUT_BYTES_MAX = 40 };

/* A longer phrase does not fit into a snippet in any script, so its characters are not counted further. */
enum { TOO_LONG_BYTES = 4 * (PL_SNIPPET_CHARACTERS + 1) };

/* More than all the words that fit into a snippet. */
enum { WORTH_OF_PHRASE = 1 << 16 };

/* Where a string has a word or a phrase of the query. */
struct mark {
    uint32_t start, end;                     /* in bytes */
    uint32_t start_character, end_character; /* the same in characters */
    uint32_t found; /* the word's position, or the number of words plus the phrase's state */
};

/* A string with its marks, and the bytes from the first to the last mark that a snippet of it must show. */
struct passage {
    struct pl_bytes text;
    struct pl_buf marks; /* by their starts */
    uint32_t start, end;
    uint32_t worth; /* of the distinct words and phrases */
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
    if (first->end != second->end)
        return first->end < second->end ? -1 : 1;
    return (first->found > second->found) - (first->found < second->found);
}

static void add_mark(struct passage *passage, uint32_t start, uint32_t end, uint32_t found)
{
    pl_buf_append(&passage->marks, &(struct mark){ .start = start, .end = end, .found = found },
                  sizeof(struct mark));
}

/* If a word of the query has matched the first part, its joined form would mark too much. */
static bool has_marked_first_part(const struct passage *passage, const struct pl_word *word, uint32_t found)
{
    size_t count;
    const struct mark *marks = marks_of(passage, &count);

    for (; word->kind == PL_WORD_JOINED && count > 0 && marks[count - 1].start >= word->start; count--)
        if (marks[count - 1].start == word->start && marks[count - 1].found == found)
            return true;
    return false;
}

static int mark_words(const struct pl_text_query *query, struct passage *passage)
{
    struct pl_word_match match;
    struct pl_words words;
    struct pl_word word;

    pl_words_init_with_i(&words, passage->text, pl_language_small_i(query->fields->language));
    while (pl_words_take(&words, &word)) {
        int count = pl_text_query_match(query, &word, 1, &match);

        if (count < 0)
            return count;
        if (count > 0 && !has_marked_first_part(passage, &word, match.word))
            add_mark(passage, word.start, word.end, match.word);
    }
    return 0;
}

static int mark_phrases(const struct pl_text_query *query, struct passage *passage)
{
    const struct pl_phrase_state *states = query->phrases.states;
    struct pl_buf starts = { 0 }; /* of the words so far */
    struct pl_word_form form;
    struct pl_words words;
    struct pl_word word;
    uint32_t state = 0, found;
    int rc;

    for (pl_words_init(&words, passage->text); pl_words_take(&words, &word);) {
        if (pl_word_is_repetition(&word))
            continue;
        pl_buf_append(&starts, &word.start, sizeof word.start);
        state = pl_phrases_advance(&query->phrases, state, pl_word_plain_view(&word, &form));
        found = states[state].complete;
        if (found != 0 && !starts.failed)
            add_mark(passage,
                     pl_get_le32(starts.data + starts.len - states[found].word_count * sizeof word.start),
                     word.end, query->word_count + found);
    }
    rc = pl_buf_status(&starts);
    pl_buf_deinit(&starts);
    return rc;
}

static int find_marks(const struct pl_text_query *query, struct passage *passage)
{
    uint32_t at = 0, characters = 0;
    struct mark *marks;
    size_t count;
    int rc;

    pl_buf_clear(&passage->marks);
    rc = mark_words(query, passage);
    if (rc == 0 && query->phrases.count > 0)
        rc = mark_phrases(query, passage);
    marks = marks_of(passage, &count);
    if (count > 0)
        qsort(marks, count, sizeof *marks, compare_marks);
    for (size_t i = 0; i < count; at = marks[i++].start) {
        uint32_t end =
            marks[i].end - marks[i].start < TOO_LONG_BYTES ? marks[i].end : marks[i].start + TOO_LONG_BYTES;

        marks[i].start_character = characters += count_characters(passage->text, at, marks[i].start);
        marks[i].end_character = characters + count_characters(passage->text, marks[i].start, end);
    }
    return rc != 0 ? rc : pl_buf_status(&passage->marks);
}

static uint32_t worth_of(const struct pl_text_query *query, const struct mark *mark)
{
    return mark->found < query->word_count ? 1 : WORTH_OF_PHRASE;
}

/* Slide a window over the marks. `occurrences` counts each word and phrase within it, and is all zero before and after. */
static void choose_marks(const struct pl_text_query *query, struct passage *passage, uint32_t *occurrences)
{
    size_t count, next = 0;
    const struct mark *marks = marks_of(passage, &count);
    uint32_t worth = 0;

    passage->start = passage->end = passage->worth = 0;
    for (size_t first = 0; first < count; first++) {
        uint32_t limit = marks[first].start_character + PL_SNIPPET_CHARACTERS;

        for (; next < count && (next == first || marks[next].end_character <= limit); next++)
            worth += occurrences[marks[next].found]++ == 0 ? worth_of(query, &marks[next]) : 0;
        if (worth > passage->worth) {
            passage->worth = worth;
            passage->start = passage->end = marks[first].start;
            for (size_t i = first; i < next; i++)
                passage->end = marks[i].end > passage->end ? marks[i].end : passage->end;
        }
        worth -= --occurrences[marks[first].found] == 0 ? worth_of(query, &marks[first]) : 0;
    }
}

static int find_best(const struct pl_text_query *query, struct pl_text_strings strings,
                     struct pl_arena *arena, struct passage *best)
{
    uint32_t *occurrences =
        pl_arena_zalloc(arena, query->word_count + query->phrases.state_count + 1, sizeof *occurrences);
    struct passage next = { 0 };
    int rc = occurrences == NULL ? PL_ENOMEM : 0;

    while (rc == 0 && pl_text_strings_take(&strings, &next.text)) {
        rc = find_marks(query, &next);
        choose_marks(query, &next, occurrences);
        if (best->text.len == 0 || next.worth > best->worth) {
            struct passage worse = *best;

            *best = next;
            next = worse;
        }
    }
    pl_buf_deinit(&next.marks);
    return rc;
}

/* ---- grapheme clusters ------------------------------------------------------------------------------ */

/* A walk over what a reader sees as single characters, such as a letter with its marks, or a flag. */
struct clusters {
    struct pl_bytes text;
    uint32_t start, end; /* of the current one */
    int32_t state;
};

static bool take_cluster(struct clusters *clusters)
{
    int32_t last, c;
    size_t len;

    clusters->start = clusters->end;
    clusters->end += (uint32_t)pl_unicode_decode(clusters->text, clusters->end, &last);
    for (; (len = pl_unicode_decode(clusters->text, clusters->end, &c)) > 0 &&
           !utf8proc_grapheme_break_stateful(last, c, &clusters->state);
         last = c)
        clusters->end += (uint32_t)len;
    return clusters->end > clusters->start;
}

/* The next cluster is the first from `at` on. Whether a flag ends there depends on all before it, back to two ASCII characters. */
static struct clusters clusters_from(struct pl_bytes text, uint32_t at)
{
    struct clusters clusters = { .text = text, .end = at };

    while (clusters.end > 0 && (clusters.end == text.len || text.data[clusters.end] == '\n' ||
                                (uint8_t)(text.data[clusters.end - 1] | text.data[clusters.end]) >= 0x80))
        clusters.end--;
    while (clusters.end < at)
        take_cluster(&clusters);
    return clusters;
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

/* Is a word marked between `start` and `end`? `*next` is the first mark that can be, and moves on. */
static bool is_marked(const struct pl_text_query *query, const struct passage *passage, size_t *next,
                      uint32_t start, uint32_t end)
{
    size_t count;
    const struct mark *marks = marks_of(passage, &count);

    while (*next < count && (marks[*next].end <= start || marks[*next].found >= query->word_count))
        ++*next;
    return *next < count && marks[*next].start < end;
}

static int write_parts(const struct pl_text_query *query, const struct passage *passage,
                       struct pl_arena *arena, struct pl_snippet *out)
{
    struct clusters clusters = clusters_from(passage->text, passage->start);
    uint32_t at = clusters.end;
    struct writer writer = { 0 };
    size_t next_mark = 0;

    writer.parts = pl_arena_zalloc(arena, PL_SNIPPET_CHARACTERS + 2, sizeof *writer.parts);
    writer.next = pl_arena_alloc(arena, passage->end - passage->start + 2 * strlen(ELLIPSIS));
    if (writer.parts == NULL || writer.next == NULL)
        return PL_ENOMEM;
    write_part(&writer, pl_str(at > 0 ? ELLIPSIS : ""), false);
    for (; take_cluster(&clusters) && clusters.end <= passage->end; at = clusters.end)
        write_part(&writer, pl_bytes(passage->text.data + at, clusters.end - at),
                   is_marked(query, passage, &next_mark, at, clusters.end));
    write_part(&writer, pl_str(at < passage->text.len ? ELLIPSIS : ""), false);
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
        rc = write_parts(query, &best, arena, out);
    }
    pl_buf_deinit(&best.marks);
    return rc;
}
