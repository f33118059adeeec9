/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_HTTP_SIGV4_INTERNAL_H
#define PL_PROTOCOL_HTTP_SIGV4_INTERNAL_H

#include "protocol/http/sigv4.h"

/**
 * What the two files of sigv4 share. sigv4_read.c finds the parts of a signature and checks their form.
 * sigv4.c computes the signature again and compares.
 */
enum {
    PL_SIGV4_TIME_LEN = 16, /* 20150830T123600Z */
    PL_SIGV4_SCOPE_PARTS = 5,
};

struct pl_sigv4_signature {
    bool in_query;
    struct pl_bytes algorithm;
    struct pl_bytes credential;
    struct pl_bytes signed_names; /* host;x-amz-date */
    struct pl_bytes signature;
    struct pl_bytes date;                        /* as it stands in the request */
    struct pl_bytes scope[PL_SIGV4_SCOPE_PARTS]; /* key id, day, region, service, terminator */
    char time[PL_SIGV4_TIME_LEN];                /* the date as it is signed */
    int64_t time_s;
    const struct pl_access_key *key; /* NULL: nobody knows it */
};

struct pl_sigv4_verifier {
    struct pl_sigv4 *sigv4;
    const struct pl_sigv4_request *request;
    struct pl_buf *words;
    struct pl_sigv4_refusal *refusal;
    struct pl_sigv4_signature signature;
};

/**
 * Find the signature's parts, in whichever form they have. As for all functions below, false means refused,
 * with the reason.
 */
bool pl_sigv4_read_form(struct pl_sigv4_verifier *v);

/** Check what the form does not show: the algorithm, the time and the scope. */
bool pl_sigv4_read_claims(struct pl_sigv4_verifier *v);

/** Refuse with a literal sentence, with one that quotes the client, or with the text in `words`. */
bool pl_sigv4_refuse(struct pl_sigv4_verifier *v, const char *type, const char *sentence);
bool pl_sigv4_refuse_saying(struct pl_sigv4_verifier *v, const char *type, const char *before,
                            struct pl_bytes said, const char *after);
bool pl_sigv4_refuse_in_words(struct pl_sigv4_verifier *v, const char *type);

/** Cut the text before the first `separator` off `*rest`. */
struct pl_bytes pl_sigv4_cut(struct pl_bytes *rest, char separator);

/** The next byte of a query; %XX is one byte. */
char pl_sigv4_take_decoded(struct pl_bytes *text);

#endif
