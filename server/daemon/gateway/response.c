/* SPDX-License-Identifier: MIT */
#include "daemon/gateway/response.h"

#include "daemon/gateway/connection.h"
#include "daemon/http/json_call.h"
#include "model/route.h"
#include "protocol/line/line_public.h"

#define NO_SNIFFING "X-Content-Type-Options: nosniff\r\n"

/* A buffer that lives until the answer is sent. */
static struct pl_buf *scratch(struct pl_exchange *x)
{
    return &x->call.dynamo.body;
}

void pl_gateway_response_send(struct pl_exchange *x, unsigned status, const char *type, struct pl_bytes body)
{
    if (pl_buf_status(&x->more) != 0 || pl_buf_status(scratch(x)) != 0)
        pl_client_cut(x->client);
    pl_gateway_connection_end_request(pl_gateway_connection_of(x->client));
    x->reply.status = status;
    x->reply.content_type = pl_str(type);
    x->answer = body;
    x->answered(x);
}

/* --- JSON --- */

static void write_json_fields(struct pl_buf *fields, unsigned status, uint32_t retry_after_s)
{
    pl_buf_append_bytes(fields, pl_str("Cache-Control: no-store\r\n" NO_SNIFFING));
    if (status == 401)
        pl_buf_append_bytes(fields, pl_str("WWW-Authenticate: Bearer\r\n"));
    if (status == 405)
        pl_buf_append_bytes(fields, pl_str("Allow: POST\r\n"));
    if (status == 429)
        pl_buf_append_format(fields, "Retry-After: %u\r\n", retry_after_s > 0 ? retry_after_s : 1);
}

static void send_json(struct pl_exchange *x, unsigned status)
{
    write_json_fields(&x->more, status, pl_gateway_connection_of(x->client)->retry_after_s);
    if (status == 503) /* behind a balancer, the next connection may reach a healthy node */
        x->keep_alive = false;
    pl_gateway_response_send(x, status, PL_JSON_CALL_TYPE, pl_buf_view(scratch(x)));
}

void pl_gateway_response_fail(struct pl_exchange *x, unsigned status, int rc, const char *message)
{
    (void)pl_json_call_write_error(scratch(x), pl_error_code(rc), message);
    send_json(x, status);
}

void pl_gateway_response_pass(struct pl_exchange *x, const struct pl_buf *lines)
{
    send_json(x, pl_json_call_write_answer(scratch(x), lines));
}

void pl_gateway_response_write_last(struct pl_buf *out, unsigned status, int rc, const char *message,
                                    struct pl_bytes fields)
{
    struct pl_buf more = { 0 }, body = { 0 };
    char date[PL_HTTP_DATE_LEN];

    pl_http_date(time(NULL), date);
    pl_buf_append_bytes(&more, fields);
    write_json_fields(&more, status, 0);
    (void)pl_json_call_write_error(&body, pl_error_code(rc), message);
    pl_http_write_head(out, &(struct pl_http_reply){ .status = status,
                                                     .date = pl_bytes(date, sizeof date),
                                                     .content_type = pl_str(PL_JSON_CALL_TYPE),
                                                     .more = pl_buf_view(&more),
                                                     .body_len = body.len });
    pl_buf_append_bytes(out, pl_buf_view(&body));
    out->failed |= more.failed || body.failed;
    pl_buf_deinit(&more);
    pl_buf_deinit(&body);
}

/* --- routes --- */

/* The gateway has written these already, and a browser refuses a response that has one of them twice. */
static bool is_own_field(const struct pl_exchange *x, struct pl_bytes name)
{
    return pl_bytes_equal(name, pl_str("date")) ||
           (pl_http_has(&x->head, PL_HTTP_ORIGIN) &&
            pl_bytes_equal(name, pl_str("access-control-allow-origin")));
}

void pl_gateway_response_pass_route(struct pl_exchange *x, struct pl_bytes json)
{
    struct pl_route_response response;
    struct pl_buf memory = { 0 };
    struct pl_bytes name, value;

    if (pl_line_read_route_response(json, &memory, &response) != 0) {
        pl_gateway_response_fail(x, 500, PL_EUNSURE, pl_error_sentence(PL_EUNSURE));
    } else {
        while (pl_route_header_take(&response.headers, &name, &value))
            if (!is_own_field(x, name))
                pl_http_write_field(&x->more, name, value);
        pl_gateway_response_send(x, response.status, "", response.body);
    }
    pl_buf_deinit(&memory);
}

/* --- files --- */

/* A proxy that compresses makes the tag a weak one. */
static bool has_copy(const struct pl_http_head *head, const struct pl_public_file *file)
{
    char weak[sizeof file->tag + 2];

    snprintf(weak, sizeof weak, "W/%s", file->tag);
    return pl_http_lists(head, "if-none-match", file->tag) || pl_http_lists(head, "if-none-match", weak) ||
           pl_http_lists(head, "if-none-match", "*");
}

/* The browser asks each time whether its copy is current, so it never mixes the files of two releases. */
void pl_gateway_response_send_file(struct pl_exchange *x, struct pl_public_files *files,
                                   const struct pl_public_file *file)
{
    pl_buf_append_format(&x->more, "Cache-Control: no-cache\r\nETag: %s\r\n" NO_SNIFFING, file->tag);
    if (has_copy(&x->head, file)) {
        pl_gateway_response_send(x, 304, "", pl_str(""));
        return;
    }
    if (file->bytes.len > PL_GATEWAY_PIECE_BYTES && !x->head_only && pl_client_is_open(x->client)) {
        pl_gateway_connection_download(pl_gateway_connection_of(x->client), files, file->bytes);
        x->head_only = true;
    }
    pl_gateway_response_send(x, 200, file->type, file->bytes);
}
