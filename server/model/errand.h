/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_ERRAND_H
#define PL_MODEL_ERRAND_H

#include "base/error.h"

/**
 * An *errand* is work that a Lua function asks for, but that is too slow for a transaction. A procedure's run ends there, another thread
 * does the work (node/task/errands.h), and the next run finds the answer (node/procedure/call_errands.h).
 */
enum pl_errand_kind { PL_ERRAND_HASH_PASSWORD, PL_ERRAND_CHECK_PASSWORD, PL_ERRAND_CHECK_JWT };

constexpr size_t PL_ERRAND_ARGUMENTS = 4;
constexpr size_t PL_PASSWORD_HASH_BYTES = 128; /* with its zero byte */

/** An OpenID provider, as a module names it. */
struct pl_provider {
    struct pl_bytes issuer, audience;
    struct pl_bytes keys_url; /* empty: it is discovered */
};

struct pl_errand {
    enum pl_errand_kind kind;
    union {
        struct {
            struct pl_bytes password, stored_hash;
        };
        struct {
            struct pl_bytes jwt;
            struct pl_provider provider;
        };
        struct pl_bytes arguments[PL_ERRAND_ARGUMENTS]; /* those that its kind lacks are empty */
    };

    /* The answer. */
    int rc; /* PL_EREJECTED: the password or token is wrong. Other errors: it could not be done */
    const char *problem; /* a literal, unless `rc` is 0 */
    char hash[PL_PASSWORD_HASH_BYTES];
};

static inline void pl_errand_fail(struct pl_errand *errand, int rc, const char *problem)
{
    errand->rc = rc;
    errand->problem = problem;
}

#endif
