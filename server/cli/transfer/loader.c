/* SPDX-License-Identifier: MIT */
#include "cli/transfer/loader.h"

#include "model/json/json.h"

enum { WINDOW_MAX = 4096, QUEUE_BYTES_MAX = 4 << 20, SEND_BYTES = 64 << 10 };

/* What the first successful attempt to put a row has found. */
enum outcome { UNKNOWN, CREATED, REPLACED };

/* In the queue it is followed by the file's name, the row's text, its item, and the request or else the reason. */
struct entry {
    uint64_t line, number;
    size_t file_bytes, text_bytes, item_bytes, request_bytes;
    int kind;
    uint8_t outcome;
    bool is_truncated;
};

static void write_request(const struct pl_loader *loader, const struct pl_row *row, struct pl_buf *out)
{
    pl_buf_append_bytes(out, pl_str(row->kind == PL_ROW_PUT ? "PUT " : "DEL "));
    pl_buf_append_bytes(out, pl_str(loader->table));
    pl_buf_append_byte(out, ' ');
    if (row->is_verbatim)
        pl_buf_append_bytes(out, row->text);
    else
        pl_json_write_item(out, PL_JSON_PLAIN, row->item);
    if (loader->absent_key.len > 0) {
        pl_buf_append_bytes(out, pl_str(" IF attribute_not_exists(#k) NAMES {\"#k\":"));
        pl_json_write_string(out, loader->absent_key);
        pl_buf_append_byte(out, '}');
    }
    if (loader->is_raw)
        pl_buf_append_bytes(out, pl_str(" RAW"));
    else if (row->keeps_any_ttl)
        pl_buf_append_bytes(out, pl_str(" DYNAMODB"));
    if (row->kind == PL_ROW_PUT)
        pl_buf_append_bytes(out, pl_str(" COUNT"));
}

static int enqueue(struct pl_loader *loader, const struct pl_row *row)
{
    struct entry entry = { .line = row->line,
                           .number = row->number,
                           .file_bytes = strlen(row->file) + 1,
                           .text_bytes = row->text.len,
                           .item_bytes =
                               loader->keeps_items && row->kind != PL_ROW_REJECTED ? row->item.bytes.len : 0,
                           .kind = row->kind,
                           .is_truncated = row->is_truncated };
    struct pl_buf *queue = &loader->queue;
    size_t start = queue->len, request_start;

    pl_buf_append(queue, &entry, sizeof entry);
    pl_buf_append(queue, row->file, entry.file_bytes);
    pl_buf_append_bytes(queue, row->text);
    pl_buf_append(queue, row->item.bytes.data, entry.item_bytes);
    request_start = queue->len;
    if (row->kind == PL_ROW_REJECTED)
        pl_buf_append(queue, row->reason, strlen(row->reason) + 1);
    else
        write_request(loader, row, queue);
    if (pl_buf_status(queue) != 0)
        return PL_ENOMEM;
    entry.request_bytes = queue->len - request_start;
    memcpy(queue->data + start, &entry, sizeof entry);
    return 0;
}

/* Returns the offset of the entry after that at `offset`. */
static size_t read_entry(const struct pl_loader *loader, size_t offset, struct pl_row *row,
                         struct pl_bytes *request)
{
    const char *file = loader->queue.data + offset + sizeof(struct entry);
    struct entry entry;

    memcpy(&entry, loader->queue.data + offset, sizeof entry);
    *request = pl_bytes(file + entry.file_bytes + entry.text_bytes + entry.item_bytes, entry.request_bytes);
    *row = (struct pl_row){ .kind = entry.kind,
                            .item.bytes = pl_bytes(request->data - entry.item_bytes, entry.item_bytes),
                            .reason = request->data,
                            .file = file,
                            .line = entry.line,
                            .number = entry.number,
                            .is_truncated = entry.is_truncated,
                            .text = pl_bytes(file + entry.file_bytes, entry.text_bytes) };
    return (size_t)(request->data + request->len - loader->queue.data);
}

/* In a ring, rows with different keys need not wait for each other. */
static void order_by_item(struct pl_loader *loader)
{
    struct pl_reply_line reply;

    if (pl_shell_client_queue(&loader->db->client, pl_str("ORDER ITEM"), NULL) == 0)
        (void)pl_shell_client_receive(&loader->db->client, &reply, NULL);
    loader->orders_by_item = true;
}

/* A failure closes the client, and so shows when the next reply is waited for. */
static void send_waiting(struct pl_loader *loader)
{
    struct pl_shell_client *client = &loader->db->client;
    struct pl_bytes request;
    struct pl_row row;

    if (!loader->orders_by_item && loader->next < loader->queue.len)
        order_by_item(loader);
    while (loader->next < loader->queue.len && loader->in_flight <= loader->window) {
        loader->next = read_entry(loader, loader->next, &row, &request);
        if (row.kind == PL_ROW_REJECTED)
            continue;
        loader->in_flight++;
        if (pl_shell_client_unsent_bytes(client) < SEND_BYTES)
            (void)pl_shell_client_queue(client, request, NULL);
        else
            (void)pl_shell_client_send(client, request, NULL);
    }
}

/* `reply` is a success, or a failed condition. */
static bool has_found_item(const struct pl_reply_line *reply)
{
    return reply->kind == PL_REPLY_ERR || (reply->text.len > 0 && reply->text.data[0] != '0');
}

