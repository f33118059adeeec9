/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LOOP_AUTH_DELAY_H
#define PL_DAEMON_LOOP_AUTH_DELAY_H

#include <stdint.h>

/**
 * Makes guessing secrets slow. The more wrong proofs have come from a network lately, the longer the next one from
 * there waits for its verdict, right or wrong. The first few cost nothing. No wait is longer than PL_AUTH_DELAY_MAX_MS,
 * so other clients in an attacker's network can still authenticate.
 *
 * Networks share the slots of a table of fixed size, by a hash with a secret seed. All other memory starts zeroed.
 */
enum {
    PL_AUTH_DELAY_SLOTS = 1024,
    PL_AUTH_DELAY_FREE = 4,       /* wrong proofs that cost nothing */
    PL_AUTH_DELAY_STEP_MS = 1000, /* what each further one adds */
    PL_AUTH_DELAY_MAX_MS = 3000,
    PL_AUTH_DELAY_FORGET_MS = 10000, /* one wrong proof is forgotten in so long */
};

struct pl_auth_delay {
    uint64_t seed;
    uint64_t forgotten_ms[PL_AUTH_DELAY_SLOTS]; /* when nothing of it is remembered any more */
};

/** How long a proof from `network` has to wait that comes now. */
uint64_t pl_auth_delay_ms(const struct pl_auth_delay *delay, uint64_t network, uint64_t now_ms);

/** A proof from `network` was wrong. */
void pl_auth_delay_add(struct pl_auth_delay *delay, uint64_t network, uint64_t now_ms);

#endif
