/* SPDX-License-Identifier: MIT */
#include "daemon/http/http_connection.h"

#include "daemon/http/console.h"
#include "daemon/http/endpoint.h"
#include "daemon/http/exchange.h"
#include "daemon/http/http_metrics.h"
#include "daemon/http/procedure_endpoint.h"
#include "daemon/http/web_origin.h"
#include "daemon/line/line_call.h"

static struct pl_http_connection *of_client(struct pl_client *client)
{
    return pl_container_of(client, struct pl_http_connection, client);
}

static struct pl_http_shared *shared(const struct pl_http_connection *c)
{
    return c->client.loop->http_shared;
}

static struct pl_buf *out(struct pl_http_connection *c)
{
    return pl_client_out(&c->client);
}

/* The time at the beginning of the loop's turn is exact enough: timeouts are seconds. */
static uint64_t now_ms(const struct pl_http_connection *c)
{
    return uv_now(&c->client.loop->uv);
}

/* --- closing --- */

/* Between two requests. */
static void expect_head(struct pl_http_connection *c)
{
    c->exchange = NULL;
    c->running = false;
    c->client.request_id.len = 0;
    c->scan = (struct pl_http_scan){ 0 };
    c->skipped = false;
    c->began_ms = 0;
    c->client.gathered_bytes = c->client.running_bytes = 0;
}

static void drop_gathered(struct pl_client *client)
{
    struct pl_http_connection *c = of_client(client);

    if (c->exchange != NULL)
        pl_exchange_release(shared(c), c->exchange);
    expect_head(c);
}

/* Like DynamoDB's, these refusals have no body. So a header field names the limits. */
static void name_limits(struct pl_http_connection *c, unsigned status, struct pl_buf *fields)
{
    if (status == 413)
        pl_buf_append_format(fields, "X-Perilune-Limits: body of %zu bytes\r\n",
                             shared(c)->options->body_bytes_max);
    if (status == 400)
        pl_buf_append_format(fields, "X-Perilune-Limits: request line of %d bytes, %d fields of %d bytes\r\n",
                             PL_HTTP_LINE_MAX, PL_HTTP_FIELD_COUNT_MAX, PL_HTTP_FIELDS_MAX);
    if (pl_buf_status(fields) != 0)
        pl_buf_clear(fields);
}

static void write_refusal(struct pl_http_connection *c, unsigned status)
{
    char id[PL_HTTP_REQUEST_ID_LEN];
    struct pl_http_reply reply = { .status = status, .date = pl_http_shared_date(shared(c)) };
    struct pl_buf more = { 0 };

    pl_http_shared_write_request_id(shared(c), id);
    reply.request_id = c->client.request_id = pl_bytes(id, sizeof id);
    pl_http_metrics_count_status(&c->client, c->exchange, status);
    name_limits(c, status, &more);
    reply.more = pl_buf_view(&more);
    pl_http_write_head(out(c), &reply);
    pl_buf_deinit(&more);
}

/* These bytes are no request, so the beginning of the next one is not known. Reply, and close. */
static void refuse(struct pl_http_connection *c, unsigned status)
{
    const struct pl_http_service *service = shared(c)->options->service;

    if (service != NULL)
        service->refuse(&c->client, c->exchange != NULL ? &c->exchange->head : NULL, status);
    else
        write_refusal(c, status);
    drop_gathered(&c->client); /* which also forgets the ID */
    pl_client_finish(&c->client);
}

/* --- replies --- */

enum { PACKED_BYTES_MIN = 4096 }; /* smaller bodies are sent as they are */

/* True when the body was packed. It is then in the loop's `words`. */
static bool pack(struct pl_http_connection *c, struct pl_exchange *x)
{
    struct pl_buf *packed = &shared(c)->words;

    if (x->accepts == PL_ENCODING_IDENTITY || x->answer.len <= PACKED_BYTES_MIN)
        return false;
    pl_buf_clear(packed);
    if (pl_coder_pack(&shared(c)->coder, x->accepts, x->answer, packed) != 0)
        return false;
    x->answer = pl_buf_view(packed);
    x->reply.content_encoding = pl_encoding_name(x->accepts);
    return true;
}

/* No documentation says which bytes the checksum of a packed body covers, and clients disagree. So it is left out. */
static void reply_as_dynamo(struct pl_http_connection *c, struct pl_exchange *x)
{
    x->reply.request_id = pl_bytes(x->request_id, sizeof x->request_id);
    if (!pack(c, x)) {
        x->reply.has_crc32 = true;
        x->reply.crc32 = pl_encoding_crc32(x->answer);
    }
}

