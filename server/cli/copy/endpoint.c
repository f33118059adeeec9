/* SPDX-License-Identifier: MIT */
#include "cli/copy/endpoint.h"

#include "base/clock.h"
#include "base/folder.h"
#include "cli/format/cancel.h"
#include "cli/transfer/progress.h"
#include "model/json/json.h"
#include "node/task/url.h"
#include "protocol/http/aws_key.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum {
    RESPONSE_BYTES_MAX = 32 << 20,
    TIMEOUT_MS = 60000,
    OUTAGE_MS = 10 * 60000,
    BRIEF_OUTAGE_MS = 2000, /* for failures that are probably a wrong flag */
    FIRST_PAUSE_MS = 25,
    DOUBLINGS_MAX = 7,
    SILENT_RETRIES = 5,
    WARNING_INTERVAL_MS = 10000,
    KEY_INTERVAL_MS = 250,
};

/* ---- the endpoint ----------------------------------------------------------------------------------- */

static struct pl_bytes variable(const char *name, const char *otherwise)
{
    const char *value = getenv(name);

    return pl_str(value != NULL && value[0] != '\0' ? value : otherwise);
}

static int read_key_file(const struct pl_copy_endpoint_options *options, struct pl_sigv4_key *key,
                         struct pl_reason *why)
{
    const char *profile = options->profile != NULL ? options->profile : "default";
    FILE *file = fopen(options->credentials, "re");
    bool ok;

    if (file == NULL)
        return pl_file_failed("read", options->credentials, why);
    ok = pl_aws_key_read(file, profile, key);
    fclose(file);
    return ok ? 0
              : pl_reason_set(why, PL_ECONFIG,
                              "expected [%s] with aws_access_key_id and aws_secret_access_key in %s", profile,
                              options->credentials);
}

/* A server without access keys still wants a signature, but accepts any key. */
static int read_key(const struct pl_copy_endpoint_options *options, struct pl_sigv4_key *key,
                    struct pl_reason *why)
{
    if (options->credentials != NULL)
        return read_key_file(options, key, why);
    if (!pl_aws_key_make(variable("AWS_ACCESS_KEY_ID", "anonymous"),
                         variable("AWS_SECRET_ACCESS_KEY", "anonymous"), variable("AWS_SESSION_TOKEN", ""),
                         key))
        return pl_reason_set(
            why, PL_ECONFIG,
            "the AWS credentials in the environment are too long, or have a control character");
    return 0;
}

/* The REGION of dynamodb.REGION.amazonaws.com. Empty for any other host. */
static struct pl_bytes aws_region_of(struct pl_bytes host)
{
    struct pl_bytes prefix = pl_str("dynamodb."), domain;
    const char *dot =
        pl_bytes_has_prefix(host, prefix) ? memchr(host.data + prefix.len, '.', host.len - prefix.len) : NULL;

    if (dot == NULL)
        return pl_str("");
    domain = pl_bytes(dot, host.len - (size_t)(dot - host.data));
    if (!pl_bytes_equal(domain, pl_str(".amazonaws.com")) &&
        !pl_bytes_equal(domain, pl_str(".amazonaws.com.cn")))
        return pl_str("");
    return pl_bytes(host.data + prefix.len, host.len - prefix.len - domain.len);
}

/* libcurl leaves a default port out of the Host header, so the signature must too. */
static int read_url(struct pl_copy_endpoint *endpoint, const char *url, struct pl_reason *why)
{
    bool has_tls = strncasecmp(url, "https", strlen("https")) == 0;
    char port[sizeof ":65535"] = "";
    struct pl_url_host host;
    struct pl_bytes region;
    const char *path;

    if (pl_url_parse(pl_str(url), &host, NULL) != 0 ||
        host.name.len + sizeof "streams.:65535" > sizeof endpoint->host)
        return pl_reason_set(why, PL_ECONFIG,
                             "expected an endpoint such as https://HOST or http://HOST:PORT");
    path = host.name.data + strcspn(host.name.data, "/?#");
    if (path[0] != '\0' && strcmp(path, "/") != 0)
        return pl_reason_set(why, PL_ECONFIG, "the URL of an endpoint has no path");
    region = aws_region_of(host.name);
    if (region.len > 0)
        endpoint->region = region;
    if (host.port != (has_tls ? 443 : 80))
        snprintf(port, sizeof port, ":%u", host.port);
    snprintf(endpoint->host, sizeof endpoint->host, "%s%.*s%s",
             endpoint->is_for_streams && region.len > 0 ? "streams." : "", (int)host.name.len, host.name.data,
             port);
    snprintf(endpoint->url, sizeof endpoint->url, "%s://%s/", has_tls ? "https" : "http", endpoint->host);
    return 0;
}

