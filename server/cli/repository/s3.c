/* SPDX-License-Identifier: MIT */
#include "base/clock.h"
#include "base/folder.h"
#include "base/timestamp.h"
#include "cli/format/cancel.h"
#include "cli/repository/repository.h"
#include "node/task/http_client.h"
#include "node/task/url.h"
#include "protocol/http/aws_key.h"

#include <stdlib.h>
#include <unistd.h>

/* PUT, GET, DELETE and ListObjectsV2, with the bucket's name in the path. Only the endpoint is ever contacted. */

enum {
    TRIES_MAX = 7,
    FIRST_PAUSE_MS = 50, /* it doubles with each try */
    TIMEOUT_MS = 20000,
    DOWNLOAD_TIMEOUT_MS = 300000,
    UPLOAD_BYTES_PER_MS = 50, /* the slowest link that gets enough time */
    HOST_MAX = 300,
    KEY_MAX = 1024,
    PREFIX_MAX = 512,
    TOKEN_MAX = 4096,
};

struct s3 {
    struct pl_repository repository;
    const char *credentials;
    const char *scheme;
    char host[HOST_MAX];     /* with its port, unless that is the scheme's default */
    struct pl_bytes name;    /* of the bucket */
    char prefix[PREFIX_MAX]; /* empty, or ends with a slash */
    struct pl_sigv4_signer signer;
    struct pl_http_client http;
};

struct call {
    const char *method;
    const char *name;  /* NULL: the bucket itself */
    const char *query; /* escaped and sorted */
    struct pl_bytes body;
    uint32_t timeout_ms;
};

static struct s3 *s3_of(struct pl_repository *repository)
{
    return pl_container_of(repository, struct s3, repository);
}

/* ---- credentials ------------------------------------------------------------------------------------ */

static const char *variable(const char *name, const char *otherwise)
{
    const char *value = getenv(name);

    return value != NULL && value[0] != '\0' ? value : otherwise;
}

static int read_key(const char *path, struct pl_sigv4_key *key, struct pl_reason *why)
{
    FILE *file = fopen(path, "re");
    bool ok;

    if (file == NULL) {
        pl_file_failed("read", path, why);
        return PL_ECONFIG;
    }
    ok = pl_aws_key_read(file, "default", key);
    fclose(file);
    return ok ? 0
              : pl_reason_set(why, PL_ECONFIG,
                              "expected [default] with aws_access_key_id and aws_secret_access_key in %s",
                              path);
}

static int load_key(struct s3 *s3, struct pl_reason *why)
{
    struct pl_sigv4_key key;
    int rc = 0;

    if (s3->credentials != NULL)
        rc = read_key(s3->credentials, &key, why);
    else if (!pl_aws_key_make(pl_str(variable("AWS_ACCESS_KEY_ID", "")),
                              pl_str(variable("AWS_SECRET_ACCESS_KEY", "")),
                              pl_str(variable("AWS_SESSION_TOKEN", "")), &key))
        rc = pl_reason_set(why, PL_ECONFIG,
                           "S3 needs credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or add "
                           "--s3-credentials FILE");
    if (rc == 0)
        pl_sigv4_signer_use(&s3->signer, &key);
    explicit_bzero(&key, sizeof key);
    return rc;
}

/* ---- XML -------------------------------------------------------------------------------------------- */

/* Find the next <tag>content</tag>, and advance `xml` past it. S3's replies nest no element in one of the same name. */
static bool take_element(struct pl_bytes *xml, const char *tag, struct pl_bytes *content)
{
    char open[32], close[32];
    size_t open_len = (size_t)snprintf(open, sizeof open, "<%s>", tag);
    size_t close_len = (size_t)snprintf(close, sizeof close, "</%s>", tag);
    const char *begin = xml->len == 0 ? NULL : memmem(xml->data, xml->len, open, open_len);
    const char *end =
        begin == NULL ? NULL : memmem(begin, xml->len - (size_t)(begin - xml->data), close, close_len);

    if (end == NULL)
        return false;
    *content = pl_bytes(begin + open_len, (size_t)(end - begin) - open_len);
    *xml = pl_bytes(end + close_len, xml->len - (size_t)(end - xml->data) - close_len);
    return true;
}

