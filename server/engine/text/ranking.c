/* SPDX-License-Identifier: MIT */
#include "engine/text/ranking.h"

#include "base/prefetch.h"
#include "engine/text/inverted_internal.h"
#include "engine/text/neighbors.h"

#include <stdlib.h>

/*
 * A run first chooses the classes that count, and finds the terms of each word. It then walks the postings of one word after another. A walk counts the word's n,
 * and adds up its frequencies in the candidates, which are scored when the word is done.
 *
 * The required words come first, the rarest at the front. After the first of them no item can become a candidate, so the walk of a
 * common word only counts, and skips from one candidate to the next.
 */
enum phase { CHOOSING_CLASSES, PLANNING, WALKING, DONE };

/* The work of other things than a posting. */
enum { STEPS_OF_CLASS = 50, STEPS_OF_TERM = 20 };

#define NO_CANDIDATE UINT32_MAX

/* The numbers in one allocation of positions. A block of several MB would come from the kernel, with a page fault for most candidates. */
enum { SEGMENT_NUMBERS = 1 << 18 };

/* A word can match most of all terms. If it matches more than these, the run pauses before it finds the rest. */
enum { NARROW_TERMS_MAX = 10000 };

struct candidate {
    int64_t units;
    uint32_t number;
    uint16_t word_count; /* that it has */
    uint16_t run_bits;   /* of those */
    union {
        struct {
            struct pl_frequency frequency; /* of the current word */
            uint32_t next_found;           /* another candidate with the current word, or NO_CANDIDATE */
        };
        double score; /* after the walk: the most that it can get */
    };
};

/* A word of the query, and its part of the ranking's `terms`, which ends with its longest list. */
struct word_walk {
    uint32_t word;
    uint32_t first_term, end_term;
    uint64_t order;
};

struct pl_ranking {
    const struct pl_inverted *index;
    struct pl_ranking_request request;
    uint64_t generation;
    enum phase phase;
    size_t fixed_bytes;

    /* Which items count. Numbers that were given out after the beginning do not. */
    uint32_t number_count, bitmap_words;
    uint64_t *live;
    const struct pl_text_grouping *grouping; /* may be NULL */
    const struct pl_text_classes *classes;   /* its groups, or else the classes of the index */
    uint8_t *accepted;                       /* for each of those. NULL: all */
    uint32_t next_class, classes_left_out;

    struct pl_text_statistics counted;
    struct pl_buf terms; /* struct pl_term_match */
    struct word_walk *walks;
    uint32_t words_planned, words_done, next_term;
    bool has_wide_word;     /* see NARROW_TERMS_MAX */
    uint64_t posting_count; /* of all terms */
    uint64_t *uncounted;    /* the live items in which the current word has not been found */

    bool is_closed; /* no item can become a candidate any more */
    uint64_t *is_candidate;
    uint32_t **
        positions; /* segments: the place in `candidates` of each number that is one. The others are not initialized */
    struct pl_buf candidates; /* struct candidate. At the end they are a heap, with the best at the front */
    uint32_t first_found;
    int64_t bonus;
};

static const struct pl_text_contents *contents_of(const struct pl_ranking *ranking)
{
    return &ranking->index->contents;
}

static struct candidate *candidates_of(const struct pl_ranking *ranking)
{
    return (void *)ranking->candidates.data;
}

static uint32_t candidate_count(const struct pl_ranking *ranking)
{
    return (uint32_t)(ranking->candidates.len / sizeof(struct candidate));
}

static struct pl_term_match *terms_of(const struct pl_ranking *ranking)
{
    return (void *)ranking->terms.data;
}

static const struct pl_postings *postings_of(const struct pl_ranking *ranking, struct pl_term_match match)
{
    return &pl_vocabulary_term(&contents_of(ranking)->vocabulary, match.term)->postings;
}

static uint32_t *position_of(const struct pl_ranking *ranking, uint32_t number)
{
    return &ranking->positions[number / SEGMENT_NUMBERS][number % SEGMENT_NUMBERS];
}

static uint32_t segment_count(uint32_t number_count)
{
    return (number_count + SEGMENT_NUMBERS - 1) / SEGMENT_NUMBERS;
}

