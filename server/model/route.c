/* SPDX-License-Identifier: MIT */
#include "model/route.h"

#include "base/fields.h"

#include <ctype.h>

enum { PATH_BYTES_MAX = 1024, STATUS_MAX = 599 };

/* ---- messages --------------------------------------------------------------------------------------- */

void pl_route_header_add(struct pl_buf *headers, struct pl_bytes name, struct pl_bytes value)
{
    pl_fields_put_sized(headers, name);
    pl_fields_put_sized(headers, value);
}

bool pl_route_header_take(struct pl_bytes *headers, struct pl_bytes *name, struct pl_bytes *value)
{
    struct pl_fields in = { .rest = *headers };

    *name = pl_fields_take_sized(&in);
    *value = pl_fields_take_sized(&in);
    *headers = in.rest;
    return !in.failed;
}

void pl_route_request_encode(const struct pl_route_request *request, struct pl_buf *out)
{
    pl_fields_put_sized(out, request->method);
    pl_fields_put_sized(out, request->target);
    pl_fields_put_sized(out, request->headers);
    pl_buf_append_bytes(out, request->body);
}

bool pl_route_request_decode(struct pl_bytes bytes, struct pl_route_request *out)
{
    struct pl_fields in = { .rest = bytes };

    out->method = pl_fields_take_sized(&in);
    out->target = pl_fields_take_sized(&in);
    out->headers = pl_fields_take_sized(&in);
    out->body = in.rest;
    return !in.failed;
}

void pl_route_response_encode(const struct pl_route_response *response, struct pl_buf *out)
{
    pl_fields_put(out, response->status, 2);
    pl_fields_put_sized(out, response->headers);
    pl_buf_append_bytes(out, response->body);
}

bool pl_route_response_decode(struct pl_bytes bytes, struct pl_route_response *out)
{
    struct pl_fields in = { .rest = bytes };

    out->status = (unsigned)pl_fields_take(&in, 2, STATUS_MAX);
    out->headers = pl_fields_take_sized(&in);
    out->body = in.rest;
    return !in.failed;
}

