/* SPDX-License-Identifier: MIT */
#include "node/procedure/page_internal.h"

#include <stdlib.h>

enum { HASH_BYTES = 8, PREVIEW_ITEMS_MAX = 100 };

/* Positions sort as the store does:  hash of pk ▸ pk ▸ tail.  The tail of an index entry ends with its item's key. */
struct row {
    struct pl_read_row read;
    struct pl_bytes position;
    struct pl_bytes pk, tail, item_key; /* views into `position` */
};

static struct row *rows_of(const struct pl_result_page *page, size_t *count)
{
    *count = page->rows.len / sizeof(struct row);
    return (void *)page->rows.data;
}

/* ---- positions ---------------------------------------------------------------------------------------- */

/* The views of `out` are good until the next call. `index` is NULL for a position in the table. */
static int locate(struct pl_result_page *page, const struct pl_index *index, struct pl_item entry,
                  struct row *out)
{
    struct pl_buf *key = &page->scratch;
    size_t pk_len = 0, item_pk_len = 0, item_at;
    bool is_whole;

    pl_buf_clear(key);
    pl_buf_append(key, (char[HASH_BYTES]){ 0 }, HASH_BYTES);
    is_whole = index == NULL || pl_key_schema_append(&index->keys, entry, key, &pk_len, NULL) == PL_KEY_WHOLE;
    item_at = key->len;
    if (!is_whole ||
        pl_key_schema_append(&page->parsed.plan.table->keys, entry, key, &item_pk_len, NULL) != PL_KEY_WHOLE)
        return PL_ECORRUPT;
    if (pl_buf_status(key) != 0)
        return PL_ENOMEM;
    out->position = pl_buf_view(key);
    out->pk = pl_bytes(key->data + HASH_BYTES, index != NULL ? pk_len : item_pk_len);
    out->tail = pl_bytes(out->pk.data + out->pk.len, key->len - HASH_BYTES - out->pk.len);
    out->item_key = pl_bytes(key->data + item_at, key->len - item_at);
    pl_put_be64(key->data, pl_key_hash(out->pk));
    return 0;
}

/* The rows of a query differ only in their tails. */
static struct pl_bytes order_of(const struct pl_result_page *page, const struct row *row)
{
    return page->parsed.name == PL_OP_QUERY ? row->tail : row->position;
}

static int set_bound(struct pl_result_page *page, struct pl_item key, struct pl_bytes *bound)
{
    struct row row;
    int rc = locate(page, page->parsed.plan.index, key, &row);

    if (rc != 0)
        return rc;
    *bound = order_of(page, &row);
    return pl_result_page_keep(&page->parsed.arena, bound);
}

static bool precedes(const struct pl_result_page *page, struct pl_bytes a, struct pl_bytes b)
{
    return page->parsed.asked.walk.descending ? pl_bytes_compare(a, b) > 0 : pl_bytes_compare(a, b) < 0;
}

static bool covers(const struct pl_result_page *page, const struct row *row)
{
    const struct pl_asked_walk *asked = &page->parsed.asked.walk;
    const struct pl_plan *plan = &page->parsed.plan;

    if ((page->start.len > 0 && !precedes(page, page->start, order_of(page, row))) ||
        (page->end.len > 0 && precedes(page, page->end, order_of(page, row))))
        return false;
    if (page->parsed.name == PL_OP_SCAN)
        return !asked->has_segment ||
               ((unsigned __int128)pl_key_hash(row->pk) * asked->segment_count >> 64) == asked->segment;
    return pl_bytes_equal(row->pk, plan->pk) && pl_bytes_compare(row->tail, plan->walk.low) >= 0 &&
           (plan->walk.high.len == 0 || pl_bytes_compare(row->tail, plan->walk.high) < 0);
}

bool pl_result_page_covers(const struct pl_result_page *page, struct pl_bytes tail)
{
    return covers(page, &(struct row){ .pk = page->parsed.plan.pk, .tail = tail });
}

bool pl_result_page_may_have(const struct pl_result_page *page, const struct pl_operation *write)
{
    const struct pl_plan *plan = &page->parsed.plan;

    return write->plan.table->id == plan->table->id && pl_bytes_equal(write->plan.pk, plan->pk) &&
           (plan->index != NULL || pl_result_page_covers(page, write->plan.tail));
}

/* ---- rows --------------------------------------------------------------------------------------------- */

