/* SPDX-License-Identifier: MIT */
#include "daemon/proxy/urls.h"

#include <stdio.h>

/* The URL is not quoted, because it may hold a password. */
static int refuse(const char *mistake, struct pl_reason *why)
{
    return pl_reason_set(why, PL_ECONFIG, "--origin %s, as in --origin http://10.0.0.1:8000", mistake);
}

static int add(struct pl_origin_urls *urls, struct pl_bytes url, struct pl_reason *why)
{
    bool is_tls = pl_bytes_has_prefix(url, pl_str("https://"));
    size_t scheme_len = strlen(is_tls ? "https://" : "http://");
    char *host = urls->hosts[urls->addresses.count], text[PL_ADDRESS_TEXT_MAX + 8];
    struct pl_address *address = &urls->addresses.each[urls->addresses.count];
    const char *colon;
    int len;

    if (!is_tls && !pl_bytes_has_prefix(url, pl_str("http://")))
        return refuse("must begin with http:// or https://", why);
    if (urls->addresses.count++ > 0 && is_tls != urls->is_tls)
        return refuse("must not mix http:// and https://", why);
    urls->is_tls = is_tls;
    len = (int)(url.len - scheme_len) - (url.len > scheme_len && url.data[url.len - 1] == '/');
    if (snprintf(host, PL_ADDRESS_TEXT_MAX, "%.*s", len, url.data + scheme_len) >= PL_ADDRESS_TEXT_MAX ||
        strpbrk(host, "/?#@ \t\r\n") != NULL)
        return refuse("must have only a host and a port after its scheme", why);
    colon = strrchr(host, ':');
    snprintf(text, sizeof text, "%s%s", host,
             colon != NULL && strchr(colon, ']') == NULL ? ""
             : is_tls                                    ? ":443"
                                                         : ":80");
    if (pl_address_parse(text, address, why) != 0 || address->port == 0)
        return refuse("must have a host and a valid port", why);
    return 0;
}

int pl_origin_urls_parse(const char *text, struct pl_origin_urls *out, struct pl_reason *why)
{
    if (text == NULL)
        return refuse("is required: the URL of the database", why);
    for (out->addresses.count = 0; out->addresses.count < PL_ADDRESS_LIST_MAX;) {
        size_t len = strcspn(text, ",");
        int rc = add(out, pl_bytes_trim(pl_bytes(text, len)), why);

        if (rc != 0 || text[len] == '\0')
            return rc;
        text += len + 1;
    }
    return refuse("takes at most 16 URLs", why);
}
