/* SPDX-License-Identifier: MIT */
#include "cli/repository/s3_client.h"

#include "base/clock.h"
#include "base/folder.h"
#include "cli/format/cancel.h"
#include "cli/repository/aws_reply.h"
#include "node/task/url.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

enum {
    TRIES_MIN = 7,
    FIRST_PAUSE_MS = 50, /* it doubles with each try */
    PAUSE_MS_MAX = 8000,
    NOTE_INTERVAL_MS = 60000,
};

static uint64_t monotonic_ms(void)
{
    struct pl_clock clock = pl_clock_system();

    return pl_clock_monotonic_ns(&clock) / 1000000;
}

static bool is_cancelled(void *state)
{
    const struct pl_s3_client *s3 = state;

    return pl_cancel_was_requested() || (s3->options.is_abandoned != NULL && *s3->options.is_abandoned);
}

/* ---- settings --------------------------------------------------------------------------------------- */

/* These characters need no escape in a URL, a signature or XML. */
static int read_destination(struct pl_s3_client *s3, struct pl_reason *why)
{
    static const char allowed[] = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-_/";
    const char *text = s3->options.destination + strlen("s3://"), *prefix;

    s3->bucket = pl_bytes(text, strcspn(text, "/"));
    prefix = text + s3->bucket.len + (text[s3->bucket.len] == '/');
    if (s3->bucket.len == 0 || text[strspn(text, allowed)] != '\0' ||
        strlen(prefix) + 2 > sizeof s3->prefix || strstr(text, "//") != NULL || strstr(text, "/.") != NULL)
        return pl_reason_set(
            why, PL_ECONFIG,
            "expected s3://BUCKET/PREFIX, with only letters, digits, dots, hyphens, underscores and slashes");
    snprintf(s3->prefix, sizeof s3->prefix, "%s%s", prefix,
             prefix[0] == '\0' || prefix[strlen(prefix) - 1] == '/' ? "" : "/");
    return 0;
}

/* libcurl leaves a default port out of the Host header, so the signature must too. */
static int read_endpoint(struct pl_s3_client *s3, const char *endpoint, struct pl_reason *why)
{
    struct pl_url_host host;
    const char *path;
    bool has_tls;

    if (endpoint == NULL)
        return pl_reason_set(
            why, PL_ECONFIG,
            "S3 needs the URL of the storage: add --s3-endpoint URL, or set AWS_ENDPOINT_URL");
    if (pl_url_parse(pl_str(endpoint), &host, NULL) != 0 || host.name.len + sizeof ":65535" > sizeof s3->host)
        return pl_reason_set(why, PL_ECONFIG,
                             "expected an S3 endpoint such as https://HOST or http://HOST:PORT");
    path = host.name.data + strcspn(host.name.data, "/?#");
    if (path[0] != '\0' && strcmp(path, "/") != 0)
        return pl_reason_set(why, PL_ECONFIG,
                             "an S3 endpoint has no path: the bucket belongs in s3://BUCKET/PREFIX");
    has_tls = strncasecmp(endpoint, "https", strlen("https")) == 0;
    s3->scheme = has_tls ? "https" : "http";
    if (host.port == (has_tls ? 443 : 80))
        snprintf(s3->host, sizeof s3->host, "%.*s", (int)host.name.len, host.name.data);
    else
        snprintf(s3->host, sizeof s3->host, "%.*s:%u", (int)host.name.len, host.name.data, host.port);
    return 0;
}

static int prepend_bucket(struct pl_s3_client *s3, struct pl_reason *why)
{
    size_t len = strlen(s3->host) + 1;

    if (s3->host[0] == '[' || s3->host[strspn(s3->host, "0123456789.:")] == '\0')
        return pl_reason_set(why, PL_ECONFIG,
                             "--s3-virtual-host needs an endpoint with a host name, and not an IP address");
    if (s3->bucket.len + 1 + len > sizeof s3->host)
        return pl_reason_set(why, PL_ECONFIG, "the bucket's name is too long for --s3-virtual-host");
    memmove(s3->host + s3->bucket.len + 1, s3->host, len);
    memcpy(s3->host, s3->bucket.data, s3->bucket.len);
    s3->host[s3->bucket.len] = '.';
    return 0;
}

