/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_AWS_CLIENT_H
#define PL_CLI_AWS_CLIENT_H

#include "cli/aws/endpoint.h"

/**
 * One thread's requests to a service that speaks AWS's protocols. The service's own code signs a request and judges its
 * reply. This client supplies the key and the time, and decides whether to try again:
 *
 *     refresh the key ─▸ send ─▸ failed? ─▸ a remedy applies: send again at once
 *            ▴                       ╰────▸ it may pass: pause ─╮
 *            ╰──────────────────────────────────────────────────╯
 *
 * The remedies are AWS_CA_BUNDLE, the endpoint's clock, another key, and the service's own. Only the endpoint, its
 * proxy and the token service are contacted, and no redirect is followed.
 */
struct pl_aws_client {
    struct pl_aws_endpoint *endpoint;
    struct pl_http_client *http; /* has the last reply */
    const atomic_bool *is_abandoned;
    struct pl_sigv4_signer signer;
    int64_t clock_offset_ms; /* with which the last request was signed */
};

struct pl_aws_request {
    /**
     * Sign the request with the client's `signer`, send it once, and judge the reply. These failures are repeated:
     *
     *     PL_ETHROUGHPUT      without limit
     *     PL_EIO, PL_ELIMIT   for `retry_ms` if the endpoint is confirmed, and for at least three seconds
     *     PL_EAUTH            for three seconds, because a credentials file may be half rewritten
     */
    int (*send)(void *state, struct pl_reason *why);

    /** True if it has changed what the last reply complains of. It may be NULL. */
    bool (*remedy)(void *state);

    /** Called before each pause of a long wait. `left_ms` is the time until an outage ends the request. */
    void (*report_wait)(void *state, const struct pl_reason *failure, uint64_t left_ms);
    void *state;
};

/**
 * The client sets up and deinitializes `http`, but the caller provides its memory. Neither may move. A signal ends the
 * client's requests and pauses with PL_ECANCELLED, and so does `*is_abandoned` unless that pointer is NULL.
 */
void pl_aws_client_init(struct pl_aws_client *client, struct pl_aws_endpoint *endpoint,
                        struct pl_http_client *http, const atomic_bool *is_abandoned);
/** Zeroed memory is allowed. */
void pl_aws_client_deinit(struct pl_aws_client *client);

/** Returns the last result of `send`, a failure to get a key, or PL_ECANCELLED. A success confirms the endpoint. */
int pl_aws_client_perform(struct pl_aws_client *client, const struct pl_aws_request *request,
                          struct pl_reason *why);

/** The time for a signature. */
int64_t pl_aws_client_now_ms(const struct pl_aws_client *client);

/** Send one request to the endpoint. `fields` has the header lines that the signer has written. As pl_http_client_send(). */
int pl_aws_client_send(struct pl_aws_client *client, const struct pl_buf *fields,
                       const struct pl_http_client_request *request, struct pl_reason *why);

/** Pause before a retry. The pause grows with `retry_count`, which starts at 0. PL_ECANCELLED. */
int pl_aws_client_back_off(struct pl_aws_client *client, unsigned retry_count);

/** True if no client of the endpoint has reported a wait within `interval_ms`. The caller then reports one. */
bool pl_aws_client_may_report(struct pl_aws_client *client, uint64_t interval_ms);

/** Name a setting that may have caused the last failure, with a space and brackets. False: none is known. */
bool pl_aws_client_write_hint(const struct pl_aws_client *client, char *out, size_t size);

#endif
