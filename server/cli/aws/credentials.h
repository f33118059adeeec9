/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_AWS_CREDENTIALS_H
#define PL_CLI_AWS_CREDENTIALS_H

#include "node/task/http_client.h"
#include "protocol/http/sigv4.h"

#include <limits.h>

/**
 * The key that signs the requests to one endpoint. It comes from the first of these that is given. No metadata service
 * is asked.
 *
 *     a flag's profile              in the flag's file, or else in the shared file
 *     a flag's file                 the profile "default", or without one AWS_PROFILE
 *     AWS_ACCESS_KEY_ID             with AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN
 *     an anonymous key              if that is allowed, and until the endpoint refuses it
 *     AWS_WEB_IDENTITY_TOKEN_FILE   which STS exchanges for a temporary key
 *     the shared file               AWS_SHARED_CREDENTIALS_FILE or ~/.aws/credentials: AWS_PROFILE, or "default"
 *
 * The anonymous key comes before the last two because emulators accept any key, but keep separate tables for each.
 */
struct pl_aws_credentials_options {
    const char *path, *profile; /* the values of the flags; NULL: not given */
    bool may_be_anonymous;
    const char *service, *flag; /* what error messages call the service, and the flag of `path` */
};

/** For one thread at a time. */
struct pl_aws_credentials {
    struct pl_aws_credentials_options options;
    enum {
        PL_AWS_KEY_FROM_FILE,
        PL_AWS_KEY_FROM_VARIABLES,
        PL_AWS_KEY_FROM_STS,
        PL_AWS_KEY_ANONYMOUS
    } source;
    struct pl_sigv4_key key;
    char path[PATH_MAX]; /* of the credentials file or the token */
    const char *profile;
    const char *sts_url;
    char sts_host[256];
    uint64_t renew_ms, expiry_ms; /* of a temporary key, by the clock of `now_ms` */
    struct pl_reason problem;     /* why nothing has replaced a refused anonymous key */
};

/** An environment variable. An empty one counts as not set. */
const char *pl_aws_variable(const char *name, const char *otherwise);

/** Choose the source, and contact nothing. The caller wipes `credentials`, also after a failure. PL_ECONFIG. */
int pl_aws_credentials_init(struct pl_aws_credentials *credentials,
                            const struct pl_aws_credentials_options *options, struct pl_reason *why);

/** Bring `key` up to date, which may send a request with `http`. `now_ms` is monotonic. PL_EIO: a retry may succeed. */
int pl_aws_credentials_refresh(struct pl_aws_credentials *credentials, struct pl_http_client *http,
                               uint64_t now_ms, struct pl_reason *why);

/** The endpoint has refused the key `id`. True: the next refresh gives another one. */
bool pl_aws_credentials_replace(struct pl_aws_credentials *credentials, const char *id);

/** True if a variable asks for another key than the one in use. `warning` then says so. */
bool pl_aws_credentials_ignore_variable(const struct pl_aws_credentials *credentials,
                                        struct pl_reason *warning);

#endif