static void send_reply(struct pl_http_connection *c, struct pl_exchange *x)
{
    x->reply.date = pl_http_shared_date(shared(c));
    x->reply.more = pl_buf_view(&x->more);
    x->reply.keep_alive = x->keep_alive && !c->client.ending;
    if (shared(c)->options->service == NULL)
        reply_as_dynamo(c, x);
    x->reply.body_len = x->answer.len;
    pl_http_write_head(out(c), &x->reply);
    if (!x->head_only)
        pl_link_append(&c->client.link, x->answer);
    pl_client_mark_dirty(&c->client);
    if (!x->reply.keep_alive)
        pl_client_finish(&c->client);
}

enum { KEPT_BYTES_MAX = 64 * 1024 };

void pl_http_connection_answer(struct pl_exchange *x)
{
    struct pl_http_connection *c = of_client(x->client);
    struct pl_http_shared *http_shared = shared(c);

    pl_client_heard(&c->client);
    if (pl_client_is_open(&c->client))
        send_reply(c, x);
    pl_exchange_release(http_shared, x);
    if (http_shared->words.capacity > KEPT_BYTES_MAX)
        pl_buf_deinit(&http_shared->words);
    expect_head(c);
    if (c->client.blocked)
        pl_client_defer(&c->client);
    pl_client_check_replies(&c->client);
    pl_client_release(&c->client);
}

/* --- serving --- */

/* Unpack the body. Returns 0, or the status when that fails. */
static unsigned unpack(struct pl_http_connection *c, struct pl_exchange *x, struct pl_bytes *body)
{
    enum pl_encoding encoding;
    int rc;

    *body = pl_buf_view(&x->body);
    if (!pl_encoding_read(pl_http_value(&x->head, PL_HTTP_CONTENT_ENCODING), &encoding))
        return 415;
    if (encoding == PL_ENCODING_IDENTITY)
        return 0;
    rc =
        pl_coder_unpack(&shared(c)->coder, encoding, *body, shared(c)->options->body_bytes_max, &x->unpacked);
    *body = pl_buf_view(&x->unpacked);
    c->client.running_bytes += body->len;
    if (rc == 0 && pl_budget_is_exceeded(&c->client.loop->budget, &c->client.share, body->len))
        return 503;
    return rc == 0 ? 0 : rc == PL_ELIMIT ? 413 : rc == PL_ENOMEM ? 503 : 500;
}

/* With access keys any page may ask, because a browser signs nothing by itself. */
static bool is_from_foreign_page(const struct pl_http_connection *c, const struct pl_http_head *head)
{
    return pl_http_has(head, PL_HTTP_ORIGIN) && shared(c)->sigv4.keys == NULL &&
           !pl_web_origin_is_allowed(pl_http_value(head, PL_HTTP_ORIGIN),
                                     shared(c)->options->settings.origins);
}

/* The browser hides this reply from the page, so the log has the reason too. */
static void refuse_page(struct pl_http_connection *c, struct pl_exchange *x)
{
    static const struct pl_reason why = { "without access keys, only web pages on loopback may use this "
                                          "port: add the page's origin to --http-origins" };
    struct pl_bytes origin = pl_bytes_shortened(pl_http_value(&x->head, PL_HTTP_ORIGIN), 300);

    pl_log(c->client.loop->options.logger, PL_LOG_WARN, "refused a web page", "%.*s is not in --http-origins",
           (int)origin.len, origin.data);
    pl_http_metrics_count_refusal(&c->client, x, pl_error_code(PL_EDENIED));
    if (pl_procedure_endpoint_is_for(x)) {
        pl_procedure_endpoint_fail(x, PL_EDENIED, &why);
        return;
    }
    pl_dynamo_fail(&x->call.dynamo, PL_EDENIED, &why);
    x->reply.status = 403;
    x->reply.content_type = pl_str("application/x-amz-json-1.0");
    x->answer = pl_buf_view(&x->call.dynamo.body);
    x->answered(x);
}

static void serve_as_dynamo(struct pl_http_connection *c, struct pl_exchange *x)
{
    struct pl_bytes body;
    unsigned status;

    pl_http_shared_write_request_id(shared(c), x->request_id);
    c->client.request_id = pl_bytes(x->request_id, sizeof x->request_id);
    x->accepts = pl_encoding_choose(pl_http_value(&x->head, PL_HTTP_ACCEPT_ENCODING));
    if (is_from_foreign_page(c, &x->head) && !pl_console_is_for(x)) { /* it has stricter rules */
        refuse_page(c, x);
        return;
    }
    status = unpack(c, x, &body);
    if (status == 0) {
        pl_endpoint_serve(x, body);
        return;
    }
    name_limits(c, status, &x->more);
    pl_endpoint_refuse(x, status);
}