/* A kept row has no `pk` and `tail`. */
static int keep_row(struct pl_result_page *page, const struct row *found)
{
    struct row row = { .read = found->read, .position = found->position };
    struct pl_arena *arena = &page->parsed.arena;

    if (pl_result_page_keep(arena, &row.position) != 0 ||
        pl_result_page_keep(arena, &row.read.entry.bytes) != 0)
        return PL_ENOMEM;
    if (!page->parsed.plan.walk.fetches_item && !page->checks_filter)
        row.read.item = row.read.entry;
    else if (pl_result_page_keep(arena, &row.read.item.bytes) != 0)
        return PL_ENOMEM;
    row.item_key = pl_bytes(row.position.data + row.position.len - found->item_key.len, found->item_key.len);
    pl_buf_append(&page->rows, &row, sizeof row);
    return pl_buf_status(&page->rows);
}

/* A fetched item may lack the keys that a function has computed for its entry. */
static bool lacks_entries(const struct pl_result_page *page)
{
    return page->parsed.plan.walk.fetches_item && page->parsed.plan.index->projection == PL_PROJECT_FUNCTION;
}

static int take_stored(struct pl_operation *op, struct pl_item item)
{
    struct pl_result_page *page = pl_container_of(op, struct pl_result_page, stored);
    struct row row = { .read = { item, item } };
    int rc = locate(page, lacks_entries(page) ? NULL : page->parsed.plan.index, item, &row);

    if (rc == PL_ECORRUPT)
        return PL_ECONFLICT; /* the fetched item or the index has just been changed */
    return rc != 0 ? rc : keep_row(page, &row);
}

static int take_new(void *state, struct pl_item entry, struct pl_item item)
{
    struct pl_result_page *page = state;
    struct row row = { .read = { entry, item } };
    int rc = locate(page, page->parsed.plan.index, entry, &row);

    if (rc == 0 && page->entry_tail != NULL) {
        for (; page->adding->bytes.data != item.bytes.data; page->adding++)
            page->entry_tail++; /* that item has no entry */
        *page->entry_tail = row.tail;
        rc = pl_result_page_keep(&page->parsed.arena, page->entry_tail);
    }
    return rc != 0 || !covers(page, &row) ? rc : keep_row(page, &row);
}

static int add_rows(struct pl_result_page *page, const struct pl_item *items, uint32_t count)
{
    int rc = 0;

    if (page->parsed.plan.index == NULL) {
        for (uint32_t i = 0; i < count && rc == 0; i++)
            rc = take_new(page, items[i], items[i]);
        return rc;
    }
    for (; count > PREVIEW_ITEMS_MAX && rc == 0; items += PREVIEW_ITEMS_MAX, count -= PREVIEW_ITEMS_MAX)
        rc = pl_result_page_preview(page, items, PREVIEW_ITEMS_MAX, take_new);
    return rc != 0 ? rc : pl_result_page_preview(page, items, count, take_new);
}

int pl_result_page_add_and_locate(struct pl_result_page *page, const struct pl_item *items, uint32_t count,
                                  struct pl_bytes *entry_tails)
{
    int rc;

    page->adding = items;
    page->entry_tail = entry_tails;
    rc = add_rows(page, items, count);
    page->entry_tail = NULL;
    return rc;
}

static int compare_tails(const void *a, const void *b)
{
    return pl_bytes_compare(*(const struct pl_bytes *)a, *(const struct pl_bytes *)b);
}

void pl_result_page_remove(struct pl_result_page *page, struct pl_bytes *tails, uint32_t tail_count)
{
    size_t count, pk_len = page->parsed.plan.pk.len;
    struct row *rows = rows_of(page, &count);

    if (count > 0)
        qsort(tails, tail_count, sizeof *tails, compare_tails);
    for (size_t i = count; i-- > 0;) {
        struct pl_bytes tail = pl_bytes(rows[i].item_key.data + pk_len, rows[i].item_key.len - pk_len);

        if (bsearch(&tail, tails, tail_count, sizeof *tails, compare_tails) != NULL)
            rows[i] = rows[--count];
    }
    page->rows.len = count * sizeof *rows;
}

static int compare_items(const void *a, const void *b)
{
    return pl_bytes_compare(((const struct row *)a)->item_key, ((const struct row *)b)->item_key);
}

static int take_rows(struct pl_result_page *page, struct pl_item **rows, uint32_t *count)
{
    size_t all_count;
    struct row *all = rows_of(page, &all_count);

    *count = 0;
    *rows = pl_arena_zalloc(&page->parsed.arena, all_count + 1, sizeof **rows);
    if (*rows == NULL)
        return PL_ENOMEM;
    if (all_count > 0)
        qsort(all, all_count, sizeof *all, compare_items);
    for (size_t i = 0; i < all_count; i++)
        if (i == 0 || compare_items(&all[i - 1], &all[i]) != 0)
            (*rows)[(*count)++] = all[i].read.item;
    pl_buf_clear(&page->rows);
    return 0;
}

