/* SPDX-License-Identifier: MIT */
#include "daemon/loop/auth_delay.h"

#include "test.h"

enum { HERE = 7, NOW_MS = 1000000 };

static void the_delay_grows_to_its_limit_and_is_forgotten(void)
{
    struct pl_auth_delay delay = { .seed = 1 };
    uint64_t forgotten_ms;

    for (int i = 0; i < PL_AUTH_DELAY_FREE; i++) {
        CHECK(pl_auth_delay_ms(&delay, HERE, NOW_MS) == 0);
        pl_auth_delay_add(&delay, HERE, NOW_MS);
    }
    for (uint64_t ms = PL_AUTH_DELAY_STEP_MS; ms < PL_AUTH_DELAY_MAX_MS; ms += PL_AUTH_DELAY_STEP_MS) {
        CHECK(pl_auth_delay_ms(&delay, HERE, NOW_MS) == ms);
        pl_auth_delay_add(&delay, HERE, NOW_MS);
    }
    for (int i = 0; i < 1000000; i++)
        pl_auth_delay_add(&delay, HERE, NOW_MS);
    CHECK(pl_auth_delay_ms(&delay, HERE, NOW_MS) == PL_AUTH_DELAY_MAX_MS);
    forgotten_ms = NOW_MS + PL_AUTH_DELAY_FORGET_MS *
                                (PL_AUTH_DELAY_FREE + PL_AUTH_DELAY_MAX_MS / PL_AUTH_DELAY_STEP_MS);
    CHECK(pl_auth_delay_ms(&delay, HERE, forgotten_ms) == 0);
}

static void hardly_anybody_pays_for_another_network(void)
{
    uint64_t seed = test_seed();
    struct pl_auth_delay delay = { .seed = test_random(&seed) };
    int delayed = 0;

    for (int i = 0; i < 100; i++)
        pl_auth_delay_add(&delay, HERE, NOW_MS);
    for (uint64_t network = HERE + 1; network <= HERE + 10000; network++)
        delayed += pl_auth_delay_ms(&delay, network, NOW_MS) > 0;
    CHECK_MSG(delayed < 100, "%d of 10000, seed %llu", delayed, (unsigned long long)delay.seed);
}

int main(void)
{
    RUN(the_delay_grows_to_its_limit_and_is_forgotten);
    RUN(hardly_anybody_pays_for_another_network);
    return test_summary();
}
