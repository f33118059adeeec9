/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_HTTP_SIGV4_H
#define PL_PROTOCOL_HTTP_SIGV4_H

#include "protocol/access/access_key.h"
#include "protocol/http/http.h"

#include <nettle/hmac.h>

/**
 * AWS Signature Version 4: finds the signer of a request, and checks that the request was not changed.
 *
 *     canonical request   method, path, query, the signed fields, the body's hash
 *     string to sign      algorithm, time, scope (day/region/service/aws4_request), hash of that
 *     signature           its HMAC under a key made of the secret and the scope
 *
 * It stands in the Authorization header or in the query. Without keys to check it with, a signature of the right
 * form is taken as good. One region is as good as another: there is one view of the data.
 *
 * Rules: "AWS Signature Version 4 for API requests" (IAM user guide); texts as DynamoDB writes them.
 */

/** Keeps the last signing key, which is the same for a day. For one thread. */
struct pl_sigv4 {
    const struct pl_access_keys *keys;      /* NULL: nothing is verified */
    struct pl_bytes service;                /* what a credential must be scoped to */
    struct hmac_sha256_ctx signer;          /* has the signing key of `cached_key` and `cached_scope` */
    struct pl_buf canonical, to_sign;       /* of the request that is being looked at; their memory is kept */
    const struct pl_access_key *cached_key; /* NULL: nothing is cached */
    char cached_scope[128];
    size_t cached_scope_len;
    const struct pl_access_key
        *key; /* that has signed the last request with a good signature; NULL without keys */
};

/** `keys` and `service` ("dynamodb") are lent until deinit; NULL or no keys: nothing is verified. */
void pl_sigv4_init(struct pl_sigv4 *sigv4, const struct pl_access_keys *keys, struct pl_bytes service);
void pl_sigv4_deinit(struct pl_sigv4 *sigv4);

struct pl_sigv4_request {
    const struct pl_http_head *head;
    struct pl_bytes body; /* as it was sent, before it is unpacked */
    int64_t now_ms;
};

/** Why a request is refused. The sentence is ASCII. It lives in `words`, or is a literal. */
struct pl_sigv4_refusal {
    const char *type; /* "InvalidSignatureException" */
    const char *sentence;
    struct pl_bytes
        key_id; /* set only if the key is unknown or the signature wrong. Good as long as `words` and the head */
};

/** True: the request may go on. `words` is scratch. */
bool pl_sigv4_verify(struct pl_sigv4 *sigv4, const struct pl_sigv4_request *request, struct pl_buf *words,
                     struct pl_sigv4_refusal *refusal);

/**
 * Append the key's ID, a slash and the region that a signature names. Nothing is verified. PL_ENOTFOUND: the request has no
 * signature. PL_ENOMEM.
 */
int pl_sigv4_append_signer(const struct pl_http_head *head, struct pl_buf *words, struct pl_buf *out);

/** Append the decoded value of a parameter of the query. False: there is no such parameter. */
bool pl_sigv4_append_parameter(const struct pl_http_head *head, const char *name, struct pl_buf *out);

/* --- signing, for the requests of a cache and of an archive --- */

struct pl_sigv4_key {
    char id[128], secret[512];
    char token[8192]; /* of a session; empty: none */
};

/** For one thread and one service. Zeroed memory with a region, after pl_sigv4_signer_use(). */
struct pl_sigv4_signer {
    struct pl_bytes region;
    struct pl_sigv4_key key;
    char day[8]; /* for which `hmac` has the signing key */
    struct hmac_sha256_ctx hmac;
    struct pl_buf text;
};

void pl_sigv4_signer_use(struct pl_sigv4_signer *signer, const struct pl_sigv4_key *key);
void pl_sigv4_signer_deinit(struct pl_sigv4_signer *signer);

/**
 * Append the request line and the signed fields of a call of DynamoDB's API. The caller adds Content-Length, the empty line and
 * the body. A lack of memory shows in pl_buf_status().
 */
void pl_sigv4_write_call(struct pl_sigv4_signer *signer, const char *host, const char *target,
                         struct pl_bytes body, int64_t now_ms, struct pl_buf *out);

/** Append a byte of a path or a query, percent-encoded as a signature needs it. */
void pl_sigv4_append_escaped(struct pl_buf *out, uint8_t c);

struct pl_sigv4_s3_request {
    const char *method, *host;
    const char *path, *query; /* escaped. The query's parameters are sorted by name */
    struct pl_bytes body;
    int64_t now_ms;
    const char *content_md5;          /* of an upload, which also gets a Content-Type; otherwise NULL */
    const char *encryption, *kms_key; /* ask the storage to encrypt an upload; NULL: no such header */
};

/** Append the header lines that sign a request to S3, except for Host. A lack of memory shows in pl_buf_status(). */
void pl_sigv4_write_s3_fields(struct pl_sigv4_signer *signer, const struct pl_sigv4_s3_request *request,
                              struct pl_buf *out);

#endif
