/* SPDX-License-Identifier: MIT */
#include "node/procedure/page_internal.h"

#include "engine/execute/search_hit.h"
#include "model/text/request.h"

#include <stdlib.h>

static struct pl_hit *hits_of(const struct pl_result_page *page, uint32_t *count)
{
    *count = (uint32_t)(page->rows.len / sizeof(struct pl_hit));
    return (void *)page->rows.data;
}

static int open_hits(struct pl_result_page *page)
{
    if (page->parsed.asked.text != NULL)
        return 0;
    page->probe = pl_arena_alloc(&page->parsed.arena, sizeof *page->probe);
    if (page->probe == NULL)
        return PL_ENOMEM;
    pl_search_probe_init(&page->parsed, page->probe);
    return 0;
}

static int receive_hits(struct pl_result_page *page)
{
    struct pl_hit hit;

    for (struct pl_bytes rest = page->stored.reply.text; pl_hits_take(&rest, &hit);)
        pl_buf_append(&page->rows, &hit, sizeof hit);
    return pl_buf_status(&page->rows);
}

static int take_hits(struct pl_result_page *page, struct pl_item **rows, uint32_t *count)
{
    const struct pl_hit *hits = hits_of(page, count);

    *rows = pl_arena_zalloc(&page->parsed.arena, *count + 1, sizeof **rows);
    if (*rows == NULL)
        return PL_ENOMEM;
    for (uint32_t i = 0; i < *count; i++)
        (*rows)[i] = hits[i].item;
    pl_buf_clear(&page->rows);
    return 0;
}

/* Returns 1 for a hit, 0 for none, or PL_ENOMEM. A text is scored with the statistics of the stored hits. */
static int score(struct pl_result_page *page, struct pl_hit *hit)
{
    if (page->parsed.asked.text == NULL)
        return pl_search_hit_score(&page->parsed, page->probe, hit);
    return pl_search_hit_score_text(&page->parsed, &page->stored.reply.text_page->statistics, hit);
}

static int add_hit(struct pl_result_page *page, struct pl_item item)
{
    struct pl_arena *arena = &page->parsed.arena;
    struct pl_hit hit = { .item = item };
    size_t pk_len;
    int rc;

    pl_buf_clear(&page->scratch);
    if (pl_key_schema_append(&page->parsed.plan.table->keys, item, &page->scratch, &pk_len, NULL) !=
        PL_KEY_WHOLE)
        return PL_ECORRUPT;
    hit.key = pl_buf_view(&page->scratch);
    if (pl_buf_status(&page->scratch) != 0 || pl_result_page_keep(arena, &hit.key) != 0)
        return PL_ENOMEM;
    rc = score(page, &hit);
    if (rc <= 0)
        return rc;
    if (pl_search_hit_project(&page->parsed, &hit, arena, &page->scratch) != 0 ||
        (hit.item.bytes.len > 0 && pl_result_page_keep(arena, &hit.item.bytes) != 0))
        return PL_ENOMEM;
    pl_buf_append(&page->rows, &hit, sizeof hit);
    return pl_buf_status(&page->rows);
}

static int add_hits(struct pl_result_page *page, const struct pl_item *items, uint32_t count)
{
    int rc = 0;

    for (uint32_t i = 0; i < count && rc == 0; i++)
        rc = add_hit(page, items[i]);
    return rc != 0 ? rc : pl_result_page_preview(page, NULL, 0, NULL);
}

static int compare_hits(const void *a, const void *b)
{
    return pl_hit_compare(a, b);
}

static int give_hits(struct pl_result_page *page)
{
    uint32_t count, wanted = pl_hits_wanted(&page->parsed);
    struct pl_hit *hits = hits_of(page, &count), none;

    if (count == 0)
        hits = &none;
    qsort(hits, count, sizeof *hits, compare_hits);
    page->request->reply = (struct pl_reply){ .scanned = page->stored.reply.scanned };
    if (page->parsed.asked.text != NULL) {
        page->request->reply.text_page =
            pl_text_page_copy(page->stored.reply.text_page, &page->request->arena);
        if (page->request->reply.text_page == NULL)
            return PL_ENOMEM;
    }
    return pl_hits_set_reply(page->request, hits, count < wanted ? count : wanted);
}

const struct pl_result_page_kind pl_result_page_of_hits = {
    .open = open_hits, .receive = receive_hits, .take = take_hits, .add = add_hits, .give = give_hits
};