/* Empty if there is none. */
static struct pl_bytes element(struct pl_bytes xml, const char *tag)
{
    struct pl_bytes content = pl_str("");

    take_element(&xml, tag, &content);
    return content;
}

/* ---- requests --------------------------------------------------------------------------------------- */

static int add_headers(struct s3 *s3, const struct call *call, const char *path, struct pl_reason *why)
{
    struct pl_clock clock = pl_clock_system();
    struct pl_sigv4_s3_request request = { .method = call->method,
                                           .host = s3->host,
                                           .path = path,
                                           .query = call->query,
                                           .body = call->body.data != NULL ? call->body : pl_str(""),
                                           .now_ms = pl_clock_wall_ms(&clock) };
    struct pl_buf lines = { 0 };
    struct pl_bytes rest, name, value;
    int rc;

    pl_sigv4_write_s3_fields(&s3->signer, &request, &lines);
    if (call->body.data != NULL)
        pl_buf_append_bytes(&lines, pl_str("If-None-Match: *\r\nContent-Type: application/octet-stream\r\n"));
    rc = pl_buf_status(&lines);
    for (rest = pl_buf_view(&lines); rc == 0 && pl_http_client_take_header(&rest, &name, &value);)
        rc = pl_http_client_add_header(&s3->http, name, value, why);
    pl_buf_deinit(&lines);
    return rc;
}

static int send_once(struct s3 *s3, const struct call *call, struct pl_reason *why)
{
    struct pl_buf path = { 0 }, url = { 0 };
    int rc = load_key(s3, why);

    pl_http_client_reset(&s3->http);
    pl_buf_append_format(&path, "/%.*s", (int)s3->name.len, s3->name.data);
    if (call->name != NULL)
        pl_buf_append_format(&path, "/%s%s", s3->prefix, call->name);
    pl_buf_append_byte(&path, '\0');
    if (!path.failed)
        pl_buf_append_format(&url, "%s://%s%s%s%s", s3->scheme, s3->host, path.data,
                             call->query[0] != '\0' ? "?" : "", call->query);
    pl_buf_append_byte(&url, '\0');
    if (rc == 0)
        rc = path.failed || url.failed ? PL_ENOMEM : add_headers(s3, call, path.data, why);
    if (rc == 0)
        rc = pl_http_client_send(&s3->http,
                                 &(struct pl_http_client_request){ .method = call->method,
                                                                   .url = pl_str(url.data),
                                                                   .body = call->body,
                                                                   .timeout_ms = call->timeout_ms },
                                 why);
    pl_buf_deinit(&path);
    pl_buf_deinit(&url);
    return rc;
}

/* Only the code and the message are quoted, because the rest of an error may repeat the request with its token. */
static int read_status(const struct s3 *s3, struct pl_reason *why)
{
    long status = s3->http.status;
    struct pl_bytes code, message;

    if (status >= 200 && status < 300)
        return 0;
    code = element(pl_buf_view(&s3->http.body), "Code");
    message = element(pl_buf_view(&s3->http.body), "Message");
    pl_reason_set(why, 0, "HTTP status %ld%s%.*s%s%.*s", status, code.len > 0 ? " " : "", (int)code.len,
                  code.data, message.len > 0 ? ": " : "", (int)message.len, message.data);
    if (status == 404 && !pl_bytes_equal(code, pl_str("NoSuchBucket")))
        return PL_ENOTFOUND;
    if (status == 408 || status == 409 || status == 429 || (status >= 500 && status != 501) ||
        pl_bytes_equal(code, pl_str("RequestTimeout")))
        return PL_EIO;
    return status == 412 ? PL_EEXISTS : status == 403 ? PL_EDENIED : PL_ECONFIG;
}

