/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_COPY_ENDPOINT_H
#define PL_CLI_COPY_ENDPOINT_H

#include "base/arena.h"
#include "model/json/tree.h"
#include "node/task/http_client.h"
#include "protocol/http/sigv4.h"

#include <stdatomic.h>

/** Signed calls of DynamoDB's API, with retries. Only the endpoint's own host is contacted. */

enum { PL_COPY_HOST_MAX = 300, PL_COPY_MEMBERS_MAX = 16 };

/** The values of the flags for one side. All but `url` may be NULL. They must outlive the endpoint. */
struct pl_copy_endpoint_options {
    const char *url, *streams_url, *region, *credentials, *profile, *ca_file;
    const char *ca_flag; /* what error messages call `ca_file` */
};

/** Shared by all threads. */
struct pl_copy_endpoint {
    struct pl_copy_endpoint_options options;
    bool is_for_streams;
    char host[PL_COPY_HOST_MAX]; /* with its port, unless that is the scheme's default */
    char url[PL_COPY_HOST_MAX + sizeof "https:///"];
    struct pl_bytes region;
    struct pl_sigv4_key first_key;
    atomic_bool has_answered;
    _Atomic uint64_t next_warning_ms;
};

/** Reads the credentials, and sends nothing. PL_ECONFIG. */
int pl_copy_endpoint_init(struct pl_copy_endpoint *endpoint, const struct pl_copy_endpoint_options *options,
                          bool is_for_streams, struct pl_reason *why);
void pl_copy_endpoint_deinit(struct pl_copy_endpoint *endpoint);

/** One connection, for one thread at a time. It must not be moved. */
struct pl_copy_client {
    struct pl_buf request; /* the caller writes the next call's body here */
    bool is_in_doubt;      /* a failed try may still take effect. Only the caller clears this */

    struct pl_copy_endpoint *endpoint;
    const atomic_bool *is_stopping;
    struct pl_http_client http;
    struct pl_sigv4_signer signer;
    uint64_t key_read_ms;
    struct pl_arena arena; /* emptied by each call */
    struct {
        struct pl_bytes name, json;
    } members[PL_COPY_MEMBERS_MAX]; /* of the response */
    unsigned member_count;
};

/** A signal, or `*is_stopping`, ends the client's calls and pauses with PL_ECANCELLED. */
void pl_copy_client_init(struct pl_copy_client *client, struct pl_copy_endpoint *endpoint,
                         const atomic_bool *is_stopping);
void pl_copy_client_deinit(struct pl_copy_client *client);

/**
 * Send `client->request`, and empty it. A throttled call is repeated without limit. An endpoint that has answered before may
 * be unavailable for ten minutes.
 *
 * PL_ENOTFOUND, PL_EINUSE, PL_ETRIMMED and PL_EUNKNOWN stand for the API's errors of those names. PL_EREJECTED: the request's
 * content was refused. PL_EMOVED: the iterator has expired. Other failures need no special treatment.
 */
int pl_copy_client_call(struct pl_copy_client *client, const char *operation, struct pl_reason *why);

/** The same for calls without items. Takes `request`. `out`, which may be NULL, gets a tree that the caller deletes. */
int pl_copy_client_call_tree(struct pl_copy_client *client, const char *operation, cJSON *request,
                             cJSON **out, struct pl_reason *why);

/** A member of the response as JSON text, valid until the next call. Empty if it is missing or null. */
struct pl_bytes pl_copy_client_member(const struct pl_copy_client *client, const char *name);

/** The time in the response's Date header. Without one, the time of this machine. */
int64_t pl_copy_client_date_ms(const struct pl_copy_client *client);

/** Report that the response lacks a valid `member`. Returns the failure. */
int pl_copy_client_malformed(const struct pl_copy_client *client, const char *member, struct pl_reason *why);

/** Wait before a retry. The pause grows with `retry_count`, which starts at 0. Long waits print `cause`. */
int pl_copy_client_back_off(struct pl_copy_client *client, unsigned retry_count, const char *cause);

#endif
