/* SPDX-License-Identifier: MIT */
#include "daemon/http/web_origin.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <strings.h>

#define NAME_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

struct origin {
    char scheme[32], host[256];
    char port[6]; /* empty: the scheme's default */
};

static bool parse(struct pl_bytes bytes, struct origin *out)
{
    char text[sizeof *out + 8];
    const char *rest = text;
    int len = 0;

    *out = (struct origin){ 0 };
    if (bytes.len == 0 || bytes.len >= sizeof text)
        return false;
    snprintf(text, sizeof text, "%.*s", (int)bytes.len, bytes.data);
    if (sscanf(rest, "%31[+" NAME_CHARS "]://%n", out->scheme, &len) != 1 || len == 0)
        return false;
    rest += len;
    len = 0;
    if (sscanf(rest, "[%45[0-9a-fA-F:.]]%n", out->host, &len) != 1 &&
        sscanf(rest, "%255[" NAME_CHARS "]%n", out->host, &len) != 1)
        return false;
    rest += len;
    if (sscanf(rest, ":%5[0-9]%n", out->port, &len) == 1)
        rest += len;
    if (strcmp(out->port, strcasecmp(out->scheme, "https") == 0 ? "443" : "80") == 0)
        out->port[0] = '\0';
    return rest == text + bytes.len;
}

/* Browsers do not ask a name server for the names under localhost (RFC 6761, 6.3). */
static bool is_loopback(const char *host)
{
    const char *last_dot = strrchr(host, '.');
    struct in6_addr six;
    struct in_addr four;

    if (inet_pton(AF_INET, host, &four) == 1)
        return ntohl(four.s_addr) >> 24 == IN_LOOPBACKNET;
    if (inet_pton(AF_INET6, host, &six) == 1)
        return IN6_IS_ADDR_LOOPBACK(&six);
    return strcasecmp(last_dot == NULL ? host : last_dot + 1, "localhost") == 0;
}

static bool are_equal(const struct origin *a, const struct origin *b)
{
    return strcasecmp(a->scheme, b->scheme) == 0 && strcasecmp(a->host, b->host) == 0 &&
           strcmp(a->port, b->port) == 0;
}

/* `*list` becomes NULL after the last element. */
static struct pl_bytes take_element(const char **list)
{
    struct pl_bytes element = pl_bytes(*list, strcspn(*list, ","));

    *list = element.data[element.len] == ',' ? element.data + element.len + 1 : NULL;
    return pl_bytes_trim(element);
}

static bool is_any(struct pl_bytes text)
{
    return pl_bytes_equal(text, pl_str("*"));
}

static bool is_null(struct pl_bytes text)
{
    return pl_bytes_equal(text, pl_str("null"));
}

int pl_web_origin_check_list(const char *setting, const char *list, struct pl_reason *why)
{
    for (unsigned number = 1; list != NULL; number++) {
        struct pl_bytes element = take_element(&list);
        struct origin origin;

        if (!is_any(element) && !is_null(element) && !parse(element, &origin))
            return pl_reason_set(why, PL_ECONFIG,
                                 "%s: element %u is not *, null, or SCHEME://HOST[:PORT] without a path",
                                 setting, number);
    }
    return 0;
}

static bool is_address(const char *host)
{
    struct in6_addr address;

    return inet_pton(AF_INET, host, &address) == 1 || inet_pton(AF_INET6, host, &address) == 1;
}

static bool is_allowed(struct pl_bytes origin, const char *list, bool any_matches_names)
{
    struct origin asked, listed;
    bool is_valid = parse(origin, &asked);

    while (list != NULL) {
        struct pl_bytes element = take_element(&list);

        if ((is_any(element) && (any_matches_names || (is_valid && is_address(asked.host)))) ||
            (is_null(element) && is_null(origin)) ||
            (is_valid && parse(element, &listed) && are_equal(&asked, &listed)))
            return true;
    }
    return is_valid && is_loopback(asked.host);
}

bool pl_web_origin_is_allowed(struct pl_bytes origin, const char *list)
{
    return is_allowed(origin, list, true);
}

bool pl_web_origin_is_named(struct pl_bytes origin, const char *list)
{
    return is_allowed(origin, list, false);
}

bool pl_web_origin_is_host_allowed(struct pl_bytes host, const char *list)
{
    struct origin asked;
    char text[sizeof asked];

    snprintf(text, sizeof text, "http://%.*s", (int)host.len, host.data);
    return pl_web_origin_is_allowed(pl_str(text), list) ||
           (parse(pl_str(text), &asked) && is_address(asked.host));
}

bool pl_web_origin_is_own(struct pl_bytes origin, struct pl_bytes host, bool has_tls)
{
    bool is_https = has_tls || pl_bytes_has_prefix(origin, pl_str("https:"));
    struct origin asked, own;
    char text[sizeof own + 8];

    snprintf(text, sizeof text, "%s://%.*s", is_https ? "https" : "http", (int)host.len, host.data);
    return parse(origin, &asked) && parse(pl_str(text), &own) && are_equal(&asked, &own);
}
