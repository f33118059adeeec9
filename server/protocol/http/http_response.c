/* SPDX-License-Identifier: MIT */
#include "protocol/http/http_response.h"

#include "protocol/http/encoding.h"
#include "protocol/http/http.h"

#include <stdio.h>

enum { KEPT_BYTES_MAX = 8 * 1024, DIGITS_MAX = 10 };

static struct pl_http_response *of_parser(llhttp_t *parser)
{
    return pl_container_of(parser, struct pl_http_response, parser);
}

static int refuse(struct pl_http_response *r, const char *mistake)
{
    r->mistake = mistake;
    return -1;
}

static int on_name(llhttp_t *parser, const char *at, size_t len)
{
    pl_buf_append(&of_parser(parser)->name, at, len);
    return 0;
}

static int on_value(llhttp_t *parser, const char *at, size_t len)
{
    pl_buf_append(&of_parser(parser)->value, at, len);
    return 0;
}

static uint64_t leading_number(struct pl_bytes text)
{
    uint64_t number = 0;

    for (size_t i = 0; i < text.len && i < DIGITS_MAX && text.data[i] >= '0' && text.data[i] <= '9'; i++)
        number = number * 10 + (uint64_t)(text.data[i] - '0');
    return number;
}

static int on_field(llhttp_t *parser)
{
    static const char timeout[] = "timeout=";
    struct pl_http_response *r = of_parser(parser);
    struct pl_bytes name = pl_buf_view(&r->name);
    struct pl_bytes value = r->value.len == 0 ? pl_str("") : pl_bytes_trim(pl_buf_view(&r->value));

    if (r->name.failed || r->value.failed)
        return -1;
    if (pl_http_word_equal(name, pl_str("x-amz-crc32"))) {
        r->has_crc32 = true;
        r->crc32 = leading_number(value);
    } else if (pl_http_word_equal(name, pl_str("keep-alive")) &&
               pl_bytes_has_prefix(value, pl_str(timeout))) {
        r->idle_s =
            (uint32_t)leading_number(pl_bytes(value.data + strlen(timeout), value.len - strlen(timeout)));
    } else if (pl_http_word_equal(name, pl_str("x-perilune-cache"))) {
        r->is_from_cache = true;
    } else if (pl_http_word_equal(name, pl_str("x-perilune-database"))) {
        snprintf(r->database_id, sizeof r->database_id, "%.*s", (int)value.len, value.data);
    } else if (pl_http_word_equal(name, pl_str("x-perilune-instance"))) {
        snprintf(r->instance, sizeof r->instance, "%.*s", (int)value.len, value.data);
    }
    pl_buf_clear(&r->name);
    pl_buf_clear(&r->value);
    return 0;
}

static const char too_long[] = "is too long";

static int on_head(llhttp_t *parser)
{
    struct pl_http_response *r = of_parser(parser);

    if ((parser->flags & F_CONTENT_LENGTH) == 0 || parser->content_length == 0)
        return 0;
    if (parser->content_length > r->body_bytes_max)
        return refuse(r, too_long);
    /* A buffer that grows step by step leaves holes in the heap. */
    return pl_buf_reserve(&r->body, parser->content_length) == NULL ? -1 : 0;
}

static int on_body(llhttp_t *parser, const char *at, size_t len)
{
    struct pl_http_response *r = of_parser(parser);

    if (len > r->body_bytes_max - r->body.len)
        return refuse(r, too_long);
    pl_buf_append(&r->body, at, len);
    return r->body.failed ? -1 : 0;
}

/* An interim response, such as 100 Continue, is skipped. */
static int on_end(llhttp_t *parser)
{
    struct pl_http_response *r = of_parser(parser);

    if (parser->status_code < 200)
        return 0;
    if (r->has_crc32 && r->crc32 != pl_encoding_crc32(pl_buf_view(&r->body)))
        return refuse(r, "has a wrong CRC32");
    r->is_complete = true;
    r->status = parser->status_code;
    r->keep_alive = llhttp_should_keep_alive(parser) != 0;
    return HPE_PAUSED;
}

static const llhttp_settings_t settings = {
    .on_header_field = on_name,
    .on_header_value = on_value,
    .on_header_value_complete = on_field,
    .on_headers_complete = on_head,
    .on_body = on_body,
    .on_message_complete = on_end,
};

void pl_http_response_begin(struct pl_http_response *r, size_t body_bytes_max)
{
    if (r->body.capacity > KEPT_BYTES_MAX)
        pl_buf_deinit(&r->body);
    *r = (struct pl_http_response){
        .body = r->body, .name = r->name, .value = r->value, .body_bytes_max = body_bytes_max
    };
    pl_buf_clear(&r->body);
    pl_buf_clear(&r->name);
    pl_buf_clear(&r->value);
    llhttp_init(&r->parser, HTTP_RESPONSE, &settings);
}

void pl_http_response_deinit(struct pl_http_response *r)
{
    pl_buf_deinit(&r->body);
    pl_buf_deinit(&r->name);
    pl_buf_deinit(&r->value);
}

static int fail(const struct pl_http_response *r, const char *otherwise, struct pl_reason *why)
{
    if (r->body.failed || r->name.failed || r->value.failed)
        return pl_reason_set(why, PL_ENOMEM, "%s", pl_error_sentence(PL_ENOMEM));
    return pl_reason_set(why, PL_ESYNTAX, "the reply %s", r->mistake != NULL ? r->mistake : otherwise);
}

int pl_http_response_read(struct pl_http_response *r, struct pl_bytes bytes, struct pl_reason *why)
{
    size_t before = r->body.len;
    llhttp_errno_t error;

    if (bytes.len == 0)
        return 0;
    r->has_begun = true;
    error = r->is_complete ? HPE_PAUSED : llhttp_execute(&r->parser, bytes.data, bytes.len);
    if (r->is_complete) {
        r->keep_alive = r->keep_alive && llhttp_get_error_pos(&r->parser) == bytes.data + bytes.len;
        return 0;
    }
    if (error != HPE_OK)
        return fail(r, "is not HTTP", why);
    r->head_bytes += bytes.len - (r->body.len - before); /* with the lines between chunks */
    return r->head_bytes > PL_HTTP_HEAD_MAX + r->body.len ? fail(r, too_long, why) : 0;
}

int pl_http_response_end(struct pl_http_response *r, struct pl_reason *why)
{
    if (!r->is_complete)
        llhttp_finish(&r->parser);
    r->keep_alive = false;
    return r->is_complete ? 0 : fail(r, "is truncated", why);
}
