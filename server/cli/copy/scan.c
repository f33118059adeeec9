/* SPDX-License-Identifier: MIT */
#include "cli/copy/scan.h"

#include "base/side_thread.h"
#include "base/sorter.h"
#include "cli/client/json_member.h"
#include "cli/copy/progress_file.h"
#include "cli/copy/report.h"
#include "cli/format/file.h"
#include "cli/transfer/progress.h"
#include "model/json/tree.h"
#include "model/key.h"

#include <sys/param.h>

constexpr size_t PAGE_ITEMS_MAX = 5000;
constexpr uint64_t STEP_MS = 1000;
constexpr uint64_t SORTED_STEP_MS = 60000;
/* A small table gains nothing from sorting, and shows its progress sooner without it. */
constexpr uint64_t UNSORTED_BYTES = 64 << 20;
constexpr size_t RUN_BYTES = 16 << 20;
constexpr size_t SLICE_BYTES = 4 << 20;

/* One page of each segment. The first list then gets the rows of all. */
struct pages {
    struct pl_copy_rows of_segments[PL_COPY_SEGMENTS_MAX];
    struct pl_bytes last_keys[PL_COPY_SEGMENTS_MAX]; /* in the arenas of those lists */
};

struct scan {
    struct pl_copy_table *table;
    enum pl_copy_side side;
    const cJSON *key_schema;
    struct pl_copy_workers *workers;
    struct pages *pages; /* that are being read */
    int rc;
    struct pl_reason why;
};

/* ---- pages ------------------------------------------------------------------------------------------ */

static int read_page(const struct scan *scan, const struct pl_copy_client *client, struct pl_copy_rows *page,
                     struct pl_reason *why)
{
    struct pl_bytes items = pl_copy_client_member(client, "Items");
    struct pl_copy_row row = { 0 };
    int rc = 0;

    if (!pl_bytes_has_prefix(items, pl_str("[")))
        return pl_copy_client_malformed(client, "Items", why);
    items = pl_arena_copy(&page->arena, items);
    if (items.data == NULL)
        return PL_ENOMEM;
    while (rc == 0 && pl_json_element_take(&items, &row.items[scan->side])) {
        rc = pl_copy_row_set_key_by(&row, scan->key_schema, row.items[scan->side], &page->arena, why);
        if (rc == 0)
            rc = pl_copy_rows_add(page, &row);
    }
    return rc;
}

static int request_page(const struct scan *scan, size_t index, size_t limit, struct pl_copy_client *client,
                        struct pl_reason *why)
{
    const struct pl_copy_table *table = scan->table;
    const struct pl_copy_segment *segment = &table->segments[index];
    int rc;

    pl_buf_append_format(
        &client->request,
        "{\"TableName\":\"%s\",\"ConsistentRead\":true,\"Segment\":%zu,\"TotalSegments\":%zu,\"Limit\":%zu%s",
        table->sides[scan->side].name, index, table->segment_count, limit,
        segment->last_key.len > 0 ? ",\"ExclusiveStartKey\":" : "");
    pl_buf_append_bytes(&client->request, pl_buf_view(&segment->last_key));
    pl_buf_append_byte(&client->request, '}');
    client->can_ask_for_less = limit > 1;
    rc = pl_copy_client_call(client, "Scan", why);
    return rc == PL_EOVERLOAD ? request_page(scan, index, limit / 2, client, why) : rc;
}

static int scan_segment(void *state, size_t index, struct pl_copy_worker *worker, struct pl_reason *why)
{
    struct scan *scan = state;
    struct pl_copy_table *table = scan->table;
    struct pl_copy_rows *page = &scan->pages->of_segments[index];
    struct pl_copy_client *client = &worker->clients[scan->side];
    size_t rate = table->copy->options.rate;
    size_t limit = rate == 0 ? PAGE_ITEMS_MAX : MIN(howmany(rate, table->segment_count), PAGE_ITEMS_MAX);
    int rc;

    if (table->segments[index].is_finished)
        return 0;
    rc = request_page(scan, index, limit, client, why);
    if (rc != 0)
        return rc;
    scan->pages->last_keys[index] =
        pl_arena_copy(&page->arena, pl_copy_client_member(client, "LastEvaluatedKey"));
    return scan->pages->last_keys[index].data == NULL ? PL_ENOMEM : read_page(scan, client, page, why);
}

static int advance(struct pl_copy_segment *segment, struct pl_bytes last_key)
{
    if (segment->is_finished)
        return 0;
    pl_buf_clear(&segment->last_key);
    pl_buf_append_bytes(&segment->last_key, last_key);
    segment->is_finished = last_key.len <= strlen("{}");
    return pl_buf_status(&segment->last_key);
}

