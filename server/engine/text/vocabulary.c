/* SPDX-License-Identifier: MIT */
#include "engine/text/vocabulary.h"

#include "model/text/stem.h"

enum { RUN_TERMS_MAX = 128 };

/* With the first bytes of its plain form, so that most comparisons need not fetch the term. */
struct sorted_term {
    uint64_t head;
    uint32_t term;
} __attribute__((packed, aligned(4)));

/* Only the first run can be empty. */
struct pl_sorted_terms {
    struct sorted_term *terms;
    uint32_t count, capacity;
    struct sorted_term first; /* a copy, except in the first run */
};

struct position {
    uint32_t run, at;
};

void pl_vocabulary_init(struct pl_vocabulary *vocabulary)
{
    *vocabulary = (struct pl_vocabulary){ .spellings.value_size = sizeof(struct pl_term),
                                          .stems.value_size = sizeof(uint32_t) };
}

void pl_vocabulary_deinit(struct pl_vocabulary *vocabulary, struct pl_text_memory *memory)
{
    for (uint32_t i = 0; i < vocabulary->spellings.count; i++)
        pl_postings_deinit(&pl_vocabulary_term(vocabulary, i)->postings, memory);
    for (uint32_t i = 0; i < vocabulary->run_count; i++)
        pl_text_memory_free(memory, vocabulary->runs[i].terms,
                            vocabulary->runs[i].capacity * sizeof(struct sorted_term));
    pl_text_memory_free(memory, vocabulary->runs, vocabulary->run_capacity * sizeof *vocabulary->runs);
    pl_name_set_deinit(&vocabulary->spellings, memory);
    pl_name_set_deinit(&vocabulary->stems, memory);
    pl_name_set_deinit(&vocabulary->plain_forms, memory);
}

uint64_t pl_vocabulary_bytes(const struct pl_vocabulary *vocabulary)
{
    return pl_name_set_bytes(&vocabulary->spellings) + pl_name_set_bytes(&vocabulary->stems) +
           pl_name_set_bytes(&vocabulary->plain_forms) +
           (uint64_t)vocabulary->run_count * RUN_TERMS_MAX * sizeof(struct sorted_term);
}

/* ---- the order of plain forms ----------------------------------------------------------------------- */

static struct pl_bytes without_suffix(struct pl_bytes spelling)
{
    pl_word_cut_suffix(&spelling);
    return spelling;
}

static struct pl_bytes plain_of(const struct pl_vocabulary *vocabulary, uint32_t term)
{
    uint32_t plain = pl_vocabulary_term(vocabulary, term)->plain;

    return plain == PL_NO_NAME ? without_suffix(pl_name_set_at(&vocabulary->spellings, term))
                               : pl_name_set_at(&vocabulary->plain_forms, plain);
}

static uint64_t head_of(struct pl_bytes plain)
{
    char head[sizeof(uint64_t)] = { 0 };

    memcpy(head, plain.data, plain.len < sizeof head ? plain.len : sizeof head);
    return pl_get_be64(head);
}

static bool is_before(const struct pl_vocabulary *vocabulary, struct sorted_term sorted, uint64_t head,
                      struct pl_bytes plain)
{
    if (sorted.head != head)
        return sorted.head < head;
    return pl_bytes_compare(plain_of(vocabulary, sorted.term), plain) < 0;
}

/* The position after all terms that are before `plain`. It may be the end of a run. There must be a run. */
static struct position seek(const struct pl_vocabulary *vocabulary, struct pl_bytes plain)
{
    uint64_t head = head_of(plain);
    struct position position = { 0 };
    const struct pl_sorted_terms *run;

    for (uint32_t end = vocabulary->run_count; end - position.run > 1;) {
        uint32_t middle = (position.run + end) / 2;

        if (is_before(vocabulary, vocabulary->runs[middle].first, head, plain))
            position.run = middle;
        else
            end = middle;
    }
    run = &vocabulary->runs[position.run];
    for (uint32_t end = run->count; position.at < end;) {
        uint32_t middle = (position.at + end) / 2;

        if (is_before(vocabulary, run->terms[middle], head, plain))
            position.at = middle + 1;
        else
            end = middle;
    }
    return position;
}

