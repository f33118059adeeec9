/* SPDX-License-Identifier: MIT */
#include "cli/aws/credentials.h"

#include "base/text.h"
#include "base/timestamp.h"
#include "cli/aws/reply.h"
#include "cli/format/file.h"
#include "node/task/url.h"
#include "protocol/http/aws_key.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    TOKEN_BYTES_MAX = 64 << 10,
    STS_TIMEOUT_MS = 20000,
    STS_RETRY_MS = 60000,         /* while the old key is still valid */
    UNKNOWN_LIFETIME_MS = 900000, /* the shortest that STS grants */
};

static const char anonymous[] = "anonymous";

const char *pl_aws_variable(const char *name, const char *otherwise)
{
    const char *value = getenv(name);

    return value != NULL && value[0] != '\0' ? value : otherwise;
}

/* ---- a credentials file ----------------------------------------------------------------------------- */

/* A failure leaves the old key. */
static int read_file(struct pl_aws_credentials *c, struct pl_reason *why)
{
    FILE *file = fopen(c->path, "re");
    struct pl_sigv4_key key = { 0 };
    bool ok;

    if (file == NULL) {
        pl_file_failed("read", c->path, why);
        return PL_ECONFIG;
    }
    ok = pl_aws_key_read(file, c->profile, &key);
    fclose(file);
    if (ok)
        c->key = key;
    explicit_bzero(&key, sizeof key);
    return ok ? 0
              : pl_reason_set(why, PL_ECONFIG,
                              "expected [%s] with aws_access_key_id and aws_secret_access_key in %s",
                              c->profile, c->path);
}

static int use_file(struct pl_aws_credentials *c, const char *path, const char *profile,
                    struct pl_reason *why)
{
    c->source = PL_AWS_KEY_FROM_FILE;
    c->profile = profile;
    pl_text_fill(c->path, sizeof c->path, path);
    return read_file(c, why);
}

/* ---- a web identity --------------------------------------------------------------------------------- */

static int use_sts(struct pl_aws_credentials *c, const char *token_path, struct pl_reason *why)
{
    struct pl_url_host host;

    c->source = PL_AWS_KEY_FROM_STS;
    c->sts_url = pl_aws_variable("AWS_ENDPOINT_URL_STS", pl_aws_variable("AWS_ENDPOINT_URL", ""));
    pl_text_fill(c->path, sizeof c->path, token_path);
    if (pl_url_parse(pl_str(c->sts_url), &host, NULL) != 0 || host.name.len >= sizeof c->sts_host)
        return pl_reason_set(why, PL_ECONFIG,
                             "AWS_WEB_IDENTITY_TOKEN_FILE needs the URL of the token service: set "
                             "AWS_ENDPOINT_URL_STS, at Amazon to https://sts.REGION.amazonaws.com");
    snprintf(c->sts_host, sizeof c->sts_host, "%.*s", (int)host.name.len, host.name.data);
    if (access(token_path, R_OK) == 0)
        return 0;
    pl_file_failed("read", token_path, why);
    return PL_ECONFIG;
}

/* White space is left out, because a token's file may end with a line feed. */
static void append_parameter(struct pl_buf *form, const char *name, struct pl_bytes value)
{
    if (value.len > 0)
        pl_buf_append_format(form, "&%s=", name);
    for (size_t i = 0; i < value.len; i++)
        if ((uint8_t)value.data[i] > ' ')
            pl_sigv4_append_escaped(form, (uint8_t)value.data[i]);
}

/* The token is read each time, because Kubernetes replaces it. */
static int write_form(const struct pl_aws_credentials *c, struct pl_buf *form, struct pl_reason *why)
{
    struct pl_buf token = { 0 };
    int rc = pl_file_read(c->path, TOKEN_BYTES_MAX, &token, why);

    pl_buf_append_bytes(form, pl_str("Action=AssumeRoleWithWebIdentity&Version=2011-06-15"));
    append_parameter(form, "RoleArn", pl_str(pl_aws_variable("AWS_ROLE_ARN", "")));
    append_parameter(form, "RoleSessionName", pl_str(pl_aws_variable("AWS_ROLE_SESSION_NAME", "perilune")));
    append_parameter(form, "WebIdentityToken", pl_buf_view(&token));
    pl_buf_deinit(&token);
    return rc != 0 ? PL_EIO : pl_buf_status(form);
}