/* The URL is not quoted, because it may have a password. */
static int check_proxy(const char *proxy, struct pl_reason *why)
{
    if (proxy == NULL || strcmp(proxy, PL_HTTP_CLIENT_PROXY_FROM_ENV) == 0 ||
        pl_bytes_has_prefix(pl_str(proxy), pl_str("http://")) ||
        pl_bytes_has_prefix(pl_str(proxy), pl_str("https://")))
        return 0;
    return pl_reason_set(why, PL_ECONFIG,
                         "expected http://HOST:PORT, https://HOST:PORT or env after --s3-proxy");
}

int pl_s3_client_init(struct pl_s3_client *s3, const struct pl_repository_options *options,
                      struct pl_reason *why)
{
    const char *region = options->region != NULL ? options->region : pl_s3_variable("AWS_REGION", NULL);
    const char *endpoint = pl_s3_variable("AWS_ENDPOINT_URL", pl_s3_variable("AWS_ENDPOINT_URL_S3", NULL));
    int rc;

    s3->options = *options;
    s3->is_confirmed = options->is_confirmed;
    s3->signer.region = pl_str(region != NULL ? region : "us-east-1");
    s3->other_region = region != NULL ? NULL : pl_s3_variable("AWS_DEFAULT_REGION", NULL);
    s3->http = (struct pl_http_client){ .ca_file = options->ca_file,
                                        .is_cancelled = is_cancelled,
                                        .state = s3,
                                        .body_bytes_max = PL_REPOSITORY_OBJECT_BYTES_MAX,
                                        .ca_flag = "--s3-ca",
                                        .proxy = options->proxy };
    rc = read_destination(s3, why);
    if (rc == 0)
        rc = read_endpoint(s3, options->endpoint != NULL ? options->endpoint : endpoint, why);
    if (rc == 0 && options->uses_virtual_host)
        rc = prepend_bucket(s3, why);
    if (rc == 0)
        rc = check_proxy(options->proxy, why);
    if (rc == 0)
        rc = pl_s3_credentials_init(&s3->credentials, options->credentials, why);
    if (rc == 0 && options->ca_file != NULL && access(options->ca_file, R_OK) != 0) {
        pl_file_failed("read", options->ca_file, why);
        rc = PL_ECONFIG;
    }
    return rc;
}

void pl_s3_client_deinit(struct pl_s3_client *s3)
{
    pl_http_client_deinit(&s3->http);
    pl_sigv4_signer_deinit(&s3->signer);
    explicit_bzero(&s3->credentials, sizeof s3->credentials);
}

/* ---- one request ------------------------------------------------------------------------------------ */

static int add_headers(struct pl_s3_client *s3, const struct pl_s3_call *call, const char *path,
                       struct pl_reason *why)
{
    struct pl_clock clock = pl_clock_system();
    struct pl_sigv4_s3_request request = { .method = call->method,
                                           .host = s3->host,
                                           .path = path,
                                           .query = call->query,
                                           .body = call->body.data != NULL ? call->body : pl_str(""),
                                           .content_md5 = call->content_md5,
                                           .now_ms = pl_clock_wall_ms(&clock) };
    struct pl_buf lines = { 0 };
    struct pl_bytes rest, name, value;
    int rc;

    pl_sigv4_signer_use(&s3->signer, &s3->credentials.key);
    pl_sigv4_write_s3_fields(&s3->signer, &request, &lines);
    if (call->content_md5 != NULL)
        pl_buf_append_bytes(&lines, pl_str("If-None-Match: *\r\n"));
    rc = pl_buf_status(&lines);
    for (rest = pl_buf_view(&lines); rc == 0 && pl_http_client_take_header(&rest, &name, &value);)
        rc = pl_http_client_add_header(&s3->http, name, value, why);
    pl_buf_deinit(&lines);
    return rc;
}

static void write_path(const struct pl_s3_client *s3, const char *name, struct pl_buf *path)
{
    if (!s3->options.uses_virtual_host)
        pl_buf_append_format(path, "/%.*s", (int)s3->bucket.len, s3->bucket.data);
    if (name != NULL)
        pl_buf_append_format(path, "/%s%s", s3->prefix, name);
    if (path->len == 0)
        pl_buf_append_byte(path, '/');
    pl_buf_append_byte(path, '\0');
}

