/* SPDX-License-Identifier: MIT */
#include "cli/repository/s3_client.h"

#include "cli/aws/reply.h"

#include <inttypes.h>
#include <stdio.h>

enum { PAUSE_MS_MAX = 8000, NOTE_INTERVAL_MS = 60000, KMS_KEY_MAX = 2048 };
enum { STALL_S = 30, STALL_DOUBLINGS_MAX = 5 }; /* a request may take any time while it makes progress */

/* What the callbacks of one request share. */
struct attempt {
    struct pl_s3_client *s3;
    const struct pl_s3_call *call;
};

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

static int read_endpoint(struct pl_s3_client *s3, const char *url, struct pl_reason *why)
{
    int rc;

    if (url == NULL)
        return pl_reason_set(
            why, PL_ECONFIG,
            "S3 needs the URL of the storage: add --s3-endpoint URL, or set AWS_ENDPOINT_URL");
    rc = pl_aws_endpoint_set_url(&s3->endpoint, url);
    if (rc == PL_EINVALID)
        return pl_reason_set(why, PL_ECONFIG,
                             "an S3 endpoint has no path: the bucket belongs in s3://BUCKET/PREFIX");
    return rc == 0 ? 0
                   : pl_reason_set(why, PL_ECONFIG,
                                   "expected an S3 endpoint such as https://HOST or http://HOST:PORT");
}

static int prepend_bucket(struct pl_s3_client *s3, struct pl_reason *why)
{
    const char *host = s3->endpoint.host;

    if (host[0] == '[' || host[strspn(host, "0123456789.:")] == '\0')
        return pl_reason_set(why, PL_ECONFIG,
                             "--s3-virtual-host needs an endpoint with a host name, and not an IP address");
    if (!pl_aws_endpoint_prepend(&s3->endpoint, s3->bucket))
        return pl_reason_set(why, PL_ECONFIG, "the bucket's name is too long for --s3-virtual-host");
    return 0;
}

static int check_encryption(const struct pl_repository_options *options, struct pl_reason *why)
{
    const char *kind = options->encryption != NULL ? options->encryption : "", *key = options->kms_key;
    bool uses_kms = strcmp(kind, "aws:kms") == 0 || strcmp(kind, "aws:kms:dsse") == 0;

    if (options->encryption != NULL && !uses_kms && strcmp(kind, "AES256") != 0)
        return pl_reason_set(why, PL_ECONFIG,
                             "expected AES256, aws:kms or aws:kms:dsse after --s3-encryption");
    if (key != NULL && !uses_kms)
        return pl_reason_set(why, PL_ECONFIG, "--s3-kms-key needs --s3-encryption aws:kms or aws:kms:dsse");
    if (key != NULL && (key[0] == '\0' || strlen(key) > KMS_KEY_MAX || strpbrk(key, " \t\r\n") != NULL))
        return pl_reason_set(why, PL_ECONFIG, "expected the ID, alias or ARN of a key after --s3-kms-key");
    return 0;
}

static bool ignores_own_endpoint_variable(const struct pl_s3_client *s3)
{
    const char *general = pl_aws_variable("AWS_ENDPOINT_URL", NULL);

    return s3->options.endpoint == NULL && general != NULL &&
           strcmp(general, pl_aws_variable("AWS_ENDPOINT_URL_S3", general)) != 0;
}

/* A command opens its bucket on several threads, but has only one environment. */
static void warn_of_ignored_variables(const struct pl_s3_client *s3)
{
    static atomic_flag has_warned = ATOMIC_FLAG_INIT;
    struct pl_reason warning;

    if (s3->options.note == NULL || atomic_flag_test_and_set(&has_warned))
        return;
    if (pl_aws_credentials_ignore_variable(&s3->endpoint.credentials, &warning))
        s3->options.note("warning: %s", warning.text);
    if (ignores_own_endpoint_variable(s3))
        s3->options.note("warning: AWS_ENDPOINT_URL_S3 is ignored, because AWS_ENDPOINT_URL is set");
}

