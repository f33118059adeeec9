/* SPDX-License-Identifier: MIT */
#include "node/task/url.h"

#include "base/config_file.h"

#include <strings.h>

#define DIGITS     "0123456789"
#define NAME_CHARS DIGITS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-_"
#define IPV6_CHARS DIGITS "abcdefABCDEF:."

enum { HTTP_PORT = 80, HTTPS_PORT = 443, ANY_PORT = 0, QUOTED_MAX = 100 };

/* One element of --script-hosts. With `subdomains`, the name begins with a dot. */
struct pattern {
    struct pl_url_host host;
    bool subdomains;
};

static bool take_prefix(struct pl_bytes *in, const char *prefix)
{
    size_t len = strlen(prefix);

    if (in->len < len || strncasecmp(in->data, prefix, len) != 0)
        return false;
    *in = pl_bytes(in->data + len, in->len - len);
    return true;
}

static struct pl_bytes take_while(struct pl_bytes *in, const char *chars)
{
    struct pl_bytes taken = pl_bytes(in->data, 0);

    while (taken.len < in->len && in->data[taken.len] != '\0' && strchr(chars, in->data[taken.len]) != NULL)
        taken.len++;
    *in = pl_bytes(in->data + taken.len, in->len - taken.len);
    return taken;
}

static bool take_port(struct pl_bytes *in, uint16_t *out)
{
    struct pl_bytes digits = take_while(in, DIGITS);
    uint32_t port = 0;

    for (size_t i = 0; i < digits.len && port <= UINT16_MAX; i++)
        port = port * 10 + (uint32_t)(digits.data[i] - '0');
    *out = (uint16_t)port;
    return port >= 1 && port <= UINT16_MAX;
}

/* `host->port` is left alone if the text has no port. */
static bool take_host(struct pl_bytes *in, struct pl_url_host *host)
{
    const char *start = in->data;
    bool ipv6 = take_prefix(in, "[");

    if (take_while(in, ipv6 ? IPV6_CHARS : NAME_CHARS).len == 0 || (ipv6 && !take_prefix(in, "]")))
        return false;
    host->name = pl_bytes(start, (size_t)(in->data - start));
    return !take_prefix(in, ":") || take_port(in, &host->port);
}

int pl_url_parse(struct pl_bytes url, struct pl_url_host *out, struct pl_reason *why)
{
    struct pl_url_host host = { .port = HTTP_PORT };

    if (url.len > PL_URL_BYTES_MAX)
        return pl_reason_set(why, PL_EINVALID, "the URL is longer than %d bytes", PL_URL_BYTES_MAX);
    for (size_t i = 0; i < url.len; i++)
        if ((uint8_t)url.data[i] <= ' ' || (uint8_t)url.data[i] > '~')
            return pl_reason_set(
                why, PL_EINVALID,
                "the URL has a line break, space, control or non-ASCII character at byte %zu; "
                "encode values with http.escape",
                i + 1);
    if (take_prefix(&url, "https://"))
        host.port = HTTPS_PORT;
    else if (!take_prefix(&url, "http://"))
        return pl_reason_set(why, PL_EINVALID, "the URL must begin with http:// or https://");
    if (!take_host(&url, &host) || (url.len > 0 && strchr("/?#", url.data[0]) == NULL))
        return pl_reason_set(why, PL_EINVALID, "the URL has no valid host and port%s",
                             memchr(url.data, '@', url.len) == NULL
                                 ? ""
                                 : "; send a user name and password in an Authorization header");
    *out = host;
    return 0;
}

/* The next element of a list. `*list` becomes NULL after the last one. */
static struct pl_bytes take_element(const char **list)
{
    struct pl_bytes element = pl_bytes(*list, strcspn(*list, ","));

    *list = element.data[element.len] == ',' ? element.data + element.len + 1 : NULL;
    return pl_bytes_trim(element);
}

static bool parse_pattern(struct pl_bytes text, struct pattern *out)
{
    *out = (struct pattern){ .host.port = ANY_PORT, .subdomains = take_prefix(&text, "*") };
    return take_host(&text, &out->host) && text.len == 0 && !pl_bytes_equal(out->host.name, pl_str(".")) &&
           out->subdomains == pl_bytes_has_prefix(out->host.name, pl_str("."));
}

static bool is_any_host(struct pl_bytes element)
{
    return pl_bytes_equal(element, pl_str("*"));
}

int pl_url_check_hosts(const char *hosts, bool has_proxy, struct pl_reason *why)
{
    while (hosts != NULL) {
        struct pl_bytes element = take_element(&hosts);
        struct pattern pattern;

        if (element.len == 0 || parse_pattern(element, &pattern) || (has_proxy && is_any_host(element)))
            continue;
        if (pl_config_looks_secret(element))
            element = pl_str("***");
        return pl_reason_set(why, PL_ECONFIG,
                             "--script-hosts: expected HOST, HOST:PORT or *.DOMAIN, found \"%.*s\"%s",
                             (int)pl_bytes_shortened(element, QUOTED_MAX).len, element.data,
                             is_any_host(element) ? ", which needs --script-proxy" : "");
    }
    return 0;
}

static bool matches(const struct pattern *pattern, const struct pl_url_host *host)
{
    struct pl_bytes name = host->name, wanted = pattern->host.name;

    return (pattern->host.port == ANY_PORT || pattern->host.port == host->port) &&
           (pattern->subdomains ? name.len > wanted.len : name.len == wanted.len) &&
           strncasecmp(name.data + name.len - wanted.len, wanted.data, wanted.len) == 0;
}

bool pl_url_is_allowed(const struct pl_url_host *host, const char *hosts)
{
    while (hosts != NULL) {
        struct pl_bytes element = take_element(&hosts);
        struct pattern pattern;

        if (is_any_host(element) || (parse_pattern(element, &pattern) && matches(&pattern, host)))
            return true;
    }
    return false;
}
