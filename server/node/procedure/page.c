/* SPDX-License-Identifier: MIT */
#include "node/procedure/page.h"

#include "engine/execute/commit.h"
#include "engine/execute/index_preview.h"
#include "engine/execute/prepare.h"
#include "engine/execute/search_hit.h"

#include <stdlib.h>

enum { HASH_BYTES = 8, PREVIEW_ITEMS_MAX = 100 };

/* Positions sort as the store does:  hash of pk ▸ pk ▸ tail.  The tail of an index entry ends with its item's key. */
struct row {
    struct pl_read_row read;
    struct pl_bytes position;
    struct pl_bytes pk, tail, item_key; /* views into `position` */
};

static struct row *rows_of(const struct pl_page *page, size_t *count)
{
    *count = page->rows.len / sizeof(struct row);
    return (void *)page->rows.data;
}

static int adopt(struct pl_page *page, const struct pl_operation *op)
{
    return op->reply.rc == 0 ? 0 : pl_operation_fail(page->request, op->reply.rc, op->reply.why);
}

static int keep(struct pl_arena *arena, struct pl_bytes *bytes)
{
    *bytes = pl_arena_copy(arena, *bytes);
    return bytes->data == NULL ? PL_ENOMEM : 0;
}

/* ---- positions ---------------------------------------------------------------------------------------- */

/* The views of `out` are good until the next call. `index` is NULL for a position in the table. */
static int locate(struct pl_page *page, const struct pl_index *index, struct pl_item entry, struct row *out)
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
static struct pl_bytes order_of(const struct pl_page *page, const struct row *row)
{
    return page->parsed.name == PL_OP_QUERY ? row->tail : row->position;
}

static int set_bound(struct pl_page *page, struct pl_item key, struct pl_bytes *bound)
{
    struct row row;
    int rc = locate(page, page->parsed.plan.index, key, &row);

    if (rc != 0)
        return rc;
    *bound = order_of(page, &row);
    return keep(&page->parsed.arena, bound);
}

static bool precedes(const struct pl_page *page, struct pl_bytes a, struct pl_bytes b)
{
    return page->parsed.asked.walk.descending ? pl_bytes_compare(a, b) > 0 : pl_bytes_compare(a, b) < 0;
}

static bool covers(const struct pl_page *page, const struct row *row)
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

bool pl_page_may_have(const struct pl_page *page, const struct pl_operation *write)
{
    const struct pl_plan *plan = &page->parsed.plan;

    return write->plan.table->id == plan->table->id && pl_bytes_equal(write->plan.pk, plan->pk) &&
           (plan->index != NULL ||
            covers(page, &(struct row){ .pk = write->plan.pk, .tail = write->plan.tail }));
}

/* ---- rows --------------------------------------------------------------------------------------------- */

/* A kept row has no `pk` and `tail`. */
static int keep_row(struct pl_page *page, const struct row *found)
{
    struct row row = { .read = found->read, .position = found->position };
    struct pl_arena *arena = &page->parsed.arena;

    if (keep(arena, &row.position) != 0 || keep(arena, &row.read.entry.bytes) != 0)
        return PL_ENOMEM;
    if (!page->parsed.plan.walk.fetches_item)
        row.read.item = row.read.entry;
    else if (keep(arena, &row.read.item.bytes) != 0)
        return PL_ENOMEM;
    row.item_key = pl_bytes(row.position.data + row.position.len - found->item_key.len, found->item_key.len);
    pl_buf_append(&page->rows, &row, sizeof row);
    return pl_buf_status(&page->rows);
}

/* A fetched item may lack the keys that a function has computed for its entry. */
static bool lacks_entries(const struct pl_page *page)
{
    return page->parsed.plan.walk.fetches_item && page->parsed.plan.index->projection == PL_PROJECT_FUNCTION;
}

static int take_stored(struct pl_operation *op, struct pl_item item)
{
    struct pl_page *page = pl_container_of(op, struct pl_page, stored);
    struct row row = { .read = { item, item } };
    int rc = locate(page, lacks_entries(page) ? NULL : page->parsed.plan.index, item, &row);

    if (rc == PL_ECORRUPT)
        return PL_ECONFLICT; /* the fetched item or the index has just been changed */
    return rc != 0 ? rc : keep_row(page, &row);
}

static int take_new(void *state, struct pl_item entry, struct pl_item item)
{
    struct pl_page *page = state;
    struct row row = { .read = { entry, item } };
    int rc = locate(page, page->parsed.plan.index, entry, &row);

    return rc != 0 || !covers(page, &row) ? rc : keep_row(page, &row);
}

static int add_entries(struct pl_page *page, const struct pl_item *items, uint32_t count)
{
    struct pl_index_preview preview = { .table_id = page->parsed.plan.table->id,
                                        .index_id = page->parsed.plan.index->id,
                                        .items = items,
                                        .item_count = count,
                                        .take = take_new,
                                        .state = page };
    struct pl_commit commit = { .preview = &preview };
    struct pl_operation op;
    int rc;

    pl_operation_init(&op, PL_OP_DRY_RUN);
    op.plan.commit = &commit;
    pl_executor_run(page->executor, &op);
    rc = adopt(page, &op);
    pl_operation_deinit(&op);
    page->is_rekeyed = preview.is_rekeyed;
    return rc;
}