int pl_s3_client_init(struct pl_s3_client *s3, const struct pl_repository_options *options,
                      struct pl_reason *why)
{
    const char *region = options->region != NULL ? options->region : pl_aws_variable("AWS_REGION", NULL);
    const char *url = pl_aws_variable("AWS_ENDPOINT_URL", pl_aws_variable("AWS_ENDPOINT_URL_S3", NULL));
    struct pl_aws_endpoint_options settings = {
        .credentials = { .path = options->credentials, .service = "S3", .flag = "--s3-credentials" },
        .ca_file = options->ca_file,
        .proxy = options->proxy,
        .ca_flag = "--s3-ca",
        .proxy_flag = "--s3-proxy",
        .body_bytes_max = PL_REPOSITORY_OBJECT_BYTES_MAX,
        .retry_ms = options->retry_ms,
        .pause_ms_max = PAUSE_MS_MAX,
        .note = options->note,
    };
    int rc;

    s3->options = *options;
    s3->endpoint.is_confirmed = options->is_confirmed;
    s3->endpoint.region = pl_str(region != NULL ? region : "us-east-1");
    s3->other_region = region != NULL ? NULL : pl_aws_variable("AWS_DEFAULT_REGION", NULL);
    rc = read_destination(s3, why);
    if (rc == 0)
        rc = read_endpoint(s3, options->endpoint != NULL ? options->endpoint : url, why);
    if (rc == 0 && options->uses_virtual_host)
        rc = prepend_bucket(s3, why);
    if (rc == 0)
        rc = check_encryption(options, why);
    if (rc == 0)
        rc = pl_aws_endpoint_init(&s3->endpoint, &settings, why);
    if (rc != 0)
        return rc;
    pl_aws_client_init(&s3->aws, &s3->endpoint, &s3->http, options->is_abandoned);
    warn_of_ignored_variables(s3);
    return 0;
}

void pl_s3_client_deinit(struct pl_s3_client *s3)
{
    pl_aws_client_deinit(&s3->aws);
    pl_aws_endpoint_deinit(&s3->endpoint);
}

/* ---- one request ------------------------------------------------------------------------------------ */

static void write_fields(struct pl_s3_client *s3, const struct pl_s3_call *call, const char *path,
                         struct pl_buf *out)
{
    struct pl_sigv4_s3_request request = { .method = call->method,
                                           .host = s3->endpoint.host,
                                           .path = path,
                                           .query = call->query,
                                           .body = call->body.data != NULL ? call->body : pl_str(""),
                                           .content_md5 = call->content_md5,
                                           .encryption = s3->options.encryption,
                                           .kms_key = s3->options.kms_key,
                                           .now_ms = pl_aws_client_now_ms(&s3->aws) };

    pl_sigv4_write_s3_fields(&s3->aws.signer, &request, out);
    if (call->content_md5 != NULL)
        pl_buf_append_bytes(out, pl_str("If-None-Match: *\r\n"));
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
    struct pl_http_client_request request = { .method = call->method,
                                              .body = call->body,
                                              .stall_timeout_s =
                                                  STALL_S << (call->body.len > 0 ? s3->stall_doublings : 0) };
    struct pl_buf path = { 0 }, url = { 0 }, fields = { 0 };
    int rc = PL_ENOMEM;

    write_path(s3, call->name, &path);
    if (!path.failed)
        pl_buf_append_format(&url, "%s://%s%s%s%s", s3->endpoint.scheme, s3->endpoint.host, path.data,
                             call->query[0] != '\0' ? "?" : "", call->query);
    pl_buf_append_byte(&url, '\0');
    if (!path.failed && !url.failed) {
        request.url = pl_str(url.data);
        write_fields(s3, call, path.data, &fields);
        rc = pl_aws_client_send(&s3->aws, &fields, &request, why);
    }
    pl_buf_deinit(&path);
    pl_buf_deinit(&url);
    pl_buf_deinit(&fields);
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
        return s3->endpoint.is_confirmed ? PL_EIO : rc;
    if (http->status == 404 && call->name != NULL && !pl_aws_reply_has_code(http, no_bucket))
        return PL_ENOTFOUND;
    if (s3->endpoint.is_confirmed && s3->endpoint.credentials.source != PL_AWS_KEY_FROM_VARIABLES &&
        pl_aws_reply_has_code(http, expired))
        return PL_EIO;
    return rc;
}

/* A proxy can hide the progress of an upload for any time, so the next one gets longer. Other failures come at once. */
static void note_stall(const struct attempt *attempt, const struct pl_reason *failure)
{
    struct pl_s3_client *s3 = attempt->s3;

    if (attempt->call->body.len > 0 && !s3->http.was_not_sent)
        s3->stall_doublings += s3->stall_doublings < STALL_DOUBLINGS_MAX;
    if (s3->options.note != NULL && pl_aws_client_may_report(&s3->aws, NOTE_INTERVAL_MS))
        s3->options.note("a request to %s has stalled: %s", s3->endpoint.host,
                         pl_reason_text(failure, PL_EIO));
}