/* A reply from another node has only a code, so each row stands for all errors with the same code. */
unsigned pl_error_http_status(struct pl_bytes code)
{
    static const struct {
        int rc;
        unsigned status;
    } rows[] = {
        { PL_EAUTH, 401 },      { PL_ENEEDAUTH, 401 }, { PL_EDENIED, 403 },     { PL_ENOTFOUND, 404 },
        { PL_ECONDITION, 409 }, { PL_ECONFLICT, 409 }, { PL_ECANCELLED, 409 },  { PL_EINPROGRESS, 409 },
        { PL_EREJECTED, 422 },  { PL_EMISMATCH, 422 }, { PL_ETHROUGHPUT, 429 }, { PL_EOVERLOAD, 429 },
        { PL_ESCRIPT, 500 },    { PL_EIO, 500 },       { PL_ECLOSED, 503 },     { PL_ENOTLEADER, 503 },
        { PL_EFULL, 507 },      { PL_EDEADLINE, 412 },
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        if (pl_bytes_equal(code, pl_str(pl_error_code(rows[i].rc))))
            return rows[i].status;
    return 400;
}

/* ---- targets ---------------------------------------------------------------------------------------- */

static struct pl_bytes before(struct pl_bytes text, char separator)
{
    const char *at = text.len == 0 ? NULL : memchr(text.data, separator, text.len);

    return at == NULL ? text : pl_bytes(text.data, (size_t)(at - text.data));
}

static struct pl_bytes skip(struct pl_bytes text, size_t len)
{
    return len < text.len ? pl_bytes(text.data + len, text.len - len) : pl_str("");
}

struct pl_bytes pl_target_path(struct pl_bytes target)
{
    return before(target, '?');
}

struct pl_bytes pl_target_query(struct pl_bytes target)
{
    return skip(target, pl_target_path(target).len + 1);
}

bool pl_path_take_segment(struct pl_bytes *path, struct pl_bytes *segment)
{
    if (path->len == 0 || path->data[0] != '/')
        return false;
    *segment = before(skip(*path, 1), '/');
    *path = skip(*path, 1 + segment->len);
    return true;
}

static int hex_value(char digit)
{
    return isdigit((unsigned char)digit) ? digit - '0' : (digit | 0x20) - 'a' + 10;
}

/* As in browsers, a percent sign without two digits stands for itself. `*text` must not be empty. */
static char take_decoded(struct pl_bytes *text)
{
    const char *at = text->data;
    bool is_escape =
        text->len >= 3 && at[0] == '%' && isxdigit((unsigned char)at[1]) && isxdigit((unsigned char)at[2]);

    *text = skip(*text, is_escape ? 3 : 1);
    return (char)(is_escape ? hex_value(at[1]) << 4 | hex_value(at[2]) : at[0]);
}

size_t pl_percent_decode(struct pl_bytes text, bool is_query, char *out)
{
    size_t len = 0;

    for (; text.len > 0; len++) {
        bool is_space = is_query && text.data[0] == '+';

        out[len] = take_decoded(&text);
        if (is_space)
            out[len] = ' ';
    }
    return len;
}

/* ---- routes ----------------------------------------------------------------------------------------- */

static bool is_parameter(struct pl_bytes segment)
{
    return segment.len > 0 && segment.data[0] == ':';
}

static bool is_method(struct pl_bytes word)
{
    static const char *const methods[] = { "GET", "POST", "PUT", "PATCH", "DELETE", "OPTIONS" };

    for (size_t i = 0; i < sizeof methods / sizeof methods[0]; i++)
        if (pl_bytes_equal(word, pl_str(methods[i])))
            return true;
    return false;
}

static int check_parameter(struct pl_bytes parameter, struct pl_bytes later, struct pl_reason *why)
{
    struct pl_bytes other;
    size_t len = 1;

    while (len < parameter.len && (isalnum((unsigned char)parameter.data[len]) || parameter.data[len] == '_'))
        len++;
    if (len == 1 || len < parameter.len)
        return pl_reason_set(why, PL_EINVALID, "a parameter is a whole segment with a name, such as /:id");
    while (pl_path_take_segment(&later, &other))
        if (pl_bytes_equal(other, parameter))
            return pl_reason_set(why, PL_EINVALID, "the parameter %.*s is given twice", (int)parameter.len,
                                 parameter.data);
    return 0;
}

/* Other routers give these characters a meaning, and clients remove the dots before they send a path. */
static int check_literal(struct pl_bytes literal, bool is_last, struct pl_reason *why)
{
    for (size_t i = 0; i < literal.len; i++)
        if ((uint8_t)literal.data[i] <= ' ' || strchr("?#*%{}", literal.data[i]) != NULL)
            return pl_reason_set(
                why, PL_EINVALID,
                "a path has no spaces, escapes, wildcards or query: write a parameter as /:id");
    if ((literal.len == 0 && !is_last) || pl_bytes_equal(literal, pl_str(".")) ||
        pl_bytes_equal(literal, pl_str("..")))
        return pl_reason_set(why, PL_EINVALID, "a segment of the path is empty, or has only dots");
    return 0;
}

static bool decodes_to(struct pl_bytes text, struct pl_bytes literal)
{
    for (size_t i = 0; i < literal.len; i++)
        if (text.len == 0 || take_decoded(&text) != literal.data[i])
            return false;
    return text.len == 0;
}

static bool is_reserved(struct pl_bytes path)
{
    struct pl_bytes first;

    return pl_path_take_segment(&path, &first) && decodes_to(first, pl_str("perilune")) && path.len > 0;
}

int pl_route_parse(struct pl_bytes text, struct pl_route_pattern *out, struct pl_reason *why)
{
    struct pl_route_pattern route = { .method = before(text, ' ') };
    struct pl_bytes rest = route.path = skip(text, route.method.len + 1), segment;
    int rc = 0;

    if (!is_method(route.method) || !pl_bytes_has_prefix(rest, pl_str("/")) || rest.len > PATH_BYTES_MAX)
        return pl_reason_set(
            why, PL_EINVALID,
            "expected GET, POST, PUT, PATCH, DELETE or OPTIONS and a path of up to %d bytes, "
            "such as \"GET /users/:name\"",
            PATH_BYTES_MAX);
    if (is_reserved(rest))
        return pl_reason_set(why, PL_EINVALID, "the paths under /perilune/ belong to the gateway");
    while (rc == 0 && pl_path_take_segment(&rest, &segment))
        rc = is_parameter(segment) ? check_parameter(segment, rest, why)
                                   : check_literal(segment, rest.len == 0, why);
    if (rc == 0)
        *out = route;
    return rc;
}

bool pl_route_is_equivalent(const struct pl_route_pattern *a, const struct pl_route_pattern *b)
{
    struct pl_bytes a_rest = a->path, b_rest = b->path, a_segment, b_segment;

    while (pl_path_take_segment(&a_rest, &a_segment))
        if (!pl_path_take_segment(&b_rest, &b_segment) ||
            (is_parameter(a_segment) ? !is_parameter(b_segment) : !pl_bytes_equal(a_segment, b_segment)))
            return false;
    return b_rest.len == 0 && pl_bytes_equal(a->method, b->method);
}

bool pl_route_matches(const struct pl_route_pattern *route, const struct pl_route_request *request)
{
    struct pl_bytes pattern = route->path, path = pl_target_path(request->target), wanted, segment;

    if (!pl_bytes_equal(route->method,
                        pl_bytes_equal(request->method, pl_str("HEAD")) ? pl_str("GET") : request->method) ||
        is_reserved(path))
        return false;
    while (pl_path_take_segment(&pattern, &wanted))
        if (!pl_path_take_segment(&path, &segment) ||
            (is_parameter(wanted) ? segment.len == 0 : !decodes_to(segment, wanted)))
            return false;
    return path.len == 0;
}

bool pl_route_beats(const struct pl_route_pattern *a, const struct pl_route_pattern *b)
{
    struct pl_bytes a_rest = a->path, b_rest = b->path, a_segment, b_segment;

    while (pl_path_take_segment(&a_rest, &a_segment) && pl_path_take_segment(&b_rest, &b_segment))
        if (is_parameter(a_segment) != is_parameter(b_segment))
            return is_parameter(b_segment);
    return false;
}