/* The request needs no signature. libcurl gives it the content type of a form. */
static int send_token(const struct pl_aws_credentials *c, struct pl_http_client *http, struct pl_reason *why)
{
    struct pl_buf form = { 0 };
    int rc = write_form(c, &form, why);

    pl_http_client_reset(http);
    http->hosts = c->sts_host;
    if (rc == 0)
        rc = pl_http_client_send(http,
                                 &(struct pl_http_client_request){ .method = "POST",
                                                                   .url = pl_str(c->sts_url),
                                                                   .body = pl_buf_view(&form),
                                                                   .timeout_ms = STS_TIMEOUT_MS },
                                 why);
    pl_buf_deinit(&form);
    return rc != 0 || http->status == 200 ? rc : pl_aws_reply_explain(http, why);
}

/* Both times are the token service's, so a wrong clock of this machine does not matter. */
static uint64_t read_lifetime_ms(const struct pl_http_client *http)
{
    char expiration[PL_TIMESTAMP_BYTES];
    int64_t left_ms = 0;

    if (pl_aws_reply_copy_text(pl_buf_view(&http->body), "Expiration", expiration, sizeof expiration))
        left_ms = pl_timestamp_parse(expiration) - pl_aws_reply_date_ms(http);
    return left_ms > 0 ? (uint64_t)left_ms : UNKNOWN_LIFETIME_MS;
}

static int adopt_key(struct pl_aws_credentials *c, const struct pl_http_client *http, uint64_t now_ms,
                     struct pl_reason *why)
{
    struct pl_bytes xml = pl_buf_view(&http->body);
    uint64_t lifetime_ms = read_lifetime_ms(http);
    struct pl_sigv4_key key = { 0 };
    bool ok = pl_aws_reply_copy_text(xml, "AccessKeyId", key.id, sizeof key.id) &&
              pl_aws_reply_copy_text(xml, "SecretAccessKey", key.secret, sizeof key.secret) &&
              pl_aws_reply_copy_text(xml, "SessionToken", key.token, sizeof key.token);

    if (ok) {
        c->key = key;
        c->renew_ms = now_ms + lifetime_ms / 2;
        c->expiry_ms = now_ms + lifetime_ms;
    }
    explicit_bzero(&key, sizeof key);
    return ok ? 0 : pl_reason_set(why, PL_EIO, "the reply has no credentials");
}

static int renew(struct pl_aws_credentials *c, struct pl_http_client *http, uint64_t now_ms,
                 struct pl_reason *why)
{
    struct pl_reason failure = { { 0 } };
    int rc = send_token(c, http, &failure);

    if (rc == 0)
        rc = adopt_key(c, http, now_ms, &failure);
    if (rc == 0)
        return 0;
    if (now_ms < c->expiry_ms) {
        c->renew_ms = now_ms + STS_RETRY_MS < c->expiry_ms ? now_ms + STS_RETRY_MS : c->expiry_ms;
        return 0;
    }
    return pl_reason_set(why, rc,
                         "cannot exchange the web identity token at %s (see AWS_ENDPOINT_URL_STS): %s",
                         c->sts_host, pl_reason_text(&failure, rc));
}

/* ---- choosing and refreshing ------------------------------------------------------------------------ */

static int lacks_credentials(const struct pl_aws_credentials *c, struct pl_reason *why)
{
    return pl_reason_set(
        why, PL_ECONFIG,
        "%s needs credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or add %s FILE",
        c->options.service, c->options.flag);
}

/* A server without access keys still wants a signature, but accepts any key. */
static int use_variables(struct pl_aws_credentials *c, const char *id, struct pl_reason *why)
{
    const char *secret =
        pl_aws_variable("AWS_SECRET_ACCESS_KEY", c->options.may_be_anonymous ? anonymous : "");

    c->source = id != NULL ? PL_AWS_KEY_FROM_VARIABLES : PL_AWS_KEY_ANONYMOUS;
    if (pl_aws_key_make(pl_str(id != NULL ? id : anonymous), pl_str(secret),
                        pl_str(pl_aws_variable("AWS_SESSION_TOKEN", "")), &c->key))
        return 0;
    if (secret[0] == '\0')
        return lacks_credentials(c, why);
    return pl_reason_set(why, PL_ECONFIG,
                         "the AWS credentials in the environment are too long, or have a control character");
}

