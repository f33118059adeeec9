/* SPDX-License-Identifier: MIT */
#include "node/replica/utilization.h"

#include "test.h"

static uint32_t sample(struct pl_utilization *utilization, uint64_t cpu_ms, uint64_t now_ms)
{
    return pl_utilization_sample(utilization, cpu_ms * 1000000, now_ms * 1000000);
}

static void only_the_last_complete_period_counts(void)
{
    struct pl_utilization utilization = { 0 };

    CHECK(sample(&utilization, 90000, 100000) == 0);
    CHECK(sample(&utilization, 90250, 100250) == 0);
    CHECK(sample(&utilization, 91500, 102000) == 75);
    CHECK(sample(&utilization, 91500, 103999) == 75);
    CHECK(sample(&utilization, 91900, 106000) == 10);
}

int main(void)
{
    RUN(only_the_last_complete_period_counts);
    return test_summary();
}
