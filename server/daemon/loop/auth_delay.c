/* SPDX-License-Identifier: MIT */
#include "daemon/loop/auth_delay.h"

/* More would make no proof wait longer, only for more time. */
enum { COUNTED_MAX = PL_AUTH_DELAY_FREE + PL_AUTH_DELAY_MAX_MS / PL_AUTH_DELAY_STEP_MS };

/* The last steps of MurmurHash3 mix all bits. */
static uint32_t slot_of(const struct pl_auth_delay *delay, uint64_t network)
{
    uint64_t x = network ^ delay->seed;

    x = (x ^ (x >> 33)) * UINT64_C(0xFF51AFD7ED558CCD);
    x = (x ^ (x >> 33)) * UINT64_C(0xC4CEB9FE1A85EC53);
    return (uint32_t)((x ^ (x >> 33)) % PL_AUTH_DELAY_SLOTS);
}

uint64_t pl_auth_delay_ms(const struct pl_auth_delay *delay, uint64_t network, uint64_t now_ms)
{
    uint64_t until_ms = delay->forgotten_ms[slot_of(delay, network)], wrong, wait_ms;

    if (until_ms <= now_ms)
        return 0;
    wrong = (until_ms - now_ms + PL_AUTH_DELAY_FORGET_MS - 1) / PL_AUTH_DELAY_FORGET_MS;
    if (wrong < PL_AUTH_DELAY_FREE)
        return 0;
    wait_ms = (wrong - PL_AUTH_DELAY_FREE + 1) * PL_AUTH_DELAY_STEP_MS;
    return wait_ms < PL_AUTH_DELAY_MAX_MS ? wait_ms : PL_AUTH_DELAY_MAX_MS;
}

void pl_auth_delay_add(struct pl_auth_delay *delay, uint64_t network, uint64_t now_ms)
{
    uint64_t *until_ms = &delay->forgotten_ms[slot_of(delay, network)];
    uint64_t most_ms = now_ms + COUNTED_MAX * PL_AUTH_DELAY_FORGET_MS;

    *until_ms = (*until_ms > now_ms ? *until_ms : now_ms) + PL_AUTH_DELAY_FORGET_MS;
    if (*until_ms > most_ms)
        *until_ms = most_ms;
}