static int allocate_positions(struct pl_ranking *ranking)
{
    int rc = 0;

    for (uint32_t i = 0; i < segment_count(ranking->number_count); i++) {
        uint32_t left = ranking->number_count - i * SEGMENT_NUMBERS;

        ranking->positions[i] = malloc((left < SEGMENT_NUMBERS ? left : SEGMENT_NUMBERS) * sizeof(uint32_t));
        if (ranking->positions[i] == NULL)
            rc = PL_ENOMEM;
    }
    return rc;
}

/* The arrays of a fixed size follow the ranking in its allocation. */
static void *carve(char **next, size_t size)
{
    void *part = *next;

    *next += size;
    return part;
}

/* A group has the items of other partitions only during a move. */
static bool covers_all_items(const struct pl_ranking_request *request,
                             const struct pl_text_contents *contents)
{
    for (uint32_t i = 0; i < contents->partition_count; i++)
        if (contents->partitions[i].live_count > 0 &&
            !request->covers(request->context, contents->partitions[i].partition))
            return false;
    return true;
}

int pl_ranking_new(const struct pl_inverted *index, const struct pl_ranking_request *request,
                   struct pl_ranking **out)
{
    const struct pl_text_contents *contents = &index->contents;
    const struct pl_text_grouping *grouping =
        pl_text_classes_grouping(&contents->classes, request->tested_filters);
    const struct pl_text_classes *classes = grouping != NULL ? &grouping->groups : &contents->classes;
    uint32_t count = contents->keys.count;
    size_t words = request->query->word_count, bitmap_size = (count + 63) / 64 * sizeof(uint64_t);
    size_t size = sizeof(struct pl_ranking) + words * (sizeof(uint64_t) + sizeof(struct word_walk)) +
                  3 * bitmap_size + segment_count(count) * sizeof(uint32_t *) + classes->names.count;
    struct pl_ranking *ranking;
    char *next;

    if (index->compaction != NULL)
        return PL_ECONFLICT;
    ranking = malloc(size);
    if (ranking == NULL)
        return PL_ENOMEM;
    *ranking = (struct pl_ranking){
        .index = index,
        .request = *request,
        .generation = index->generation,
        .fixed_bytes = size + count * sizeof(uint32_t),
        .number_count = count,
        .bitmap_words = (count + 63) / 64,
        .grouping = grouping,
        .classes = classes,
        .next_class = pl_text_classes_latest(classes, request->tenant),
        .classes_left_out = classes->names.count,
        .is_closed = request->only_counts,
        .first_found = NO_CANDIDATE,
    };
    if (request->covers != NULL && covers_all_items(request, contents))
        ranking->request.covers = NULL;
    next = (char *)(ranking + 1);
    ranking->counted.matches = memset(carve(&next, words * sizeof(uint64_t)), 0, words * sizeof(uint64_t));
    ranking->walks = carve(&next, words * sizeof(struct word_walk));
    ranking->live = carve(&next, bitmap_size);
    ranking->uncounted = carve(&next, bitmap_size);
    ranking->is_candidate = memset(carve(&next, bitmap_size), 0, bitmap_size);
    ranking->positions = carve(&next, segment_count(count) * sizeof(uint32_t *));
    ranking->accepted = memset(next, 0, classes->names.count);
    if (count > 0)
        memcpy(ranking->live, contents->live, bitmap_size);
    if (allocate_positions(ranking) != 0) {
        pl_ranking_free(ranking);
        return PL_ENOMEM;
    }
    *out = ranking;
    return 0;
}

void pl_ranking_free(struct pl_ranking *ranking)
{
    if (ranking == NULL)
        return;
    for (uint32_t i = 0; i < segment_count(ranking->number_count); i++)
        free(ranking->positions[i]);
    pl_buf_deinit(&ranking->terms);
    pl_buf_deinit(&ranking->candidates);
    free(ranking);
}

size_t pl_ranking_bytes(const struct pl_ranking *ranking)
{
    return ranking->fixed_bytes + ranking->terms.capacity + ranking->candidates.capacity;
}