/* Sets `rc` and `why`, and only reads the segments. */
static void *read_pages(void *state)
{
    struct scan *scan = state;
    struct pl_copy_table *table = scan->table;
    struct pl_copy_rows *lists = scan->pages->of_segments;

    scan->rc = pl_copy_workers_run(scan->workers, table->copy->options.segment_count, table->segment_count,
                                   scan_segment, scan, &scan->why);
    for (size_t i = 1; i < table->segment_count; i++)
        for (size_t at = 0; at < lists[i].count && scan->rc == 0; at++)
            scan->rc = pl_copy_rows_add(&lists[0], &lists[i].all[at]);
    return NULL;
}

/* Move the segments past the pages that were read. */
static int accept_pages(const struct scan *scan, struct pl_reason *why)
{
    int rc = scan->rc;

    if (rc != 0)
        *why = scan->why;
    for (size_t i = 0; i < scan->table->segment_count && rc == 0; i++)
        rc = advance(&scan->table->segments[i], scan->pages->last_keys[i]);
    return rc;
}

static void empty_pages(struct pages *pages)
{
    for (size_t i = 0; i < PL_COPY_SEGMENTS_MAX; i++)
        pl_copy_rows_deinit(&pages->of_segments[i]);
}

static int consume_rows(const struct scan *scan, const struct pl_copy_rows *rows, pl_copy_rows_fn consume,
                        struct pl_reason *why)
{
    int rc = consume(scan->table, rows->all, rows->count, why);

    if (rc == 0 && scan->side == PL_COPY_SOURCE)
        scan->table->scanned_count += rows->count;
    return rc;
}

int pl_copy_scan_pages(struct pl_copy_table *table, enum pl_copy_side side, pl_copy_rows_fn consume,
                       struct pl_reason *why)
{
    struct pages pages = { 0 };
    struct scan scan = { table, side, pl_copy_key_schema(table), &table->copy->workers, &pages };
    int rc;

    read_pages(&scan);
    rc = accept_pages(&scan, why);
    if (rc == 0)
        rc = consume_rows(&scan, pages.of_segments, consume, why);
    empty_pages(&pages);
    return rc;
}

void pl_copy_scan_rewind(struct pl_copy_table *table)
{
    for (size_t i = 0; i < table->segment_count; i++) {
        pl_buf_clear(&table->segments[i].last_key);
        table->segments[i].is_finished = false;
    }
}

bool pl_copy_scan_is_complete(const struct pl_copy_table *table)
{
    for (size_t i = 0; i < table->segment_count; i++)
        if (!table->segments[i].is_finished)
            return false;
    return true;
}

/* ---- sorting ---------------------------------------------------------------------------------------- */

/* DynamoDB lists the partition key first. */
static int sort_row(const struct scan *scan, struct pl_sorter *sorter, const struct pl_copy_row *row,
                    struct pl_buf *key)
{
    const cJSON *element;
    uint64_t hash = 0;

    pl_buf_clear(key);
    cJSON_ArrayForEach(element, scan->key_schema)
    {
        struct pl_value value;

        if (pl_item_find((struct pl_item){ .bytes = row->canonical_key },
                         pl_str(pl_json_get_text(element, "AttributeName", "")), &value) &&
            (value.type == PL_TYPE_S || value.type == PL_TYPE_N || value.type == PL_TYPE_B))
            pl_key_append_component(key, value);
        if (element == scan->key_schema->child)
            hash = pl_key_hash(pl_buf_view(key));
    }
    return pl_buf_status(key) != 0
               ? PL_ENOMEM
               : pl_sorter_add(sorter, (struct pl_sorted){ pl_key_spread_order(hash), pl_buf_view(key),
                                                           row->items[PL_COPY_SOURCE] });
}

static int sort_rows(const struct scan *scan, struct pl_sorter *sorter, const struct pl_copy_rows *rows)
{
    struct pl_buf key = { 0 };
    int rc = 0;

    for (size_t i = 0; i < rows->count && rc == 0; i++)
        rc = sort_row(scan, sorter, &rows->all[i], &key);
    pl_buf_deinit(&key);
    scan->table->held_count = pl_sorter_count(sorter);
    return rc;
}

/* 1: more rows follow. */
static int take_slice(const struct scan *scan, struct pl_sorter *sorter, struct pl_copy_rows *rows,
                      struct pl_reason *why)
{
    struct pl_copy_row row = { 0 };
    struct pl_sorted record;