/* The response is then in `s3->http`. */
static int perform(struct s3 *s3, const struct call *call, struct pl_reason *why)
{
    struct pl_reason failure = { { 0 } };
    int rc = PL_EIO;

    for (int i = 0; i < TRIES_MAX && rc == PL_EIO; i++) {
        if (i > 0)
            pl_cancel_sleep((uint64_t)FIRST_PAUSE_MS << (i - 1));
        if (pl_cancel_was_requested())
            return pl_reason_set(why, PL_ECANCELLED, "interrupted");
        rc = send_once(s3, call, &failure);
        if (rc == 0)
            rc = read_status(s3, &failure);
    }
    if (rc == 0)
        return 0;
    return pl_reason_set(why, rc, "%s %s/%s at %s: %s", call->method, s3->repository.destination,
                         call->name != NULL ? call->name : "", s3->host, pl_reason_text(&failure, rc));
}

/* ---- objects ---------------------------------------------------------------------------------------- */

static int create(struct pl_repository *repository, const char *name, struct pl_bytes bytes,
                  struct pl_reason *why)
{
    uint32_t timeout_ms = TIMEOUT_MS + (uint32_t)(bytes.len / UPLOAD_BYTES_PER_MS);

    return perform(s3_of(repository), &(struct call){ "PUT", name, "", bytes, timeout_ms }, why);
}

static int get(struct pl_repository *repository, const char *name, struct pl_buf *out, struct pl_reason *why)
{
    struct s3 *s3 = s3_of(repository);
    int rc = perform(s3, &(struct call){ "GET", name, "", .timeout_ms = DOWNLOAD_TIMEOUT_MS }, why);

    if (rc != 0)
        return rc;
    pl_buf_deinit(out);
    *out = s3->http.body;
    s3->http.body = (struct pl_buf){ 0 };
    return 0;
}

static int remove_object(struct pl_repository *repository, const char *name, struct pl_reason *why)
{
    return perform(s3_of(repository), &(struct call){ "DELETE", name, "", .timeout_ms = TIMEOUT_MS }, why);
}

/* ---- listing ---------------------------------------------------------------------------------------- */

/* Names are not unescaped, because those of an archive have no character that XML escapes. */
static void visit_page(struct pl_bytes page, size_t prefix_len, bool of_folders, pl_repository_visit_fn visit,
                       void *state)
{
    struct pl_bytes item;

    while (take_element(&page, of_folders ? "CommonPrefixes" : "Contents", &item)) {
        struct pl_bytes key = element(item, of_folders ? "Prefix" : "Key"),
                        time = element(item, "LastModified");
        char name[KEY_MAX], modified[PL_TIMESTAMP_BYTES];

        if (key.len <= prefix_len + of_folders)
            continue;
        snprintf(name, sizeof name, "%.*s", (int)(key.len - prefix_len - of_folders), key.data + prefix_len);
        snprintf(modified, sizeof modified, "%.*s", (int)time.len, time.data);
        visit(state, &(struct pl_repository_entry){ name, of_folders, pl_timestamp_parse(modified) });
    }
}

static void append_escaped(struct pl_buf *out, struct pl_bytes text)
{
    for (size_t i = 0; i < text.len; i++)
        pl_sigv4_append_escaped(out, (uint8_t)text.data[i]);
}

static int request_page(struct s3 *s3, const char *folder, const char *token, struct pl_reason *why)
{
    struct pl_buf query = { 0 };
    int rc;

    if (token[0] != '\0') {
        pl_buf_append_bytes(&query, pl_str("continuation-token="));
        append_escaped(&query, pl_str(token));
        pl_buf_append_byte(&query, '&');
    }
    pl_buf_append_bytes(&query, pl_str("delimiter=%2F&list-type=2&prefix="));
    append_escaped(&query, pl_str(s3->prefix));
    append_escaped(&query, pl_str(folder));
    pl_buf_append_byte(&query, '\0');
    rc = query.failed ? PL_ENOMEM
                      : perform(s3, &(struct call){ "GET", NULL, query.data, .timeout_ms = TIMEOUT_MS }, why);
    pl_buf_deinit(&query);
    return rc == PL_ENOTFOUND ? PL_ECONFIG : rc;
}

