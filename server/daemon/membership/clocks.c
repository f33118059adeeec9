/* SPDX-License-Identifier: MIT */
#include "daemon/membership/clocks.h"

#include <stdlib.h>

#define WALL_MS_MAX (INT64_MAX / 4) /* differences do not overflow */

enum {
    ROUNDING_MS = 2,
    DRIFT_MS = 1000, /* two clocks drift apart by at most 1 ms in this time */
    PRECISE_MS = 500,
    TRAVEL_MS = 100, /* a median that is lower by no more than this shows no error */
    LOWER_MS = 5000, /* a lower median that lasts this long does not come from delays */
};

uint64_t pl_clocks_now_ms(const struct pl_clocks *clocks)
{
    return pl_clock_monotonic_ns(&clocks->machine) / 1000000;
}

static int64_t offset_of(int64_t wall_ms, uint64_t monotonic_ms)
{
    return (wall_ms < 0 ? 0 : wall_ms > WALL_MS_MAX ? WALL_MS_MAX : wall_ms) - (int64_t)monotonic_ms;
}

static int64_t own_offset_ms(const struct pl_clocks *clocks)
{
    struct pl_clock_reading reading = pl_clock_read(&clocks->machine);

    return reading.wall_ms - (int64_t)(reading.monotonic_ns / 1000000);
}

void pl_clocks_init(struct pl_clocks *clocks, struct pl_clock machine)
{
    clocks->machine = machine;
    clocks->began_ms = pl_clocks_now_ms(clocks);
    atomic_init(&clocks->agreed_offset_ms, own_offset_ms(clocks));
    atomic_init(&clocks->tolerance_ms, PL_CLOCK_STEP_MS);
    memset(clocks->spans, 0, sizeof clocks->spans);
    clocks->lower_since_ms = 0;
}

void pl_clocks_note(const struct pl_clocks *clocks, struct pl_roster_node *node, int64_t wall_ms)
{
    node->has_clock = true;
    node->clock_offset_ms = offset_of(wall_ms, pl_clocks_now_ms(clocks));
}

/* The node's span, or else the one that is least worth keeping. */
static struct pl_clock_span *find_span(struct pl_clocks *clocks, uint16_t node)
{
    struct pl_clock_span *oldest = clocks->spans;

    for (struct pl_clock_span *span = clocks->spans; span < clocks->spans + PL_PEERS_MAX; span++) {
        if (span->node == node)
            return span;
        if (span->measured_ms < oldest->measured_ms)
            oldest = span;
    }
    return oldest;
}

/* Earlier answers narrow the span, unless they contradict it: then the clock has stepped. */
void pl_clocks_measure(struct pl_clocks *clocks, uint16_t node, int64_t wall_ms, uint64_t asked_ms)
{
    uint64_t now_ms = pl_clocks_now_ms(clocks);
    struct pl_clock_span *kept = find_span(clocks, node);
    struct pl_clock_span span = { node, offset_of(wall_ms, now_ms), offset_of(wall_ms, asked_ms), now_ms };
    int64_t drift_ms = (int64_t)(now_ms / DRIFT_MS - kept->measured_ms / DRIFT_MS);
    int64_t low_ms = kept->low_ms - drift_ms, high_ms = kept->high_ms + drift_ms;

    if (asked_ms > now_ms)
        return;
    if (kept->node == node && span.low_ms <= high_ms + ROUNDING_MS && span.high_ms >= low_ms - ROUNDING_MS) {
        span.low_ms = low_ms > span.low_ms ? low_ms : span.low_ms;
        span.high_ms = high_ms < span.high_ms ? high_ms : span.high_ms;
    }
    *kept = span;
}

bool pl_clocks_is_measured(struct pl_clocks *clocks, const struct pl_roster_node *node)
{
    const struct pl_clock_span *span = find_span(clocks, node->node);

    return span->node == node->node && node->clock_offset_ms >= span->low_ms - ROUNDING_MS &&
           node->clock_offset_ms <= span->high_ms + ROUNDING_MS;
}

/* ---- comparing -------------------------------------------------------------------------------------- */

/* Of the members that have been heard. */
struct readings {
    int64_t offsets_ms[1 + PL_PEERS_MAX]; /* ascending */
    int count, voters;
};

static void insert(int64_t *ascending, int count, int64_t ms)
{
    for (; count > 0 && ascending[count - 1] > ms; count--)
        ascending[count] = ascending[count - 1];
    ascending[count] = ms;
}

/* A status is too low by the time that it has travelled. If the clock has really stepped back, the next answer shows that. */
static int64_t reading_of(struct pl_clocks *clocks, const struct pl_roster_node *node)
{
    const struct pl_clock_span *span = find_span(clocks, node->node);

    return span->node == node->node && span->low_ms > node->clock_offset_ms ? span->low_ms
                                                                            : node->clock_offset_ms;
}