uint64_t pl_ranking_undivided_steps(const struct pl_ranking *ranking)
{
    if (ranking->phase == CHOOSING_CLASSES && ranking->request.covers != NULL)
        return ranking->number_count;
    return ranking->phase == PLANNING && ranking->has_wide_word ? UINT64_MAX : ranking->posting_count;
}

const struct pl_text_statistics *pl_ranking_statistics(const struct pl_ranking *ranking)
{
    return ranking->request.statistics != NULL ? ranking->request.statistics : &ranking->counted;
}

/* ---- the items that count --------------------------------------------------------------------------- */

static inline bool is_accepted(const struct pl_ranking *ranking, uint32_t number)
{
    uint32_t class = pl_text_entry_at(contents_of(ranking), number)->class;

    return ranking->accepted[ranking->grouping == NULL ? class : ranking->grouping->group_of[class]];
}

static void choose_class(struct pl_ranking *ranking)
{
    const struct pl_ranking_request *request = &ranking->request;
    uint32_t number = ranking->next_class;
    const struct pl_text_class *class = pl_text_class_at(ranking->classes, number);

    ranking->next_class = class->next_of_tenant;
    if (request->accepts != NULL &&
        !request->accepts(request->context, pl_text_class_filters(ranking->classes, number)))
        return;
    ranking->accepted[number] = true;
    ranking->classes_left_out--;
    ranking->counted.item_count += class->item_count;
    ranking->counted.total_length += class->total_length;
}

/* Classes do not know partitions, so the items are counted again. */
static void choose_partitions(struct pl_ranking *ranking)
{
    int32_t partition = -1;
    bool is_covered = false;

    ranking->counted.item_count = ranking->counted.total_length = 0;
    for (uint32_t number = 0; number < ranking->number_count; number++) {
        const struct pl_text_entry *entry = pl_text_entry_at(contents_of(ranking), number);

        if (entry->partition != partition)
            is_covered = ranking->request.covers(ranking->request.context, entry->partition);
        partition = entry->partition;
        if (!is_covered || !is_accepted(ranking, number))
            pl_bit_clear(ranking->live, number);
        if (pl_bit_test(ranking->live, number)) {
            ranking->counted.item_count++;
            ranking->counted.total_length += entry->length;
        }
    }
    ranking->classes_left_out = 0; /* their items are no longer live */
}

/* ---- the order of the words ------------------------------------------------------------------------- */

static void begin_planning(struct pl_ranking *ranking)
{
    if (ranking->request.covers != NULL)
        choose_partitions(ranking);
    if (ranking->classes_left_out == 0)
        ranking->accepted = NULL;
    ranking->phase = PLANNING;
}

static bool find_terms(struct pl_ranking *ranking, const struct pl_query_word *word)
{
    size_t len = ranking->terms.len;

    for (const struct pl_query_pattern *pattern = word->patterns; pattern != NULL; pattern = pattern->next) {
        if (!pl_vocabulary_match(&contents_of(ranking)->vocabulary, pattern,
                                 ranking->has_wide_word ? SIZE_MAX : NARROW_TERMS_MAX, &ranking->terms)) {
            ranking->terms.len = len;
            ranking->has_wide_word = true;
            return false;
        }
    }
    return true;
}

/* Returns the work that it has done. */
static uint64_t plan_word(struct pl_ranking *ranking)
{
    const struct pl_query_word *query_word = &ranking->request.query->words[ranking->words_planned];
    struct word_walk *walk = &ranking->walks[ranking->words_planned];
    struct pl_term_match *terms;

    *walk = (struct word_walk){ .word = ranking->words_planned,
                                .first_term = (uint32_t)(ranking->terms.len / sizeof *terms),
                                .order = query_word->is_required ? 0 : UINT64_MAX / 2 };
    if (!find_terms(ranking, query_word))
        return (uint64_t)NARROW_TERMS_MAX * STEPS_OF_TERM;
    ranking->words_planned++;
    terms = terms_of(ranking);
    walk->end_term = (uint32_t)(ranking->terms.len / sizeof *terms);
    for (uint32_t i = walk->first_term; i < walk->end_term; i++) {
        struct pl_term_match term = terms[i];

        walk->order += postings_of(ranking, term)->unit_count;
        ranking->posting_count += postings_of(ranking, term)->unit_count;
        if (i > walk->first_term &&
            postings_of(ranking, terms[i - 1])->unit_count > postings_of(ranking, term)->unit_count) {
            terms[i] = terms[i - 1];
            terms[i - 1] = term;
        }
    }
    return (walk->end_term - walk->first_term + UINT64_C(1)) * STEPS_OF_TERM;
}