static int use_shared_file(struct pl_aws_credentials *c, const char *profile, struct pl_reason *why)
{
    const char *path = pl_aws_variable("AWS_SHARED_CREDENTIALS_FILE", NULL);
    const char *home = pl_aws_variable("HOME", NULL);
    char usual[PATH_MAX];

    if (path != NULL)
        return use_file(c, path, profile, why);
    if (home != NULL && pl_path_format(usual, NULL, "%s/.aws/credentials", home) == 0 &&
        access(usual, F_OK) == 0)
        return use_file(c, usual, profile, why);
    return lacks_credentials(c, why);
}

static int use_identity_or_profile(struct pl_aws_credentials *c, struct pl_reason *why)
{
    const char *token_path = pl_aws_variable("AWS_WEB_IDENTITY_TOKEN_FILE", NULL);

    return token_path != NULL ? use_sts(c, token_path, why)
                              : use_shared_file(c, pl_aws_variable("AWS_PROFILE", "default"), why);
}

int pl_aws_credentials_init(struct pl_aws_credentials *c, const struct pl_aws_credentials_options *options,
                            struct pl_reason *why)
{
    const char *id = pl_aws_variable("AWS_ACCESS_KEY_ID", NULL), *path = options->path;

    *c = (struct pl_aws_credentials){ .options = *options };
    if (options->profile != NULL)
        return path != NULL ? use_file(c, path, options->profile, why)
                            : use_shared_file(c, options->profile, why);
    if (path != NULL)
        return use_file(c, path, "default", NULL) == 0
                   ? 0
                   : use_file(c, path, pl_aws_variable("AWS_PROFILE", "default"), why);
    return id != NULL || options->may_be_anonymous ? use_variables(c, id, why)
                                                   : use_identity_or_profile(c, why);
}

/* A file that cannot be used was valid before, so it is probably half rewritten. A pipe can be read only once. */
int pl_aws_credentials_refresh(struct pl_aws_credentials *c, struct pl_http_client *http, uint64_t now_ms,
                               struct pl_reason *why)
{
    struct stat file;

    if (c->source == PL_AWS_KEY_FROM_FILE && stat(c->path, &file) == 0 && S_ISREG(file.st_mode))
        (void)read_file(c, NULL);
    return c->source == PL_AWS_KEY_FROM_STS && now_ms >= c->renew_ms ? renew(c, http, now_ms, why) : 0;
}

bool pl_aws_credentials_replace(struct pl_aws_credentials *c, const char *id)
{
    if (strcmp(id, c->key.id) != 0)
        return true; /* another thread has replaced it */
    c->renew_ms = c->expiry_ms = 0;
    if (c->source != PL_AWS_KEY_ANONYMOUS)
        return c->source == PL_AWS_KEY_FROM_STS;
    if (use_identity_or_profile(c, &c->problem) == 0)
        return true;
    c->source = PL_AWS_KEY_ANONYMOUS;
    return false;
}

bool pl_aws_credentials_ignore_variable(const struct pl_aws_credentials *c, struct pl_reason *warning)
{
    static const char *const names[] = { "AWS_PROFILE", "AWS_WEB_IDENTITY_TOKEN_FILE",
                                         "AWS_SHARED_CREDENTIALS_FILE" };
    const char *profile = pl_aws_variable("AWS_PROFILE", NULL);

    for (size_t i = 0; i < sizeof names / sizeof *names && c->source == PL_AWS_KEY_ANONYMOUS; i++) {
        if (pl_aws_variable(names[i], NULL) != NULL) {
            pl_reason_set(warning, 0,
                          "%s is ignored, because the endpoint accepts requests without credentials",
                          names[i]);
            return true;
        }
    }
    if (profile == NULL || c->options.profile != NULL)
        return false;
    if (c->source != PL_AWS_KEY_FROM_FILE)
        pl_reason_set(warning, 0, "AWS_PROFILE is ignored, because %s is set",
                      c->source == PL_AWS_KEY_FROM_STS ? "AWS_WEB_IDENTITY_TOKEN_FILE" : "AWS_ACCESS_KEY_ID");
    else
        pl_reason_set(warning, 0, "AWS_PROFILE is ignored, because the file of %s has the profile default",
                      c->options.flag);
    return c->source != PL_AWS_KEY_FROM_FILE || strcmp(c->profile, profile) != 0;
}
