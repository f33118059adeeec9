/* SPDX-License-Identifier: MIT */
#include "cluster.h"

#include "unit/support/test.h"

#include <malloc.h>

/*
 * Consensus in simulated disasters:
 *
 *     consensus_test [COUNT [FIRST_SEED]]
 *
 * Without a first seed or PL_SEED, new ones come every time. A seed that ever failed stays in `failed_once`.
 */
enum { COUNT = 5000, RUN_MS = 6000, FAILURES_MAX = 1 };

static const uint64_t failed_once[] = { 0, 7, 12, 972, 2026122600087693, 2026122416400046177 };

static struct outcome total;
static uint32_t failures, standstills;

static void run(uint64_t seed)
{
    struct outcome outcome;

    cluster_run(seed, RUN_MS, &outcome);
    total.commits += outcome.commits;
    total.elections += outcome.elections;
    total.changes += outcome.changes;
    total.crashes += outcome.crashes;
    total.messages += outcome.messages;
    if (outcome.failure[0] == '\0')
        return;
    if (outcome.stands_still && !ALWAYS_GOES_ON) {
        standstills++;
        return;
    }
    failures++;
    fprintf(stderr, "seed %llu: %s\n", (unsigned long long)seed, outcome.failure);
}

int main(int argc, char **argv)
{
    uint64_t count = argc > 1 ? strtoull(argv[1], NULL, 10) : (uint64_t)test_count(300, COUNT);
    uint64_t fresh =
        getenv("PL_SEED") != NULL ? test_seed() : pl_clock_system().wall_ms(NULL) * UINT64_C(1000);
    uint64_t first = argc > 2 ? strtoull(argv[2], NULL, 10) : fresh;

    /* A cluster is large and mostly never touched: fresh pages from the kernel cost less than clearing the last one's. */
    mallopt(M_MMAP_THRESHOLD, 1 << 20);
    for (size_t i = 0; i < sizeof failed_once / sizeof failed_once[0]; i++)
        run(failed_once[i]);
    for (uint64_t i = 0; i < count && failures < FAILURES_MAX; i++)
        run(first + i);
    printf("%llu seeds from %llu: %llu commits, %llu elections, %llu changes of members, %llu crashes, %llu "
           "messages\n",
           (unsigned long long)count, (unsigned long long)first, (unsigned long long)total.commits,
           (unsigned long long)total.elections, (unsigned long long)total.changes,
           (unsigned long long)total.crashes, (unsigned long long)total.messages);
    if (!ALWAYS_GOES_ON)
        printf("%u of them ended in a standstill, which is known of libraft\n", standstills);
    printf("%d passed, %d failed\n", failures == 0, failures > 0);
    return failures > 0;
}