int pl_s3_client_send(struct pl_s3_client *s3, const struct pl_s3_call *call, struct pl_reason *why)
{
    struct pl_buf path = { 0 }, url = { 0 };
    int rc;

    pl_http_client_reset(&s3->http);
    s3->http.hosts = s3->host;
    write_path(s3, call->name, &path);
    if (!path.failed)
        pl_buf_append_format(&url, "%s://%s%s%s%s", s3->scheme, s3->host, path.data,
                             call->query[0] != '\0' ? "?" : "", call->query);
    pl_buf_append_byte(&url, '\0');
    rc = path.failed || url.failed ? PL_ENOMEM : add_headers(s3, call, path.data, why);
    if (rc == 0)
        rc = pl_http_client_send(&s3->http,
                                 &(struct pl_http_client_request){ .method = call->method,
                                                                   .url = pl_str(url.data),
                                                                   .body = call->body,
                                                                   .timeout_ms = call->timeout_ms,
                                                                   .stall_timeout_s = call->stall_timeout_s },
                                 why);
    pl_buf_deinit(&path);
    pl_buf_deinit(&url);
    return rc;
}

/* A gateway without a route answers 404 too. Believing that would report a stored commit as missing. */
static int read_failure(const struct pl_s3_client *s3, const struct pl_s3_call *call, struct pl_reason *why)
{
    static const char *const no_bucket[] = { "NoSuchBucket", NULL };
    static const char *const expired[] = { "ExpiredToken", "TokenRefreshRequired", NULL };
    const struct pl_http_client *http = &s3->http;
    bool is_from_storage = pl_aws_reply_element(pl_buf_view(&http->body), "Code").len > 0 ||
                           pl_aws_reply_header(http, "x-amz-request-id").len > 0;
    bool is_delete = strcmp(call->method, "DELETE") == 0; /* which a gateway may refuse on purpose */
    int rc = pl_aws_reply_explain(http, why);

    if (http->status == 412)
        return PL_EEXISTS;
    if (!is_from_storage && !is_delete)
        return s3->is_confirmed ? PL_EIO : rc;
    if (http->status == 404 && call->name != NULL && !pl_aws_reply_has_code(http, no_bucket))
        return PL_ENOTFOUND;
    if (s3->is_confirmed && s3->credentials.source != PL_S3_KEY_FROM_VARIABLES &&
        pl_aws_reply_has_code(http, expired))
        return PL_EIO;
    return rc;
}

static int try_once(struct pl_s3_client *s3, const struct pl_s3_call *call, struct pl_reason *why)
{
    int rc;

    pl_http_client_reset(&s3->http);
    rc = pl_s3_credentials_refresh(&s3->credentials, &s3->http, monotonic_ms(), why);
    if (rc != 0)
        return s3->is_confirmed ? PL_EIO : rc;
    rc = pl_s3_client_send(s3, call, why);
    if (rc != 0)
        return rc;
    return s3->http.status / 100 == 2 ? call->check(s3, call, why) : read_failure(s3, call, why);
}

/* ---- remedies --------------------------------------------------------------------------------------- */

/*
 * Each returns true if it has changed what the last request failed on. AWS_CA_BUNDLE and AWS_DEFAULT_REGION are only used this
 * way, because they may be set for other programs, beside settings that work without them.
 */

static bool switch_authorities(struct pl_s3_client *s3)
{
    const char *bundle = pl_s3_variable("AWS_CA_BUNDLE", NULL);

    if (!s3->http.is_untrusted || s3->options.ca_file != NULL || bundle == NULL || access(bundle, R_OK) != 0)
        return false;
    s3->http.ca_file = s3->http.ca_file == NULL ? bundle : NULL;
    return true;
}

static bool switch_region(struct pl_s3_client *s3)
{
    static const char *const codes[] = { "AuthorizationHeaderMalformed",
                                         "IllegalLocationConstraintException",
                                         "InvalidRegion",
                                         "InvalidRegionName",
                                         "PermanentRedirect",
                                         "SignatureDoesNotMatch",
                                         NULL };
    const char *refused = s3->signer.region.data;

    if (s3->other_region == NULL || !pl_aws_reply_has_code(&s3->http, codes))
        return false;
    s3->signer.region = pl_str(s3->other_region);
    s3->other_region = refused;
    return true;
}

static bool renew_key(struct pl_s3_client *s3)
{
    static const char *const codes[] = { "ExpiredToken",   "TokenRefreshRequired", "InvalidToken",
                                         "InvalidTokenId", "InvalidAccessKeyId",   NULL };

    return pl_aws_reply_has_code(&s3->http, codes) && pl_s3_credentials_expire(&s3->credentials);
}

