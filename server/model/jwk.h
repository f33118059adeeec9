/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_JWK_H
#define PL_MODEL_JWK_H

#include "base/error.h"

/** The public keys of a provider (RFC 7517). Each key has exactly one algorithm, so a token cannot choose how its key is used. */
enum pl_jwk_algorithm { PL_JWK_NONE, PL_JWK_RS256, PL_JWK_ES256, PL_JWK_EDDSA };

/** PL_JWK_NONE for the name of any other. */
enum pl_jwk_algorithm pl_jwk_algorithm(struct pl_bytes name);

/**
 * Append the usable keys of a JSON key set to `keys`, in a form that only pl_jwk_verify() reads. Others are skipped. PL_ESYNTAX: it is
 * no key set. PL_ENOMEM.
 */
[[nodiscard]] int pl_jwk_read_set(struct pl_bytes json, struct pl_buf *keys);

struct pl_signed_text {
    enum pl_jwk_algorithm algorithm;
    struct pl_bytes key_id; /* empty: one of the first few keys with that algorithm */
    struct pl_bytes text, signature;
};

/** 0 if one of the keys has signed the text. PL_EREJECTED: the key with its id has not. Otherwise PL_ENOTFOUND. */
[[nodiscard]] int pl_jwk_verify(struct pl_bytes keys, const struct pl_signed_text *signed_text);

#endif
