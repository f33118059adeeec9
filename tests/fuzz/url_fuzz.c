/* SPDX-License-Identifier: MIT */
#include "node/task/url.h"

#include <arpa/inet.h>
#include <curl/curl.h>
#include <stdlib.h>
#include <strings.h>

/*
 * A URL, then a line feed and a list of hosts. If both we and libcurl accept the URL, both find the same host and
 * port in it. Nothing is resolved or sent.
 */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* libcurl rewrites numeric addresses in their standard form. */
static bool is_same_host(const char *ours, const char *theirs)
{
    struct in_addr a, b;

    if (inet_aton(ours, &a) != 0 && inet_aton(theirs, &b) != 0)
        return a.s_addr == b.s_addr;
    return ours[0] == '[' ? theirs[0] == '[' : strcasecmp(ours, theirs) == 0;
}

static void compare_with_libcurl(const char *url, const struct pl_url_host *host)
{
    CURLU *parsed = curl_url();
    char *ours = strndup(host->name.data, host->name.len), *name = NULL, *port = NULL;

    if (curl_url_set(parsed, CURLUPART_URL, url, 0) == CURLUE_OK) {
        PL_ASSERT(curl_url_get(parsed, CURLUPART_HOST, &name, 0) == CURLUE_OK);
        PL_ASSERT(curl_url_get(parsed, CURLUPART_PORT, &port, CURLU_DEFAULT_PORT) == CURLUE_OK);
        PL_ASSERT(is_same_host(ours, name) && strtol(port, NULL, 10) == host->port);
    }
    curl_free(name);
    curl_free(port);
    curl_url_cleanup(parsed);
    free(ours);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    /* AddressSanitizer's strndup() would look for a terminator after the input. */
    char *text = memcpy(calloc(size + 1, 1), data, size), *hosts = text;
    const char *url = strsep(&hosts, "\n");
    struct pl_reason why = { 0 };
    struct pl_url_host host;

    PL_ASSERT(pl_url_check_hosts(hosts, false, &why) == 0 || why.text[0] != '\0');
    if (pl_url_parse(pl_str(url), &host, NULL) == 0) {
        compare_with_libcurl(url, &host);
        if (pl_url_is_allowed(&host, hosts) && strchr(hosts, '*') == NULL) {
            text[host.name.data + host.name.len - text] = '\0';
            PL_ASSERT(strcasestr(hosts, host.name.data) != NULL);
        }
    }
    free(text);
    return 0;
}
