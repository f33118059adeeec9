/* SPDX-License-Identifier: MIT */
#include "seed.h"
#include "shards.h"

#include "base/clock.h"
#include "unit/support/scratch_tree.h"
#include "unit/support/test.h"

#include <stddef.h>

/*
 * Whole shards in simulated disasters:
 *
 *     shard_simulator [COUNT [FIRST_SEED [DIRECTORY]]]
 *
 * Without a first seed (or with 0), new ones come every time. A seed that ever failed stays in `failed_once`. Each cluster is
 * new, or founded from a one-node database, the DIRECTORY.
 */
enum { COUNT = 200, RUN_MS = 6000, CORRUPTION_SEEDS = 20 };

static const uint64_t failed_once[] = { 1,
                                        248,
                                        90168,
                                        1798146224119968266,
                                        1798146224119968604,
                                        1798162736345161,
                                        1798230000008089,
                                        1798230000019172 };

/* The sum over all seeds. */
static const struct sum {
    const char *what;
    size_t offset; /* in an outcome */
    bool is_rare;
} sums[] = {
#define SUM(what, field) { what, offsetof(struct shards_outcome, field) }
    SUM("writes", writes),
    SUM("strong reads", reads),
    SUM("eventual reads", eventual_reads),
    SUM("entries", entries),
    SUM("leads", leads),
    SUM("checkpoints", checkpoints),
    SUM("crashes", crashes),
    SUM("crashes of all", faults[SHARDS_BLACKOUT]),
    SUM("crashes at the start", short_starts),
    SUM("restarts beside a slow leader", faults[SHARDS_RESTART]),
    SUM("torn writes", torn),
    SUM("nodes cut off", faults[SHARDS_CUT]),
    SUM("leaders cut off", faults[SHARDS_CUT_LEADER]),
    SUM("pauses", faults[SHARDS_PAUSE]),
    SUM("slow disks", faults[SHARDS_SLOW_DISK]),
    SUM("full disks", faults[SHARDS_FULL_DISK]),
    SUM("failing disks", faults[SHARDS_FAILING_DISK]),
    SUM("corrupt journals", faults[SHARDS_CORRUPTION]),
    SUM("hand-overs", faults[SHARDS_HAND_OVER]),
    SUM("changes of members", faults[SHARDS_MEMBERS]),
    SUM("disks lost", lost_disks),
    SUM("states copied", copies),
    SUM("states dropped", dropped),
    SUM("answers to who copies", pages),
    SUM("copies that went on after a start", resumed_copies),
    SUM("copies cut off", faults[SHARDS_CUT_COPY]),
    SUM("crashes during a copy", faults[SHARDS_CRASH_COPY]),
    SUM("leaders disturbed during a copy", faults[SHARDS_LEADER_COPY]),
    SUM("leaders that came during a copy", leads_in_copies),
#undef SUM
    { "corrupt replicas rebuilt", offsetof(struct shards_outcome, rebuilds), .is_rare = true },
    { "writes that nobody is sure of", offsetof(struct shards_outcome, unsure), .is_rare = true },
};
enum { SUMS = sizeof sums / sizeof sums[0] };
static uint64_t totals[SUMS];

static bool run_with(struct shards_options options, struct shards_outcome *outcome)
{
    options.folder = scratch();
    seed_announce(options.seed);
    shards_run(&options, outcome);
    for (int i = 0; i < SUMS; i++)
        totals[i] += *(const uint64_t *)((const char *)outcome + sums[i].offset);
    if (outcome->failure[0] == '\0')
        return true;
    fprintf(stderr, "seed %llu: %s\n", (unsigned long long)options.seed, outcome->failure);
    return false;
}

static bool run(uint64_t seed, const char *old)
{
    struct shards_outcome outcome;

    return run_with((struct shards_options){ .seed = seed, .run_ms = RUN_MS, .old = old }, &outcome);
}

/* Depending on the seed, the follower copies the state instead, or the flipped bits miss its entries. */
static bool rebuilds_corrupt_leaders(void)
{
    uint64_t wanted = (uint64_t)test_count(1, 5);
    struct shards_outcome outcome;

    for (uint64_t seed = 1; seed <= CORRUPTION_SEEDS && wanted > 0; seed++) {
        if (!run_with((struct shards_options){ .seed = seed, .ends_corrupt = true }, &outcome))
            return false;
        wanted -= outcome.rebuilds;
    }
    if (wanted > 0)
        fprintf(stderr, "too few leaders noticed that their journals are corrupt\n");
    return wanted == 0;
}

/* A run of this length that lacks one of them tests less than it says. */
static bool had_everything(void)
{
    bool all = true;

    for (int i = 0; i < SUMS; i++) {
        printf("%10llu %s\n", (unsigned long long)totals[i], sums[i].what);
        all = all && (totals[i] > 0 || sums[i].is_rare);
    }
    return all;
}

int main(int argc, char **argv)
{
    uint64_t count = argc > 1 ? strtoull(argv[1], NULL, 10) : (uint64_t)test_count(3, COUNT);
    uint64_t first = argc > 2 ? strtoull(argv[2], NULL, 10) : 0;
    const char *old = argc > 3 ? argv[3] : NULL;
    bool well = true;

    if (first == 0)
        first = getenv("PL_SEED") != NULL ? test_seed() : (uint64_t)pl_clock_system().wall_ms(NULL) * 1000;
    for (size_t i = 0; i < sizeof failed_once / sizeof failed_once[0] && argc < 3; i++)
        well = run(failed_once[i], old) && well;
    if (argc < 3)
        well = rebuilds_corrupt_leaders() && well;
    for (uint64_t i = 0; i < count && well; i++)
        well = run(first + i, old);
    printf("%llu seeds from %llu:\n", (unsigned long long)count, (unsigned long long)first);
    well = well && (had_everything() || count < COUNT);
    printf("%d passed, %d failed\n", well, !well);
    return !well;
}
