/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_TASK_HTTP_CLIENT_H
#define PL_NODE_TASK_HTTP_CLIENT_H

#include "base/error.h"

/**
 * A blocking HTTP and HTTPS client for one thread. It connects only to allowed hosts (url.h), follows no
 * redirects, uses no proxy unless it is given one, and keeps connections open between requests.
 *
 * A kept connection is not used again if the peer has closed it, if a request on it has failed or got a status of 5xx,
 * or if the authorities have changed. The next connection also looks its host up again. No request is sent twice.
 *
 * libcurl is loaded at the first request, so a server without webhooks does not need it. URLs and headers may
 * hold secrets, so no error message quotes them.
 */
enum {
    PL_HTTP_CLIENT_BODY_MAX = 4 << 20,
    PL_HTTP_CLIENT_HEADERS_MAX = 64 << 10,
    PL_HTTP_CLIENT_ORIGINS_MAX = 5
};

/** As a proxy: the one that libcurl finds in https_proxy, http_proxy, all_proxy and no_proxy. */
#define PL_HTTP_CLIENT_PROXY_FROM_ENV "env"

struct pl_http_client;
struct pl_http_client_request;

/** Takes the place of the network. `send` fills in the client's response, and returns as pl_http_client_send(). */
struct pl_http_sender {
    int (*send)(void *state, struct pl_http_client *client, const struct pl_http_client_request *request,
                struct pl_reason *why);
    void *state;
};

/**
 * A scheme, host and port, with the one connection that is kept for them. libcurl has no call that drops a single connection,
 * and its versions differ in whether they check one before they use it. So each origin has its own handle, which the client closes.
 */
struct pl_http_origin {
    uint64_t hash;
    void *curl;
    int fd;                 /* of the kept connection, which belongs to `curl`; -1: there is none */
    uint64_t idle_since_ns; /* by the boot clock */
};

/** Set the fields before `origins`, and zero the rest. The strings must outlive the client, which must not move. */
struct pl_http_client {
    const char *hosts;                   /* --script-hosts; NULL: none */
    const char *ca_file;                 /* --script-ca; NULL: the system's authorities only */
    const struct pl_http_sender *sender; /* NULL: libcurl. With a sender, no `hosts` means all hosts */
    bool (*is_cancelled)(void *state);   /* polled at least once a second during a request */
    void *state;
    size_t body_bytes_max; /* of a response; 0: PL_HTTP_CLIENT_BODY_MAX */
    const char *ca_flag;   /* what error messages call `ca_file`; NULL: --script-ca */
    const char *proxy;     /* a URL; NULL: none */

    struct pl_http_origin origins[PL_HTTP_CLIENT_ORIGINS_MAX]; /* the most recently used one is the last */
    uint32_t origin_count;
    void *curl;          /* the handle of the current request */
    uint64_t kept_inode; /* identifies the last connection that a request has left open; 0: there was none */
    bool holds_authorities;
    uint64_t authorities_version;  /* with which the kept connections were verified; 0: none was */
    struct pl_buf request_headers; /* each one ends with a NUL */

    /* The response, valid until pl_http_client_reset(). */
    long status;           /* 0: there is none */
    bool is_untrusted;     /* the request has failed on a certificate */
    bool was_not_sent;     /* it has failed before any of it was sent */
    bool has_timed_out;    /* it has failed on a time limit */
    struct pl_buf headers; /* lines of "Name: value", each ending with a line feed */
    struct pl_buf body;
};

struct pl_http_client_request {
    const char *method;
    struct pl_bytes url;  /* followed by a NUL */
    struct pl_bytes body; /* `data` is NULL if there is no body */
    uint32_t timeout_ms;  /* for the whole request; 0: none, which needs the next field */
    uint32_t
        stall_timeout_s; /* for connecting, and for a transfer that stands still; 0: none. A body adds up to 100 s */
    uint32_t idle_ms_max; /* it does not use a connection that has been idle for longer; 0: no limit */
};

/** Check the settings when the server starts. Each may be NULL. PL_ECONFIG. */
int pl_http_client_check_settings(const char *hosts, const char *proxy, const char *ca_file,
                                  struct pl_reason *why);

void pl_http_client_deinit(struct pl_http_client *client);

/** Free the last response and the request's headers. Connections stay open. */
void pl_http_client_reset(struct pl_http_client *client);

/** Add a header to the next request. PL_EINVALID, PL_ENOMEM. */
int pl_http_client_add_header(struct pl_http_client *client, struct pl_bytes name, struct pl_bytes value,
                              struct pl_reason *why);

/**
 * Send the request and wait for the response. Returns 0 for a complete response with any status.
 *
 * PL_EINVALID (the URL is invalid or not allowed) and PL_ECONFIG (libcurl is missing): nothing was sent.
 * PL_EIO: a network error, a timeout, a cancellation or too large a response. PL_ENOMEM.
 */
int pl_http_client_send(struct pl_http_client *client, const struct pl_http_client_request *request,
                        struct pl_reason *why);

/** Take the next header from the front of a response's `headers`. False if none is left. */
bool pl_http_client_take_header(struct pl_bytes *headers, struct pl_bytes *name, struct pl_bytes *value);

#endif
