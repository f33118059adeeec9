/* SPDX-License-Identifier: MIT */
#include "daemon/gateway/request.h"

#include "daemon/gateway/call.h"
#include "daemon/gateway/response.h"
#include "daemon/gateway/socket.h"
#include "daemon/http/web_origin.h"
#include "model/caller.h"
#include "protocol/line/line_reply.h"

#define OWN_ROOT  "/perilune/"
#define CALL_ROOT OWN_ROOT "call/"
#define READ_ROOT OWN_ROOT "read/"

static_assert(sizeof CALL_ROOT == sizeof READ_ROOT, "serve_call() skips either");

static struct pl_gateway_connection *connection_of(const struct pl_exchange *x)
{
    return pl_gateway_connection_of(x->client);
}

static struct pl_bytes path_of(const struct pl_exchange *x)
{
    return pl_http_text(&x->head, x->head.path);
}

static bool only_gets(const struct pl_exchange *x)
{
    return x->head.method == PL_HTTP_GET || x->head.method == PL_HTTP_HEAD;
}

/* For a request that reaches no procedure. False: it was refused. */
static bool pay_as_visitor(struct pl_exchange *x)
{
    struct pl_gateway_connection *c = connection_of(x);

    if (pl_gateway_connection_pay(c, pl_limits_visitor(pl_gateway_of(x->client)->limits, c->address.network)))
        return true;
    pl_gateway_response_fail(x, 429, PL_EOVERLOAD, PL_GATEWAY_TOO_FAST);
    return false;
}

/* --- origins --- */

/* Returns false for a page that may not use the gateway. No page may send cookies along. */
static bool write_cors(const struct pl_client *client, const struct pl_http_head *head, struct pl_buf *fields)
{
    struct pl_bytes origin = pl_http_value(head, PL_HTTP_ORIGIN);

    pl_buf_append_bytes(fields, pl_str("Vary: Origin\r\n"));
    if (!pl_http_has(head, PL_HTTP_ORIGIN))
        return true;
    if (!pl_web_origin_is_own(origin, pl_http_value(head, PL_HTTP_HOST), client->tls != NULL) &&
        !pl_web_origin_is_allowed(origin, pl_gateway_of(client)->options.origins))
        return false;
    pl_http_write_field(fields, pl_str("Access-Control-Allow-Origin"), origin);
    pl_buf_append_bytes(fields, pl_str("Access-Control-Expose-Headers: *\r\n"));
    return true;
}

/* The browser hides this reply from the page, so the log has the reason too. */
static void refuse_page(struct pl_exchange *x)
{
    struct pl_bytes origin = pl_bytes_shortened(pl_http_value(&x->head, PL_HTTP_ORIGIN), 300);

    pl_gateway_count_refusal(x->client, PL_REFUSED_ORIGIN);
    pl_log(x->client->loop->options.logger, PL_LOG_WARN, "refused a web page",
           "%.*s is not in --gateway-origins", (int)origin.len, origin.data);
    pl_gateway_response_fail(x, 403, PL_EDENIED, "pages of this origin may not use this server");
}

static bool is_preflight(const struct pl_http_head *head)
{
    return head->method == PL_HTTP_OPTIONS && pl_http_has(head, PL_HTTP_ORIGIN) &&
           pl_http_has(head, PL_HTTP_ACCESS_CONTROL_REQUEST_METHOD);
}

static void serve_preflight(struct pl_exchange *x)
{
    pl_buf_append_bytes(&x->more,
                        pl_str("Access-Control-Allow-Methods: GET, HEAD, POST, PUT, PATCH, DELETE\r\n"
                               "Access-Control-Max-Age: 7200\r\n"));
    if (pl_http_has(&x->head, PL_HTTP_ACCESS_CONTROL_REQUEST_HEADERS))
        pl_http_write_field(&x->more, pl_str("Access-Control-Allow-Headers"),
                            pl_http_value(&x->head, PL_HTTP_ACCESS_CONTROL_REQUEST_HEADERS));
    pl_gateway_response_send(x, 204, "", pl_str(""));
}