static struct readings gather(struct pl_clocks *clocks, const struct pl_roster *roster)
{
    struct readings all = { .count = 0 };

    for (const struct pl_roster_node *node = roster->each; node < roster->each + roster->count; node++) {
        if (!node->has_clock || !pl_roster_is_member(roster, node))
            continue;
        insert(all.offsets_ms, all.count++,
               node == roster->each ? node->clock_offset_ms : reading_of(clocks, node));
        all.voters += pl_roster_votes(roster, node);
    }
    return all;
}

/* A single voter leads before it has heard anybody, and must be able to go on without its followers. */
static bool are_enough(const struct pl_clocks *clocks, const struct readings *all,
                       const struct pl_members *members)
{
    return 2 * all->count > members->voter_count + members->learner_count ||
           (2 * all->voters > members->voter_count &&
            pl_clocks_now_ms(clocks) - clocks->began_ms >= PL_CLOCKS_WAIT_MS);
}

static bool are_near(int64_t a_ms, int64_t b_ms)
{
    return llabs(a_ms - b_ms) <= PL_CLOCK_STEP_MS;
}

static bool was_precise(const struct pl_clocks *clocks)
{
    return atomic_load(&clocks->tolerance_ms) <= PRECISE_MS;
}

/* While this machine's clock is right, it is the best reading. So after a step, its earlier time goes on exactly. */
static void agree(struct pl_clocks *clocks, int64_t own_ms, int64_t median_ms, bool is_precise)
{
    int64_t agreed_ms = atomic_load(&clocks->agreed_offset_ms);
    bool continues = is_precise && was_precise(clocks) && are_near(median_ms, agreed_ms);
    bool is_right = is_precise && llabs(own_ms - median_ms) <= PRECISE_MS;
    uint64_t now_ms = pl_clocks_now_ms(clocks);

    if (!continues || is_right || median_ms >= agreed_ms - TRAVEL_MS)
        clocks->lower_since_ms = 0;
    else if (clocks->lower_since_ms == 0)
        clocks->lower_since_ms = now_ms;
    if (is_right)
        agreed_ms = own_ms;
    else if (!continues || median_ms > agreed_ms ||
             (clocks->lower_since_ms != 0 && now_ms - clocks->lower_since_ms >= LOWER_MS))
        agreed_ms = median_ms;
    atomic_store(&clocks->agreed_offset_ms, agreed_ms);
    atomic_store(&clocks->tolerance_ms, is_precise ? PRECISE_MS : PL_CLOCK_STEP_MS);
}

/* Two clocks have no median. If they were close and one has left that time, it is the wrong one. */
static bool has_one_left(const struct pl_clocks *clocks, int64_t low_ms, int64_t high_ms)
{
    int64_t agreed_ms = atomic_load(&clocks->agreed_offset_ms);

    return high_ms - low_ms > PRECISE_MS && was_precise(clocks) &&
           (llabs(low_ms - agreed_ms) <= PRECISE_MS || llabs(high_ms - agreed_ms) <= PRECISE_MS);
}

/* The spans of the members that have been heard and measured. */
struct spans {
    int64_t lows_ms[1 + PL_PEERS_MAX], highs_ms[1 + PL_PEERS_MAX]; /* each ascending */
    int count;
};

static struct spans gather_spans(struct pl_clocks *clocks, const struct pl_roster *roster)
{
    struct spans all = { .count = 0 };

    for (const struct pl_roster_node *node = roster->each; node < roster->each + roster->count; node++) {
        struct pl_clock_span span = *find_span(clocks, node->node);

        if (node == roster->each)
            span.low_ms = span.high_ms = node->clock_offset_ms;
        else if (span.node != node->node)
            continue;
        if (!node->has_clock || !pl_roster_is_member(roster, node))
            continue;
        insert(all.lows_ms, all.count, span.low_ms);
        insert(all.highs_ms, all.count++, span.high_ms);
    }
    return all;
}

/* The earlier time goes on while it can be the median, and follows its drift without a step. */
static void agree_exactly(struct pl_clocks *clocks, int64_t own_ms, int64_t low_ms, int64_t high_ms)
{
    int64_t agreed_ms = atomic_load(&clocks->agreed_offset_ms), highest_ms = high_ms + ROUNDING_MS;

    if (own_ms >= low_ms - ROUNDING_MS && own_ms <= highest_ms)
        agreed_ms = own_ms;
    else if (agreed_ms < low_ms || agreed_ms > highest_ms + ROUNDING_MS)
        agreed_ms = low_ms;
    else if (agreed_ms > highest_ms)
        agreed_ms = highest_ms;
    atomic_store(&clocks->agreed_offset_ms, agreed_ms);
    atomic_store(&clocks->tolerance_ms, ROUNDING_MS);
    clocks->lower_since_ms = 0;
}

