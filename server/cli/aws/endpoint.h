/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_AWS_ENDPOINT_H
#define PL_CLI_AWS_ENDPOINT_H

#include "cli/aws/credentials.h"

#include <pthread.h>
#include <stdatomic.h>

/** The address and the credentials of a service, and what its clients have learned about it. Threads can share it. */

enum { PL_AWS_HOST_MAX = 400 };

/** The texts must outlive the endpoint. */
struct pl_aws_endpoint_options {
    struct pl_aws_credentials_options credentials;
    const char *ca_file;              /* NULL: the system's authorities, and then AWS_CA_BUNDLE */
    const char *proxy;                /* as in pl_http_client */
    const char *ca_flag, *proxy_flag; /* what error messages call those two */
    size_t body_bytes_max;            /* of a response */
    uint64_t retry_ms;                /* for each request, once the endpoint is confirmed */
    uint64_t pause_ms_max;            /* between two tries */
    /** Prints a warning, on any client's thread. It may be NULL. */
    void (*note)(const char *format, ...) __attribute__((format(printf, 1, 2)));
};

struct pl_aws_endpoint {
    struct pl_aws_endpoint_options options;
    const char *scheme;
    char host[PL_AWS_HOST_MAX]; /* with its port, unless that is the scheme's default */
    struct pl_bytes region;

    pthread_mutex_t lock; /* for `credentials` */
    struct pl_aws_credentials credentials;
    atomic_bool is_confirmed;        /* it is known to be the right endpoint, so a failure is an outage */
    _Atomic int64_t clock_offset_ms; /* what signatures add to this machine's time */
    _Atomic uint64_t next_note_ms;   /* monotonic: before it, no client reports a wait */
};

/**
 * Set `scheme` and `host` of a zeroed endpoint, or replace them. PL_ESYNTAX: this is no URL of HTTP or HTTPS.
 * PL_EINVALID: it has a path.
 */
int pl_aws_endpoint_set_url(struct pl_aws_endpoint *endpoint, const char *url);

/** Put `label` and a dot before the host. False: the host would be too long. */
bool pl_aws_endpoint_prepend(struct pl_aws_endpoint *endpoint, struct pl_bytes label);

/** Check the options and read the credentials. It keeps the address and `region`, and sends nothing. PL_ECONFIG. */
int pl_aws_endpoint_init(struct pl_aws_endpoint *endpoint, const struct pl_aws_endpoint_options *options,
                         struct pl_reason *why);

/** Wipes the key. Call it after a failure too. Zeroed memory is allowed. */
void pl_aws_endpoint_deinit(struct pl_aws_endpoint *endpoint);

#endif