/* Insert a run at `at`, with the last `count` terms of the run before it. */
static int add_run(struct pl_vocabulary *vocabulary, struct pl_text_memory *memory, uint32_t at,
                   uint32_t count)
{
    struct pl_sorted_terms added = { .count = count }, *runs;
    int rc = pl_text_memory_reserve(memory, &vocabulary->runs, &vocabulary->run_capacity,
                                    vocabulary->run_count + 1, sizeof added);

    if (rc == 0)
        rc = pl_text_memory_reserve(memory, &added.terms, &added.capacity, count + 1, sizeof *added.terms);
    if (rc != 0)
        return rc;
    runs = vocabulary->runs;
    if (count > 0) {
        runs[at - 1].count -= count;
        memcpy(added.terms, runs[at - 1].terms + runs[at - 1].count, count * sizeof *added.terms);
        added.first = added.terms[0];
    }
    memmove(runs + at + 1, runs + at, (vocabulary->run_count++ - at) * sizeof *runs);
    runs[at] = added;
    return 0;
}

/* Find where a new term belongs, and make sure that its run has room. */
static int reserve_position(struct pl_vocabulary *vocabulary, struct pl_text_memory *memory,
                            struct pl_bytes plain, struct position *out)
{
    int rc = vocabulary->run_count == 0 ? add_run(vocabulary, memory, 0, 0) : 0;
    struct pl_sorted_terms *run;

    if (rc != 0)
        return rc;
    *out = seek(vocabulary, plain);
    if (vocabulary->runs[out->run].count == RUN_TERMS_MAX) {
        rc = add_run(vocabulary, memory, out->run + 1, RUN_TERMS_MAX / 2);
        if (rc != 0)
            return rc;
        *out = seek(vocabulary, plain);
    }
    run = &vocabulary->runs[out->run];
    return pl_text_memory_reserve(memory, &run->terms, &run->capacity, run->count + 1, sizeof *run->terms);
}

/* ---- adding ----------------------------------------------------------------------------------------- */

static uint32_t *latest_of_stem(const struct pl_vocabulary *vocabulary, uint32_t stem)
{
    return (uint32_t *)vocabulary->stems.values + stem;
}

static int add_stem(struct pl_vocabulary *vocabulary, struct pl_text_memory *memory, struct pl_bytes spelling,
                    uint8_t language, uint32_t *number)
{
    const uint32_t no_term = PL_NO_NAME;
    struct pl_word_form stem;
    int rc = pl_word_stem(spelling, language, &stem);

    if (rc != 0)
        return rc;
    return pl_name_set_find_or_add(&vocabulary->stems, memory, pl_word_form_view(&stem), &no_term, number);
}

/* The spelling is added last, so a failure leaves at most an unused stem or plain form. */
static int add_term(struct pl_vocabulary *vocabulary, struct pl_text_memory *memory, struct pl_bytes spelling,
                    uint8_t language, uint32_t *number)
{
    struct pl_term term = { .plain = PL_NO_NAME, .next_of_stem = PL_NO_NAME };
    uint32_t stem = PL_NO_NAME;
    struct pl_word_form plain;
    struct position position;
    struct pl_sorted_terms *run;
    int rc;

    pl_word_plain(spelling, &plain);
    term.hash = pl_phrase_hash_word(pl_word_form_view(&plain));
    rc = reserve_position(vocabulary, memory, pl_word_form_view(&plain), &position);
    if (rc == 0 && !pl_bytes_equal(pl_word_form_view(&plain), without_suffix(spelling)))
        rc = pl_name_set_find_or_add(&vocabulary->plain_forms, memory, pl_word_form_view(&plain), NULL,
                                     &term.plain);
    if (rc == 0 && language != PL_LANGUAGE_NONE)
        rc = add_stem(vocabulary, memory, spelling, language, &stem);
    if (rc == 0)
        rc = pl_name_set_add(&vocabulary->spellings, memory, spelling, &term, number);
    if (rc != 0)
        return rc;
    if (stem != PL_NO_NAME) {
        pl_vocabulary_term(vocabulary, *number)->next_of_stem = *latest_of_stem(vocabulary, stem);
        *latest_of_stem(vocabulary, stem) = *number;
    }
    run = &vocabulary->runs[position.run];
    memmove(run->terms + position.at + 1, run->terms + position.at,
            (run->count++ - position.at) * sizeof *run->terms);
    run->terms[position.at] = (struct sorted_term){ head_of(pl_word_form_view(&plain)), *number };
    return 0;
}

