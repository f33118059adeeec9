/* SPDX-License-Identifier: MIT */
#include "engine/text/postings.h"
#include "engine/text/ranking.h"
#include "model/text/stem.h"

#include "failing_allocation.h"

#include <math.h>

enum { KEY_COUNT = 600, QUERY_WORDS_MAX = 32 };

/* What a simple scan knows of each key. */
static struct row {
    bool exists;
    char key[8], tenant, filter;
    uint16_t partition;
    struct pl_buf bytes;
    struct pl_item item;
    double score;
} rows[KEY_COUNT];

static struct pl_text_fields fields = { .list = { { { "Title", 5 }, 20 }, { { "Body", 4 }, 1 } },
                                        .count = 2 };
static struct pl_inverted *inverted;
static struct pl_arena arena;
static struct pl_buf text;
static int64_t charged, charged_max;
static uint64_t seed;

static uint32_t below(uint32_t limit)
{
    return (uint32_t)(test_random(&seed) >> 16) % limit;
}

static bool charge(void *context, int64_t bytes)
{
    (void)context;
    if (bytes > 0 && charged + bytes > charged_max)
        return false;
    charged += bytes;
    return true;
}

static void begin(const char *language)
{
    pl_inverted_free(inverted);
    inverted = NULL;
    CHECK(charged == 0);
    charged_max = INT64_MAX;
    seed = test_seed();
    fields.language = pl_language_find(pl_str(language));
    for (int i = 0; i < KEY_COUNT; i++) {
        rows[i].exists = false;
        snprintf(rows[i].key, sizeof rows[i].key, "%d", i);
    }
    CHECK(pl_inverted_new((struct pl_text_budget){ .charge = charge }, &inverted) == 0);
}

/* A few words are in most texts, and many are rare. */
static struct pl_bytes random_words(uint32_t count)
{
    static const char *const common[] = { "the",     "the",    "the",   "the",     "of",    "run",  "runs",
                                          "Running", "runner", "café",  "cafe",    "cafés", "東京", "京都",
                                          "京",      "then",   "wi-fi", "WiFi",    "run's", "1.5",  "5.1",
                                          "C++",     "c",      "장박",  "장바구니" };

    pl_buf_clear(&text);
    pl_buf_append_byte(&text, ' ');
    for (uint32_t i = 0; i < count; i++) {
        if (below(3) > 0)
            pl_buf_append_format(&text, " %s",
                                 common[below(2) == 0 ? below(4) : below(sizeof common / sizeof *common)]);
        else
            pl_buf_append_format(&text, " w%u", below(1 + below(1500)));
    }
    return pl_buf_view(&text);
}

static void set_texts(struct row *row, const char *title, const char *body)
{
    struct pl_builder b;

    pl_buf_clear(&row->bytes);
    pl_builder_init(&b, &row->bytes, &arena);
    pl_builder_begin_item(&b);
    pl_builder_name(&b, pl_str("Title"));
    pl_builder_string(&b, title != NULL ? pl_str(title) : random_words(below(3)));
    pl_builder_name(&b, pl_str("Body"));
    pl_builder_string(&b, body != NULL ? pl_str(body) : random_words(below(12)));
    pl_builder_end(&b);
    CHECK(pl_builder_finish_item(&b, &row->item, NULL) == 0);
}

static int put(struct row *row)
{
    struct pl_inverted_item item = { pl_str(row->key), row->item, pl_bytes(&row->tenant, 1),
                                     pl_bytes(&row->filter, 1), row->partition };
    int rc = pl_inverted_put(inverted, &fields, &item);

    row->exists = rc == 0;
    return rc;
}

static struct row *change_row(uint32_t tenant_count)
{
    struct row *row = &rows[below(KEY_COUNT)];

    if (!row->exists || below(4) > 0)
        set_texts(row, NULL, NULL);
    row->tenant = (char)below(tenant_count);
    row->filter = (char)below(3);
    row->partition = (uint16_t)below(4);
    return row;
}

static void compact(void)
{
    int rc;

    while ((rc = pl_inverted_compact(inverted)) == 1)
        CHECK(pl_inverted_needs_compaction(inverted, UINT64_MAX));
    CHECK(rc == 0 && !pl_inverted_needs_compaction(inverted, UINT64_MAX));
}

static struct pl_text_query query_of(struct pl_bytes typed, bool match_all)
{
    struct pl_text_query query;
    struct pl_bytes divided;

