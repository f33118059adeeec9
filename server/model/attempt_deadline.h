/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_ATTEMPT_DEADLINE_H
#define PL_MODEL_ATTEMPT_DEADLINE_H

#include "model/token_home.h"

/**
 * A request with a token may have a *deadline*: the database's time, in milliseconds since 1970, after which it must not commit.
 * docs/internals/deadlines.md explains why that makes a client's retries safe. The deadline is no part of the request's digest.
 */
enum { PL_DEADLINE_AHEAD_MS_MAX = 15 * 60 * 1000 };

/** This deadline is always over. With it, a client only asks for the token's result, or else for the database's time. */
enum { PL_DEADLINE_ONLY_ASKS = 1 };

/** 0: it has none. */
static inline uint64_t pl_attempt_deadline_ms(const struct pl_operation *op)
{
    if (!pl_operation_has_token(op) && op->name != PL_OP_LOCATE_TOKEN)
        return 0;
    return op->asked.call.deadline_ms;
}

/** Read a client's decimal number. 0: it is no deadline. */
static inline uint64_t pl_attempt_deadline_parse(struct pl_bytes digits)
{
    enum { DIGITS_MAX = 15 };
    uint64_t ms = 0;

    for (size_t i = 0; i < digits.len; i++) {
        if (i == DIGITS_MAX || digits.data[i] < '0' || digits.data[i] > '9')
            return 0;
        ms = 10 * ms + (uint64_t)(digits.data[i] - '0');
    }
    return ms;
}

#endif