    for (size_t bytes = 0; bytes < SLICE_BYTES; bytes += record.value.len) {
        int rc = pl_sorter_take(sorter, &record);

        if (rc == PL_EIO)
            return pl_reason_set(why, rc,
                                 "cannot read the sorted items back from %s. TMPDIR names another folder",
                                 pl_temporary_folder());
        if (rc != 1)
            return rc;
        row.items[PL_COPY_SOURCE] = pl_arena_copy(&rows->arena, record.value);
        rc = row.items[PL_COPY_SOURCE].data == NULL
                 ? PL_ENOMEM
                 : pl_copy_row_set_key_by(&row, scan->key_schema, record.value, &rows->arena, why);
        if (rc == 0)
            rc = pl_copy_rows_add(rows, &row);
        if (rc != 0)
            return rc;
    }
    return 1;
}

static int consume_sorted(const struct scan *scan, struct pl_sorter *sorter, pl_copy_rows_fn consume,
                          struct pl_reason *why)
{
    int has_more = 1, rc = 0;

    while (has_more == 1 && rc == 0) {
        struct pl_copy_rows rows = { 0 };

        has_more = take_slice(scan, sorter, &rows, why);
        rc = has_more < 0 ? has_more : consume_rows(scan, &rows, consume, why);
        scan->table->held_count -= rows.count;
        pl_copy_rows_deinit(&rows);
        pl_copy_report_progress(scan->table->copy);
    }
    return rc;
}

/* ---- reading ahead ---------------------------------------------------------------------------------- */

/* A Perilune source already has the store's order. */
static bool should_sort(const struct pl_copy_table *table)
{
    return table->scanned_bytes >= UNSORTED_BYTES && !table->sides[PL_COPY_SOURCE].is_perilune &&
           table->sides[PL_COPY_TARGET].is_perilune;
}

static int pass_on(const struct scan *scan, const struct pl_copy_rows *rows, struct pl_sorter *sorter,
                   pl_copy_rows_fn consume, struct pl_reason *why)
{
    int rc = sorter != NULL ? sort_rows(scan, sorter, rows) : consume_rows(scan, rows, consume, why);

    for (size_t i = 0; i < rows->count; i++)
        scan->table->scanned_bytes += rows->all[i].items[PL_COPY_SOURCE].len;
    if (rc == 0)
        pl_copy_report_progress(scan->table->copy);
    return rc;
}

/* `sorter` may be NULL. */
static int read_ahead(struct scan *scan, struct pl_sorter *sorter, pl_copy_rows_fn consume,
                      struct pl_reason *why)
{
    uint64_t end_ms = pl_progress_now_ms() + (sorter != NULL ? SORTED_STEP_MS : STEP_MS);
    struct pages both[2] = { 0 };
    bool goes_on = true;
    int rc = 0;

    scan->pages = &both[0];
    read_pages(scan);
    while (goes_on && rc == 0 && (rc = accept_pages(scan, why)) == 0) {
        struct pages *read = scan->pages;
        struct pl_side_thread reader = { 0 };

        scan->pages = &both[read == &both[0]];
        goes_on = !pl_copy_scan_is_complete(scan->table) && pl_progress_now_ms() < end_ms &&
                  (sorter == NULL || !pl_sorter_is_full(sorter));
        if (goes_on)
            pl_side_thread_start(&reader, read_pages, scan);
        rc = pass_on(scan, read->of_segments, sorter, consume, why);
        if (goes_on && rc == 0 && sorter == NULL)
            rc = pl_copy_progress_save(scan->table->copy, why);
        if (goes_on && rc != 0)
            scan->workers->is_stopping = true;
        pl_side_thread_wait(&reader);
        empty_pages(read);
    }
    empty_pages(scan->pages);
    scan->pages = NULL;
    return rc;
}

int pl_copy_scan_ahead(struct pl_copy_table *table, pl_copy_rows_fn consume, struct pl_reason *why)
{
    cJSON *key_schema = cJSON_Duplicate(pl_copy_key_schema(table), true);
    struct scan scan = { table, PL_COPY_SOURCE, key_schema, &table->copy->readers };
    struct pl_sorter *sorter =
        should_sort(table) ? pl_sorter_new(&(struct pl_sorter_options){ pl_temporary_folder(), RUN_BYTES })
                           : NULL;
    int rc = key_schema == NULL ? PL_ENOMEM : read_ahead(&scan, sorter, consume, why);

    if (rc == 0 && sorter != NULL)
        rc = consume_sorted(&scan, sorter, consume, why);
    table->held_count = 0;
    pl_sorter_free(sorter);
    cJSON_Delete(key_schema);
    return rc;
}
