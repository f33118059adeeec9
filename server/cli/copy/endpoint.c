/* SPDX-License-Identifier: MIT */
#include "cli/copy/endpoint.h"

#include "cli/aws/reply.h"
#include "cli/transfer/progress.h"
#include "model/json/json.h"

#include <stdio.h>

enum {
    RESPONSE_BYTES_MAX = 32 << 20,
    STALL_S = 60,
    OUTAGE_MS = 10 * 60000,
    PAUSE_MS_MAX = 4000,
    SILENT_RETRIES = 5,
    WARNING_INTERVAL_MS = 10000,
};

static const char default_region[] = "us-east-1";

/* ---- the endpoint ----------------------------------------------------------------------------------- */

/* The REGION of https://dynamodb.REGION.amazonaws.com, as a view into a valid `url`. Empty for any other host. */
static struct pl_bytes aws_region_of(const char *url)
{
    const char *host = strstr(url, "//") + strlen("//"), *region;
    struct pl_bytes domain;

    if (!pl_bytes_has_prefix(pl_str(host), pl_str("dynamodb.")))
        return pl_str("");
    region = host + strlen("dynamodb.");
    domain.data = region + strcspn(region, ".:/");
    domain.len = strcspn(domain.data, ":/");
    if (!pl_bytes_equal(domain, pl_str(".amazonaws.com")) &&
        !pl_bytes_equal(domain, pl_str(".amazonaws.com.cn")))
        return pl_str("");
    return pl_bytes(region, (size_t)(domain.data - region));
}

static int read_url(struct pl_copy_endpoint *endpoint, const char *url, struct pl_reason *why)
{
    struct pl_aws_endpoint *aws = &endpoint->aws;
    int rc = pl_aws_endpoint_set_url(aws, url);

    if (rc == PL_EINVALID)
        return pl_reason_set(why, PL_ECONFIG, "the URL of an endpoint has no path");
    if (rc == 0 && aws_region_of(url).len > 0) {
        aws->region = aws_region_of(url);
        if (endpoint->is_for_streams && !pl_aws_endpoint_prepend(aws, pl_str("streams")))
            rc = PL_ESYNTAX;
    }
    if (rc != 0)
        return pl_reason_set(why, PL_ECONFIG,
                             "expected an endpoint such as https://HOST or http://HOST:PORT");
    snprintf(endpoint->url, sizeof endpoint->url, "%s://%s/", aws->scheme, aws->host);
    return 0;
}

int pl_copy_endpoint_init(struct pl_copy_endpoint *endpoint, const struct pl_copy_endpoint_options *options,
                          bool is_for_streams, struct pl_reason *why)
{
    struct pl_aws_endpoint_options settings = {
        .credentials = { .path = options->credentials,
                         .profile = options->profile,
                         .may_be_anonymous = true,
                         .service = "the endpoint",
                         .flag = options->credentials_flag },
        .ca_file = options->ca_file,
        .proxy = options->proxy,
        .ca_flag = options->ca_flag,
        .proxy_flag = options->proxy_flag,
        .body_bytes_max = RESPONSE_BYTES_MAX,
        .retry_ms = OUTAGE_MS,
        .pause_ms_max = PAUSE_MS_MAX,
        .note = pl_progress_note,
    };
    int rc;

    *endpoint =
        (struct pl_copy_endpoint){ .aws.region = pl_str(pl_aws_variable("AWS_REGION", default_region)),
                                   .is_for_streams = is_for_streams };
    rc = read_url(endpoint, options->url, why);
    if (rc == 0 && is_for_streams && options->streams_url != NULL)
        rc = read_url(endpoint, options->streams_url, why);
    if (options->region != NULL)
        endpoint->aws.region = pl_str(options->region);
    if (endpoint->aws.region.data == default_region)
        endpoint->missing_region_flag = options->region_flag;
    return rc != 0 ? rc : pl_aws_endpoint_init(&endpoint->aws, &settings, why);
}

void pl_copy_endpoint_deinit(struct pl_copy_endpoint *endpoint)
{
    pl_aws_endpoint_deinit(&endpoint->aws);
}

/* Emulators keep separate tables for each region, so AWS_DEFAULT_REGION would lead some commands to other tables. */
void pl_copy_endpoint_warn(const struct pl_copy_endpoint *endpoint)
{
    struct pl_reason warning;

    if (pl_aws_credentials_ignore_variable(&endpoint->aws.credentials, &warning))
        pl_progress_note("%s: warning: %s", endpoint->aws.host, warning.text);
    if (endpoint->missing_region_flag != NULL &&
        strcmp(pl_aws_variable("AWS_DEFAULT_REGION", default_region), default_region) != 0)
        pl_progress_note(
            "%s: warning: AWS_DEFAULT_REGION is ignored. Without %s or AWS_REGION, the region is %s",
            endpoint->aws.host, endpoint->missing_region_flag, default_region);
}

