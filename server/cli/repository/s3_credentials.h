/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_REPOSITORY_S3_CREDENTIALS_H
#define PL_CLI_REPOSITORY_S3_CREDENTIALS_H

#include "node/task/http_client.h"
#include "protocol/http/sigv4.h"

#include <limits.h>

/**
 * The key that signs one thread's requests to S3. It comes from the first of these that is given. No metadata service is asked.
 *
 *     --s3-credentials FILE         the profile "default", or without one AWS_PROFILE
 *     AWS_ACCESS_KEY_ID             with AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN
 *     AWS_WEB_IDENTITY_TOKEN_FILE   which STS exchanges for a temporary key
 *     AWS_SHARED_CREDENTIALS_FILE   or ~/.aws/credentials: the profile AWS_PROFILE, or "default"
 */
struct pl_s3_credentials {
    enum { PL_S3_KEY_FROM_FILE, PL_S3_KEY_FROM_VARIABLES, PL_S3_KEY_FROM_STS } source;
    struct pl_sigv4_key key;
    char path[PATH_MAX]; /* of the credentials file or the token */
    const char *profile;
    const char *sts_url;
    char sts_host[256];
    uint64_t renew_ms, expiry_ms; /* of a temporary key, by the clock of `now_ms` */
};

/** An environment variable. An empty one counts as not set. */
const char *pl_s3_variable(const char *name, const char *otherwise);

/** Choose the source, and contact nothing. `path` is that of --s3-credentials, or NULL. The caller wipes `credentials`. PL_ECONFIG. */
int pl_s3_credentials_init(struct pl_s3_credentials *credentials, const char *path, struct pl_reason *why);

/** Bring `key` up to date, which may send a request with `http`. `now_ms` is monotonic. PL_EIO: a retry may succeed. */
int pl_s3_credentials_refresh(struct pl_s3_credentials *credentials, struct pl_http_client *http,
                              uint64_t now_ms, struct pl_reason *why);

/** The storage has refused the key. True: the next refresh asks for a new one. */
bool pl_s3_credentials_expire(struct pl_s3_credentials *credentials);

#endif
