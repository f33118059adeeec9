/* SPDX-License-Identifier: MIT */
#include "cli/aws/client.h"

#include "base/clock.h"
#include "cli/aws/reply.h"
#include "cli/format/cancel.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

enum {
    TRIES_MIN = 7,
    FIRST_PAUSE_MS = 50, /* it doubles with each try */
    DOUBLINGS_MAX = 10,
    SKEW_MS_MIN = 60000, /* no service refuses a smaller one */
};

static uint64_t monotonic_ms(void)
{
    struct pl_clock clock = pl_clock_system();

    return pl_clock_monotonic_ns(&clock) / 1000000;
}

static bool is_cancelled(void *state)
{
    const struct pl_aws_client *client = state;

    return pl_cancel_was_requested() || (client->is_abandoned != NULL && *client->is_abandoned);
}

void pl_aws_client_init(struct pl_aws_client *client, struct pl_aws_endpoint *endpoint,
                        struct pl_http_client *http, const atomic_bool *is_abandoned)
{
    *client = (struct pl_aws_client){
        .endpoint = endpoint, .http = http, .is_abandoned = is_abandoned, .signer.region = endpoint->region
    };
    *http = (struct pl_http_client){ .ca_file = endpoint->options.ca_file,
                                     .is_cancelled = is_cancelled,
                                     .state = client,
                                     .body_bytes_max = endpoint->options.body_bytes_max,
                                     .ca_flag = endpoint->options.ca_flag,
                                     .proxy = endpoint->options.proxy };
}

void pl_aws_client_deinit(struct pl_aws_client *client)
{
    if (client->http != NULL)
        pl_http_client_deinit(client->http);
    pl_sigv4_signer_deinit(&client->signer);
}

/* ---- one try ---------------------------------------------------------------------------------------- */

int64_t pl_aws_client_now_ms(const struct pl_aws_client *client)
{
    struct pl_clock clock = pl_clock_system();

    return pl_clock_wall_ms(&clock) + client->clock_offset_ms;
}

int pl_aws_client_send(struct pl_aws_client *client, const struct pl_buf *fields,
                       const struct pl_http_client_request *request, struct pl_reason *why)
{
    struct pl_bytes rest = pl_buf_view(fields), name, value;
    int rc = pl_buf_status(fields);

    pl_http_client_reset(client->http);
    client->http->hosts = client->endpoint->host;
    while (rc == 0 && pl_http_client_take_header(&rest, &name, &value))
        if (!pl_bytes_equal(name, pl_str("host")))
            rc = pl_http_client_add_header(client->http, name, value, why);
    if (rc == 0)
        rc = pl_http_client_send(client->http, request, why);
    if (rc != 0 || pl_aws_reply_is_intact(client->http))
        return rc;
    pl_http_client_reset(client->http);
    return pl_reason_set(why, PL_EIO, "the response does not match its checksum in x-amz-crc32");
}

static int try_once(struct pl_aws_client *client, const struct pl_aws_request *request, struct pl_reason *why)
{
    struct pl_aws_endpoint *endpoint = client->endpoint;
    int rc;

    pl_http_client_reset(client->http);
    pthread_mutex_lock(&endpoint->lock);
    rc = pl_aws_credentials_refresh(&endpoint->credentials, client->http, monotonic_ms(), why);
    /* This also derives the signing key again, which depends on a region that a remedy may have changed. */
    if (rc == 0)
        pl_sigv4_signer_use(&client->signer, &endpoint->credentials.key);
    pthread_mutex_unlock(&endpoint->lock);
    if (rc != 0)
        return endpoint->is_confirmed ? PL_EIO : rc;
    client->clock_offset_ms = endpoint->clock_offset_ms;
    return request->send(request->state, why);
}

/* ---- remedies: each returns true if it has changed what the last try failed on ---------------------- */

/* AWS_CA_BUNDLE is only a remedy, because it may be set for other programs, beside settings that work without it. */
static bool switch_authorities(struct pl_aws_client *client)
{
    const char *bundle = pl_aws_variable("AWS_CA_BUNDLE", NULL);

    if (!client->http->is_untrusted || client->endpoint->options.ca_file != NULL || bundle == NULL ||
        access(bundle, R_OK) != 0)
        return false;
    client->http->ca_file = client->http->ca_file == NULL ? bundle : NULL;
    return true;
}

static bool correct_clock(struct pl_aws_client *client)
{
    static const char *const codes[] = { "RequestTimeTooSkewed",  "RequestExpired",
                                         "RequestInTheFuture",    "InvalidSignatureException",
                                         "SignatureDoesNotMatch", NULL };
    struct pl_aws_endpoint *endpoint = client->endpoint;
    int64_t skew_ms = pl_aws_reply_date_ms(client->http) - pl_aws_client_now_ms(client);
    int64_t used_ms = client->clock_offset_ms, offset_ms = used_ms + skew_ms;

    if (!pl_aws_reply_has_code(client->http, codes) || llabs(skew_ms) < SKEW_MS_MIN)
        return false;
    /* If the exchange fails, another client has already made this correction. */
    if (atomic_compare_exchange_strong(&endpoint->clock_offset_ms, &used_ms, offset_ms) &&
        endpoint->options.note != NULL)
        endpoint->options.note("warning: the clock of %s differs from this machine's by %" PRId64
                               " s, so requests are signed with its time",
                               endpoint->host, offset_ms / 1000);
    return true;
}