/* The request is complete. From now on the exchange has to be answered. */
static void serve(struct pl_http_connection *c, struct pl_exchange *x)
{
    const struct pl_http_service *service = shared(c)->options->service;

    c->running = true;
    c->began_ms = 0;
    pl_client_hold(&c->client);
    x->keep_alive = x->head.keep_alive;
    x->head_only = x->head.method == PL_HTTP_HEAD;
    c->client.gathered_bytes = 0;
    c->client.running_bytes = x->body.len;
    pl_budget_note_request(&c->client.loop->budget, c->client.running_bytes);
    if (service != NULL)
        service->serve(x);
    else
        serve_as_dynamo(c, x);
}

/* --- receiving --- */

/* Keep the head, because its body is still to come. */
static unsigned wait_for_body(struct pl_http_connection *c, struct pl_exchange *x)
{
    if (pl_exchange_keep_head(x) != 0)
        return 503;
    c->client.gathered_bytes = x->head_text.len;
    c->began_ms = now_ms(c);
    if (x->head.chunked)
        pl_http_chunks_init(&x->chunks, shared(c)->options->body_bytes_max);
    if (x->head.expects_continue) {
        pl_buf_append_bytes(out(c), pl_str("HTTP/1.1 100 Continue\r\n\r\n"));
        pl_client_mark_dirty(&c->client);
    }
    return 0;
}

/* Begin an exchange. `*used` becomes the number of bytes used: the head, and the body when all of it is there. */
static unsigned begin(struct pl_http_connection *c, struct pl_bytes in, size_t head_len, size_t *used)
{
    struct pl_exchange *x = pl_exchange_take(shared(c));
    unsigned status;

    if (x == NULL)
        return 503;
    c->exchange = x;
    x->client = &c->client;
    x->answered = pl_http_connection_answer;
    status = pl_http_head_read(&x->head, pl_bytes(in.data, head_len));
    if (status != 0) {
        drop_gathered(&c->client); /* so that nobody looks at half a head */
        return status;
    }
    if (x->head.content_length > shared(c)->options->body_bytes_max)
        return 413;
    *used = head_len;
    if (x->head.chunked || x->head.content_length > in.len - head_len)
        return wait_for_body(c, x);
    pl_buf_append(&x->body, in.data + head_len, x->head.content_length);
    if (pl_buf_status(&x->body) != 0)
        return 503;
    *used += x->head.content_length;
    serve(c, x);
    return 0;
}

/* Robust servers step over one empty line before a request (RFC 9112 2.2). */
static bool skip_empty_line(struct pl_http_connection *c, struct pl_bytes in)
{
    if (c->skipped || in.data[0] != '\r' || in.len < 2 || in.data[1] != '\n')
        return false;
    c->skipped = true;
    return true;
}

static unsigned receive_head(struct pl_http_connection *c, struct pl_bytes in, size_t *used)
{
    size_t head_len;
    unsigned status;

    if (c->scan.at == 0 && skip_empty_line(c, in)) {
        *used = 2;
        return 0;
    }
    if (c->began_ms == 0)
        c->began_ms = now_ms(c);
    status = pl_http_scan_head(&c->scan, in, &head_len);
    return status != 0 || head_len == 0 ? status : begin(c, in, head_len, used);
}

static unsigned count_gathered(struct pl_http_connection *c, const struct pl_exchange *x)
{
    c->client.gathered_bytes = x->head_text.len + x->body.len;
    return pl_buf_status(&x->body) != 0 ? 503 : 0;
}

static unsigned receive_body(struct pl_http_connection *c, struct pl_bytes in, size_t *used)
{
    struct pl_exchange *x = c->exchange;
    uint64_t missing;
    unsigned status;

    if (x->head.chunked) {
        status = pl_http_chunks_read(&x->chunks, in, &x->body, used);
        if (status == 0 && x->chunks.complete)
            serve(c, x);
        else if (status == 0)
            status = count_gathered(c, x);
        return status;
    }
    missing = x->head.content_length - x->body.len;
    *used = missing < in.len ? missing : in.len;
    pl_buf_append(&x->body, in.data, *used);
    status = count_gathered(c, x);
    if (status == 0 && *used == missing)
        serve(c, x);
    return status;
}

/* Returns how many bytes were handled. 0 when more must come, or when they must wait (then `blocked`). */
static size_t receive(struct pl_http_connection *c, struct pl_bytes in)
{
    unsigned status;
    size_t used = 0;

    c->client.blocked = !pl_client_has_room(&c->client) || c->running;
    c->client.in_order = c->running;
    if (c->client.blocked)
        return 0;
    status = c->exchange == NULL ? receive_head(c, in, &used) : receive_body(c, in, &used);
    if (status != 0)
        refuse(c, status);
    return used;
}

