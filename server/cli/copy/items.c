/* SPDX-License-Identifier: MIT */
#include "cli/copy/items.h"

#include "cli/client/json_member.h"
#include "cli/copy/duplicates.h"
#include "cli/copy/report.h"
#include "cli/format/cancel.h"
#include "cli/transfer/progress.h"
#include "model/json/writer.h"

#include <stdlib.h>
#include <sys/param.h>

enum { GETS_MAX = 100, WRITES_MAX = 25, WRITE_BYTES_MAX = 1 << 20 };

/* What the jobs of one step share. */
struct batches {
    struct pl_copy_table *table;
    enum pl_copy_side side;
    struct pl_copy_row *rows;
    size_t count;
};

/* ---- rows ------------------------------------------------------------------------------------------- */

int pl_copy_rows_add(struct pl_copy_rows *rows, const struct pl_copy_row *row)
{
    if (rows->count == rows->capacity) {
        size_t capacity = 2 * rows->capacity + GETS_MAX;
        struct pl_copy_row *all = reallocarray(rows->all, capacity, sizeof *all);

        if (all == NULL)
            return PL_ENOMEM;
        rows->all = all;
        rows->capacity = capacity;
    }
    rows->all[rows->count++] = *row;
    return 0;
}

void pl_copy_rows_deinit(struct pl_copy_rows *rows)
{
    free(rows->all);
    pl_arena_deinit(&rows->arena);
    *rows = (struct pl_copy_rows){ 0 };
}

const cJSON *pl_copy_key_schema(const struct pl_copy_table *table)
{
    return pl_json_get(table->sides[PL_COPY_SOURCE].description, "KeySchema");
}

static void write_key(struct pl_buf *out, const cJSON *schema, struct pl_bytes item, struct pl_arena *scratch)
{
    const cJSON *element;
    struct pl_json_writer w = { .out = out };

    pl_json_begin_object(&w, NULL);
    cJSON_ArrayForEach(element, schema)
    {
        const char *name = pl_json_get_text(element, "AttributeName", "");

        pl_json_put_raw(&w, name, pl_json_member_find(item, name, scratch));
    }
    pl_json_end_object(&w);
}

int pl_copy_row_set_key(struct pl_copy_row *row, const struct pl_copy_table *table, struct pl_bytes item,
                        struct pl_arena *arena, struct pl_reason *why)
{
    return pl_copy_row_set_key_by(row, pl_copy_key_schema(table), item, arena, why);
}

int pl_copy_row_set_key_by(struct pl_copy_row *row, const cJSON *schema, struct pl_bytes item,
                           struct pl_arena *arena, struct pl_reason *why)
{
    struct pl_buf json = { 0 }, encoded = { 0 };
    struct pl_arena scratch = { 0 };
    struct pl_item key;
    int rc;

    write_key(&json, schema, item, &scratch);
    rc = json.failed ? PL_ENOMEM
                     : pl_json_read_item(pl_buf_view(&json), PL_JSON_TYPED, &scratch, &encoded, &key, NULL);
    if (rc == 0) {
        row->key = pl_arena_copy(arena, pl_buf_view(&json));
        row->canonical_key = pl_arena_copy(arena, key.bytes);
        rc = row->key.data != NULL && row->canonical_key.data != NULL ? 0 : PL_ENOMEM;
    } else if (rc != PL_ENOMEM) {
        pl_reason_set(why, rc, "an endpoint has sent the invalid key %.*s", (int)json.len, json.data);
    }
    pl_buf_deinit(&json);
    pl_buf_deinit(&encoded);
    pl_arena_deinit(&scratch);
    return rc;
}

static bool has_elements(struct pl_bytes array)
{
    struct pl_bytes first;

    return pl_json_element_take(&array, &first);
}

/* Wait until the earlier items have had their time, and book the time of `count` more. */
static void pace(struct pl_copy *copy, size_t count)
{
    uint64_t now_us = pl_progress_now_ms() * 1000;

    if (copy->options.rate == 0)
        return;
    if (copy->paced_until_us > now_us)
        pl_cancel_sleep((copy->paced_until_us - now_us) / 1000);
    copy->paced_until_us = MAX(copy->paced_until_us, now_us) + count * 1000000 / copy->options.rate;
}

