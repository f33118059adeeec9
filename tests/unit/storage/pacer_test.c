/* SPDX-License-Identifier: MIT */
#include "storage/store/pacer.h"

#include "base/timed_wait.h"
#include "test.h"

/* What the pacer earns in `ms`, during which the shard applies `bytes`. */
static int64_t earned(struct pl_pacer *pacer, uint64_t ms, uint64_t bytes)
{
    pacer->credit_bytes = 0;
    pacer->applied_bytes += bytes;
    pl_pacer_refill(pacer, pacer->seen_ns + ms * PL_MS_NS);
    return pacer->credit_bytes;
}

static void the_rate_follows_the_writes_and_has_a_floor(void)
{
    struct pl_pacer pacer = { 0 };

    CHECK(earned(&pacer, 1, 100000) == 400000 && earned(&pacer, 1, 100) == 32 << 10);
    CHECK(earned(&pacer, 1, 0) == 32 << 10);
    pacer.lags = true;
    CHECK(earned(&pacer, 1, 100000) == 800000);
}

static void a_pause_raises_the_floor_but_saves_up_little(void)
{
    struct pl_pacer pacer = { 0 };

    CHECK(earned(&pacer, 1, 1) > 0 && earned(&pacer, 60000, 0) == 2 << 20 &&
          earned(&pacer, 1, 0) == 128 << 10);
}

static void cold_pages_lower_only_the_floor(void)
{
    struct pl_pacer pacer = { .slowdown = 3 };

    CHECK(earned(&pacer, 1, 100000) == 400000 && earned(&pacer, 1, 100) == 8 << 10);
    pl_pacer_spend_cold(&pacer, 1000, 4096);
    CHECK(earned(&pacer, 1, 100) == 32 << 10);
}

/* A terabyte would take hours. */
static void nobody_waits_for_a_pacer_that_is_off_or_hurried(void)
{
    struct pl_pacer pacer = { 0 };

    pl_pacer_spend(&pacer, UINT64_C(1) << 40);
    CHECK(pacer.credit_bytes == 0);
    pacer.is_on = pacer.is_hurried = true;
    pl_pacer_spend(&pacer, UINT64_C(1) << 40);
    CHECK(pacer.credit_bytes == 0);
}

int main(void)
{
    RUN(the_rate_follows_the_writes_and_has_a_floor);
    RUN(a_pause_raises_the_floor_but_saves_up_little);
    RUN(cold_pages_lower_only_the_floor);
    RUN(nobody_waits_for_a_pacer_that_is_off_or_hurried);
    return test_summary();
}