    CHECK(pl_text_query_divide(typed, &arena, &divided, NULL) == 0);
    CHECK(pl_text_query_open(divided, &fields, match_all, &arena, &query) == 0);
    return query;
}

static struct pl_ranking *rank(const struct pl_ranking_request *request)
{
    struct pl_ranking *ranking;
    int rc;

    CHECK(pl_ranking_new(inverted, request, &ranking) == 0);
    while ((rc = pl_ranking_run(ranking, 100)) == 1)
        continue;
    CHECK(rc == 0);
    return ranking;
}

/* ---- the simple scan -------------------------------------------------------------------------------- */

static bool accepts(void *context, struct pl_bytes filters)
{
    (void)context;
    return filters.data[0] != 1;
}

static bool covers(void *context, uint16_t partition)
{
    (void)context;
    return partition != 2;
}

static bool counts(const struct pl_ranking_request *request, const struct row *row)
{
    return row->exists && row->tenant == request->tenant.data[0] &&
           (request->accepts == NULL || row->filter != 1) && (request->covers == NULL || row->partition != 2);
}

static void count_row(const struct pl_text_query *query, const struct row *row,
                      struct pl_text_statistics *statistics)
{
    bool has[QUERY_WORDS_MAX] = { false };
    uint32_t length = 0;

    for (uint32_t i = 0; i < fields.count; i++) {
        struct pl_word_match matches[QUERY_WORDS_MAX];
        struct pl_value value;
        struct pl_words words;
        struct pl_word word;

        CHECK(pl_item_find(row->item, fields.list[i].name, &value));
        for (pl_words_init(&words, value.payload); pl_words_take(&words, &word);) {
            length += pl_word_is_repetition(&word) ? 0 : fields.list[i].weight;
            for (int count = pl_text_query_match(query, &word, QUERY_WORDS_MAX, matches); count > 0; count--)
                has[matches[count - 1].word] = true;
        }
    }
    statistics->item_count += length > 0;
    statistics->total_length += length;
    for (uint32_t i = 0; i < query->word_count; i++)
        statistics->matches[i] += has[i];
}

static int compare_rows(const void *a, const void *b)
{
    const struct row *first = a, *second = b;

    if (first->score != second->score)
        return first->score > second->score ? -1 : 1;
    return strcmp(first->key, second->key);
}

static const struct row *row_of(struct pl_bytes key)
{
    int number = 0;

    for (size_t i = 0; i < key.len; i++)
        number = 10 * number + key.data[i] - '0';
    return &rows[number];
}

/* Frees the ranking. */
static void check_hits(struct pl_ranking *ranking, const struct pl_ranking_request *request,
                       const struct row *hits, size_t count)
{
    static struct row completed[KEY_COUNT];
    const struct pl_text_query *query = request->query;
    double most = INFINITY;
    struct pl_ranked ranked;
    size_t found = 0;

    while (pl_ranking_next(ranking, &ranked) == 1) {
        const struct row *row = row_of(ranked.key);

        CHECK(ranked.score <= most);
        most = ranked.score;
        if (!pl_text_check_phrases(query, pl_ranking_statistics(ranking), row->item, &ranked.units))
            continue;
        completed[found] = *row;
        completed[found].score = pl_score_of_units(ranked.units);
        CHECK(completed[found].score <= most && (query->run_count > 0 || completed[found].score == most));
        if (request->after_key.len > 0 && compare_rows(&completed[found], hits - 1) <= 0) {
            CHECK(query->run_count > 0);
            continue;
        }
        CHECK(ranked.partition == row->partition &&
              ranked.fields_hash == pl_text_fields_hash(&fields, row->item));
        found++;
    }
    CHECK(found == count);
    if (query->run_count > 0)
        qsort(completed, found, sizeof *completed, compare_rows);
    for (size_t i = 0; i < count; i++)
        CHECK(compare_rows(&completed[i], &hits[i]) == 0);
    pl_ranking_free(ranking);
}

static void check_statistics(const struct pl_ranking *ranking, const struct pl_text_statistics *expected,
                             uint32_t word_count)
{
    const struct pl_text_statistics *counted = pl_ranking_statistics(ranking);

    CHECK(counted->item_count == expected->item_count && counted->total_length == expected->total_length);
    CHECK(memcmp(counted->matches, expected->matches, word_count * sizeof *counted->matches) == 0);
}