static int compare_walks(const void *a, const void *b)
{
    const struct word_walk *first = a, *second = b;

    return (first->order > second->order) - (first->order < second->order);
}

static void begin_word(struct pl_ranking *ranking)
{
    if (ranking->words_done == ranking->request.query->word_count)
        return;
    ranking->next_term = ranking->walks[ranking->words_done].first_term;
    memcpy(ranking->uncounted, ranking->live, ranking->bitmap_words * sizeof *ranking->live);
}

static void begin_walking(struct pl_ranking *ranking)
{
    qsort(ranking->walks, ranking->words_planned, sizeof *ranking->walks, compare_walks);
    ranking->phase = WALKING;
    begin_word(ranking);
}

/* ---- walking ---------------------------------------------------------------------------------------- */

static inline void add_occurrences(struct pl_ranking *ranking, uint32_t number,
                                   struct pl_occurrence occurrence, uint32_t count)
{
    uint32_t position = *position_of(ranking, number);
    struct candidate *candidate = &candidates_of(ranking)[position];

    if (candidate->frequency.halves == 0) {
        candidate->next_found = ranking->first_found;
        ranking->first_found = position;
    }
    pl_frequency_add(&candidate->frequency, occurrence, count);
}

static inline void add_candidate(struct pl_ranking *ranking, uint32_t number, struct pl_occurrence occurrence,
                                 uint32_t count)
{
    struct candidate *candidate = (void *)pl_buf_reserve(&ranking->candidates, sizeof *candidate);

    if (candidate == NULL)
        return;
    *candidate = (struct candidate){ .number = number,
                                     .frequency = { occurrence.halves * count, occurrence.likeness },
                                     .next_found = ranking->first_found };
    ranking->first_found = *position_of(ranking, number) = candidate_count(ranking);
    ranking->candidates.len += sizeof *candidate;
    pl_bit_set(ranking->is_candidate, number);
    pl_prefetch(&pl_text_entry_at(contents_of(ranking), number)->length, 1);
}

/* Returns true if the item counts, and this is the first time that the current word is found in it. */
static inline bool visit(struct pl_ranking *ranking, uint32_t number, struct pl_occurrence occurrence,
                         uint32_t count)
{
    bool is_first = pl_bit_test(ranking->uncounted, number) &&
                    (ranking->accepted == NULL || is_accepted(ranking, number));

    pl_bit_clear(ranking->uncounted, number);
    if (pl_bit_test(ranking->is_candidate, number))
        add_occurrences(ranking, number, occurrence, count);
    else if (is_first && !ranking->is_closed)
        add_candidate(ranking, number, occurrence, count);
    return is_first;
}

static uint32_t walk_all(struct pl_ranking *ranking, struct pl_term_match term)
{
    struct pl_postings_walk walk = pl_postings_walk(postings_of(ranking, term));
    uint32_t count = 0;

    while (pl_postings_take(&walk) && walk.number < ranking->number_count)
        count += visit(ranking, walk.number, term.occurrence, walk.frequency);
    return count;
}

/* The first number from `from` on whose posting does more than add 1 to n. */
static uint32_t next_stop(const struct pl_ranking *ranking, uint32_t from)
{
    uint64_t mask = UINT64_MAX << from % 64;

    for (uint32_t i = from / 64; i < ranking->bitmap_words; i++, mask = UINT64_MAX) {
        uint64_t stops = (~ranking->uncounted[i] | ranking->is_candidate[i]) & mask;

        if (stops != 0)
            return i * 64 + (uint32_t)__builtin_ctzll(stops);
    }
    return ranking->number_count;
}

