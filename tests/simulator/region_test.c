/* SPDX-License-Identifier: MIT */
#include "region.h"
#include "seed.h"

#include "unit/support/scratch_tree.h"
#include "unit/support/test.h"

#include <malloc.h>

/*
 * A global table in simulated disasters:
 *
 *     region_simulator [--clocks] [COUNT [FIRST_SEED]]
 *     region_simulator --founding
 *
 * With --founding two regions want to found the table at once, in fixed orders of events.
 * With --clocks the clocks step by a second to a year, and no item may expire early in a region whose clock is right.
 * PL_REGION_SEEDS in the environment is the default of COUNT.
 */
enum { COUNT = 500, ALL_EVENTS_COUNT = 500 };

static const char *const descriptions[] = {
#define REGION_EVENT_DESCRIPTION(name, description) description,
    REGION_EVENT_MAP(REGION_EVENT_DESCRIPTION)
#undef REGION_EVENT_DESCRIPTION
};

static int run_races(void)
{
    static const struct region_race races[] = {
        { .slow = 0, .other_has_item = true },
        { .slow = 0, .slow_had_item = true, .other_has_item = true },
        { .slow = 1, .slow_had_item = true, .other_has_item = true },
        { .slow = 1, .slow_had_item = true },
    };
    int count = sizeof races / sizeof *races, failed = 0;

    for (int i = 0; i < count; i++) {
        char failure[512];

        region_run_race(&races[i], scratch(), failure);
        if (failure[0] != '\0') {
            fprintf(stderr, "race %d: %s\n", i, failure);
            failed++;
        }
    }
    printf("%d passed, %d failed\n", count - failed, failed);
    return failed > 0;
}

static int run_seeds(int argc, char **argv)
{
    bool steps_clocks = argc > 1 && strcmp(argv[1], "--clocks") == 0;
    const char *asked = argc > 1 + steps_clocks ? argv[1 + steps_clocks] : getenv("PL_REGION_SEEDS");
    uint64_t count = asked != NULL ? strtoull(asked, NULL, 10) : (uint64_t)test_count(15, COUNT);
    uint64_t first = argc > 2 + steps_clocks ? strtoull(argv[2 + steps_clocks], NULL, 10) : test_seed(),
             seed = first;
    uint64_t events[REGION_EVENTS] = { 0 };
    char failure[512] = "";
    bool well;

#ifdef M_MMAP_THRESHOLD
    /* Each store allocates megabytes of zeroes that it never touches. Mapped, they cost nothing. */
    mallopt(M_MMAP_THRESHOLD, 512 << 10);
    mallopt(M_TRIM_THRESHOLD, 256 << 20);
#endif
    for (; seed - first < count && failure[0] == '\0'; seed++) {
        seed_announce(seed);
        region_run(seed, steps_clocks, scratch(), events, failure);
    }
    well = failure[0] == '\0';
    if (!well)
        fprintf(stderr, "seed %llu: %s\n", (unsigned long long)seed - 1, failure);
    printf("%llu seeds from %llu:\n", (unsigned long long)(seed - first), (unsigned long long)first);
    /* A long run that lacks one of them tests less than it says. */
    for (int i = 0; i < REGION_EVENTS; i++) {
        printf("%10llu %s\n", (unsigned long long)events[i], descriptions[i]);
        if (events[i] == 0 && !steps_clocks && count >= ALL_EVENTS_COUNT && failure[0] == '\0') {
            fprintf(stderr, "there were no %s\n", descriptions[i]);
            well = false;
        }
    }
    printf("%d passed, %d failed\n", well, !well);
    return !well;
}

int main(int argc, char **argv)
{
    return argc > 1 && strcmp(argv[1], "--founding") == 0 ? run_races() : run_seeds(argc, argv);
}