void pl_copy_client_init(struct pl_copy_client *client, struct pl_copy_endpoint *endpoint,
                         const atomic_bool *is_stopping)
{
    *client = (struct pl_copy_client){ .endpoint = endpoint };
    pl_aws_client_init(&client->aws, &endpoint->aws, &client->http, is_stopping);
}

void pl_copy_client_deinit(struct pl_copy_client *client)
{
    pl_buf_deinit(&client->request);
    pl_aws_client_deinit(&client->aws);
    pl_arena_deinit(&client->arena);
}

/* ---- responses -------------------------------------------------------------------------------------- */

static int split_response(struct pl_copy_client *client)
{
    struct pl_json_reader r;
    bool more;
    int rc;

    if (client->http.body.len == 0)
        return PL_ESYNTAX;
    pl_json_reader_init(&r, pl_buf_view(&client->http.body), &client->arena);
    for (rc = pl_json_enter_object(&r, &more, NULL); rc == 0 && more;
         rc = pl_json_next(&r, '}', &more, NULL)) {
        const char *start;

        if (client->member_count == PL_COPY_MEMBERS_MAX ||
            pl_json_take_name(&r, &client->members[client->member_count].name, NULL) != 0)
            return PL_ESYNTAX;
        pl_json_peek(&r);
        start = r.at;
        if (pl_json_skip(&r, NULL) != 0)
            return PL_ESYNTAX;
        if (*start != 'n')
            client->members[client->member_count++].json = pl_bytes(start, (size_t)(r.at - start));
    }
    return rc;
}

struct pl_bytes pl_copy_client_member(const struct pl_copy_client *client, const char *name)
{
    for (unsigned i = 0; i < client->member_count; i++)
        if (pl_bytes_equal(client->members[i].name, pl_str(name)))
            return client->members[i].json;
    return pl_str("");
}

int pl_copy_client_malformed(const struct pl_copy_client *client, const char *member, struct pl_reason *why)
{
    return pl_reason_set(why, PL_ESYNTAX, "%s does not answer as DynamoDB does: a response has no valid %s",
                         client->endpoint->aws.host, member);
}

static int classify(const struct pl_copy_client *client, struct pl_bytes type)
{
    static const struct {
        const char *type;
        int rc;
    } errors[] = {
        { "LimitExceededException", PL_ELIMIT },
        { "ExpiredTokenException", PL_EIO },
        { "UnrecognizedClientException", PL_EAUTH },
        { "InvalidSignatureException", PL_EAUTH },
        { "ResourceNotFoundException", PL_ENOTFOUND },
        { "ResourceInUseException", PL_EINUSE },
        { "TrimmedDataAccessException", PL_ETRIMMED },
        { "ExpiredIteratorException", PL_EMOVED },
        { "UnknownOperationException", PL_EUNKNOWN },
        { "ValidationException", PL_EREJECTED },
        { "WriteRejectedException", PL_EREJECTED },
        { "ScriptErrorException", PL_EREJECTED },
        { "ItemCollectionSizeLimitExceededException", PL_EREJECTED },
    };
    long status = client->http.status;

    if (pl_aws_reply_is_throttled(&client->http) ||
        (client->endpoint->is_for_streams && pl_bytes_equal(type, pl_str("LimitExceededException"))))
        return PL_ETHROUGHPUT;
    if (strcmp(client->operation, "TransactGetItems") == 0 &&
        pl_bytes_equal(type, pl_str("TransactionCanceledException")))
        return PL_ELIMIT; /* it was throttled, or met another transaction */
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++)
        if (pl_bytes_equal(type, pl_str(errors[i].type)))
            return errors[i].rc;
    if (status == 408 || status >= 500 || pl_aws_reply_has_transient_code(&client->http))
        return PL_EIO;
    return status == 413 ? PL_EREJECTED : PL_EDENIED;
}

static struct pl_bytes text_of(struct pl_copy_client *client, const char *member)
{
    struct pl_json_reader r;
    struct pl_bytes text;

    pl_json_reader_init(&r, pl_copy_client_member(client, member), &client->arena);
    return pl_json_take_string(&r, &text, NULL) == 0 ? text : pl_str("");
}

static struct pl_bytes cut_at(struct pl_bytes text, const char *end)
{
    const char *found = end[0] == '\0' ? NULL : memmem(text.data, text.len, end, strlen(end));

    return found == NULL ? text : pl_bytes(text.data, (size_t)(found - text.data));
}