int pl_copy_endpoint_init(struct pl_copy_endpoint *endpoint, const struct pl_copy_endpoint_options *options,
                          bool is_for_streams, struct pl_reason *why)
{
    int rc;

    *endpoint = (struct pl_copy_endpoint){ .options = *options,
                                           .is_for_streams = is_for_streams,
                                           .region = variable("AWS_REGION", "us-east-1") };
    rc = read_url(endpoint, options->url, why);
    if (rc == 0 && is_for_streams && options->streams_url != NULL)
        rc = read_url(endpoint, options->streams_url, why);
    if (options->region != NULL)
        endpoint->region = pl_str(options->region);
    if (rc == 0)
        rc = read_key(options, &endpoint->first_key, why);
    if (rc == 0 && options->ca_file != NULL && access(options->ca_file, R_OK) != 0)
        rc = pl_file_failed("read", options->ca_file, why);
    return rc == 0 ? 0 : PL_ECONFIG;
}

void pl_copy_endpoint_deinit(struct pl_copy_endpoint *endpoint)
{
    explicit_bzero(&endpoint->first_key, sizeof endpoint->first_key);
}

/* ---- requests --------------------------------------------------------------------------------------- */

static bool is_cancelled(void *state)
{
    const struct pl_copy_client *client = state;

    return *client->is_stopping || pl_cancel_was_requested();
}

void pl_copy_client_init(struct pl_copy_client *client, struct pl_copy_endpoint *endpoint,
                         const atomic_bool *is_stopping)
{
    *client = (struct pl_copy_client){ .endpoint = endpoint,
                                       .is_stopping = is_stopping,
                                       .signer.region = endpoint->region };
    client->http = (struct pl_http_client){ .hosts = endpoint->host,
                                            .ca_file = endpoint->options.ca_file,
                                            .is_cancelled = is_cancelled,
                                            .state = client,
                                            .body_bytes_max = RESPONSE_BYTES_MAX,
                                            .ca_flag = endpoint->options.ca_flag };
    pl_sigv4_signer_use(&client->signer, &endpoint->first_key);
}

void pl_copy_client_deinit(struct pl_copy_client *client)
{
    pl_buf_deinit(&client->request);
    pl_http_client_deinit(&client->http);
    pl_sigv4_signer_deinit(&client->signer);
    pl_arena_deinit(&client->arena);
}

/* The old key stays if the file cannot be used, because it may be half written. */
static void renew_key(struct pl_copy_client *client)
{
    const struct pl_copy_endpoint_options *options = &client->endpoint->options;
    struct pl_sigv4_key key;
    struct stat file;

    if (options->credentials == NULL || pl_progress_now_ms() - client->key_read_ms < KEY_INTERVAL_MS)
        return;
    client->key_read_ms = pl_progress_now_ms();
    if (stat(options->credentials, &file) == 0 && S_ISREG(file.st_mode) &&
        read_key_file(options, &key, NULL) == 0)
        pl_sigv4_signer_use(&client->signer, &key);
    explicit_bzero(&key, sizeof key);
}

static int64_t wall_ms(void)
{
    struct pl_clock clock = pl_clock_system();

    return pl_clock_wall_ms(&clock);
}

