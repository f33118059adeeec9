/* SPDX-License-Identifier: MIT */
#include "base/timestamp.h"
#include "cli/aws/reply.h"
#include "cli/repository/envelope.h"
#include "cli/repository/s3_client.h"

#include <nettle/base16.h>
#include <nettle/base64.h>
#include <nettle/md5.h>
#include <stdio.h>
#include <stdlib.h>

/* PutObject, GetObject, DeleteObject and ListObjectsV2, each with the check that its reply comes from the bucket. */

enum {
    KEY_MAX = 1024,
    TOKEN_MAX = 4096,
    MD5_HEX_LEN = BASE16_ENCODE_LENGTH(MD5_DIGEST_SIZE),
};

struct s3 {
    struct pl_repository repository;
    struct pl_s3_client client;
};

static struct pl_s3_client *client_of(struct pl_repository *repository)
{
    return &pl_container_of(repository, struct s3, repository)->client;
}

/* ---- what a reply proves ---------------------------------------------------------------------------- */

static void compute_md5(struct pl_bytes bytes, uint8_t out[MD5_DIGEST_SIZE])
{
    struct md5_ctx md5;

    md5_init(&md5);
    if (bytes.len > 0)
        md5_update(&md5, bytes.len, (const uint8_t *)bytes.data);
    md5_digest(&md5, MD5_DIGEST_SIZE, out);
}

static struct pl_bytes read_etag(const struct pl_http_client *http)
{
    struct pl_bytes etag = pl_aws_reply_header(http, "etag");

    return etag.len >= 2 && etag.data[0] == '"' ? pl_bytes(etag.data + 1, etag.len - 2) : etag;
}

static bool has_etag(const struct pl_http_client *http, const uint8_t md5[MD5_DIGEST_SIZE])
{
    char hex[MD5_HEX_LEN];

    base16_encode_update(hex, MD5_DIGEST_SIZE, md5);
    return pl_http_word_equal(read_etag(http), pl_bytes(hex, sizeof hex));
}

/* Such an object's ETag is not its MD5. */
static bool is_encrypted_by_kms(const struct pl_http_client *http)
{
    return read_etag(http).len > 0 &&
           pl_bytes_has_prefix(pl_aws_reply_header(http, "x-amz-server-side-encryption"), pl_str("aws:kms"));
}

static bool contains(struct pl_bytes text, const char *part)
{
    return text.len > 0 && memmem(text.data, text.len, part, strlen(part)) != NULL;
}

static bool is_error_page(const struct pl_http_client *http)
{
    struct pl_bytes body = pl_buf_view(&http->body);

    return contains(body, "<html") || contains(body, "<Error>") ||
           (body.len > 0 && contains(pl_aws_reply_header(http, "content-type"), "text/html"));
}

static int refuse_reply(const struct pl_http_client *http, struct pl_reason *why)
{
    return pl_reason_set(why, PL_EIO, "the reply has the HTTP status %ld, but does not come from the bucket",
                         http->status);
}

/* ---- objects ---------------------------------------------------------------------------------------- */

/* The proof is the ETag. Storage whose ETags prove nothing must return the object instead. */
static int check_upload(struct pl_s3_client *client, const struct pl_s3_call *call, struct pl_reason *why)
{
    const struct pl_http_client *http = &client->http;
    struct pl_s3_call read_back = { "GET", call->name, "" };
    struct pl_repository *repository = &pl_container_of(client, struct s3, client)->repository;
    struct pl_bytes expiration = pl_aws_reply_header(http, "x-amz-expiration");
    int rc;

    snprintf(repository->expiration, sizeof repository->expiration, "%.*s", (int)expiration.len,
             expiration.data);
    if (is_error_page(http))
        return refuse_reply(http, why);
    if (has_etag(http, call->state) || (is_encrypted_by_kms(http) && http->body.len == 0))
        return 0;
    rc = pl_s3_client_send(client, &read_back, why);
    if (rc != 0 || (http->status == 200 && pl_bytes_equal(pl_buf_view(&http->body), call->body)))
        return rc;
    return pl_reason_set(why, PL_EIO, "the upload was accepted, but the bucket does not return the object");
}

static int create(struct pl_repository *repository, const char *name, struct pl_bytes bytes,
                  struct pl_reason *why)
{
    uint8_t md5[MD5_DIGEST_SIZE];
    char content_md5[BASE64_ENCODE_RAW_LENGTH(MD5_DIGEST_SIZE) + 1] = "";
    struct pl_s3_call call = { "PUT", name, "", bytes, content_md5, .check = check_upload, .state = md5 };

    compute_md5(bytes, md5);
    base64_encode_raw(content_md5, sizeof md5, md5);
    return pl_s3_client_perform(client_of(repository), &call, why);
}

/*
 * The caller takes wrong bytes for damage in the bucket, so they must not come from the way there. Bytes that differ from their
 * ETag are believed when a second download has them too.
 */
