/* SPDX-License-Identifier: MIT */
#include "protocol/http/http.h"

#include <stdio.h>
#include <strings.h>
#include <time.h>

static const char *phrase(unsigned status)
{
    switch (status) {
    case 100:
        return "Continue";
    case 101:
        return "Switching Protocols";
    case 200:
        return "OK";
    case 201:
        return "Created";
    case 202:
        return "Accepted";
    case 204:
        return "No Content";
    case 301:
        return "Moved Permanently";
    case 302:
        return "Found";
    case 303:
        return "See Other";
    case 304:
        return "Not Modified";
    case 307:
        return "Temporary Redirect";
    case 308:
        return "Permanent Redirect";
    case 400:
        return "Bad Request";
    case 401:
        return "Unauthorized";
    case 403:
        return "Forbidden";
    case 404:
        return "Not Found";
    case 405:
        return "Method Not Allowed";
    case 408:
        return "Request Timeout";
    case 409:
        return "Conflict";
    case 410:
        return "Gone";
    case 412:
        return "Precondition Failed";
    case 413:
        return "Payload Too Large";
    case 415:
        return "Unsupported Media Type";
    case 417:
        return "Expectation Failed";
    case 422:
        return "Unprocessable Content";
    case 426:
        return "Upgrade Required";
    case 429:
        return "Too Many Requests";
    case 500:
        return "Internal Server Error";
    case 501:
        return "Not Implemented";
    case 503:
        return "Service Unavailable";
    case 505:
        return "HTTP Version Not Supported";
    case 507:
        return "Insufficient Storage";
    default:
        return "Unknown";
    }
}

/* Inline, so that the compiler knows how long a literal is. */
static inline void append(struct pl_buf *out, const char *text)
{
    pl_buf_append_bytes(out, pl_str(text));
}

static void append_number(struct pl_buf *out, uint64_t number)
{
    char digits[20];
    size_t at = sizeof digits;

    do
        digits[--at] = (char)('0' + number % 10);
    while ((number /= 10) > 0);
    pl_buf_append(out, digits + at, sizeof digits - at);
}

static inline void append_field(struct pl_buf *out, const char *name, struct pl_bytes value)
{
    if (value.len == 0)
        return;
    append(out, name);
    pl_buf_append_bytes(out, value);
    append(out, "\r\n");
}

static void append_status(struct pl_buf *out, unsigned status)
{
    append(out, "HTTP/1.1 ");
    append_number(out, status);
    append(out, " ");
    append(out, phrase(status));
    append(out, "\r\nServer: Perilune\r\n");
}

/* A cache would take the length in a 304 for that of its copy (RFC 9110 8.6). */
static bool has_length(const struct pl_http_reply *reply)
{
    return reply->status != 101 && reply->status != 204 && (reply->status != 304 || reply->body_len > 0);
}

void pl_http_write_head(struct pl_buf *out, const struct pl_http_reply *reply)
{
    append_status(out, reply->status);
    append_field(out, "Date: ", reply->date);
    append_field(out, "Content-Type: ", reply->content_type);
    append_field(out, "Content-Encoding: ", reply->content_encoding);
    if (has_length(reply)) {
        append(out, "Content-Length: ");
        append_number(out, reply->body_len);
        append(out, "\r\n");
    }
    if (reply->status == 101)
        append(out, "Connection: Upgrade\r\n");
    else
        append(out, reply->keep_alive ? "Connection: keep-alive\r\n" : "Connection: close\r\n");
    append_field(out, "x-amzn-RequestId: ", reply->request_id);
    if (reply->has_crc32) {
        append(out, "x-amz-crc32: ");
        append_number(out, reply->crc32);
        append(out, "\r\n");
    }
    pl_buf_append_bytes(out, reply->more);
    append(out, "\r\n");
}

void pl_http_write_field(struct pl_buf *out, struct pl_bytes name, struct pl_bytes value)
{
    pl_buf_append_bytes(out, name);
    append(out, ": ");
    pl_buf_append_bytes(out, value);
    append(out, "\r\n");
}

const char *pl_http_file_type(const char *path, const char *fallback)
{
    static const char *const types[][2] = {
        { ".avif", "image/avif" },
        { ".css", "text/css; charset=utf-8" },
        { ".csv", "text/csv; charset=utf-8" },
        { ".gif", "image/gif" },
        { ".htm", "text/html; charset=utf-8" },
        { ".html", "text/html; charset=utf-8" },
        { ".ico", "image/x-icon" },
        { ".jpeg", "image/jpeg" },
        { ".jpg", "image/jpeg" },
        { ".js", "text/javascript; charset=utf-8" },
        { ".json", "application/json" },
        { ".map", "application/json" },
        { ".md", "text/markdown; charset=utf-8" },
        { ".mjs", "text/javascript; charset=utf-8" },
        { ".mp3", "audio/mpeg" },
        { ".mp4", "video/mp4" },
        { ".ogg", "audio/ogg" },
        { ".otf", "font/otf" },
        { ".pdf", "application/pdf" },
        { ".png", "image/png" },
        { ".svg", "image/svg+xml" },
        { ".ttf", "font/ttf" },
        { ".txt", "text/plain; charset=utf-8" },
        { ".wasm", "application/wasm" },
        { ".wav", "audio/wav" },
        { ".webm", "video/webm" },
        { ".webmanifest", "application/manifest+json" },
        { ".webp", "image/webp" },
        { ".woff", "font/woff" },
        { ".woff2", "font/woff2" },
        { ".xml", "application/xml" },
        { ".zip", "application/zip" },
    };
    const char *ending = strrchr(path, '.');

    for (size_t i = 0; ending != NULL && i < sizeof types / sizeof types[0]; i++)
        if (strcasecmp(ending, types[i][0]) == 0)
            return types[i][1];
    return fallback;
}

void pl_http_date(int64_t seconds, char date[PL_HTTP_DATE_LEN])
{
    static const char days[] = "SunMonTueWedThuFriSat", months[] = "JanFebMarAprMayJunJulAugSepOctNovDec";
    time_t when = (time_t)seconds;
    struct tm at;
    char text[64];

    /* strftime() would write the month in the language of the machine. */
    gmtime_r(&when, &at);
    snprintf(text, sizeof text, "%.3s, %02d %.3s %04d %02d:%02d:%02d GMT", days + 3 * at.tm_wday, at.tm_mday,
             months + 3 * at.tm_mon, at.tm_year + 1900, at.tm_hour, at.tm_min, at.tm_sec);
    memcpy(date, text, PL_HTTP_DATE_LEN);
}