/* The row of a search is the item itself. Whether it is a hit is decided at the end. */
static int keep_candidate(struct pl_page *page, struct pl_item item)
{
    struct row row = { .read = { item, item } };
    int rc = locate(page, NULL, item, &row);

    return rc != 0 ? rc : keep_row(page, &row);
}

int pl_page_add(struct pl_page *page, const struct pl_item *items, uint32_t count)
{
    int rc = 0;

    if (page->parsed.name == PL_OP_SEARCH) {
        for (uint32_t i = 0; i < count && rc == 0; i++)
            rc = keep_candidate(page, items[i]);
        return rc != 0 ? rc : add_entries(page, NULL, 0);
    }
    if (page->parsed.plan.index == NULL) {
        for (uint32_t i = 0; i < count && rc == 0; i++)
            rc = take_new(page, items[i], items[i]);
        return rc;
    }
    for (; count > PREVIEW_ITEMS_MAX && rc == 0; items += PREVIEW_ITEMS_MAX, count -= PREVIEW_ITEMS_MAX)
        rc = add_entries(page, items, PREVIEW_ITEMS_MAX);
    return rc != 0 ? rc : add_entries(page, items, count);
}

void pl_page_remove(struct pl_page *page, const struct pl_operation *write)
{
    size_t count, pk_len = write->plan.pk.len;
    struct row *rows = rows_of(page, &count);

    for (size_t i = 0; i < count; i++) {
        struct pl_bytes key = rows[i].item_key;

        if (pl_bytes_has_prefix(key, write->plan.pk) &&
            pl_bytes_equal(pl_bytes(key.data + pk_len, key.len - pk_len), write->plan.tail)) {
            rows[i] = rows[count - 1];
            page->rows.len -= sizeof *rows;
            return;
        }
    }
}

static int compare_items(const void *a, const void *b)
{
    return pl_bytes_compare(((const struct row *)a)->item_key, ((const struct row *)b)->item_key);
}

int pl_page_take(struct pl_page *page, struct pl_item **rows, uint32_t *count)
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

/* ---- the stored page ---------------------------------------------------------------------------------- */

static struct pl_expr_placeholder *copy_as_unused(struct pl_arena *arena,
                                                  const struct pl_expr_placeholder *all, uint32_t count)
{
    struct pl_expr_placeholder *copy = pl_arena_zalloc(arena, count + 1, sizeof *copy);

    for (uint32_t i = 0; copy != NULL && i < count; i++) {
        copy[i] = all[i];
        copy[i].used = false;
    }
    return copy;
}

static void drop_unused(struct pl_expr_placeholder **all, uint32_t *count)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < *count; i++)
        if ((*all)[i].used)
            (*all)[kept++] = (*all)[i];
    *count = kept;
    if (kept == 0)
        *all = NULL;
}

/* A request with unused placeholders is refused, so only those of the key condition, or of a search's condition, stay. */
static int drop_expressions(struct pl_operation *op)
{
    struct pl_expr_params *params = &op->asked.params, trial;
    struct pl_key_parts *parts;
    struct pl_condition *condition;
    int rc = 0;

    op->asked.projection_text = (struct pl_bytes){ 0 };
    if (op->name != PL_OP_SEARCH)
        op->asked.filter_text = (struct pl_bytes){ 0 };
    params->arena = &op->arena;
    params->names_sorted = params->values_sorted = NULL;
    params->names = copy_as_unused(&op->arena, params->names, params->name_count);
    params->values = copy_as_unused(&op->arena, params->values, params->value_count);
    if (params->names == NULL || params->values == NULL)
        return PL_ENOMEM;
    trial = *params;
    if (op->name == PL_OP_QUERY)
        rc = pl_key_condition_parse(&trial, op->asked.key_condition_text, &parts, pl_operation_why(op));
    else if (op->asked.filter_text.data != NULL)
        rc = pl_condition_parse(&trial, PL_EXPR_SEARCH, op->asked.filter_text, &condition,
                                pl_operation_why(op));
    drop_unused(&params->names, &params->name_count);
    drop_unused(&params->values, &params->value_count);
    return rc;
}

static int pass_on(struct pl_operation *op, struct pl_item item)
{
    struct pl_page *page = pl_container_of(op, struct pl_page, parsed);

    return page->request->row(page->request, item);
}

