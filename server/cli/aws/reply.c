/* SPDX-License-Identifier: MIT */
#include "cli/aws/reply.h"

#include "base/clock.h"
#include "protocol/http/encoding.h"
#include "protocol/http/http.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

bool pl_aws_reply_take_element(struct pl_bytes *xml, const char *tag, struct pl_bytes *content)
{
    char open[32], close[32];
    size_t open_len = (size_t)snprintf(open, sizeof open, "<%s>", tag);
    size_t close_len = (size_t)snprintf(close, sizeof close, "</%s>", tag);
    const char *begin = xml->len == 0 ? NULL : memmem(xml->data, xml->len, open, open_len);
    const char *end =
        begin == NULL ? NULL : memmem(begin, xml->len - (size_t)(begin - xml->data), close, close_len);

    if (end == NULL)
        return false;
    *content = pl_bytes(begin + open_len, (size_t)(end - begin) - open_len);
    *xml = pl_bytes(end + close_len, xml->len - (size_t)(end - xml->data) - close_len);
    return true;
}

struct pl_bytes pl_aws_reply_element(struct pl_bytes xml, const char *tag)
{
    struct pl_bytes content = pl_str("");

    pl_aws_reply_take_element(&xml, tag, &content);
    return content;
}

/* `entity` reaches from its ampersand to its semicolon. 0: it is unknown. */
static long decode_entity(struct pl_bytes entity)
{
    static const char *const names[] = { "&amp;", "&lt;", "&gt;", "&quot;", "&apos;" };
    char text[16] = "";

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (pl_bytes_equal(entity, pl_str(names[i])))
            return "&<>\"'"[i];
    if (entity.len >= sizeof text || entity.data[1] != '#')
        return 0;
    memcpy(text, entity.data, entity.len);
    return text[2] == 'x' ? strtol(text + 3, NULL, 16) : strtol(text + 2, NULL, 10);
}

bool pl_aws_reply_copy_text(struct pl_bytes xml, const char *tag, char *out, size_t size)
{
    struct pl_bytes text = pl_aws_reply_element(xml, tag);
    size_t len = 0;

    for (size_t at = 0, taken; at < text.len; at += taken) {
        const char *from = text.data + at, *end = *from == '&' ? memchr(from, ';', text.len - at) : NULL;
        long character;

        taken = end == NULL ? 1 : (size_t)(end - from) + 1;
        character = end == NULL ? (uint8_t)*from : decode_entity(pl_bytes(from, taken));
        if (character < ' ' || (end != NULL && character > '~') || len + 1 >= size)
            return false;
        out[len++] = (char)character;
    }
    out[len] = '\0';
    return len > 0;
}

struct pl_bytes pl_aws_reply_header(const struct pl_http_client *http, const char *name)
{
    struct pl_bytes rest = pl_buf_view(&http->headers), found, value;

    while (pl_http_client_take_header(&rest, &found, &value))
        if (pl_http_word_equal(found, pl_str(name)))
            return value;
    return pl_str("");
}

int64_t pl_aws_reply_date_ms(const struct pl_http_client *http)
{
    struct pl_bytes value = pl_aws_reply_header(http, "date");
    struct pl_clock clock = pl_clock_system();
    struct tm date = { 0 };
    char text[64];

    snprintf(text, sizeof text, "%.*s", (int)value.len, value.data);
    return strptime(text, "%a, %d %b %Y %H:%M:%S GMT", &date) != NULL ? (int64_t)timegm(&date) * 1000
                                                                      : pl_clock_wall_ms(&clock);
}

bool pl_aws_reply_is_intact(const struct pl_http_client *http)
{
    struct pl_bytes value = pl_aws_reply_header(http, "x-amz-crc32");
    char text[32];

    snprintf(text, sizeof text, "%.*s", (int)value.len, value.data);
    return value.len == 0 || (uint32_t)strtoll(text, NULL, 10) == pl_encoding_crc32(pl_buf_view(&http->body));
}

/* The type has no character that JSON escapes, so it is what lies between the two quotes after its name. */
static struct pl_bytes find_type(struct pl_bytes json)
{
    struct pl_bytes name = pl_str("\"__type\"");
    const char *at = json.len == 0 ? NULL : memmem(json.data, json.len, name.data, name.len), *end, *begin;

    if (at != NULL)
        at = memchr(at + name.len, '"', json.len - (size_t)(at - json.data) - name.len);
    end = at == NULL ? NULL : memchr(at + 1, '"', json.len - (size_t)(at - json.data) - 1);
    if (end == NULL)
        return pl_str("");
    begin = memrchr(at, '#', (size_t)(end - at));
    begin = (begin != NULL ? begin : at) + 1;
    return pl_bytes(begin, (size_t)(end - begin));
}

struct pl_bytes pl_aws_reply_code(const struct pl_http_client *http)
{
    struct pl_bytes body = pl_buf_view(&http->body);

    if (!pl_bytes_has_prefix(pl_bytes_trim(body), pl_str("{")))
        return pl_aws_reply_element(body, "Code");
    return http->status >= 400 ? find_type(body) : pl_str("");
}

bool pl_aws_reply_has_code(const struct pl_http_client *http, const char *const codes[])
{
    struct pl_bytes code = pl_aws_reply_code(http);

    while (*codes != NULL && !pl_bytes_equal(code, pl_str(*codes)))
        codes++;
    return *codes != NULL;
}

bool pl_aws_reply_is_throttled(const struct pl_http_client *http)
{
    static const char *const codes[] = { "BandwidthLimitExceeded",
                                         "KMS.ThrottlingException",
                                         "PriorRequestNotComplete",
                                         "ProvisionedThroughputExceededException",
                                         "RequestLimitExceeded",
                                         "RequestThrottled",
                                         "RequestThrottledException",
                                         "SlowDown",
                                         "ThrottledException",
                                         "Throttling",
                                         "ThrottlingException",
                                         "TooManyRequestsException",
                                         NULL };

    return http->status == 429 || pl_aws_reply_has_code(http, codes);
}

bool pl_aws_reply_has_transient_code(const struct pl_http_client *http)
{
    static const char *const codes[] = { "BadDigest",
                                         "IDPCommunicationError",
                                         "IncompleteBody",
                                         "LimitExceededException",
                                         "ReplicatedWriteConflictException",
                                         "RequestTimeout",
                                         "RequestTimeoutException",
                                         "TransactionConflictException",
                                         "TransactionInProgressException",
                                         "XAmzContentSHA256Mismatch",
                                         NULL };

    return pl_aws_reply_has_code(http, codes);
}

/* Only the code and the message are quoted, because the rest of an error may repeat the request with its token. */
int pl_aws_reply_explain(const struct pl_http_client *http, struct pl_reason *why)
{
    struct pl_bytes code = pl_aws_reply_element(pl_buf_view(&http->body), "Code");
    struct pl_bytes message = pl_aws_reply_element(pl_buf_view(&http->body), "Message");
    long status = http->status;

    pl_reason_set(why, 0, "HTTP status %ld%s%.*s%s%.*s", status, code.len > 0 ? " " : "", (int)code.len,
                  code.data, message.len > 0 ? ": " : "", (int)message.len, message.data);
    if (status == 408 || status == 409 || (status >= 500 && status != 501) ||
        pl_aws_reply_is_throttled(http) || pl_aws_reply_has_transient_code(http))
        return PL_EIO;
    return status == 403 ? PL_EDENIED : PL_ECONFIG;
}
