/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_REPOSITORY_S3_CLIENT_H
#define PL_CLI_REPOSITORY_S3_CLIENT_H

#include "cli/aws/client.h"
#include "cli/repository/repository.h"

/** Addresses and signs one thread's requests to a bucket, and judges their failures. It has no default host. */
struct pl_s3_client {
    struct pl_repository_options options;
    struct pl_bytes bucket;
    char prefix[512];         /* empty, or ends with a slash */
    const char *other_region; /* to try if the signer's is refused; may be NULL */
    struct pl_aws_endpoint endpoint;
    struct pl_aws_client aws;
    struct pl_http_client http; /* has the last reply */
    unsigned stall_doublings;   /* after uploads that have timed out, since the last one that has not */
};

struct pl_s3_call {
    const char *method;
    const char *name;  /* NULL: the bucket itself */
    const char *query; /* escaped and sorted */
    struct pl_bytes body;
    const char *content_md5; /* in Base64; NULL: this is no upload */

    /** Called after a status of 2xx, which a proxy's maintenance page can have too. PL_EIO leads to a retry. */
    int (*check)(struct pl_s3_client *client, const struct pl_s3_call *call, struct pl_reason *why);
    void *state;
};

/** `client` is zeroed, and must not move. Deinit it after a failure too. PL_ECONFIG. */
int pl_s3_client_init(struct pl_s3_client *client, const struct pl_repository_options *options,
                      struct pl_reason *why);
void pl_s3_client_deinit(struct pl_s3_client *client);

/** With retries. PL_ENOTFOUND, PL_EEXISTS, and the failures in repository.h. */
int pl_s3_client_perform(struct pl_s3_client *client, const struct pl_s3_call *call, struct pl_reason *why);

/** Send the request once, without `check`. Returns 0 for a reply with any status. */
int pl_s3_client_send(struct pl_s3_client *client, const struct pl_s3_call *call, struct pl_reason *why);

#endif