/* --- calls --- */

static struct pl_bytes session_of(const struct pl_http_head *head)
{
    struct pl_bytes field = pl_http_value(head, PL_HTTP_AUTHORIZATION), scheme = pl_str("Bearer ");

    return field.len > scheme.len && pl_http_word_equal(pl_bytes(field.data, scheme.len), scheme)
               ? pl_bytes_trim(pl_bytes(field.data + scheme.len, field.len - scheme.len))
               : pl_str("");
}

static void call_answered(struct pl_gateway_connection *c, uint64_t id, const struct pl_buf *lines)
{
    (void)id;
    pl_gateway_response_pass(c->http.exchange, lines);
}

static void serve_call(struct pl_exchange *x, bool is_live)
{
    struct pl_bytes path = path_of(x);
    struct pl_json_call call = { .name =
                                     pl_bytes(path.data + strlen(CALL_ROOT), path.len - strlen(CALL_ROOT)),
                                 .args = pl_buf_view(&x->body),
                                 .is_live = is_live };
    struct pl_gateway_asker asker = { .connection = connection_of(x),
                                      .session = session_of(&x->head),
                                      .answer = call_answered };
    struct pl_reason why;

    if (x->head.method != PL_HTTP_POST)
        pl_gateway_response_fail(x, 405, PL_EUNKNOWN, "call a procedure with POST");
    else if (!pl_http_word_equal(pl_http_content_type(&x->head), pl_str(PL_JSON_CALL_TYPE)))
        pl_gateway_response_fail(x, 415, PL_ESYNTAX,
                                 "send the arguments with Content-Type: " PL_JSON_CALL_TYPE);
    else if (pl_json_call_read_head(&call, &x->head, &why) != 0)
        pl_gateway_response_fail(x, 400, PL_EINVALID, why.text);
    else
        pl_gateway_call(&asker, call);
}

/* --- files and routes --- */

/* False: there is no such file, and the request is still open. */
static bool serve_file(struct pl_exchange *x, struct pl_bytes path, bool has_paid)
{
    struct pl_public_files *files = pl_gateway_files(pl_gateway_of(x->client));
    const struct pl_public_file *file = pl_public_files_find(files, path);

    if (file != NULL && (has_paid || pay_as_visitor(x)))
        pl_gateway_response_send_file(x, files, file);
    pl_public_files_unref(files);
    return file != NULL;
}

/* An application's own paths load its page. */
static bool serve_page_instead(struct pl_exchange *x)
{
    if (!only_gets(x))
        return false;
    pl_buf_append_bytes(&x->more, pl_str("Vary: Accept\r\n"));
    return pl_http_lists(&x->head, "accept", "text/html") && serve_file(x, pl_str("/"), true);
}

static void route_answered(struct pl_gateway_connection *c, uint64_t id, const struct pl_buf *lines)
{
    struct pl_exchange *x = c->http.exchange;
    struct pl_reply_line reply =
        pl_reply_line_read_last(pl_buf_status(lines) == 0 ? pl_buf_view(lines) : pl_str(""));

    (void)id;
    if (reply.kind == PL_REPLY_OK)
        pl_gateway_response_pass_route(x, reply.text);
    else if (!pl_reply_line_has_code(&reply, PL_ENOTFOUND) || !serve_page_instead(x))
        pl_gateway_response_pass(x, lines);
}