static void compare_with_scan(struct pl_ranking_request request)
{
    static struct row hits[KEY_COUNT];
    struct pl_text_statistics statistics = { .matches = (uint64_t[QUERY_WORDS_MAX]){ 0 } };
    const struct pl_text_query *query = request.query;
    struct pl_ranking *ranking;
    size_t count = 0;

    for (struct row *row = rows; row < rows + KEY_COUNT; row++)
        if (counts(&request, row))
            count_row(query, row, &statistics);
    for (struct row *row = rows; row < rows + KEY_COUNT; row++)
        if (counts(&request, row) && pl_text_score_item(query, &statistics, row->item, &row->score) == 1)
            hits[count++] = *row;
    qsort(hits, count, sizeof *hits, compare_rows);

    ranking = rank(&request);
    check_statistics(ranking, &statistics, query->word_count);
    check_hits(ranking, &request, hits, count);

    request.only_counts = true;
    ranking = rank(&request);
    check_statistics(ranking, &statistics, query->word_count);
    check_hits(ranking, &request, hits, 0);

    if (count > 0) {
        size_t last = below((uint32_t)count);

        request.only_counts = false;
        request.statistics = &statistics;
        request.after_score = hits[last].score;
        request.after_key = pl_str(hits[last].key);
        check_hits(rank(&request), &request, hits + last + 1, count - last - 1);
    }
}

static void compare_random_query(uint32_t tenant_count)
{
    char tenant = (char)below(tenant_count);
    struct pl_text_query query;

    random_words(1 + below(3));
    if (below(4) == 0) {
        text.data[0] = '"';
        pl_buf_append_format(&text, "\" %s", below(2) == 0 ? "" : "ru");
    } else if (below(2) == 0) {
        pl_buf_append_byte(&text, ' ');
    }
    query = query_of(pl_buf_view(&text), below(2) == 0);
    compare_with_scan((struct pl_ranking_request){ .query = &query,
                                                   .tenant = pl_bytes(&tenant, 1),
                                                   .accepts = below(4) == 0 ? accepts : NULL,
                                                   .covers = below(4) == 0 ? covers : NULL });
    pl_arena_reset(&arena);
}

static void compare_while_writing(const char *language, uint32_t tenant_count)
{
    int compactions = 0;

    begin(language);
    for (int round = 0; round < test_count(60, 600); round++) {
        compare_random_query(tenant_count);
        for (int i = 0; i < 40; i++) {
            struct row *row = change_row(tenant_count);

            row->exists = below(10) > 0;
            if (row->exists)
                CHECK(put(row) == 0);
            else
                pl_inverted_remove(inverted, pl_str(row->key));
        }
        if (pl_inverted_needs_compaction(inverted, UINT64_MAX)) {
            compact();
            compactions++;
        }
        CHECK(pl_inverted_bytes(inverted) == (uint64_t)charged);
    }
    CHECK(compactions > 1);
}

static void rankings_equal_a_scan(void)
{
    compare_while_writing("english", 1);
    compare_while_writing("", 1);
    compare_while_writing("french", 3);
}

/* ---- single properties ------------------------------------------------------------------------------ */

static uint64_t steps_to_choose(const struct pl_ranking_request *request)
{
    struct pl_ranking *ranking;
    uint64_t steps;

    CHECK(pl_ranking_new(inverted, request, &ranking) == 0);
    steps = pl_ranking_undivided_steps(ranking);
    pl_ranking_free(ranking);
    return steps;
}

static void a_ranking_passes_over_all_items_only_to_leave_some_out(void)
{
    struct pl_text_query query;
    struct pl_ranking_request request = { .query = &query, .tenant = pl_bytes("", 1), .covers = covers };

    begin("english");
    query = query_of(pl_str("the run"), false);
    for (int i = 0; i < KEY_COUNT; i++)
        CHECK(put(change_row(1)) == 0);
    CHECK(steps_to_choose(&request) > 0);

    for (struct row *row = rows; row < rows + KEY_COUNT; row++) {
        if (row->partition == 2) {
            pl_inverted_remove(inverted, pl_str(row->key));
            row->exists = false;
        }
    }
    CHECK(steps_to_choose(&request) == 0);
    compare_with_scan(request);

    set_texts(rows, "the run", "");
    rows->tenant = 0;
    rows->partition = 2;
    CHECK(put(rows) == 0);
    compact();
    CHECK(steps_to_choose(&request) > 0);
    compare_with_scan(request);
}