/* An endpoint that has accepted the anonymous key keeps it, because another key could lead to other tables. */
static bool replace_key(struct pl_aws_client *client)
{
    static const char *const stale[] = {
        "ExpiredToken",   "ExpiredTokenException", "TokenRefreshRequired",        "InvalidToken",
        "InvalidTokenId", "InvalidAccessKeyId",    "UnrecognizedClientException", NULL
    };
    static const char *const denied[] = { "AccessDeniedException", "InvalidSignatureException", NULL };
    struct pl_aws_endpoint *endpoint = client->endpoint;
    bool is_refused = pl_aws_reply_has_code(client->http, stale), is_replaced;

    pthread_mutex_lock(&endpoint->lock);
    if (endpoint->credentials.source == PL_AWS_KEY_ANONYMOUS)
        is_refused = !endpoint->is_confirmed && (is_refused || pl_aws_reply_has_code(client->http, denied));
    is_replaced = is_refused && pl_aws_credentials_replace(&endpoint->credentials, client->signer.key.id);
    pthread_mutex_unlock(&endpoint->lock);
    return is_replaced;
}

static int try_with_remedies(struct pl_aws_client *client, const struct pl_aws_request *request,
                             struct pl_reason *why)
{
    static bool (*const remedies[])(struct pl_aws_client *) = { switch_authorities, correct_clock,
                                                                replace_key };
    int rc = try_once(client, request, why);

    for (size_t i = 0; rc != 0 && i < sizeof remedies / sizeof *remedies; i++)
        if (remedies[i](client))
            rc = try_once(client, request, why);
    return rc != 0 && request->remedy != NULL && request->remedy(request->state)
               ? try_once(client, request, why)
               : rc;
}

/* ---- retries ---------------------------------------------------------------------------------------- */

/* The random part keeps many threads from returning in one burst. */
int pl_aws_client_back_off(struct pl_aws_client *client, unsigned retry_count)
{
    struct pl_random random = pl_random_system();
    uint64_t pause_ms = MIN((uint64_t)FIRST_PAUSE_MS << MIN(retry_count, DOUBLINGS_MAX),
                            client->endpoint->options.pause_ms_max);
    uint64_t end_ms = monotonic_ms() + pause_ms - pl_random_next(&random) % (pause_ms / 4 + 1);

    for (uint64_t now_ms = monotonic_ms(); now_ms < end_ms && !is_cancelled(client); now_ms = monotonic_ms())
        pl_cancel_sleep(MIN(end_ms - now_ms, FIRST_PAUSE_MS));
    return is_cancelled(client) ? PL_ECANCELLED : 0;
}

bool pl_aws_client_may_report(struct pl_aws_client *client, uint64_t interval_ms)
{
    uint64_t now_ms = monotonic_ms(), due_ms = client->endpoint->next_note_ms;

    return now_ms >= due_ms &&
           atomic_compare_exchange_strong(&client->endpoint->next_note_ms, &due_ms, now_ms + interval_ms);
}

static bool is_repeated(const struct pl_aws_client *client, int rc, unsigned try_count, bool has_time)
{
    if (rc == PL_EIO || rc == PL_ELIMIT)
        return try_count < TRIES_MIN || (client->endpoint->is_confirmed && has_time);
    return rc == PL_ETHROUGHPUT || (rc == PL_EAUTH && try_count < TRIES_MIN);
}

int pl_aws_client_perform(struct pl_aws_client *client, const struct pl_aws_request *request,
                          struct pl_reason *why)
{
    uint64_t deadline_ms = 0;

    for (unsigned try_count = 1; !is_cancelled(client); try_count++) {
        struct pl_reason failure = { { 0 } };
        int rc = try_with_remedies(client, request, &failure);
        uint64_t now_ms = monotonic_ms();

        if (rc == 0) {
            client->endpoint->is_confirmed = true;
            return 0;
        }
        if (rc == PL_EIO && is_cancelled(client))
            break;
        if (try_count == 1 || rc == PL_ETHROUGHPUT)
            deadline_ms = now_ms + client->endpoint->options.retry_ms;
        if (!is_repeated(client, rc, try_count, now_ms < deadline_ms))
            return pl_reason_set(why, rc, "%s", pl_reason_text(&failure, rc));
        if (try_count >= TRIES_MIN)
            request->report_wait(request->state, &failure, deadline_ms - now_ms);
        (void)pl_aws_client_back_off(client, try_count - 1);
    }
    return pl_reason_set(why, PL_ECANCELLED, "interrupted");
}

/* ---- hints ------------------------------------------------------------------------------------------ */

static const char *find_proxy_variable(void)
{
    static const char *const names[] = { "https_proxy", "HTTPS_PROXY", "http_proxy",
                                         "HTTP_PROXY",  "all_proxy",   "ALL_PROXY" };

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (pl_aws_variable(names[i], NULL) != NULL)
            return names[i];
    return NULL;
}

bool pl_aws_client_write_hint(const struct pl_aws_client *client, char *out, size_t size)
{
    struct pl_aws_endpoint *endpoint = client->endpoint;
    const char *flag = endpoint->options.proxy_flag, *variable = find_proxy_variable();
    bool is_from_service = pl_aws_reply_code(client->http).len > 0;
    int len = 0;

    pthread_mutex_lock(&endpoint->lock);
    if (!endpoint->is_confirmed && endpoint->credentials.problem.text[0] != '\0')
        len = snprintf(out, size, " (%s)", endpoint->credentials.problem.text);
    else if (!is_from_service && endpoint->options.proxy != NULL)
        len = snprintf(out, size, " (with %s)", flag);
    else if (!is_from_service && variable != NULL)
        len = snprintf(out, size, " (%s is set, but a proxy is only used with %s)", variable, flag);
    pthread_mutex_unlock(&endpoint->lock);
    return len > 0;
}