/* The message about a wrong signature goes on to quote the request, with its session token. */
static int read_error(struct pl_copy_client *client, struct pl_reason *why)
{
    struct pl_bytes type = pl_aws_reply_code(&client->http), message = text_of(client, "message");

    if (type.len == 0)
        return pl_reason_set(why, classify(client, type), "HTTP status %ld", client->http.status);
    message = cut_at(cut_at(message.len > 0 ? message : text_of(client, "Message"), "\n"),
                     client->aws.signer.key.token);
    return pl_reason_set(why, classify(client, type), "%.*s: %.*s", (int)type.len, type.data,
                         (int)message.len, message.data);
}

/* ---- calls ------------------------------------------------------------------------------------------ */

static int sign_and_send(struct pl_copy_client *client, struct pl_reason *why)
{
    const struct pl_copy_endpoint *endpoint = client->endpoint;
    struct pl_http_client_request request = { .method = "POST",
                                              .url = pl_str(endpoint->url),
                                              .body = pl_buf_view(&client->request),
                                              .stall_timeout_s = STALL_S };
    struct pl_buf fields = { 0 };
    char target[64];
    int rc;

    snprintf(target, sizeof target, "DynamoDB%s_20120810.%s", endpoint->is_for_streams ? "Streams" : "",
             client->operation);
    pl_sigv4_write_call(&client->aws.signer, endpoint->aws.host, target, request.body,
                        pl_aws_client_now_ms(&client->aws), &fields);
    rc = pl_aws_client_send(&client->aws, &fields, &request, why);
    pl_buf_deinit(&fields);
    return rc;
}

static int read_response(struct pl_copy_client *client, struct pl_reason *why)
{
    int rc = split_response(client);

    if (client->http.status != 200)
        return read_error(client, why);
    return rc == 0 ? 0 : pl_reason_set(why, PL_EIO, "the response is not DynamoDB's JSON");
}

/* A server that restarts between two calls makes none of them fail, but it cannot keep their connection. */
static bool has_lost_connection(struct pl_copy_client *client)
{
    uint64_t before = client->socket_inode;

    client->socket_inode = client->http.kept_inode;
    return before != 0 && before != client->socket_inode;
}

/* Whether a large response has hit the limit of its size or that of its time, a smaller one helps. */
static int call_once(void *state, struct pl_reason *why)
{
    struct pl_copy_client *client = state;
    int rc = sign_and_send(client, why);

    pl_arena_reset(&client->arena);
    client->member_count = 0;
    if (rc == PL_EIO && client->can_ask_for_less && client->http.body.len > RESPONSE_BYTES_MAX / 2)
        return PL_EOVERLOAD;
    if (rc == 0)
        rc = read_response(client, why);
    client->is_in_doubt |= rc == PL_EIO;
    if (has_lost_connection(client) || rc == PL_EIO)
        client->endpoint->outage_count++;
    return rc;
}

static void note_wait(struct pl_copy_client *client, const char *cause)
{
    if (pl_aws_client_may_report(&client->aws, WARNING_INTERVAL_MS))
        pl_progress_note("waiting for %s: %s", client->endpoint->aws.host, cause);
}

static void report_wait(void *state, const struct pl_reason *failure, uint64_t left_ms)
{
    (void)left_ms;
    note_wait(state, failure->text);
}

int pl_copy_client_back_off(struct pl_copy_client *client, unsigned retry_count, const char *cause)
{
    if (retry_count >= SILENT_RETRIES)
        note_wait(client, cause);
    return pl_aws_client_back_off(&client->aws, retry_count);
}

int pl_copy_client_call(struct pl_copy_client *client, const char *operation, struct pl_reason *why)
{
    struct pl_aws_request request = { .send = call_once, .report_wait = report_wait, .state = client };
    struct pl_reason failure = { { 0 } };
    char hint[PL_REASON_MAX] = "";
    int rc = pl_buf_status(&client->request);

    client->operation = operation;
    if (rc == 0)
        rc = pl_aws_client_perform(&client->aws, &request, &failure);
    pl_buf_clear(&client->request);
    client->can_ask_for_less = false;
    if (rc == 0)
        return 0;
    (void)pl_aws_client_write_hint(&client->aws, hint, sizeof hint);
    return pl_reason_set(why, rc, "%s at %s: %s%s", operation, client->endpoint->aws.host,
                         pl_reason_text(&failure, rc), hint);
}

int pl_copy_client_call_tree(struct pl_copy_client *client, const char *operation, cJSON *request,
                             cJSON **out, struct pl_reason *why)
{
    int rc;

    pl_json_print_and_delete(request, &client->request);
    rc = pl_copy_client_call(client, operation, why);
    if (rc != 0 || out == NULL)
        return rc;
    *out = cJSON_ParseWithLength(client->http.body.data, client->http.body.len);
    return *out != NULL ? 0 : PL_ENOMEM;
}