int pl_copy_items_slice(struct pl_copy_table *table, struct pl_copy_row *rows, size_t count,
                        pl_copy_rows_fn consume, struct pl_reason *why)
{
    const struct pl_copy_options *options = &table->copy->options;
    size_t size = (size_t)options->segment_count * GETS_MAX;
    int rc = 0;

    if (options->rate != 0)
        size = MIN(size, options->rate);
    for (size_t at = 0; at < count && rc == 0; at += size) {
        pace(table->copy, MIN(size, count - at));
        rc = consume(table, rows + at, MIN(size, count - at), why);
        pl_copy_report_progress(table->copy);
    }
    return rc;
}

/* ---- BatchGetItem and TransactGetItems -------------------------------------------------------------- */

/* A response has its items in any order. */
static int assign_item(const struct batches *batch, struct pl_bytes item, struct pl_copy_worker *worker,
                       struct pl_reason *why)
{
    struct pl_copy_client *client = &worker->clients[batch->side];
    struct pl_copy_row found = { 0 };
    int rc = pl_copy_row_set_key(&found, batch->table, item, &client->arena, why);

    if (rc != 0)
        return rc;
    for (struct pl_copy_row *row = batch->rows; row < batch->rows + batch->count; row++) {
        if (pl_bytes_equal(row->canonical_key, found.canonical_key)) {
            row->items[batch->side] = pl_arena_copy(&worker->items[batch->side], item);
            return row->items[batch->side].data != NULL ? 0 : PL_ENOMEM;
        }
    }
    return pl_copy_client_malformed(client, "Responses", why);
}

/* `keys` is a JSON array. It becomes that of the unprocessed keys, which is valid until the next call. */
static int get_keys(const struct batches *batch, struct pl_bytes *keys, struct pl_copy_worker *worker,
                    struct pl_reason *why)
{
    struct pl_copy_client *client = &worker->clients[batch->side];
    const char *name = batch->table->sides[batch->side].name;
    struct pl_bytes items, item;
    int rc;

    pl_buf_append_format(&client->request,
                         "{\"RequestItems\":{\"%s\":{\"ConsistentRead\":true,\"Keys\":%.*s}}}", name,
                         (int)keys->len, keys->data);
    client->can_ask_for_less = batch->count > 1;
    rc = pl_copy_client_call(client, "BatchGetItem", why);
    if (rc != 0)
        return rc;
    items = pl_json_member_find(pl_copy_client_member(client, "Responses"), name, &client->arena);
    *keys = pl_json_member_find(pl_copy_client_member(client, "UnprocessedKeys"), name, &client->arena);
    if (keys->len > 0)
        *keys = pl_json_member_find(*keys, "Keys", &client->arena);
    /* An absent item gets deleted, so a response that does not mention the table must not count as an empty one. */
    if (!pl_bytes_has_prefix(items, pl_str("[")) && !has_elements(*keys))
        return pl_copy_client_malformed(client, "Responses", why);
    while (rc == 0 && pl_json_element_take(&items, &item))
        rc = assign_item(batch, item, worker, why);
    return rc;
}

/* The API limits a response by the items' stored size, and their JSON can be several times as long. */
static int get_rows(struct batches batch, struct pl_copy_worker *worker, struct pl_reason *why)
{
    size_t half = batch.count / 2;
    struct pl_buf all_keys = { 0 };
    struct pl_bytes keys;
    unsigned retry_count = 0;
    int rc;

    for (size_t i = 0; i < batch.count; i++) {
        batch.rows[i].items[batch.side] = pl_str("");
        pl_buf_append_byte(&all_keys, i == 0 ? '[' : ',');
        pl_buf_append_bytes(&all_keys, batch.rows[i].key);
    }
    pl_buf_append_byte(&all_keys, ']');
    keys = pl_buf_view(&all_keys);
    for (rc = pl_buf_status(&all_keys); rc == 0 && has_elements(keys);) {
        size_t asked_len = keys.len;

        rc = get_keys(&batch, &keys, worker, why);
        retry_count = keys.len < asked_len ? 0 : retry_count + 1;
        if (rc == 0 && has_elements(keys))
            rc = pl_copy_client_back_off(&worker->clients[batch.side], retry_count,
                                         "it leaves keys unprocessed");
    }
    pl_buf_deinit(&all_keys);
    if (rc != PL_EOVERLOAD)
        return rc;
    rc = get_rows((struct batches){ batch.table, batch.side, batch.rows, half }, worker, why);
    return rc != 0
               ? rc
               : get_rows((struct batches){ batch.table, batch.side, batch.rows + half, batch.count - half },
                          worker, why);
}

