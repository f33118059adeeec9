/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_TASK_PASSWORD_LIMITS_H
#define PL_NODE_TASK_PASSWORD_LIMITS_H

#include "base/bytes.h"

/**
 * How often public clients may have passwords hashed or checked on this node. With the gateway's default rate, in a minute:
 *
 *     60   errands from one address
 *     10   wrong passwords for one account from one address
 *     60   wrong passwords for one account from all, so that one stranger locks nobody out
 *
 * The table has a fixed size. When it is full, it forgets those who have used the least. Its owner does the locking.
 */
struct pl_password_limits;

struct pl_password_client {
    struct pl_bytes address; /* as text. An IPv6 network of 64 bits counts as one */
    uint32_t rate;           /* --gateway-rate, which scales the limits; 0: there are none */
    uint64_t account;        /* a hash of what it tries to sign in as */
};

/** Free it with free(). `seed` must be secret. NULL: no memory. */
struct pl_password_limits *pl_password_limits_new(uint64_t seed);

/** Count an errand. False: the address has had too many. */
bool pl_password_limits_admit(struct pl_password_limits *limits, const struct pl_password_client *client,
                              uint64_t now_ns);

/** Count a password as wrong before it is checked, so that concurrent checks cannot pass the limit. False: it must not be checked. */
bool pl_password_limits_guess(struct pl_password_limits *limits, const struct pl_password_client *client,
                              uint64_t now_ns);

/** That password was not wrong after all. */
void pl_password_limits_forgive(struct pl_password_limits *limits, const struct pl_password_client *client);

#endif