static int try_with_remedies(struct pl_s3_client *s3, const struct pl_s3_call *call, struct pl_reason *why)
{
    static bool (*const remedies[])(struct pl_s3_client *) = { switch_authorities, switch_region, renew_key };
    int rc = try_once(s3, call, why);

    for (size_t i = 0; rc != 0 && i < sizeof remedies / sizeof *remedies; i++)
        if (remedies[i](s3))
            rc = try_once(s3, call, why);
    return rc;
}

/* ---- retries ---------------------------------------------------------------------------------------- */

static const char *find_proxy_variable(void)
{
    static const char *const names[] = { "https_proxy", "HTTPS_PROXY", "http_proxy",
                                         "HTTP_PROXY",  "all_proxy",   "ALL_PROXY" };

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (pl_s3_variable(names[i], NULL) != NULL)
            return names[i];
    return NULL;
}

/* Name a setting that may be the cause of the last failure. */
static void write_hint(const struct pl_s3_client *s3, char *out, size_t size)
{
    struct pl_bytes region = pl_aws_reply_header(&s3->http, "x-amz-bucket-region");
    const char *general = pl_s3_variable("AWS_ENDPOINT_URL", NULL), *proxy = find_proxy_variable();
    bool has_s3_error = pl_aws_reply_element(pl_buf_view(&s3->http.body), "Code").len > 0;

    if (region.len > 0 && !pl_bytes_equal(region, s3->signer.region))
        snprintf(out, size, " (the bucket is in the region %.*s)", (int)region.len, region.data);
    else if (!has_s3_error && s3->options.proxy != NULL)
        snprintf(out, size, " (with --s3-proxy)");
    else if (!has_s3_error && proxy != NULL)
        snprintf(out, size, " (%s is set, but a proxy is only used with --s3-proxy)", proxy);
    else if (!s3->is_confirmed && s3->options.endpoint == NULL && general != NULL &&
             strcmp(general, pl_s3_variable("AWS_ENDPOINT_URL_S3", general)) != 0)
        snprintf(out, size, " (AWS_ENDPOINT_URL comes before AWS_ENDPOINT_URL_S3: use --s3-endpoint)");
}

static int explain(const struct pl_s3_client *s3, const struct pl_s3_call *call, int rc,
                   const struct pl_reason *failure, struct pl_reason *why)
{
    char hint[128] = "";

    write_hint(s3, hint, sizeof hint);
    return pl_reason_set(why, rc, "%s %s/%s at %s: %s%s", call->method, s3->options.destination,
                         call->name != NULL ? call->name : "", s3->host, pl_reason_text(failure, rc), hint);
}

/* The random part keeps the threads of a restore from returning in one burst. */
static void back_off(struct pl_s3_client *s3, uint64_t *pause_ms)
{
    struct pl_random random = pl_random_system();
    uint64_t end_ms = monotonic_ms() + *pause_ms - pl_random_next(&random) % (*pause_ms / 4);

    while (monotonic_ms() < end_ms && !is_cancelled(s3))
        pl_cancel_sleep(FIRST_PAUSE_MS);
    *pause_ms = *pause_ms * 2 < PAUSE_MS_MAX ? *pause_ms * 2 : PAUSE_MS_MAX;
}

int pl_s3_client_perform(struct pl_s3_client *s3, const struct pl_s3_call *call, struct pl_reason *why)
{
    uint64_t deadline_ms = 0, note_ms = 0, pause_ms = FIRST_PAUSE_MS;

    for (uint64_t tries = 1; !is_cancelled(s3); tries++) {
        struct pl_reason failure = { { 0 } }, note;
        int rc = try_with_remedies(s3, call, &failure);
        uint64_t now_ms = monotonic_ms();

        s3->is_confirmed |= rc == 0 || (rc == PL_EIO && s3->http.status >= 400);
        if (rc == 0)
            return 0;
        if (rc == PL_EIO && is_cancelled(s3))
            break;
        if (tries == 1)
            deadline_ms = now_ms + s3->options.retry_ms;
        if (rc != PL_EIO || (tries >= TRIES_MIN && (!s3->is_confirmed || now_ms >= deadline_ms)))
            return explain(s3, call, rc, &failure, why);
        if (tries >= TRIES_MIN && now_ms >= note_ms && s3->options.note != NULL) {
            explain(s3, call, rc, &failure, &note);
            s3->options.note("trying again for up to %" PRIu64 " s: %s", (deadline_ms - now_ms + 999) / 1000,
                             note.text);
            note_ms = now_ms + NOTE_INTERVAL_MS;
        }
        back_off(s3, &pause_ms);
    }
    return pl_reason_set(why, PL_ECANCELLED, "interrupted");
}
