/* SPDX-License-Identifier: MIT */
#include "node/procedure/own_writes.h"

#include "node/procedure/lookup.h"
#include "node/procedure/migrated.h"
#include "node/procedure/page.h"

/* An update may move an item within an index. If a loop saw that, it would meet the item twice or never. */
static struct pl_item watch_image(struct pl_write_buffer *buffer, const struct pl_result_page *page,
                                  uint32_t position)
{
    const struct pl_iteration *loop = page->parsed.plan.index != NULL ? page->request->asked.iteration : NULL;

    if (loop == NULL)
        return pl_write_buffer_image(buffer, position, buffer->added_count);
    buffer->notes[position].is_watched = true;
    return pl_write_buffer_image(buffer, position, loop->write_count);
}

/* Keep those of `positions` whose items can have a row on the page, and return their number. */
static uint32_t narrow(const struct pl_runner *runner, const struct pl_result_page *page, uint32_t *positions,
                       uint32_t count)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < count; i++)
        if (pl_result_page_may_have(page, &runner->buffer.writes[positions[i]]))
            positions[kept++] = positions[i];
    return kept;
}

/* Only the shard can compute an entry, so a run that queries an index after each write must not ask for all of them again. */
static bool may_have_entry(const struct pl_runner *runner, const struct pl_result_page *page,
                           uint32_t position)
{
    const struct pl_index *index = page->parsed.plan.index;
    const struct pl_bytes *tail =
        index == NULL ? NULL : pl_write_buffer_find_entry(&runner->buffer, position, index->id);

    return tail == NULL || (tail->len > 0 && pl_result_page_covers(page, *tail));
}

/* `items` are the images of the writes at `positions`. */
static int add_entries(struct pl_runner *runner, struct pl_result_page *page, const struct pl_item *items,
                       const uint32_t *positions, uint32_t count)
{
    struct pl_bytes *tails = pl_arena_zalloc(&page->parsed.arena, count, sizeof *tails);
    int rc = tails == NULL ? PL_ENOMEM : pl_result_page_add_and_locate(page, items, count, tails);

    for (uint32_t i = 0; i < count && rc == 0; i++)
        rc = pl_write_buffer_note_entry(&runner->buffer, pl_runner_arena(runner), positions[i],
                                        page->parsed.plan.index->id, tails[i]);
    return rc;
}

static int replace_rows(struct pl_runner *runner, struct pl_result_page *page, const uint32_t *positions,
                        uint32_t count)
{
    struct pl_item *items = pl_arena_alloc(&page->parsed.arena, count * sizeof *items);
    struct pl_bytes *tails = pl_arena_alloc(&page->parsed.arena, count * sizeof *tails);
    uint32_t *item_positions = pl_arena_alloc(&page->parsed.arena, count * sizeof *item_positions);
    uint32_t item_count = 0;

    if (items == NULL || tails == NULL || item_positions == NULL)
        return PL_ENOMEM;
    for (uint32_t i = count; i-- > 0;) {
        const struct pl_operation *write = &runner->buffer.writes[positions[i]];
        int rc = pl_runner_settle(runner, page->request, write);

        if (rc != 0)
            return rc;
        tails[i] = write->plan.tail;
        items[item_count] = watch_image(&runner->buffer, page, positions[i]);
        item_positions[item_count] = positions[i];
        item_count += items[item_count].bytes.len > 0 && may_have_entry(runner, page, positions[i]);
    }
    pl_result_page_remove(page, tails, count);
    if (item_count == 0)
        return 0;
    return page->parsed.plan.index == NULL ? pl_result_page_add(page, items, item_count)
                                           : add_entries(runner, page, items, item_positions, item_count);
}

static int count_writes(struct pl_runner *runner, struct pl_result_page *page, const uint32_t *positions,
                        uint32_t count)
{
    int rc = 0;

    for (uint32_t i = count; i-- > 0 && rc == 0;) {
        const struct pl_operation *write = &runner->buffer.writes[positions[i]];

        rc = pl_runner_settle(runner, page->request, write);
        if (rc == 0)
            rc = pl_result_page_count_write(page, write, watch_image(&runner->buffer, page, positions[i]));
    }
    return rc;
}

/*
 * How many stored rows to read beyond the limit, so that the page is still full without those that the writes remove. They count as
 * reads, so the first pass expects few. In a table only a delete removes a row, but in an index any write may.
 */
static uint32_t count_spare_rows(const struct pl_runner *runner, const struct pl_result_page *page,
                                 const uint32_t *positions, uint32_t count, uint32_t pass)
{
    uint64_t spare = page->parsed.plan.index != NULL ? page->stored.asked.walk.limit : 0;

    if (pass > 0)
        return count << (pass - 1);
    for (uint32_t i = 0; i < count; i++)
        spare += runner->buffer.writes[positions[i]].name == PL_OP_DELETE;
    return spare < count ? (uint32_t)spare : count;
}

static int merge_writes(struct pl_runner *runner, struct pl_result_page *page, struct pl_buf *found,
                        uint32_t pass)
{
    uint32_t *positions = (void *)found->data;
    uint32_t count = narrow(runner, page, positions, (uint32_t)(found->len / sizeof *positions));
    int rc;

    if (page->stored.asked.walk.limit > 0)
        page->stored.asked.walk.limit += count_spare_rows(runner, page, positions, count, pass);
    pl_migrate_and_run(runner->executor, &page->stored);
    rc = pl_result_page_receive(page);
    if (rc != 0)
        return rc;
    count = narrow(runner, page, positions, count);
    return count == 0 ? 0 : (page->is_count ? count_writes : replace_rows)(runner, page, positions, count);
}

/* The passes end, because a page has a limit in bytes. */
int pl_runner_query_with_writes(struct pl_runner *runner, struct pl_operation *query, uint32_t write_count)
{
    enum { SHORT = 1 };
    int rc = SHORT;

    for (uint32_t pass = 0; rc == SHORT; pass++) {
        struct pl_buf found = { 0 };
        struct pl_result_page page;

        rc = pl_result_page_open(&page, runner->executor, query);
        if (rc == 0) {
            pl_write_buffer_find_collection(&runner->buffer, page.parsed.plan.table, page.parsed.plan.pk,
                                            write_count, &found);
            rc = pl_buf_status(&found) != 0 ? PL_ENOMEM : merge_writes(runner, &page, &found, pass);
        }
        pl_buf_deinit(&found);
        rc = pl_result_page_close(&page, rc == 0 && pl_result_page_is_short(&page) ? SHORT : rc);
    }
    return rc;
}