static void postings_keep_any_gap_and_frequency(void)
{
    static const uint32_t gaps[] = { 1, 1, 1, 7, 2047, 2048, 5000000 },
                          frequencies[] = { 1, 30, 31, UINT32_MAX };
    static uint32_t numbers[2000], expected[2000];
    struct pl_text_memory memory = { 0 };
    struct pl_postings postings = { 0 };
    struct pl_postings_walk walk;

    for (uint32_t i = 0; i < 2000; i++) {
        bool is_odd = below(50) == 0;

        numbers[i] = i == 0 ? 0 : numbers[i - 1] + gaps[below(is_odd ? 7 : 5)];
        expected[i] = frequencies[below(is_odd ? 4 : 2)];
        CHECK(pl_postings_append(&postings, &memory, numbers[i], expected[i]) == 0);
    }
    for (uint32_t i = 0; i < 2000; i++) {
        walk = pl_postings_walk(&postings);
        CHECK(pl_postings_skip(&walk, numbers[i]) == i);
        CHECK(pl_postings_take(&walk) && walk.number == numbers[i] && walk.frequency == expected[i]);
    }
    CHECK(pl_postings_skip(&walk, UINT32_MAX) == 0 && !pl_postings_take(&walk));
    pl_postings_deinit(&postings, &memory);
    CHECK(memory.bytes == 0);
}

static void a_ranking_keeps_its_items_until_a_compaction(void)
{
    struct pl_text_query query;
    struct pl_ranking_request request = { .query = &query, .tenant = pl_bytes("", 1) };
    struct pl_ranking *ranking;
    struct pl_ranked ranked;

    begin("");
    query = query_of(pl_str("tea"), false);
    rows[0].tenant = rows[1].tenant = 0;
    set_texts(&rows[0], "tea", "");
    CHECK(put(&rows[0]) == 0 && pl_ranking_new(inverted, &request, &ranking) == 0);
    set_texts(&rows[0], "more tea", "");
    set_texts(&rows[1], "tea", "");
    CHECK(put(&rows[0]) == 0 && put(&rows[1]) == 0 && pl_ranking_run(ranking, 1000) == 0);
    CHECK(pl_ranking_next(ranking, &ranked) == 1 && pl_bytes_equal(ranked.key, pl_str("0")));
    CHECK(ranked.fields_hash != pl_text_fields_hash(&fields, rows[0].item) &&
          pl_ranking_next(ranking, &ranked) == 0);
    compact();
    CHECK(pl_ranking_next(ranking, &ranked) == PL_ECONFLICT && pl_ranking_run(ranking, 1) == PL_ECONFLICT);
    pl_ranking_free(ranking);
}

static void a_large_ranking_pauses_before_a_long_walk(void)
{
    enum { COUNT = 300000, RARE_EVERY = 1000 }; /* more than one segment of positions */
    struct pl_text_query query;
    struct pl_ranking_request request = { .query = &query, .tenant = pl_bytes("", 1) };
    struct pl_ranking *ranking;
    struct pl_ranked ranked;
    char key[16];

    begin("");
    set_texts(&rows[0], "tea", "");
    set_texts(&rows[1], "green tea", "");
    for (int i = 0; i < COUNT; i++) {
        struct pl_inverted_item item = { .item = rows[i % RARE_EVERY == 0].item,
                                         .tenant = request.tenant,
                                         .filters = pl_str("") };

        item.key = pl_bytes(key, (size_t)snprintf(key, sizeof key, "%06d", i));
        CHECK(pl_inverted_put(inverted, &fields, &item) == 0);
    }
    query = query_of(pl_str("green tea"), false);
    CHECK(pl_ranking_new(inverted, &request, &ranking) == 0 && pl_ranking_undivided_steps(ranking) == 0);
    CHECK(pl_ranking_run(ranking, 1000) == 1 && pl_ranking_undivided_steps(ranking) > COUNT);
    CHECK(pl_ranking_statistics(ranking)->matches[0] == 0 && pl_ranking_run(ranking, UINT64_MAX) == 0);
    for (int i = 0; i < COUNT; i += RARE_EVERY) {
        snprintf(key, sizeof key, "%06d", i);
        CHECK(pl_ranking_next(ranking, &ranked) == 1 && pl_bytes_equal(ranked.key, pl_str(key)));
    }
    pl_ranking_free(ranking);
}