static void agree_on_median(struct pl_clocks *clocks, const struct pl_roster *roster,
                            const struct readings *all)
{
    struct spans spans = gather_spans(clocks, roster);
    int64_t own_ms = roster->each[0].clock_offset_ms, median_ms = all->offsets_ms[all->count / 2];
    int middle = (spans.count - 1) / 2;

    if (spans.count < 2 || (spans.count < all->count && (spans.count < 3 || 2 * spans.count <= all->count))) {
        if (all->count != 2)
            agree(clocks, own_ms, median_ms, all->count >= 3);
        else if (!has_one_left(clocks, all->offsets_ms[0], median_ms))
            agree(clocks, own_ms, median_ms, median_ms - all->offsets_ms[0] <= PRECISE_MS);
    } else if (are_near(spans.lows_ms[middle], median_ms) && /* otherwise answers are on their way */
               (spans.count > 2 || !has_one_left(clocks, spans.highs_ms[0], spans.lows_ms[1]))) {
        agree_exactly(clocks, own_ms, spans.lows_ms[middle], spans.highs_ms[middle]);
    }
}

enum pl_clock_verdict pl_clocks_compare(struct pl_clocks *clocks, struct pl_roster *roster)
{
    struct pl_roster_node *self = &roster->each[0];
    struct readings all;
    int64_t median_ms;
    int near = 0;

    self->has_clock = true;
    self->clock_offset_ms = own_offset_ms(clocks);
    all = gather(clocks, roster);
    if (!are_enough(clocks, &all, &roster->standing.members))
        return PL_CLOCK_UNCOMPARED;
    median_ms = all.offsets_ms[all.count / 2];
    for (int i = 0; i < all.count; i++)
        near += are_near(all.offsets_ms[i], median_ms);
    clocks->agreeing = near;
    if (2 * near <= all.count)
        return PL_CLOCK_DISPUTED;
    agree_on_median(clocks, roster, &all);
    return are_near(self->clock_offset_ms, median_ms) ? PL_CLOCK_RIGHT : PL_CLOCK_WRONG;
}

enum pl_clock_verdict pl_clocks_report(struct pl_clocks *clocks, struct pl_roster *roster,
                                       struct pl_trusted_clock *trust)
{
    const struct pl_members *members = &roster->standing.members;
    unsigned confirmations = pl_trusted_clock_confirmations(trust);
    enum pl_comparison result = PL_COMPARISON_DIFFERS;
    enum pl_clock_verdict verdict;
    int64_t agreed_ms = 0;

    /* The nodes that run send new readings at once. */
    for (int i = 1; confirmations != clocks->confirmations && i < (int)roster->count; i++)
        roster->each[i].has_clock = false;
    clocks->confirmations = confirmations;
    verdict = pl_clocks_compare(clocks, roster);
    if ((verdict == PL_CLOCK_RIGHT || verdict == PL_CLOCK_WRONG) && clocks->agreeing > 1)
        agreed_ms = (int64_t)pl_clocks_now_ms(clocks) + atomic_load(&clocks->agreed_offset_ms);
    if (verdict == PL_CLOCK_DISPUTED)
        pl_trusted_clock_note_lead(trust,
                                   roster->each[0].clock_offset_ms - gather(clocks, roster).offsets_ms[0]);
    if (verdict == PL_CLOCK_UNCOMPARED)
        result = PL_COMPARISON_AWAITED;
    else if (verdict == PL_CLOCK_RIGHT)
        result = agreed_ms != 0                                      ? PL_COMPARISON_AGREES
                 : members->voter_count + members->learner_count > 1 ? PL_COMPARISON_UNANSWERED
                                                                     : PL_COMPARISON_NEEDLESS;
    pl_trusted_clock_compare(trust, PL_WITNESS_NODES, result, agreed_ms);
    return verdict;
}

/* ---- the engine's clock ----------------------------------------------------------------------------- */

static uint64_t monotonic_ns(void *state)
{
    return pl_clock_monotonic_ns(&((struct pl_clocks *)state)->machine);
}

static int64_t corrected_ms(void *state)
{
    struct pl_clocks *clocks = state;
    int64_t tolerance_ms = atomic_load(&clocks->tolerance_ms);
    int64_t own_ms = pl_clock_wall_ms(&clocks->machine);
    int64_t agreed_ms = (int64_t)pl_clocks_now_ms(clocks) + atomic_load(&clocks->agreed_offset_ms);

    return llabs(own_ms - agreed_ms) <= tolerance_ms ? own_ms : agreed_ms;
}

struct pl_clock pl_clocks_corrected(struct pl_clocks *clocks)
{
    return (struct pl_clock){ .monotonic_ns = monotonic_ns, .wall_ms = corrected_ms, .state = clocks };
}