/* Only for a word's last term, because it leaves the skipped items as uncounted. */
static uint32_t walk_skipping(struct pl_ranking *ranking, struct pl_term_match term)
{
    enum { SKIP_MIN = 32 }; /* numbers */
    struct pl_postings_walk walk = pl_postings_walk(postings_of(ranking, term));
    uint32_t count = 0;

    while (pl_postings_take(&walk) && walk.number < ranking->number_count) {
        uint32_t stop = next_stop(ranking, walk.number + 1);

        count += visit(ranking, walk.number, term.occurrence, walk.frequency);
        if (stop - walk.number >= SKIP_MIN)
            count += pl_postings_skip(&walk, stop);
    }
    return count;
}

static uint64_t walk_term(struct pl_ranking *ranking, const struct word_walk *walk)
{
    struct pl_term_match term = terms_of(ranking)[ranking->next_term++];
    bool can_skip = ranking->is_closed && ranking->accepted == NULL && ranking->next_term == walk->end_term;

    ranking->counted.matches[walk->word] += can_skip ? walk_skipping(ranking, term) : walk_all(ranking, term);
    return STEPS_OF_TERM + postings_of(ranking, term)->unit_count;
}

static void drop_candidates_without_word(struct pl_ranking *ranking)
{
    struct candidate *candidates = candidates_of(ranking);
    uint32_t count = candidate_count(ranking), kept = 0;

    for (uint32_t i = 0; i < count; i++) {
        if (candidates[i].word_count == ranking->words_done) {
            *position_of(ranking, candidates[i].number) = kept;
            candidates[kept++] = candidates[i];
        } else {
            pl_bit_clear(ranking->is_candidate, candidates[i].number);
        }
    }
    ranking->candidates.len = kept * sizeof *candidates;
}

static uint64_t end_word(struct pl_ranking *ranking, const struct word_walk *walk)
{
    const struct pl_text_statistics *statistics = pl_ranking_statistics(ranking);
    const struct pl_query_word *word = &ranking->request.query->words[walk->word];
    struct pl_word_scorer scorer = pl_word_scorer(statistics, statistics->matches[walk->word], word->repeats);
    uint64_t steps = STEPS_OF_TERM + ranking->bitmap_words / 8;

    for (; ranking->first_found != NO_CANDIDATE; steps++) {
        struct candidate *candidate = &candidates_of(ranking)[ranking->first_found];

        candidate->units += pl_word_units(scorer, candidate->frequency,
                                          pl_text_entry_at(contents_of(ranking), candidate->number)->length);
        candidate->word_count++;
        candidate->run_bits |= word->run_bit;
        candidate->frequency = (struct pl_frequency){ 0 };
        ranking->first_found = candidate->next_found;
    }
    ranking->bonus += (int64_t)scorer.units_max;
    ranking->words_done++;
    if (word->is_required && ranking->is_closed)
        drop_candidates_without_word(ranking);
    ranking->is_closed |= word->is_required;
    begin_word(ranking);
    return steps;
}

/* ---- the best first --------------------------------------------------------------------------------- */

static struct pl_bytes key_of(const struct pl_ranking *ranking, const struct candidate *candidate)
{
    return pl_name_set_at(&contents_of(ranking)->keys, candidate->number);
}

static inline bool is_better(const struct pl_ranking *ranking, const struct candidate *a,
                             const struct candidate *b)
{
    if (a->score != b->score)
        return a->score > b->score;
    return pl_bytes_compare(key_of(ranking, a), key_of(ranking, b)) < 0;
}

static void sift_down(struct pl_ranking *ranking, size_t at)
{
    struct candidate *heap = candidates_of(ranking), sinking = heap[at];
    size_t count = candidate_count(ranking);

    for (size_t child; (child = 2 * at + 1) < count; at = child) {
        child += child + 1 < count && is_better(ranking, &heap[child + 1], &heap[child]);
        if (!is_better(ranking, &heap[child], &sinking))
            break;
        heap[at] = heap[child];
    }
    heap[at] = sinking;
}

static bool may_follow_cursor(const struct pl_ranking *ranking, const struct candidate *candidate)
{
    const struct pl_ranking_request *request = &ranking->request;
    double least = pl_score_of_units(candidate->units);

    if (request->after_key.len == 0)
        return true;
    if (least != request->after_score)
        return least < request->after_score;
    return pl_bytes_compare(key_of(ranking, candidate), request->after_key) > 0;
}