static void a_ranking_pauses_before_it_finds_very_many_terms(void)
{
    struct pl_text_query query;
    struct pl_ranking_request request = { .query = &query, .tenant = pl_bytes("", 1) };
    struct pl_ranking *ranking;
    struct pl_ranked ranked;

    begin("");
    pl_buf_clear(&text);
    for (int i = 0; i < 12000; i++)
        pl_buf_append_format(&text, "order%d ", i);
    pl_buf_append_byte(&text, '\0');
    set_texts(&rows[0], "", text.data);
    rows[0].tenant = 0;
    CHECK(!pl_inverted_puts_quickly(inverted, text.len) && pl_inverted_puts_quickly(inverted, 100) &&
          put(&rows[0]) == 0);
    query = query_of(pl_str("order"), false);
    CHECK(pl_ranking_new(inverted, &request, &ranking) == 0 && pl_ranking_run(ranking, 1000) == 1);
    CHECK(pl_ranking_undivided_steps(ranking) == UINT64_MAX && pl_ranking_run(ranking, UINT64_MAX) == 0);
    CHECK(pl_ranking_next(ranking, &ranked) == 1);
    pl_ranking_free(ranking);
}

static void memory_follows_the_live_items(void)
{
    int64_t empty, full;

    begin("english");
    empty = charged;
    for (int i = 0; i < KEY_COUNT; i++)
        CHECK(put(change_row(3)) == 0);
    compact();
    full = charged;
    for (struct row *row = rows; row < rows + KEY_COUNT; row++)
        CHECK(!row->exists || put(row) == 0);
    CHECK(charged == full && !pl_inverted_needs_compaction(inverted, UINT64_MAX));
    for (struct row *row = rows; row < rows + KEY_COUNT; row++)
        pl_inverted_remove(inverted, pl_str(row->key));
    CHECK(pl_inverted_item_count(inverted) == 0 && pl_inverted_needs_compaction(inverted, UINT64_MAX));
    compact();
    CHECK(charged == empty);
}

static void a_refusing_budget_leaves_the_index_sound(void)
{
    int refusals = 0, rc;

    begin("english");
    for (int i = 0; i < 2000; i++) {
        struct row *row = change_row(2);

        charged_max = below(2) == 0 ? INT64_MAX : charged + below(100);
        rc = put(row);
        CHECK((rc == 0 || rc == PL_ELIMIT) && charged <= charged_max);
        refusals += rc != 0;
    }
    CHECK(refusals > 10);
    for (charged_max = charged; (rc = pl_inverted_compact(inverted)) != 0; charged_max += 64)
        CHECK((rc == 1 || rc == PL_ELIMIT) && charged <= charged_max);
    for (int i = 0; i < 10; i++)
        compare_random_query(2);

    charged_max = charged + 8000;
    CHECK(pl_inverted_compact(inverted) == PL_ELIMIT); /* and it can be freed like that */
}

static void a_failed_allocation_leaves_the_index_sound(void)
{
    struct pl_text_query query;
    struct pl_ranking_request request = { .query = &query, .tenant = pl_bytes("", 1) };

    begin("english");
    for (int i = 0; i < 100; i++) {
        struct row *row = change_row(1);

        for (long n = 0; allocation_failing(n, false); n++) {
            int rc = put(row);

            CHECK(rc == (allocation_failed() ? PL_ENOMEM : 0));
        }
    }
    query = query_of(pl_str("the w"), false);
    for (long n = 0; allocation_failing(n, false); n++) {
        struct pl_ranking *ranking = NULL;
        int rc = pl_ranking_new(inverted, &request, &ranking);

        if (rc == 0)
            rc = pl_ranking_run(ranking, UINT64_MAX);
        CHECK(rc == (allocation_failed() ? PL_ENOMEM : 0));
        pl_ranking_free(ranking);
    }
    compare_with_scan(request);
}

int main(void)
{
    RUN(rankings_equal_a_scan);
    RUN(a_ranking_passes_over_all_items_only_to_leave_some_out);
    RUN(postings_keep_any_gap_and_frequency);
    RUN(a_ranking_keeps_its_items_until_a_compaction);
    RUN(a_large_ranking_pauses_before_a_long_walk);
    RUN(a_ranking_pauses_before_it_finds_very_many_terms);
    RUN(memory_follows_the_live_items);
    RUN(a_refusing_budget_leaves_the_index_sound);
    RUN(a_failed_allocation_leaves_the_index_sound);
    pl_inverted_free(inverted);
    for (int i = 0; i < KEY_COUNT; i++)
        pl_buf_deinit(&rows[i].bytes);
    pl_buf_deinit(&text);
    pl_arena_deinit(&arena);
    return test_summary();
}