static void serve_route(struct pl_exchange *x)
{
    const struct pl_http_head *head = &x->head;
    struct pl_buf target = { 0 }, headers = { 0 };

    pl_buf_append_bytes(&target, path_of(x));
    pl_buf_append(&target, "?", head->query.len > 0);
    pl_buf_append_bytes(&target, pl_http_text(head, head->query));
    for (uint16_t i = 0; i < head->field_count; i++)
        pl_route_header_add(&headers, pl_http_text(head, head->fields[i].name),
                            pl_http_text(head, head->fields[i].value));
    if (pl_buf_status(&target) != 0 || pl_buf_status(&headers) != 0 || pl_exchange_keep_head(x) != 0)
        pl_gateway_response_fail(x, 503, PL_ECLOSED, pl_error_sentence(PL_ENOMEM));
    else
        pl_gateway_call_route(&(struct pl_gateway_asker){ .connection = connection_of(x),
                                                          .session = session_of(head),
                                                          .answer = route_answered },
                              &(struct pl_route_request){ .method = pl_http_text(head, head->method_word),
                                                          .target = pl_buf_view(&target),
                                                          .headers = pl_buf_view(&headers),
                                                          .body = pl_buf_view(&x->body) });
    pl_buf_deinit(&target);
    pl_buf_deinit(&headers);
}

/* --- any request --- */

static void serve_path(struct pl_exchange *x)
{
    struct pl_bytes path = path_of(x);
    bool is_live = pl_bytes_has_prefix(path, pl_str(READ_ROOT));

    if (is_preflight(&x->head)) {
        if (pay_as_visitor(x))
            serve_preflight(x);
    } else if (is_live || pl_bytes_has_prefix(path, pl_str(CALL_ROOT))) {
        serve_call(x, is_live);
    } else if (pl_bytes_equal(path, pl_str(OWN_ROOT "socket"))) {
        if (pay_as_visitor(x))
            pl_socket_serve(x);
    } else if (only_gets(x) && serve_file(x, path, false)) {
        return;
    } else if (pl_bytes_has_prefix(path, pl_str("/")) && !pl_bytes_has_prefix(path, pl_str(OWN_ROOT))) {
        serve_route(x);
    } else {
        pl_gateway_response_fail(x, 404, PL_ENOTFOUND, PL_PUBLIC_NOT_FOUND);
    }
}

/* A few compressed bytes can stand for very many, so none are taken. */
static void serve(struct pl_exchange *x)
{
    enum pl_encoding encoding;

    if (!write_cors(x->client, &x->head, &x->more))
        refuse_page(x);
    else if (!pl_gateway_connection_begin_request(connection_of(x), &x->head))
        pl_gateway_response_fail(x, 429, PL_EOVERLOAD, PL_GATEWAY_TOO_MANY_CONNECTIONS);
    else if (!pl_encoding_read(pl_http_value(&x->head, PL_HTTP_CONTENT_ENCODING), &encoding) ||
             encoding != PL_ENCODING_IDENTITY)
        pl_gateway_response_fail(x, 415, PL_ESYNTAX, "the body must not be compressed");
    else
        serve_path(x);
}

static void refuse(struct pl_client *client, const struct pl_http_head *head, unsigned status)
{
    struct pl_buf fields = { 0 };
    struct pl_reason why;
    int rc;

    if (status == 413)
        rc = pl_reason_set(&why, PL_ELIMIT, "the body has more than %zu bytes",
                           pl_gateway_of(client)->options.body_bytes_max);
    else if (status == 503)
        rc = pl_reason_set(&why, PL_ECLOSED, "%s", pl_error_sentence(PL_ENOMEM));
    else
        rc = pl_reason_set(&why, PL_ESYNTAX, "the request %s",
                           status == 408 ? "was sent too slowly"
                                         : "is not valid HTTP, or its head is too long");
    pl_gateway_count_refusal(client, status == 413 ? PL_REFUSED_SIZE : PL_REFUSED_MALFORMED);
    if (head != NULL)
        (void)write_cors(client, head, &fields);
    pl_gateway_response_write_last(pl_client_out(client), status, rc, why.text,
                                   pl_buf_status(&fields) == 0 ? pl_buf_view(&fields) : pl_str(""));
    pl_buf_deinit(&fields);
}

const struct pl_http_service pl_gateway_service = { .serve = serve, .refuse = refuse };