/* Record the reply to the entry at `offset`: a success, or a failed condition. Returns true if its first write has found an item. */
static bool record_outcome(struct pl_loader *loader, size_t offset, const struct pl_reply_line *reply)
{
    char *outcome = loader->queue.data + offset + offsetof(struct entry, outcome);

    if (*outcome == UNKNOWN)
        *outcome = has_found_item(reply) ? REPLACED : CREATED;
    return *outcome == REPLACED;
}

/* The first row has failed. Rows after it, from `offset` on, may have been written nevertheless. */
static void go_back(struct pl_loader *loader, size_t offset, int rc)
{
    struct pl_reply_line reply;
    struct pl_bytes request;
    struct pl_row row;

    for (size_t end; offset < loader->next; offset = end) {
        end = read_entry(loader, offset, &row, &request);
        if (row.kind != PL_ROW_REJECTED && pl_shell_client_receive(&loader->db->client, &reply, NULL) == 0 &&
            reply.kind == PL_REPLY_OK)
            record_outcome(loader, offset, &reply);
    }
    loader->lost_replies |= rc == PL_EUNSURE || rc == PL_ENOTLEADER || loader->db->client.fd < 0;
    loader->next = loader->first;
    loader->in_flight = loader->window = 0;
    loader->orders_by_item = false; /* the next connection may be a new one */
}

static bool concerns_the_row(int rc)
{
    return rc == PL_EINVALID || rc == PL_ESYNTAX || rc == PL_EREJECTED || rc == PL_ESCRIPT ||
           rc == PL_ECOLLECTION;
}

static int complete_first(struct pl_loader *loader, struct pl_reason *why)
{
    struct pl_reply_line reply;
    struct pl_reason refusal;
    struct pl_bytes request;
    struct pl_row row;
    size_t end = read_entry(loader, loader->first, &row, &request);
    int rc = 0;

    if (row.kind != PL_ROW_REJECTED) {
        rc = pl_database_receive(loader->db, &reply, &refusal);
        loader->in_flight--;
        if (rc == PL_ECONDITION && loader->absent_key.len > 0) {
            loader->db->failing_since_ms = 0;
            rc = 0;
        }
        row.has_replaced = rc == 0 && record_outcome(loader, loader->first, &reply);
    }
    if (rc != 0 && !concerns_the_row(rc)) {
        go_back(loader, end, rc);
        return pl_database_recover(loader->db, pl_reason_set(why, rc, "%s", refusal.text), why);
    }
    if (rc != 0) {
        row.kind = PL_ROW_REJECTED;
        row.reason = refusal.text;
    }
    loader->first = end;
    loader->window += loader->window < WINDOW_MAX;
    return loader->done(loader->state, &row, why);
}

/* Go on until every row is sent, and the unanswered ones have at most `bytes_max`. Replies that have arrived are
 * taken at once: they may contain old items, and must not pile up. */
static int run(struct pl_loader *loader, size_t bytes_max, struct pl_reason *why)
{
    int rc = 0;

    while (rc == 0) {
        send_waiting(loader);
        if (loader->next == loader->queue.len && loader->queue.len - loader->first <= bytes_max &&
            (loader->in_flight == 0 || !pl_shell_client_has_line(&loader->db->client)))
            break;
        rc = complete_first(loader, why);
    }
    return rc;
}

static int write_directly(struct pl_loader *loader, struct pl_row row, struct pl_reason *why)
{
    struct pl_reply_line reply;
    struct pl_reason refusal;
    int rc;

    if (row.kind == PL_ROW_REJECTED)
        return loader->done(loader->state, &row, why);
    pl_buf_clear(&loader->request);
    write_request(loader, &row, &loader->request);
    if (pl_buf_status(&loader->request) != 0)
        return PL_ENOMEM;
    rc = pl_database_fill(loader->db, pl_buf_view(&loader->request), &reply, &refusal);
    if (rc == 0 || rc == PL_ECONDITION) {
        row.has_replaced = has_found_item(&reply);
    } else if (concerns_the_row(rc)) {
        row.kind = PL_ROW_REJECTED;
        row.reason = refusal.text;
    } else {
        return pl_reason_set(why, rc, "%s", refusal.text);
    }
    return loader->done(loader->state, &row, why);
}

int pl_loader_add(struct pl_loader *loader, const struct pl_row *row, struct pl_reason *why)
{
    int rc;

    if (loader->db->fill != NULL) {
        rc = write_directly(loader, *row, why);
        loader->failed = rc != 0;
        return rc;
    }
    if (loader->first > QUEUE_BYTES_MAX) {
        pl_buf_consume(&loader->queue, loader->first);
        loader->next -= loader->first;
        loader->first = 0;
    }
    rc = enqueue(loader, row);
    if (rc == 0)
        rc = run(loader, QUEUE_BYTES_MAX, why);
    loader->failed = rc != 0;
    return rc;
}

int pl_loader_flush(struct pl_loader *loader, struct pl_reason *why)
{
    int rc = run(loader, 0, why);

    loader->failed = rc != 0;
    return rc;
}

void pl_loader_deinit(struct pl_loader *loader)
{
    struct pl_reply_line reply;

    for (; loader->in_flight > 0; loader->in_flight--)
        (void)pl_shell_client_receive(&loader->db->client, &reply, NULL);
    pl_buf_deinit(&loader->queue);
    pl_buf_deinit(&loader->request);
}