static bool waits_for_work(const struct pl_http_connection *c)
{
    const struct pl_line_call *line = c->running ? c->exchange->line_call : NULL;
    struct pl_client_activity activity = { .state = PL_CLIENT_RUNS };

    if (line != NULL)
        pl_line_call_describe(line, &activity);
    return c->running ? activity.state == PL_CLIENT_RUNS : c->client.deferred;
}

/* A client with many requests delays the others by this time at most. */
enum { SLICE_NS = 5 * 1000 * 1000 };

static size_t consume(struct pl_client *client, struct pl_bytes in)
{
    struct pl_http_connection *c = of_client(client);
    uint64_t start_ns = 0; /* measured from the second request on: usually there is only one */
    size_t used = 0;

    while (used < in.len && !client->ignores_input && !c->is_lent) {
        size_t len = receive(c, pl_bytes(in.data + used, in.len - used));

        if (len == 0)
            break;
        used += len;
        if (used == in.len)
            break;
        if (start_ns == 0)
            start_ns = uv_hrtime();
        if (uv_hrtime() - start_ns > SLICE_NS) {
            pl_client_defer(client);
            break;
        }
    }
    client->backlog_ns = used < in.len && waits_for_work(c) ? pl_client_read_ns(client) : 0;
    return used;
}

/* --- timeouts --- */

static bool is_owed_more(const struct pl_client *client)
{
    const struct pl_http_connection *c = pl_container_of(client, const struct pl_http_connection, client);

    return !client->blocked && !c->running && (c->exchange != NULL || client->input.len > 0);
}

static bool is_quiet(const struct pl_client *client)
{
    const struct pl_http_connection *c = pl_container_of(client, const struct pl_http_connection, client);

    return c->exchange == NULL && c->began_ms == 0;
}

static void notified(struct pl_client *client)
{
    struct pl_http_connection *c = of_client(client);

    if (c->running && c->exchange->line_call != NULL)
        pl_line_call_notify(c->exchange->line_call);
}

static void tick(struct pl_client *client, uint64_t now)
{
    struct pl_http_connection *c = of_client(client);
    const struct pl_http_options *options = shared(c)->options;
    uint64_t waited_ms = now > c->began_ms ? now - c->began_ms : 0;

    if (c->running && c->exchange->line_call != NULL) {
        pl_line_call_tick(c->exchange->line_call, now);
        return;
    }
    if (options->head_timeout_ms == 0 || c->began_ms == 0 || waited_ms <= options->head_timeout_ms ||
        !is_owed_more(client))
        return;
    if (c->exchange != NULL && c->exchange->body.len >= waited_ms / 1000 * options->body_rate_min)
        return;
    refuse(c, 408);
}

static void describe(const struct pl_client *client, struct pl_client_activity *activity)
{
    const struct pl_http_connection *c = pl_container_of(client, const struct pl_http_connection, client);

    if (c->running)
        pl_endpoint_describe(c->exchange, activity);
}

/* The listener has no loop, so this connection gets its own state. */
static void refuse_client(struct pl_buf *to, int rc, const struct pl_reason *why)
{
    struct pl_http_options options = { .clock = pl_clock_system(), .random = pl_random_system() };
    struct pl_http_shared door = { .options = &options,
                                   .id_state = pl_random_next(&options.random),
                                   .date_s = -1 };
    struct pl_http_reply reply = { .status = rc == PL_ESYNTAX ? 400 : 503,
                                   .content_type = pl_str("application/x-amz-json-1.0") };
    char id[PL_HTTP_REQUEST_ID_LEN];
    struct pl_buf body = { 0 };

    pl_http_shared_write_request_id(&door, id);
    reply.request_id = pl_bytes(id, sizeof id);
    reply.date = pl_http_shared_date(&door);
    pl_endpoint_write_unavailable(&body, rc, why);
    reply.body_len = body.len;
    pl_http_write_head(to, &reply);
    pl_buf_append_bytes(to, pl_buf_view(&body));
    pl_buf_deinit(&body);
}

const struct pl_client_kind pl_http_connection_kind = {
    .protocol = "http",
    .size_bytes = sizeof(struct pl_http_connection),
    .consume = consume,
    .is_owed_more = is_owed_more,
    .notified = notified,
    .is_quiet = is_quiet,
    .tick = tick,
    .drop_gathered = drop_gathered,
    .deinit = drop_gathered,
    .describe = describe,
    .refuse = refuse_client,
};