int pl_result_page_list(struct pl_result_page *page, struct pl_item **entries, uint32_t *count)
{
    size_t all_count;
    const struct row *all = rows_of(page, &all_count);

    *entries = pl_arena_zalloc(&page->parsed.arena, all_count + 1, sizeof **entries);
    if (*entries == NULL)
        return PL_ENOMEM;
    for (*count = 0; *count < all_count; ++*count)
        (*entries)[*count] = all[*count].read.entry;
    return 0;
}

/* ---- the stored page ---------------------------------------------------------------------------------- */

static int pass_on(struct pl_operation *op, struct pl_item item)
{
    struct pl_result_page *page = pl_container_of(op, struct pl_result_page, parsed);

    return page->request->row(page->request, item);
}

static int open_rows(struct pl_result_page *page)
{
    const struct pl_asked_walk *walk = &page->request->asked.walk;

    page->checks_filter = pl_read_filters_computed(&page->parsed);
    page->parsed.plan.walk.fetches_item |= page->checks_filter && !page->parsed.plan.index->global;
    page->parsed.row = pass_on;
    page->stored.row = take_stored;
    page->stored.plan.read_set = page->request->plan.read_set;
    page->stored.asked.walk.select = page->parsed.plan.walk.fetches_item ? PL_SELECT_ALL : PL_SELECT_DEFAULT;
    return walk->has_start_key ? set_bound(page, walk->start_key, &page->start) : 0;
}

static int receive_rows(struct pl_result_page *page)
{
    struct pl_item *items;
    uint32_t count;
    int rc = 0;

    if (page->stored.reply.has_last_key)
        rc = set_bound(page, page->stored.reply.last_key, &page->end);
    if (rc != 0 || !lacks_entries(page))
        return rc;
    rc = take_rows(page, &items, &count);
    return rc != 0 ? rc : add_rows(page, items, count);
}

/* ---- the reply ---------------------------------------------------------------------------------------- */

static int compare_positions(const void *a, const void *b)
{
    return pl_bytes_compare(((const struct row *)a)->position, ((const struct row *)b)->position);
}

static int offer(struct pl_result_page *page, struct pl_read_context *context, struct pl_read_row row)
{
    if (page->checks_filter) {
        int rc = pl_read_check_filter(&page->parsed, row);

        if (rc != 0)
            return pl_operation_fail(page->request, rc, page->parsed.reply.why);
        row.item = row.entry;
    }
    return pl_read_offer(context, &page->parsed, row);
}

static int give_rows(struct pl_result_page *page)
{
    struct pl_read_context context = { 0 };
    size_t count;
    struct row *rows = rows_of(page, &count);
    int rc = 0;

    if (count > 0)
        qsort(rows, count, sizeof *rows, compare_positions);
    for (size_t i = 0; i < count && rc == 0; i++)
        rc = offer(page, &context, rows[page->parsed.asked.walk.descending ? count - 1 - i : i].read);
    pl_read_context_deinit(&context);
    return rc < 0 ? rc : 0;
}

static int give_reply(const struct pl_result_page *page)
{
    const struct pl_reply *given = &page->parsed.reply,
                          *last = given->has_last_key ? given : &page->stored.reply;
    struct pl_reply *reply = &page->request->reply;
    struct pl_arena *arena = &page->request->arena;
    int rc;

    *reply = (struct pl_reply){ .count = given->count,
                                .scanned = given->scanned,
                                .has_last_key = last->has_last_key,
                                .last_key = last->last_key };
    rc = pl_result_page_keep_capacity(page);
    return rc != 0 || !reply->has_last_key ? rc : pl_result_page_keep(arena, &reply->last_key.bytes);
}

static int give(struct pl_result_page *page)
{
    int rc = give_rows(page);

    return rc != 0 ? rc : give_reply(page);
}

bool pl_result_page_is_short(const struct pl_result_page *page)
{
    return page->stored.reply.has_last_key && page->stored.reply.scanned == page->stored.asked.walk.limit &&
           page->rows.len / sizeof(struct row) < page->parsed.asked.walk.limit;
}

const struct pl_result_page_kind pl_result_page_of_rows = {
    .open = open_rows, .receive = receive_rows, .take = take_rows, .add = add_rows, .give = give
};
