/* SPDX-License-Identifier: MIT */
/* Which requests of one connection may pass each other on their ways to different groups. */
#include "daemon/line/order.h"

#include "test.h"

static const struct pl_request_order keyless = { 0 }, eventual = { .is_eventual = true };
static const struct pl_request_order of_a = { .has_key = true, .key = 1 },
                                     of_b = { .has_key = true, .key = 2 };

static bool passes(struct pl_request_order later, struct pl_request_order earlier)
{
    static struct pl_request first, second;

    first.order = earlier;
    first.next = &second;
    second.order = later;
    return pl_order_may_leave(&first, &second);
}

static void only_eventual_reads_pass_each_other(void)
{
    CHECK(passes(eventual, eventual));
    CHECK(!passes(eventual, keyless) && !passes(keyless, eventual) && !passes(keyless, keyless));
}

/* A transaction has no key. */
static void by_key_a_request_passes_only_those_of_other_keys(void)
{
    CHECK(passes(of_a, of_b));
    CHECK(!passes(of_a, of_a) && !passes(of_a, keyless) && !passes(keyless, of_a));
}

int main(void)
{
    RUN(only_eventual_reads_pass_each_other);
    RUN(by_key_a_request_passes_only_those_of_other_keys);
    return test_summary();
}
