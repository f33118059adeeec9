/* SPDX-License-Identifier: MIT */
#include "daemon/loop/balance.h"

#include "test.h"

/* What one I/O thread of two was seen to do under each load, on two cores. */
static const struct pl_balance_sample lone_gets = { .busy = 0.84, .ns_a_receipt = 8500 },
                                      http_gets = { .busy = 0.9, .ns_a_receipt = 15000 },
                                      many_gets = { .busy = 0.87, .ns_a_receipt = 38000 },
                                      queries = { .busy = 0.9, .ns_a_receipt = 54000 },
                                      many_puts = { .busy = 0.8, .others_busy = 0.6, .ns_a_receipt = 38000 },
                                      nothing = { .busy = 0.01 };

static bool judge(struct pl_balance *balance, struct pl_balance_sample sample, uint32_t times)
{
    bool changed = false;

    for (uint32_t i = 0; i < times; i++)
        changed = pl_balance_judge(balance, &sample) || changed;
    return changed;
}

static void only_reads_that_compute_get_the_reserve(void)
{
    struct pl_balance balance = { .count = 2 };

    CHECK(!judge(&balance, nothing, 10) && !judge(&balance, lone_gets, 10) &&
          !judge(&balance, http_gets, 10));
    CHECK(!judge(&balance, many_puts, 10));
    CHECK(!balance.spread);
    CHECK(judge(&balance, many_gets, 2) && balance.spread);
    balance = (struct pl_balance){ .count = 2 };
    CHECK(judge(&balance, queries, 2) && balance.spread);
}

static void one_sample_changes_nothing(void)
{
    struct pl_balance balance = { .count = 2 };

    for (int i = 0; i < 10; i++)
        CHECK(!judge(&balance, many_gets, 1) && !judge(&balance, lone_gets, 1));
    CHECK(judge(&balance, many_gets, 2));
    for (int i = 0; i < 10; i++)
        CHECK(!judge(&balance, nothing, 3) && !judge(&balance, many_gets, 1));
    CHECK(judge(&balance, nothing, 4) && !balance.spread);
}

static void the_reserve_is_given_back_when_the_load_changes(void)
{
    const struct pl_balance_sample loads[] = { lone_gets, many_puts, nothing };

    for (size_t i = 0; i < sizeof loads / sizeof loads[0]; i++) {
        struct pl_balance balance = { .count = 2, .spread = true };

        CHECK(judge(&balance, loads[i], 4) && !balance.spread);
    }
}

/* With more cores there are more threads that always serve, and all of them must be at work. */
static void half_idle_threads_need_no_reserve(void)
{
    struct pl_balance balance = { .count = 8 };
    struct pl_balance_sample sample = { .busy = 3.5, .ns_a_receipt = 50000 };

    CHECK(!judge(&balance, sample, 10));
    sample.busy = 6.5;
    CHECK(judge(&balance, sample, 2));
}

static void a_burst_of_reads_is_looked_at_again_soon(void)
{
    const struct pl_balance usual = { .count = 2 }, spread = { .count = 2, .spread = true };
    const struct pl_balance_sample begun = { .busy = 0.3, .ns_a_receipt = 54000 },
                                   rare = { .busy = 0.01, .ns_a_receipt = 54000 };

    CHECK(pl_balance_suspects(&usual, &begun) && pl_balance_suspects(&usual, &queries));
    CHECK(!pl_balance_suspects(&usual, &rare) && !pl_balance_suspects(&usual, &nothing));
    CHECK(!pl_balance_suspects(&usual, &lone_gets) && !pl_balance_suspects(&usual, &many_puts));
    CHECK(!pl_balance_suspects(&spread, &queries));
}

int main(void)
{
    RUN(only_reads_that_compute_get_the_reserve);
    RUN(one_sample_changes_nothing);
    RUN(the_reserve_is_given_back_when_the_load_changes);
    RUN(half_idle_threads_need_no_reserve);
    RUN(a_burst_of_reads_is_looked_at_again_soon);
    return test_summary();
}
