/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_COPY_ENDPOINT_H
#define PL_CLI_COPY_ENDPOINT_H

#include "base/arena.h"
#include "cli/aws/client.h"
#include "model/json/tree.h"

/** Calls of DynamoDB's API. */

enum { PL_COPY_MEMBERS_MAX = 16 };

/** The values of the flags for one side. All but `url` may be NULL. They must outlive the endpoint. */
struct pl_copy_endpoint_options {
    const char *url, *streams_url, *region, *credentials, *profile, *ca_file, *proxy;
    const char *region_flag, *credentials_flag, *ca_flag, *proxy_flag; /* their names, for messages */
};

/** Shared by all threads. */
struct pl_copy_endpoint {
    struct pl_aws_endpoint aws;
    char url[PL_AWS_HOST_MAX + sizeof "https:///"];
    bool is_for_streams;
    const char *missing_region_flag; /* NULL, unless nothing has named the region */

    /* Failed tries and lost connections. After each, another server may be answering. */
    _Atomic uint64_t outage_count;
};

/** Reads the credentials, and sends nothing. Deinit it after a failure too. PL_ECONFIG. */
int pl_copy_endpoint_init(struct pl_copy_endpoint *endpoint, const struct pl_copy_endpoint_options *options,
                          bool is_for_streams, struct pl_reason *why);
void pl_copy_endpoint_deinit(struct pl_copy_endpoint *endpoint);

/** Warn of variables that ask for another account or region than is used. Call it once the endpoint has answered. */
void pl_copy_endpoint_warn(const struct pl_copy_endpoint *endpoint);

/** One connection, for one thread at a time. It must not be moved. */
struct pl_copy_client {
    struct pl_buf request; /* the caller writes the next call's body here */
    bool is_in_doubt;      /* a failed try may still take effect. Only the caller clears this */
    bool can_ask_for_less; /* set by the caller, for the next call: see PL_EOVERLOAD below */

    struct pl_copy_endpoint *endpoint;
    const char *operation; /* of the current call */
    struct pl_aws_client aws;
    struct pl_http_client http;
    uint64_t socket_inode; /* of the last connection that a try has left open; 0: none */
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
 * be unavailable for ten minutes, or answer LimitExceededException for that long.
 *
 * PL_ENOTFOUND, PL_EINUSE, PL_ETRIMMED and PL_EUNKNOWN stand for the API's errors of those names. PL_EREJECTED: the request's
 * content was refused. PL_EMOVED: the iterator has expired. PL_EOVERLOAD, only with `can_ask_for_less`: the
 * response was too large. Other failures need no special treatment.
 */
int pl_copy_client_call(struct pl_copy_client *client, const char *operation, struct pl_reason *why);

/** The same for calls without items. Takes `request`. `out`, which may be NULL, gets a tree that the caller deletes. */
int pl_copy_client_call_tree(struct pl_copy_client *client, const char *operation, cJSON *request,
                             cJSON **out, struct pl_reason *why);

/** A member of the response as JSON text, valid until the next call. Empty if it is missing or null. */
struct pl_bytes pl_copy_client_member(const struct pl_copy_client *client, const char *name);

/** Report that the response lacks a valid `member`. Returns the failure. */
int pl_copy_client_malformed(const struct pl_copy_client *client, const char *member, struct pl_reason *why);

/** Wait before a retry. The pause grows with `retry_count`, which starts at 0. Long waits print `cause`. */
int pl_copy_client_back_off(struct pl_copy_client *client, unsigned retry_count, const char *cause);

#endif