static void write_transaction(const struct batches *batch, struct pl_buf *out)
{
    pl_buf_append_bytes(out, pl_str("{\"TransactItems\":["));
    for (size_t i = 0; i < batch->count; i++) {
        batch->rows[i].items[batch->side] = pl_str("");
        pl_buf_append_format(out, "%s{\"Get\":{\"TableName\":\"%s\",\"Key\":%.*s}}", i > 0 ? "," : "",
                             batch->table->sides[batch->side].name, (int)batch->rows[i].key.len,
                             batch->rows[i].key.data);
    }
    pl_buf_append_bytes(out, pl_str("]}"));
}

/* An absent item gets deleted, so each key must have its response. */
static int read_transaction(const struct batches *batch, struct pl_copy_worker *worker, struct pl_reason *why)
{
    struct pl_copy_client *client = &worker->clients[batch->side];
    struct pl_bytes responses = pl_copy_client_member(client, "Responses"), response;
    size_t count = 0;
    int rc = 0;

    if (!pl_bytes_has_prefix(responses, pl_str("[")))
        return pl_copy_client_malformed(client, "Responses", why);
    for (; rc == 0 && pl_json_element_take(&responses, &response); count++) {
        struct pl_bytes item = pl_json_member_find(response, "Item", &client->arena);

        rc = item.len > 0 ? assign_item(batch, item, worker, why) : 0;
    }
    return rc == 0 && count != batch->count ? pl_copy_client_malformed(client, "Responses", why) : rc;
}

/* A transaction may have only 4 MB of items, so one that is refused is halved. */
static int get_in_transaction(struct batches batch, struct pl_copy_worker *worker, struct pl_reason *why)
{
    struct pl_copy_client *client = &worker->clients[batch.side];
    struct pl_reason failure = { { 0 } };
    size_t half = batch.count / 2;
    int rc;

    write_transaction(&batch, &client->request);
    rc = pl_copy_client_call(client, "TransactGetItems", &failure);
    if (rc == 0)
        return read_transaction(&batch, worker, why);
    if (rc != PL_EREJECTED || batch.count == 1)
        return pl_reason_set(why, rc, "cannot confirm the newest version of the item %.*s%s: %s",
                             (int)batch.rows->key.len, batch.rows->key.data,
                             batch.count > 1 ? ", and of others" : "", pl_reason_text(&failure, rc));
    rc = get_in_transaction((struct batches){ batch.table, batch.side, batch.rows, half }, worker, why);
    batch.rows += half;
    batch.count -= half;
    return rc != 0 ? rc : get_in_transaction(batch, worker, why);
}

static int get_batch(void *state, size_t index, struct pl_copy_worker *worker, struct pl_reason *why)
{
    struct batches batch = *(const struct batches *)state;

    batch.rows += index * GETS_MAX;
    batch.count = MIN(batch.count - index * GETS_MAX, GETS_MAX);
    if (batch.side == PL_COPY_SOURCE && batch.table->reads_in_transactions)
        return get_in_transaction(batch, worker, why);
    return get_rows(batch, worker, why);
}

int pl_copy_items_look_up(struct pl_copy_table *table, enum pl_copy_side side, struct pl_copy_row *rows,
                          size_t count, struct pl_reason *why)
{
    struct pl_copy_workers *workers = &table->copy->workers;

    for (size_t i = 0; i < workers->count; i++)
        pl_arena_reset(&workers->all[i].items[side]);
    return pl_copy_workers_run(workers, workers->count, howmany(count, GETS_MAX), get_batch,
                               &(struct batches){ table, side, rows, count }, why);
}

/* ---- BatchWriteItem --------------------------------------------------------------------------------- */