static int list(struct pl_repository *repository, const char *folder, pl_repository_visit_fn visit,
                void *state, struct pl_reason *why)
{
    struct s3 *s3 = s3_of(repository);
    size_t prefix_len = strlen(s3->prefix) + strlen(folder);
    char token[TOKEN_MAX] = "";
    int rc;

    while ((rc = request_page(s3, folder, token, why)) == 0) {
        struct pl_bytes page = pl_buf_view(&s3->http.body), next = element(page, "NextContinuationToken");

        visit_page(page, prefix_len, false, visit, state);
        visit_page(page, prefix_len, true, visit, state);
        if (pl_bytes_equal(element(page, "IsTruncated"), pl_str("false")))
            return 0;
        if (next.len == 0 || next.len >= sizeof token || pl_bytes_equal(next, pl_str(token)))
            return pl_reason_set(why, PL_ECONFIG, "%s does not answer a listing as S3 does", s3->host);
        snprintf(token, sizeof token, "%.*s", (int)next.len, next.data);
    }
    return rc;
}

/* ---- opening ---------------------------------------------------------------------------------------- */

/* These characters need no escape in a URL, a signature or XML. */
static int read_destination(struct s3 *s3, struct pl_reason *why)
{
    static const char allowed[] = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-_/";
    const char *text = s3->repository.destination + strlen("s3://"), *prefix;

    s3->name = pl_bytes(text, strcspn(text, "/"));
    prefix = text + s3->name.len + (text[s3->name.len] == '/');
    if (s3->name.len == 0 || text[strspn(text, allowed)] != '\0' || strlen(prefix) + 2 > sizeof s3->prefix ||
        strstr(text, "//") != NULL || strstr(text, "/.") != NULL)
        return pl_reason_set(
            why, PL_ECONFIG,
            "expected s3://BUCKET/PREFIX, with only letters, digits, dots, hyphens, underscores and slashes");
    snprintf(s3->prefix, sizeof s3->prefix, "%s%s", prefix,
             prefix[0] == '\0' || prefix[strlen(prefix) - 1] == '/' ? "" : "/");
    return 0;
}

/* libcurl leaves a default port out of the Host header, so the signature must too. */
static int read_endpoint(struct s3 *s3, const char *endpoint, struct pl_reason *why)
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

static bool is_cancelled(void *state)
{
    (void)state;
    return pl_cancel_was_requested();
}

static void close_repository(struct pl_repository *repository)
{
    struct s3 *s3 = s3_of(repository);

    pl_http_client_deinit(&s3->http);
    pl_sigv4_signer_deinit(&s3->signer);
    free(s3);
}

int pl_s3_repository_open(const struct pl_repository_options *options, struct pl_repository **out,
                          struct pl_reason *why)
{
    static const struct pl_repository_methods methods = { create, get, remove_object, list,
                                                          close_repository };
    struct s3 *s3 = calloc(1, sizeof *s3);
    int rc;

    if (s3 == NULL)
        return PL_ENOMEM;
    s3->repository = (struct pl_repository){ .methods = &methods, .destination = options->destination };
    s3->credentials = options->credentials;
    s3->signer.region =
        pl_str(options->region != NULL ? options->region : variable("AWS_REGION", "us-east-1"));
    s3->http = (struct pl_http_client){ .hosts = s3->host,
                                        .ca_file = options->ca_file,
                                        .is_cancelled = is_cancelled,
                                        .body_bytes_max = PL_REPOSITORY_OBJECT_BYTES_MAX,
                                        .ca_flag = "--s3-ca" };
    rc = read_destination(s3, why);
    if (rc == 0)
        rc = read_endpoint(
            s3, options->endpoint != NULL ? options->endpoint : variable("AWS_ENDPOINT_URL", NULL), why);
    if (rc == 0)
        rc = load_key(s3, why);
    if (rc == 0 && options->ca_file != NULL && access(options->ca_file, R_OK) != 0) {
        pl_file_failed("read", options->ca_file, why);
        rc = PL_ECONFIG;
    }
    if (rc != 0) {
        close_repository(&s3->repository);
        return rc;
    }
    *out = &s3->repository;
    return 0;
}
