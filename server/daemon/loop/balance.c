/* SPDX-License-Identifier: MIT */
#include "daemon/loop/balance.h"

#include <time.h>

enum { VOTES_TO_SPREAD = 2, VOTES_TO_GATHER = 4 };

/*
 * To read and answer one request costs a loop 9 us, over HTTP 15 us, most of it in the kernel. 16 GETs that come together cost
 * 38 us, a query of 100 items 50 us: then a second core helps. Between these bounds nothing changes, so that no load moves
 * connections to and fro.
 */
#define COMPUTES_NS 25000.0
#define WAITS_NS    18000.0

static bool computes(const struct pl_balance_sample *sample)
{
    return sample->others_busy < 0.2 && sample->ns_a_receipt > COMPUTES_NS;
}

static bool helps(const struct pl_balance *balance, const struct pl_balance_sample *sample)
{
    double base = balance->count - 1;

    if (balance->spread)
        return sample->busy > 0.5 * base && sample->others_busy < 0.4 && sample->ns_a_receipt > WAITS_NS;
    return sample->busy > 0.7 * base && computes(sample);
}

bool pl_balance_suspects(const struct pl_balance *balance, const struct pl_balance_sample *sample)
{
    return !balance->spread && sample->busy > 0.1 * (balance->count - 1) && computes(sample);
}

bool pl_balance_judge(struct pl_balance *balance, const struct pl_balance_sample *sample)
{
    if (helps(balance, sample) == balance->spread) {
        balance->votes = 0;
        return false;
    }
    if (++balance->votes < (balance->spread ? VOTES_TO_GATHER : VOTES_TO_SPREAD))
        return false;
    balance->votes = 0;
    balance->spread = !balance->spread;
    return true;
}

static uint64_t clock_ns(clockid_t clock)
{
    struct timespec time;

    clock_gettime(clock, &time);
    return (uint64_t)time.tv_sec * 1000000000 + (uint64_t)time.tv_nsec;
}

static struct pl_balance_sums sums(const struct pl_balance *balance)
{
    struct pl_balance_sums now = { 0 };

    for (uint32_t i = 0; i < balance->count; i++) {
        struct pl_loop_work work;

        pl_loop_work(balance->loops[i], &work);
        now.loops.cpu_ns += work.cpu_ns;
        now.loops.receipts += work.receipts;
    }
    now.process_ns = clock_ns(CLOCK_PROCESS_CPUTIME_ID);
    now.wall_ns = clock_ns(CLOCK_MONOTONIC);
    return now;
}

static struct pl_balance_sample sample_between(const struct pl_balance_sums *from,
                                               const struct pl_balance_sums *to)
{
    double wall_ns = (double)(to->wall_ns - from->wall_ns),
           loops_ns = (double)(to->loops.cpu_ns - from->loops.cpu_ns);
    double others_ns = (double)(to->process_ns - from->process_ns) - loops_ns;
    uint64_t receipts = to->loops.receipts - from->loops.receipts;

    return (struct pl_balance_sample){ .busy = loops_ns / wall_ns,
                                       .others_busy = others_ns / wall_ns,
                                       .ns_a_receipt = receipts == 0 ? 0 : loops_ns / (double)receipts };
}

static void move_connections(const struct pl_balance *balance)
{
    struct pl_loop *reserve = balance->loops[balance->count - 1];
    uint32_t base = balance->count - 1;

    for (uint32_t i = 0; i < base; i++)
        pl_loop_migrate(balance->loops[i], reserve, balance->spread ? balance->count : 0);
    pl_loop_migrate(reserve, NULL, balance->spread ? 0 : 1);
}

bool pl_balance_tick(struct pl_balance *balance)
{
    struct pl_balance_sums now;
    struct pl_balance_sample sample;

    if (balance->count < 2)
        return false;
    now = sums(balance);
    sample = sample_between(&balance->before, &now);
    balance->before = now;
    if (pl_balance_judge(balance, &sample))
        move_connections(balance);
    return pl_balance_suspects(balance, &sample);
}