static bool may_have(const struct pl_ranking *ranking, const struct candidate *candidate,
                     const struct pl_phrase *phrase)
{
    return pl_neighbors_may_have(pl_text_neighbors_at(contents_of(ranking), candidate->number), phrase);
}

static bool may_have_phrases(const struct pl_ranking *ranking, const struct candidate *candidate)
{
    const struct pl_text_query *query = ranking->request.query;

    for (uint32_t i = 0; i < query->required_count; i++)
        if (!may_have(ranking, candidate, &query->phrases.list[i]))
            return false;
    return true;
}

static void end_walking(struct pl_ranking *ranking)
{
    const struct pl_text_query *query = ranking->request.query;
    struct candidate *candidates = candidates_of(ranking);
    uint32_t count = candidate_count(ranking), kept = 0;
    int64_t run_units[PL_QUERY_RUNS_MAX];

    for (uint32_t i = 0; i < query->run_count; i++)
        run_units[i] = pl_run_units(query, pl_ranking_statistics(ranking), &query->runs[i]);
    for (uint32_t i = 0; i < count; i++) {
        struct candidate candidate = candidates[i];
        int64_t most = candidate.units += candidate.word_count == query->word_count ? ranking->bonus : 0;

        for (uint32_t run = 0; run < query->run_count; run++)
            if ((query->runs[run].word_bits & ~candidate.run_bits) == 0 &&
                may_have(ranking, &candidate, query->runs[run].phrase))
                most += run_units[run];
        candidate.score = pl_score_of_units(most);
        if (may_follow_cursor(ranking, &candidate) && may_have_phrases(ranking, &candidate))
            candidates[kept++] = candidate;
    }
    ranking->candidates.len = kept * sizeof *candidates;
    for (uint32_t i = kept / 2; i-- > 0;)
        sift_down(ranking, i);
    ranking->phase = DONE;
}

/* Returns the work that it has done. Planning also counts the work that it finds, so that a run ends before a long walk. */
static uint64_t advance(struct pl_ranking *ranking)
{
    const struct word_walk *walk = &ranking->walks[ranking->words_done];

    if (ranking->phase == CHOOSING_CLASSES && ranking->next_class != PL_NO_NAME) {
        choose_class(ranking);
        return STEPS_OF_CLASS;
    }
    if (ranking->phase == CHOOSING_CLASSES)
        begin_planning(ranking);
    if (ranking->phase == PLANNING && ranking->words_planned < ranking->request.query->word_count)
        return plan_word(ranking);
    if (ranking->phase == PLANNING) {
        begin_walking(ranking);
        return ranking->posting_count;
    }
    if (ranking->words_done == ranking->request.query->word_count) {
        end_walking(ranking);
        return 0;
    }
    return ranking->next_term < walk->end_term ? walk_term(ranking, walk) : end_word(ranking, walk);
}

int pl_ranking_run(struct pl_ranking *ranking, uint64_t steps)
{
    if (ranking->generation != ranking->index->generation)
        return PL_ECONFLICT;
    for (uint64_t done = 0; ranking->phase != DONE && done <= steps;) {
        done += advance(ranking);
        if (ranking->terms.failed || ranking->candidates.failed)
            return PL_ENOMEM;
    }
    return ranking->phase != DONE;
}

int pl_ranking_next(struct pl_ranking *ranking, struct pl_ranked *out)
{
    struct candidate *heap = candidates_of(ranking);
    const struct pl_text_entry *entry;

    PL_ASSERT(ranking->phase == DONE);
    if (ranking->generation != ranking->index->generation)
        return PL_ECONFLICT;
    if (ranking->candidates.len == 0)
        return 0;
    entry = pl_text_entry_at(contents_of(ranking), heap->number);
    *out = (struct pl_ranked){ heap->score, heap->units, key_of(ranking, heap), entry->partition,
                               entry->fields_hash };
    ranking->candidates.len -= sizeof *heap;
    heap[0] = heap[candidate_count(ranking)];
    sift_down(ranking, 0);
    return 1;
}