static int sign(struct pl_copy_client *client, const char *operation, struct pl_reason *why)
{
    struct pl_buf head = { 0 };
    struct pl_bytes rest, name, value;
    char target[64];
    int rc;

    renew_key(client);
    snprintf(target, sizeof target, "DynamoDB%s_20120810.%s",
             client->endpoint->is_for_streams ? "Streams" : "", operation);
    pl_sigv4_write_call(&client->signer, client->endpoint->host, target, pl_buf_view(&client->request),
                        wall_ms(), &head);
    rc = pl_buf_status(&head);
    for (rest = pl_buf_view(&head); rc == 0 && pl_http_client_take_header(&rest, &name, &value);)
        if (!pl_bytes_equal(name, pl_str("host")))
            rc = pl_http_client_add_header(&client->http, name, value, why);
    pl_buf_deinit(&head);
    return rc;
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

int64_t pl_copy_client_date_ms(const struct pl_copy_client *client)
{
    struct pl_bytes rest = pl_buf_view(&client->http.headers), name, value;

    while (pl_http_client_take_header(&rest, &name, &value)) {
        struct tm date = { 0 };
        char text[64];

        snprintf(text, sizeof text, "%.*s", (int)value.len, value.data);
        if (pl_http_word_equal(name, pl_str("date")) &&
            strptime(text, "%a, %d %b %Y %H:%M:%S GMT", &date) != NULL)
            return (int64_t)timegm(&date) * 1000;
    }
    return wall_ms();
}

int pl_copy_client_malformed(const struct pl_copy_client *client, const char *member, struct pl_reason *why)
{
    return pl_reason_set(why, PL_ESYNTAX, "%s does not answer as DynamoDB does: a response has no valid %s",
                         client->endpoint->host, member);
}

static int classify(const struct pl_copy_client *client, struct pl_bytes type)
{
    static const struct {
        const char *type;
        int rc;
    } errors[] = {
        { "ProvisionedThroughputExceededException", PL_ETHROUGHPUT },
        { "ThrottlingException", PL_ETHROUGHPUT },
        { "RequestLimitExceeded", PL_ETHROUGHPUT },
        { "TransactionConflictException", PL_EIO },
        { "ReplicatedWriteConflictException", PL_EIO },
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

    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++)
        if (pl_bytes_equal(type, pl_str(errors[i].type)))
            return errors[i].rc;
    if (status == 429 ||
        (client->endpoint->is_for_streams && pl_bytes_equal(type, pl_str("LimitExceededException"))))
        return PL_ETHROUGHPUT;
    return status == 413 ? PL_EREJECTED : status == 408 || status >= 500 ? PL_EIO : PL_EDENIED;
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
    struct pl_bytes type = text_of(client, "__type"), message = text_of(client, "message");
    size_t prefix_len = cut_at(type, "#").len + 1;

    if (type.len == 0)
        return pl_reason_set(why, classify(client, type), "HTTP status %ld", client->http.status);
    if (prefix_len <= type.len)
        type = pl_bytes(type.data + prefix_len, type.len - prefix_len);
    message = cut_at(cut_at(message.len > 0 ? message : text_of(client, "Message"), "\n"),
                     client->signer.key.token);
    return pl_reason_set(why, classify(client, type), "%.*s: %.*s", (int)type.len, type.data,
                         (int)message.len, message.data);
}

/* ---- calls ------------------------------------------------------------------------------------------ */

static int call_once(struct pl_copy_client *client, const char *operation, struct pl_reason *why)
{
    struct pl_http_client_request request = { .method = "POST",
                                              .url = pl_str(client->endpoint->url),
                                              .body = pl_buf_view(&client->request),
                                              .timeout_ms = TIMEOUT_MS };
    int rc;

    pl_http_client_reset(&client->http);
    pl_arena_reset(&client->arena);
    client->member_count = 0;
    rc = sign(client, operation, why);
    if (rc == 0)
        rc = pl_http_client_send(&client->http, &request, why);
    if (rc != 0)
        return rc;
    rc = split_response(client);
    if (client->http.status != 200)
        return read_error(client, why);
    if (rc != 0)
        return pl_reason_set(why, PL_EIO, "the response is not DynamoDB's JSON");
    client->endpoint->has_answered = true;
    return 0;
}

int pl_copy_client_back_off(struct pl_copy_client *client, unsigned retry_count, const char *cause)
{
    uint64_t pause_ms = (uint64_t)FIRST_PAUSE_MS
                        << (retry_count < DOUBLINGS_MAX ? retry_count : DOUBLINGS_MAX);
    uint64_t now_ms = pl_progress_now_ms(), due_ms = client->endpoint->next_warning_ms;
    struct pl_random random = pl_random_system();

    if (retry_count >= SILENT_RETRIES && now_ms >= due_ms &&
        atomic_compare_exchange_strong(&client->endpoint->next_warning_ms, &due_ms,
                                       now_ms + WARNING_INTERVAL_MS))
        pl_progress_note("waiting for %s: %s", client->endpoint->host, cause);
    pl_cancel_sleep(pause_ms / 2 + pl_random_next(&random) % pause_ms);
    return is_cancelled(client) ? PL_ECANCELLED : 0;
}

int pl_copy_client_call(struct pl_copy_client *client, const char *operation, struct pl_reason *why)
{
    uint64_t since_ms = pl_progress_now_ms();
    struct pl_reason failure = { { 0 } };
    int rc = pl_buf_status(&client->request);

    for (unsigned retry_count = 0; rc == 0; retry_count++) {
        uint64_t patience_ms;

        rc = call_once(client, operation, &failure);
        client->is_in_doubt |= rc == PL_EIO;
        patience_ms = rc == PL_EIO && client->endpoint->has_answered ? OUTAGE_MS : BRIEF_OUTAGE_MS;
        if (rc == PL_ETHROUGHPUT)
            since_ms = pl_progress_now_ms();
        else if ((rc != PL_EIO && rc != PL_EAUTH) ||
                 (retry_count > 0 && pl_progress_now_ms() - since_ms > patience_ms))
            break;
        rc = pl_copy_client_back_off(client, retry_count, failure.text);
    }
    pl_buf_clear(&client->request);
    if (rc == 0)
        return 0;
    return pl_reason_set(why, rc, "%s at %s: %s", operation, client->endpoint->host,
                         pl_reason_text(&failure, rc));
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