int pl_vocabulary_add(struct pl_vocabulary *vocabulary, struct pl_text_memory *memory,
                      struct pl_bytes spelling, uint8_t language, uint32_t *number)
{
    uint32_t found = pl_name_set_find(&vocabulary->spellings, spelling);

    if (found == PL_NO_NAME)
        return add_term(vocabulary, memory, spelling, language, number);
    *number = found;
    return 0;
}

/* ---- matching --------------------------------------------------------------------------------------- */

static void add_match(const struct pl_vocabulary *vocabulary, const struct pl_query_pattern *pattern,
                      uint32_t term, bool has_stem, struct pl_buf *out)
{
    struct pl_term_match match = { term, pl_query_pattern_match(pattern,
                                                                pl_name_set_at(&vocabulary->spellings, term),
                                                                plain_of(vocabulary, term), has_stem) };

    if (match.occurrence.halves != 0)
        pl_buf_append(out, &match, sizeof match);
}

/* Is the term among the matches from `low` to `high`, whose numbers fall? */
static bool is_among(const struct pl_buf *matches, size_t low, size_t high, uint32_t term)
{
    const struct pl_term_match *list = (const void *)matches->data;

    while (low < high) {
        size_t middle = (low + high) / 2;

        if (list[middle].term == term)
            return true;
        if (list[middle].term > term)
            low = middle + 1;
        else
            high = middle;
    }
    return false;
}

bool pl_vocabulary_match(const struct pl_vocabulary *vocabulary, const struct pl_query_pattern *pattern,
                         size_t count_max, struct pl_buf *out)
{
    size_t stem_start = out->len / sizeof(struct pl_term_match), stem_end, count = 0;
    uint32_t stem = pattern->stem.len == 0 ? PL_NO_NAME : pl_name_set_find(&vocabulary->stems, pattern->stem);
    uint32_t term = stem == PL_NO_NAME ? PL_NO_NAME : *latest_of_stem(vocabulary, stem);

    if (vocabulary->run_count == 0)
        return true;
    /* The terms of a stem are linked by falling number. */
    for (; term != PL_NO_NAME; term = pl_vocabulary_term(vocabulary, term)->next_of_stem) {
        if (++count > count_max)
            return false;
        add_match(vocabulary, pattern, term, true, out);
    }
    stem_end = out->len / sizeof(struct pl_term_match);
    for (struct position p = seek(vocabulary, pattern->plain); p.run < vocabulary->run_count;
         p.run++, p.at = 0) {
        for (const struct pl_sorted_terms *run = &vocabulary->runs[p.run]; p.at < run->count; p.at++) {
            struct pl_bytes plain = plain_of(vocabulary, term = run->terms[p.at].term);

            if (!(pattern->is_prefix || plain.len == pattern->plain.len) ||
                !pl_bytes_has_prefix(plain, pattern->plain))
                return true;
            if (++count > count_max)
                return false;
            if (!is_among(out, stem_start, stem_end, term))
                add_match(vocabulary, pattern, term, false, out);
        }
    }
    return true;
}