int pl_page_open(struct pl_page *page, struct pl_executor *executor, struct pl_operation *request)
{
    const struct pl_asked_walk *walk = &request->asked.walk;
    int rc;

    *page = (struct pl_page){ .executor = executor, .request = request };
    pl_operation_init(&page->parsed, request->name);
    pl_operation_init(&page->stored, request->name);
    page->parsed.asked = page->stored.asked = request->asked;
    page->parsed.row = pass_on;
    if (pl_prepare(&page->parsed, executor->tables(executor), executor->partition_count) != 0)
        return adopt(page, &page->parsed);
    page->stored.row = take_stored;
    page->stored.plan.read_set = request->plan.read_set;
    page->stored.asked.walk.select = page->parsed.plan.walk.fetches_item ? PL_SELECT_ALL : PL_SELECT_DEFAULT;
    rc = drop_expressions(&page->stored);
    return rc != 0 || !walk->has_start_key ? rc : set_bound(page, walk->start_key, &page->start);
}

static int receive_hits(struct pl_page *page)
{
    struct pl_hit hit;
    int rc = 0;

    for (struct pl_bytes rest = page->stored.reply.text; rc == 0 && pl_hits_take(&rest, &hit);)
        rc = keep_candidate(page, hit.item);
    return rc;
}

int pl_page_receive(struct pl_page *page)
{
    struct pl_item *items;
    uint32_t count;
    int rc = adopt(page, &page->stored);

    if (rc == 0 && page->parsed.name == PL_OP_SEARCH)
        return receive_hits(page);
    if (rc == 0 && page->stored.reply.has_last_key)
        rc = set_bound(page, page->stored.reply.last_key, &page->end);
    if (rc != 0 || !lacks_entries(page))
        return rc;
    rc = pl_page_take(page, &items, &count);
    return rc != 0 ? rc : pl_page_add(page, items, count);
}

/* ---- the reply ---------------------------------------------------------------------------------------- */

static int compare_positions(const void *a, const void *b)
{
    return pl_bytes_compare(((const struct row *)a)->position, ((const struct row *)b)->position);
}

static int give_rows(struct pl_page *page)
{
    struct pl_read_context context = { 0 };
    size_t count;
    struct row *rows = rows_of(page, &count);
    int rc = 0;

    if (count > 0)
        qsort(rows, count, sizeof *rows, compare_positions);
    for (size_t i = 0; i < count && rc == 0; i++)
        rc = pl_read_offer(&context, &page->parsed,
                           rows[page->parsed.asked.walk.descending ? count - 1 - i : i].read);
    pl_read_context_deinit(&context);
    return rc < 0 ? rc : 0;
}

static int give_reply(const struct pl_page *page)
{
    const struct pl_reply *given = &page->parsed.reply,
                          *last = given->has_last_key ? given : &page->stored.reply;
    struct pl_reply *reply = &page->request->reply;
    struct pl_arena *arena = &page->request->arena;
    int rc;

    *reply = (struct pl_reply){ .count = given->count,
                                .scanned = given->scanned,
                                .has_last_key = last->has_last_key,
                                .last_key = last->last_key,
                                .capacity = page->stored.reply.capacity };
    rc = pl_capacity_keep(&reply->capacity, arena);
    for (uint32_t i = 0; i < reply->capacity.index_count && rc == 0; i++)
        rc = keep(arena, &reply->capacity.indexes[i].name);
    return rc != 0 || !reply->has_last_key ? rc : keep(arena, &reply->last_key.bytes);
}

static int compare_hits(const void *a, const void *b)
{
    return pl_hit_compare(a, b);
}

static int give_hits(struct pl_page *page)
{
    struct pl_arena *arena = &page->parsed.arena;
    struct pl_probe *probe = pl_arena_alloc(arena, sizeof *probe);
    struct pl_hit hits[PL_HITS_MAX];
    size_t row_count;
    const struct row *rows = rows_of(page, &row_count);
    uint32_t count = 0;

    if (probe == NULL)
        return PL_ENOMEM;
    pl_search_probe_init(&page->parsed, probe);
    for (size_t i = 0; i < row_count && count < PL_HITS_MAX; i++) {
        struct pl_hit hit = { .key = rows[i].item_key, .item = rows[i].read.item };

        if (!pl_search_hit_score(&page->parsed, probe, &hit))
            continue;
        if (pl_search_hit_project(&page->parsed, &hit, arena, &page->scratch) != 0 ||
            (hit.item.bytes.len > 0 && keep(arena, &hit.item.bytes) != 0))
            return PL_ENOMEM;
        hits[count++] = hit;
    }
    qsort(hits, count, sizeof *hits, compare_hits);
    page->request->reply = (struct pl_reply){ .scanned = page->stored.reply.scanned };
    return pl_hits_set_reply(page->request, hits, count);
}

int pl_page_close(struct pl_page *page, int rc)
{
    if (rc == 0 && page->parsed.name == PL_OP_SEARCH)
        rc = give_hits(page);
    else if (rc == 0 && (rc = give_rows(page)) == 0)
        rc = give_reply(page);
    pl_operation_deinit(&page->parsed);
    pl_operation_deinit(&page->stored);
    pl_buf_deinit(&page->rows);
    pl_buf_deinit(&page->scratch);
    page->request->reply.rc = rc;
    return rc;
}
