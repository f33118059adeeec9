/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_JWT_H
#define PL_MODEL_JWT_H

#include "base/arena.h"
#include "model/errand.h"
#include "model/jwk.h"

/** A signed JSON Web Token in its compact form (RFC 7519), checked as RFC 8725 advises. It never says where its key comes from. */
constexpr size_t PL_JWT_BYTES_MAX = 16 << 10;

/**
 * Check all of the errand's token but its signature, which the caller then gives to pl_jwk_verify(). `out` lives in `arena` and in the
 * token. False: the errand has its answer, which is PL_EREJECTED or PL_ENOMEM.
 */
[[nodiscard]] bool pl_jwt_check_claims(struct pl_errand *errand, int64_t now_ms, struct pl_arena *arena,
                                       struct pl_signed_text *out);

/** The JSON text of a checked token's claims. `memory` has room for the token. */
struct pl_bytes pl_jwt_claims(struct pl_bytes jwt, char *memory);

#endif
