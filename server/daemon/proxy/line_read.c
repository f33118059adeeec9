/* SPDX-License-Identifier: MIT */
#include "daemon/proxy/line_read.h"

#include "daemon/cache/cache.h"
#include "daemon/proxy/line_request.h"
#include "daemon/proxy/reads.h"

/* It lives in the operation's arena. The request stays until its fill has ended, even if the client has left. */
struct read {
    struct pl_request *request;
    struct pl_proxy_task table_loaded;
    /* Of a QUERY or SCAN that has missed. */
    struct pl_cache_waiter waiter;
    struct pl_cache_fill *fill; /* NULL: it has joined that of another reader */
    struct pl_origin_request sent;
};

/* --- items --- */

static int write_row(struct pl_operation *child, struct pl_item item)
{
    struct pl_request *request = child->parent->owner;

    pl_line_write_row(&request->reply, request->line.tag, child, item);
    return 0;
}

/* Items are filled over HTTP. If the origin has refused that, it is asked for the error in this protocol's form. */
static bool write_items(struct pl_request *request)
{
    if (request->op.reply.text.len > 0)
        return pl_line_request_pass(request);
    pl_line_write_reply(&request->reply, request->line.tag, &request->op);
    return pl_line_request_end(request);
}

static void items_arrived(struct pl_operation *op)
{
    struct pl_request *request = op->owner;

    if (write_items(request))
        request->done(request);
}

static bool read_items(struct pl_request *request)
{
    struct pl_operation *op = &request->op;
    const struct pl_cache_value *held;
    enum pl_read_step step;
    bool has_reply;

    op->owner = request;
    op->row = write_row;
    op->done = items_arrived;
    step = pl_proxy_read_items(pl_proxy_thread_of(request->loop), op, &held);
    if (step == PL_READ_PASS)
        return pl_line_request_pass(request);
    has_reply = step == PL_READ_DONE && write_items(request);
    pl_cache_release(held);
    return has_reply;
}

/* --- pages --- */

/* Where the capacity begins, which is the last member of the END; 0: there is none. It is kept as the page's `note`. */
static uint32_t find_capacity(struct pl_bytes lines)
{
    struct pl_bytes member = pl_str(",\"capacity\":{\"total\":");

    for (size_t at = lines.len - 1; at > 0 && lines.data[at - 1] != '\n'; at--)
        if (pl_bytes_has_prefix(pl_bytes(lines.data + at, lines.len - at), member))
            return (uint32_t)at;
    return 0;
}

/* Only the reader that has asked the origin is charged. It releases `page`. */
static bool write_page(struct pl_request *request, const struct pl_cache_value *page, bool is_charged)
{
    bool is_free = !is_charged && page->note != 0;
    int rc = page->bytes.len == 0 ? page->rc : 0;

    pl_line_request_append(request, is_free ? pl_bytes(page->bytes.data, page->note) : page->bytes);
    if (is_free && request->op.asked.report == PL_CAPACITY_INDEXES)
        pl_buf_append_bytes(&request->reply,
                            pl_str(",\"capacity\":{\"total\":0,\"table\":0,\"indexes\":{}}}\n"));
    else if (is_free)
        pl_buf_append_bytes(&request->reply, pl_str(",\"capacity\":{\"total\":0}}\n"));
    pl_cache_release(page);
    return rc != 0 ? pl_line_request_fail(request, rc) : pl_line_request_end(request);
}

/* No reply is due before that of a query without a tag. So a page that needs no change goes to the socket as it is. */
static bool write_hit(struct pl_request *request, const struct pl_cache_value *page)
{
    struct pl_connection *c = request->owner;

    if (!request->in_order || page->note != 0 || !pl_client_is_open(&c->client))
        return write_page(request, page, false);
    pl_link_append(&c->client.link, page->bytes);
    pl_cache_release(page);
    return pl_line_request_end(request);
}

static void page_arrived(struct pl_cache_waiter *waiter, const struct pl_cache_value *page)
{
    struct read *read = pl_container_of(waiter, struct read, waiter);

    write_page(read->request, page, read->fill != NULL);
    read->request->done(read->request);
}

static void filled(struct pl_origin_request *sent, const struct pl_origin_reply *reply)
{
    struct read *read = pl_container_of(sent, struct read, sent);
    struct pl_cache_value page = { .rc = (int16_t)reply->rc, .bytes = reply->lines };

    if (reply->rc == 0 && read->request->op.asked.report != PL_CAPACITY_NONE)
        page.note = find_capacity(reply->lines);
    pl_cache_finish(read->fill, &page);
}

static void begin_fill(struct read *read, struct pl_proxy_thread *thread, struct pl_cache_fill *fill)
{
    int rc;

    read->fill = fill;
    read->sent = (struct pl_origin_request){ .thread = thread,
                                             .leader = pl_proxy_leader_of(thread, &read->request->op),
                                             .done = filled };
    rc = pl_proxy_lines_send(&read->sent, pl_line_request_text(read->request));
    if (rc != 0)
        pl_cache_finish(fill, &(struct pl_cache_value){ .rc = (int16_t)rc });
}

static struct pl_bytes without_tag(const struct pl_line *line)
{
    size_t verb_len = strlen(line->verb->word);

    return pl_bytes(line->rest.data - verb_len, verb_len + line->rest.len);
}

static bool read_page(struct read *read)
{
    struct pl_request *request = read->request;
    struct pl_proxy_thread *thread = pl_proxy_thread_of(request->loop);
    struct pl_cache_key key = pl_proxy_walk_key(&request->op, PL_PROXY_LINE, without_tag(&request->line));
    uint64_t now_ns = pl_proxy_now_ns();
    const struct pl_cache_value *page = pl_cache_get(thread->cache, &key, now_ns);
    struct pl_cache_fill *fill;
    enum pl_cache_outcome outcome;

    if (page != NULL)
        return write_hit(request, page);
    read->fill = NULL;
    read->waiter.done = page_arrived;
    outcome = pl_cache_miss(thread->cache, &key, now_ns, &read->waiter, &fill);
    if (outcome == PL_CACHE_FILL)
        begin_fill(read, thread, fill);
    return outcome == PL_CACHE_PASS && pl_line_request_pass(request);
}

/* --- either --- */

static bool go_on(struct read *read, struct pl_proxy_task *table_loaded)
{
    struct pl_request *request = read->request;
    struct pl_operation *op = &request->op;
    enum pl_read_step step = pl_proxy_prepare(pl_proxy_thread_of(request->loop), op, table_loaded);

    if (step != PL_READ_DONE)
        return step == PL_READ_PASS && pl_line_request_pass(request);
    return op->name == PL_OP_GET || op->name == PL_OP_BATCH_GET ? read_items(request) : read_page(read);
}

static void table_loaded(struct pl_proxy_task *task)
{
    struct read *read = pl_container_of(task, struct read, table_loaded);

    if (go_on(read, NULL))
        read->request->done(read->request);
}

bool pl_line_read_run(struct pl_request *request)
{
    struct read *read = pl_arena_alloc(&request->op.arena, sizeof *read);

    if (read == NULL)
        return pl_line_request_fail(request, PL_ENOMEM);
    read->request = request;
    read->table_loaded = (struct pl_proxy_task){ .run = table_loaded };
    return go_on(read, &read->table_loaded);
}