static void write_request(struct pl_buf *out, const char *name, const struct pl_copy_row *rows, size_t count)
{
    pl_buf_append_format(out, "{\"RequestItems\":{\"%s\":[", name);
    for (size_t i = 0; i < count; i++) {
        struct pl_bytes item = rows[i].items[PL_COPY_SOURCE];

        pl_buf_append_bytes(
            out, pl_str(item.len > 0 ? "{\"PutRequest\":{\"Item\":" : "{\"DeleteRequest\":{\"Key\":"));
        pl_buf_append_bytes(out, item.len > 0 ? item : rows[i].key);
        pl_buf_append_bytes(out, pl_str(i + 1 < count ? "}}," : "}}]}}"));
    }
}

static int send_writes(struct pl_copy_client *client, const char *name, const struct pl_copy_row *rows,
                       size_t count, struct pl_reason *why)
{
    write_request(&client->request, name, rows, count);
    for (unsigned retry_count = 0;; retry_count++) {
        struct pl_bytes left;
        int rc = pl_copy_client_call(client, "BatchWriteItem", why);

        if (rc != 0)
            return rc;
        left = pl_copy_client_member(client, "UnprocessedItems");
        if (!has_elements(pl_json_member_find(left, name, &client->arena)))
            return 0;
        rc = pl_copy_client_back_off(client, retry_count, "it leaves items unprocessed");
        if (rc != 0)
            return rc;
        pl_buf_append_format(&client->request, "{\"RequestItems\":%.*s}", (int)left.len, left.data);
    }
}

/* One refused item fails its whole batch, so the batch is halved until that item is alone. So is a very large batch. */
static int write_rows(struct pl_copy_table *table, struct pl_copy_client *client, struct pl_copy_row *rows,
                      size_t count, struct pl_reason *why)
{
    size_t bytes = 0, half = count / 2;
    int rc = PL_EREJECTED;

    for (size_t i = 0; i < count; i++)
        bytes += rows[i].items[PL_COPY_SOURCE].len;
    if (count == 1 || bytes <= WRITE_BYTES_MAX)
        rc = send_writes(client, table->sides[PL_COPY_TARGET].name, rows, count, why);
    if (rc != PL_EREJECTED)
        return rc;
    if (count == 1) {
        struct pl_reason refusal = *why;

        rows[0].is_refused = true;
        return pl_copy_duplicates_reject(table, &rows[0], refusal.text, why);
    }
    rc = write_rows(table, client, rows, half, why);
    return rc != 0 ? rc : write_rows(table, client, rows + half, count - half, why);
}

int pl_copy_items_doubt(struct pl_copy_table *table, struct pl_bytes item, struct pl_reason *why)
{
    struct pl_copy_row row = { 0 };
    int rc = 0;

    pthread_mutex_lock(&table->copy->lock);
    table->doubted_ms = pl_progress_now_ms();
    /* Without a stream a key gets only one version. The copy must still wait, and one key tells that to a resumed one. */
    if (pl_copy_follows(table) || table->in_doubt.count == 0) {
        rc = pl_copy_row_set_key(&row, table, item, &table->in_doubt.arena, why);
        if (rc == 0)
            rc = pl_copy_rows_add(&table->in_doubt, &row);
    }
    pthread_mutex_unlock(&table->copy->lock);
    return rc;
}

static int write_batch(void *state, size_t index, struct pl_copy_worker *worker, struct pl_reason *why)
{
    const struct batches *all = state;
    struct pl_copy_row *rows = all->rows + index * WRITES_MAX;
    struct pl_copy_client *client = &worker->clients[all->side];
    size_t count = MIN(all->count - index * WRITES_MAX, WRITES_MAX);
    int rc;

    client->is_in_doubt = false;
    rc = write_rows(all->table, client, rows, count, why);
    if (!client->is_in_doubt)
        return rc;
    for (const struct pl_copy_row *row = rows; row < rows + count && rc == 0; row++)
        rc = pl_copy_items_doubt(all->table, row->key, why);
    return rc;
}

int pl_copy_items_write(struct pl_copy_table *table, struct pl_copy_row *rows, size_t count,
                        struct pl_reason *why)
{
    struct pl_copy_workers *workers = &table->copy->workers;

    return pl_copy_workers_run(workers, workers->count, howmany(count, WRITES_MAX), write_batch,
                               &(struct batches){ table, PL_COPY_TARGET, rows, count }, why);
}