static int check_download(struct pl_s3_client *client, const struct pl_s3_call *call, struct pl_reason *why)
{
    const struct pl_http_client *http = &client->http;
    bool may_be_md5 = read_etag(http).len == MD5_HEX_LEN;
    bool is_from_storage = may_be_md5 || pl_aws_reply_header(http, "x-amz-request-id").len > 0;
    uint8_t first[MD5_DIGEST_SIZE], second[MD5_DIGEST_SIZE];
    int rc;

    if (!pl_bytes_has_prefix(pl_buf_view(&http->body), pl_str(PL_ENVELOPE_MAGIC)) &&
        (!is_from_storage || is_error_page(http)))
        return refuse_reply(http, why);
    if (!may_be_md5 || is_encrypted_by_kms(http))
        return 0;
    compute_md5(pl_buf_view(&http->body), first);
    if (has_etag(http, first))
        return 0;
    rc = pl_s3_client_send(client, call, why);
    if (rc != 0)
        return rc;
    compute_md5(pl_buf_view(&http->body), second);
    return memcmp(first, second, sizeof first) == 0
               ? 0
               : pl_reason_set(why, PL_EIO, "two downloads of the object differ");
}

static int get(struct pl_repository *repository, const char *name, struct pl_buf *out, struct pl_reason *why)
{
    struct pl_s3_client *client = client_of(repository);
    struct pl_s3_call call = { "GET", name, "", .check = check_download };
    int rc = pl_s3_client_perform(client, &call, why);

    if (rc != 0)
        return rc;
    pl_buf_deinit(out);
    *out = client->http.body;
    client->http.body = (struct pl_buf){ 0 };
    return 0;
}

static int check_removal(struct pl_s3_client *client, const struct pl_s3_call *call, struct pl_reason *why)
{
    (void)call;
    return is_error_page(&client->http) ? refuse_reply(&client->http, why) : 0;
}

static int remove_object(struct pl_repository *repository, const char *name, struct pl_reason *why)
{
    struct pl_s3_call call = { "DELETE", name, "", .check = check_removal };

    return pl_s3_client_perform(client_of(repository), &call, why);
}

/* ---- listing ---------------------------------------------------------------------------------------- */

/* Names are not unescaped, because those of an archive have no character that XML escapes. */
static void visit_page(struct pl_bytes page, size_t prefix_len, bool of_folders, pl_repository_visit_fn visit,
                       void *state)
{
    struct pl_bytes item;

    while (pl_aws_reply_take_element(&page, of_folders ? "CommonPrefixes" : "Contents", &item)) {
        struct pl_bytes key = pl_aws_reply_element(item, of_folders ? "Prefix" : "Key"),
                        time = pl_aws_reply_element(item, "LastModified");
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

/* A page can be cut off after its status 200, and would then hide the newest commits. A good page advances the token. */
static int check_page(struct pl_s3_client *client, const struct pl_s3_call *call, struct pl_reason *why)
{
    struct pl_bytes page = pl_buf_view(&client->http.body);
    char *token = call->state, next[TOKEN_MAX] = "";

    if (contains(page, "<ListBucketResult") && !contains(page, "</ListBucketResult>"))
        return pl_reason_set(why, PL_EIO, "the listing is cut off");
    if (!pl_bytes_equal(pl_aws_reply_element(page, "IsTruncated"), pl_str("false")) &&
        (!pl_aws_reply_copy_text(page, "NextContinuationToken", next, sizeof next) ||
         strcmp(next, token) == 0))
        return pl_reason_set(why, PL_EIO, "%s does not answer a listing as S3 does", client->endpoint.host);
    memcpy(token, next, sizeof next);
    return 0;
}

/* `token` is empty before the first page and after the last. */
static int request_page(struct pl_s3_client *client, const char *folder, char token[TOKEN_MAX],
                        struct pl_reason *why)
{
    struct pl_s3_call call = { "GET", .check = check_page, .state = token };
    struct pl_buf query = { 0 };
    int rc;

    if (token[0] != '\0') {
        pl_buf_append_bytes(&query, pl_str("continuation-token="));
        append_escaped(&query, pl_str(token));
        pl_buf_append_byte(&query, '&');
    }
    pl_buf_append_bytes(&query, pl_str("delimiter=%2F&list-type=2&prefix="));
    append_escaped(&query, pl_str(client->prefix));
    append_escaped(&query, pl_str(folder));
    pl_buf_append_byte(&query, '\0');
    call.query = query.data;
    rc = query.failed ? PL_ENOMEM : pl_s3_client_perform(client, &call, why);
    pl_buf_deinit(&query);
    return rc;
}

static int list(struct pl_repository *repository, const char *folder, pl_repository_visit_fn visit,
                void *state, struct pl_reason *why)
{
    struct pl_s3_client *client = client_of(repository);
    size_t prefix_len = strlen(client->prefix) + strlen(folder);
    char token[TOKEN_MAX] = "";

    do {
        int rc = request_page(client, folder, token, why);

        if (rc != 0)
            return rc;
        visit_page(pl_buf_view(&client->http.body), prefix_len, false, visit, state);
        visit_page(pl_buf_view(&client->http.body), prefix_len, true, visit, state);
    } while (token[0] != '\0');
    return 0;
}

/* ---- opening ---------------------------------------------------------------------------------------- */

static void close_repository(struct pl_repository *repository)
{
    pl_s3_client_deinit(client_of(repository));
    free(pl_container_of(repository, struct s3, repository));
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
    rc = pl_s3_client_init(&s3->client, options, why);
    if (rc != 0) {
        close_repository(&s3->repository);
        return rc;
    }
    *out = &s3->repository;
    return 0;
}
