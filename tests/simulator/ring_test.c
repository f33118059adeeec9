/* SPDX-License-Identifier: MIT */
#include "ring.h"
#include "seed.h"

#include "unit/support/scratch_tree.h"
#include "unit/support/test.h"

#include <malloc.h>

/*
 * A ring in simulated disasters:
 *
 *     ring_simulator [--archive | --coverage | --narrow | --uneven | --large | --unique | --scans | --deposed | --schedule] [COUNT [FIRST_SEED]]
 *
 * With --archive every seed has an archiver, and otherwise some run a second time with one.
 * With --narrow a partition moves and a replica is copied over links of limited rate.
 * With --uneven every seed has uneven speeds and tellers that interfere with each other.
 * With --large some commits of every seed have up to 10,000 writes.
 * With --unique the tables have unique global indexes.
 * With --scans functions that only read also scan and count.
 * With --schedule calls are scheduled, replaced and cancelled.
 * --coverage also has many commits, and ends when pointers and own items have met each kind of fault. It fails if COUNT is too small.
 * PL_RING_SEEDS in the environment is the default of COUNT. With PL_GROUPS=default no node sets --groups, and with
 * PL_GROUPS=1 all do. Otherwise the seed decides. With PL_RING_ADDS set, each seed runs only in the variant with shared ADDs.
 */
enum { COUNT = 60, ALL_EVENTS_COUNT = 500, COVERED_TIMES = 20 };
/* Of so many seeds, one runs a second time with old copies and one with shared ADDs, or one with an archive. */
enum { VARIANT_SEEDS = 4, ARCHIVE_SEEDS = 12 };

static const char *const descriptions[] = {
#define RING_EVENT_DESCRIPTION(name, description) description,
    RING_EVENT_MAP(RING_EVENT_DESCRIPTION)
#undef RING_EVENT_DESCRIPTION
};

static bool is_covered(const uint64_t events[RING_EVENTS])
{
    for (int i = RING_HOME_WRITES; i <= RING_OWN_RESTORED; i++)
        if (events[i] < COVERED_TIMES)
            return false;
    return true;
}

static int run(int argc, char **argv, enum ring_variant first_variant)
{
    const char *asked = argc > 1 ? argv[1] : getenv("PL_RING_SEEDS");
    uint64_t count = asked != NULL ? strtoull(asked, NULL, 10) : (uint64_t)test_count(5, COUNT);
    uint64_t first = argc > 2 ? strtoull(argv[2], NULL, 10) : test_seed(), seed = first;
    uint64_t events[RING_EVENTS] = { 0 };
    bool must_cover = first_variant == RING_MANY_COMMITS;
    char failure[512] = "";
    bool well;

#ifdef M_MMAP_THRESHOLD
    /* Each store allocates megabytes of zeroes that it never touches. Mapped, they cost nothing. */
    mallopt(M_MMAP_THRESHOLD, 512 << 10);
    mallopt(M_TRIM_THRESHOLD, 256 << 20);
#endif
    for (; seed - first < count && failure[0] == '\0' && !(must_cover && is_covered(events)); seed++) {
        seed_announce(seed);
        ring_run(seed, first_variant, scratch(), events, failure);
        if (first_variant != RING_PLAIN || failure[0] != '\0')
            continue;
        if (seed % 2 == 1)
            ring_run(seed, seed % VARIANT_SEEDS == 1 ? RING_WITH_OLD_COPIES : RING_SHARED_ADDS, scratch(),
                     events, failure);
        else if (seed % ARCHIVE_SEEDS == 2)
            ring_run(seed, RING_WITH_ARCHIVE, scratch(), events, failure);
    }
    if (must_cover && failure[0] == '\0' && !is_covered(events))
        snprintf(failure, sizeof failure, "pointers or own items have met some kind of fault too seldom");
    well = failure[0] == '\0';
    if (!well)
        fprintf(stderr, "seed %llu: %s\n", (unsigned long long)seed - 1, failure);
    printf("%llu seeds from %llu:\n", (unsigned long long)(seed - first), (unsigned long long)first);
    /* A long run that lacks one of them tests less than it says. */
    for (int i = 0; i < RING_EVENTS; i++) {
        printf("%10llu %s\n", (unsigned long long)events[i], descriptions[i]);
        if (events[i] == 0 && (i < RING_LARGE_COMMITS || i > RING_DUPLICATES) && count >= ALL_EVENTS_COUNT &&
            first_variant == RING_PLAIN && failure[0] == '\0') {
            fprintf(stderr, "there were no %s\n", descriptions[i]);
            well = false;
        }
    }
    printf("%d passed, %d failed\n", well, !well);
    return !well;
}

int main(int argc, char **argv)
{
    static const char *const flags[] = {
        [RING_WITH_ARCHIVE] = "--archive", [RING_MANY_COMMITS] = "--coverage", [RING_NARROW] = "--narrow",
        [RING_UNEVEN] = "--uneven",        [RING_LARGE] = "--large",           [RING_UNIQUE] = "--unique",
        [RING_WITH_SCANS] = "--scans",     [RING_DEPOSED] = "--deposed",       [RING_SCHEDULE] = "--schedule",
    };

    for (enum ring_variant variant = 0; argc > 1 && variant < sizeof flags / sizeof flags[0]; variant++)
        if (flags[variant] != NULL && strcmp(argv[1], flags[variant]) == 0)
            return run(argc - 1, argv + 1, variant);
    return run(argc, argv, getenv("PL_RING_ADDS") != NULL ? RING_SHARED_ADDS : RING_PLAIN);
}
