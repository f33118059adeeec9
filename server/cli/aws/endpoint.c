/* SPDX-License-Identifier: MIT */
#include "cli/aws/endpoint.h"

#include "base/folder.h"
#include "node/task/url.h"

#include <stdio.h>
#include <unistd.h>

/* libcurl leaves a default port out of the Host header, so the signature must too. */
int pl_aws_endpoint_set_url(struct pl_aws_endpoint *endpoint, const char *url)
{
    bool has_tls = strncasecmp(url, "https", strlen("https")) == 0;
    char port[sizeof ":65535"] = "";
    struct pl_url_host host;
    const char *path;

    if (pl_url_parse(pl_str(url), &host, NULL) != 0 || host.name.len + sizeof port > sizeof endpoint->host)
        return PL_ESYNTAX;
    path = host.name.data + strcspn(host.name.data, "/?#");
    if (path[0] != '\0' && strcmp(path, "/") != 0)
        return PL_EINVALID;
    if (host.port != (has_tls ? 443 : 80))
        snprintf(port, sizeof port, ":%u", host.port);
    endpoint->scheme = has_tls ? "https" : "http";
    snprintf(endpoint->host, sizeof endpoint->host, "%.*s%s", (int)host.name.len, host.name.data, port);
    return 0;
}

bool pl_aws_endpoint_prepend(struct pl_aws_endpoint *endpoint, struct pl_bytes label)
{
    size_t size = strlen(endpoint->host) + 1;

    if (label.len + 1 + size > sizeof endpoint->host)
        return false;
    memmove(endpoint->host + label.len + 1, endpoint->host, size);
    memcpy(endpoint->host, label.data, label.len);
    endpoint->host[label.len] = '.';
    return true;
}

/* The URL is not quoted, because it may have a password. */
static int check_proxy(const struct pl_aws_endpoint_options *options, struct pl_reason *why)
{
    const char *proxy = options->proxy;

    if (proxy == NULL || strcmp(proxy, PL_HTTP_CLIENT_PROXY_FROM_ENV) == 0 ||
        pl_bytes_has_prefix(pl_str(proxy), pl_str("http://")) ||
        pl_bytes_has_prefix(pl_str(proxy), pl_str("https://")))
        return 0;
    return pl_reason_set(why, PL_ECONFIG, "expected http://HOST:PORT, https://HOST:PORT or env after %s",
                         options->proxy_flag);
}

int pl_aws_endpoint_init(struct pl_aws_endpoint *endpoint, const struct pl_aws_endpoint_options *options,
                         struct pl_reason *why)
{
    int rc = check_proxy(options, why);

    endpoint->options = *options;
    endpoint->lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    if (rc == 0)
        rc = pl_aws_credentials_init(&endpoint->credentials, &options->credentials, why);
    if (rc == 0 && options->ca_file != NULL && access(options->ca_file, R_OK) != 0)
        rc = pl_file_failed("read", options->ca_file, why);
    return rc == 0 ? 0 : PL_ECONFIG;
}

void pl_aws_endpoint_deinit(struct pl_aws_endpoint *endpoint)
{
    explicit_bzero(&endpoint->credentials, sizeof endpoint->credentials);
}