static int send_once(void *state, struct pl_reason *why)
{
    const struct attempt *attempt = state;
    struct pl_s3_client *s3 = attempt->s3;
    int rc = pl_s3_client_send(s3, attempt->call, why);

    if (s3->http.has_timed_out)
        note_stall(attempt, why);
    if (rc != 0)
        return rc;
    if (attempt->call->body.len > 0)
        s3->stall_doublings = 0;
    rc = s3->http.status / 100 == 2 ? attempt->call->check(s3, attempt->call, why)
                                    : read_failure(s3, attempt->call, why);
    if (rc == PL_EIO && s3->http.status >= 400)
        s3->endpoint.is_confirmed = true;
    return rc;
}

/* ---- retries ---------------------------------------------------------------------------------------- */

/* AWS_DEFAULT_REGION is only a remedy, because it may be set for other programs, beside settings that work without it. */
static bool switch_region(void *state)
{
    static const char *const codes[] = { "AuthorizationHeaderMalformed",
                                         "IllegalLocationConstraintException",
                                         "InvalidRegion",
                                         "InvalidRegionName",
                                         "PermanentRedirect",
                                         "SignatureDoesNotMatch",
                                         NULL };
    struct pl_s3_client *s3 = ((const struct attempt *)state)->s3;
    const char *refused = s3->aws.signer.region.data;

    if (s3->other_region == NULL || !pl_aws_reply_has_code(&s3->http, codes))
        return false;
    s3->aws.signer.region = pl_str(s3->other_region);
    s3->other_region = refused;
    return true;
}

/* Name a setting that may be the cause of the last failure. */
static void write_hint(const struct pl_s3_client *s3, const struct pl_s3_call *call, char *out, size_t size)
{
    static const char *const denied[] = { "AccessDenied", NULL };
    struct pl_bytes region = pl_aws_reply_header(&s3->http, "x-amz-bucket-region");

    if (region.len > 0 && !pl_bytes_equal(region, s3->aws.signer.region))
        snprintf(out, size, " (the bucket is in the region %.*s)", (int)region.len, region.data);
    else if (call->content_md5 != NULL && s3->options.encryption == NULL &&
             pl_aws_reply_has_code(&s3->http, denied))
        snprintf(out, size, " (if the bucket demands encryption, add --s3-encryption)");
    else if (!pl_aws_client_write_hint(&s3->aws, out, size) && !s3->endpoint.is_confirmed &&
             ignores_own_endpoint_variable(s3))
        snprintf(out, size, " (AWS_ENDPOINT_URL comes before AWS_ENDPOINT_URL_S3: use --s3-endpoint)");
}

static int explain(const struct attempt *attempt, int rc, const struct pl_reason *failure,
                   struct pl_reason *why)
{
    const struct pl_s3_client *s3 = attempt->s3;
    const struct pl_s3_call *call = attempt->call;
    char hint[128] = "";

    write_hint(s3, call, hint, sizeof hint);
    return pl_reason_set(why, rc, "%s %s/%s at %s: %s%s", call->method, s3->options.destination,
                         call->name != NULL ? call->name : "", s3->endpoint.host, pl_reason_text(failure, rc),
                         hint);
}

static void report_wait(void *state, const struct pl_reason *failure, uint64_t left_ms)
{
    const struct attempt *attempt = state;
    struct pl_s3_client *s3 = attempt->s3;
    struct pl_reason note;

    if (s3->options.note == NULL || !pl_aws_client_may_report(&s3->aws, NOTE_INTERVAL_MS))
        return;
    explain(attempt, PL_EIO, failure, &note);
    s3->options.note("trying again for up to %" PRIu64 " s: %s", (left_ms + 999) / 1000, note.text);
}

int pl_s3_client_perform(struct pl_s3_client *s3, const struct pl_s3_call *call, struct pl_reason *why)
{
    struct attempt attempt = { s3, call };
    struct pl_reason failure = { { 0 } };
    int rc = pl_aws_client_perform(
        &s3->aws, &(struct pl_aws_request){ send_once, switch_region, report_wait, &attempt }, &failure);

    if (rc == PL_ECANCELLED)
        return pl_reason_set(why, rc, "interrupted");
    return rc == 0 ? 0 : explain(&attempt, rc, &failure, why);
}
