/* SPDX-License-Identifier: MIT */
#include "engine/text/ranking.h"
#include "model/text/snippet.h"
#include "model/text/stem.h"

/* A byte for the language, a query, a line break and a text. An index of the text must agree with the text itself. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void compare(const struct pl_text_query *query, struct pl_item item)
{
    struct pl_inverted *index;
    struct pl_ranking *ranking;
    struct pl_ranked ranked;
    double score;
    int is_hit;

    PL_ASSERT(pl_inverted_new((struct pl_text_budget){ 0 }, &index) == 0);
    PL_ASSERT(pl_inverted_put(index, query->fields, &(struct pl_inverted_item){ pl_str("key"), item }) == 0);
    PL_ASSERT(pl_ranking_new(index, &(struct pl_ranking_request){ query }, &ranking) == 0);
    PL_ASSERT(pl_ranking_run(ranking, UINT64_MAX) == 0);
    is_hit = pl_ranking_next(ranking, &ranked) == 1 &&
             pl_text_check_phrases(query, pl_ranking_statistics(ranking), item, &ranked.units);
    PL_ASSERT(pl_text_score_item(query, pl_ranking_statistics(ranking), item, &score) == is_hit);
    PL_ASSERT(!is_hit || (score == pl_score_of_units(ranked.units) && score <= ranked.score));
    pl_ranking_free(ranking);
    pl_inverted_free(index);
}

static void search(struct pl_bytes typed, const struct pl_text_fields *fields, struct pl_item item,
                   struct pl_arena *arena)
{
    struct pl_text_query query;
    struct pl_snippet snippet;
    struct pl_bytes divided;

    if (pl_text_query_open(typed, fields, true, arena, &query) == 0) /* as if another node had sent it */
        compare(&query, item);
    PL_ASSERT(pl_text_query_divide(typed, arena, &divided, NULL) == 0);
    PL_ASSERT(pl_text_query_open(divided, fields, false, arena, &query) == 0);
    compare(&query, item);
    PL_ASSERT(pl_text_snippet(&query, item, fields->list[0].name, arena, &snippet) == 0);
    for (uint32_t i = 0; i < snippet.count; i++)
        PL_ASSERT(snippet.parts[i].text.len > 0 && pl_bytes_is_utf8(snippet.parts[i].text));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *line_end = size < 2 ? NULL : memchr(data + 1, '\n', size - 1);
    struct pl_text_fields fields = { .list = { { pl_str("Text"), 7 } }, .count = 1 };
    struct pl_arena arena = { 0 };
    struct pl_buf bytes = { 0 };
    struct pl_builder b;
    struct pl_item item;

    if (line_end == NULL || line_end - data > PL_TEXT_QUERY_BYTES_MAX)
        return 0;
    fields.language = data[0] % (PL_LANGUAGE_COUNT + 1);
    pl_builder_init(&b, &bytes, &arena);
    pl_builder_begin_item(&b);
    pl_builder_name(&b, fields.list[0].name);
    pl_builder_string(&b, pl_bytes(line_end + 1, (size_t)(data + size - line_end - 1)));
    pl_builder_end(&b);
    if (pl_builder_finish_item(&b, &item, NULL) == 0)
        search(pl_bytes(data + 1, (size_t)(line_end - data - 1)), &fields, item, &arena);
    pl_buf_deinit(&bytes);
    pl_arena_deinit(&arena);
    return 0;
}
