/* SPDX-License-Identifier: MIT */
#include "storage/raft/followers.h"

#include "base/timed_wait.h"

enum {
    FREE_LAG_BYTES = 16 << 20,
    HALVING_BYTES = 4 << 20, /* so much more lag halves the rate */
    HALVINGS_MAX = 8,
    FIRST_BYTES_PER_MS = (512 << 20) / 1000,
    TICK_MS_MAX = 50, /* a later tick brings no burst */
    SILENT_MS = 500,
    STALLED_MS = 5000, /* a slow disk takes seconds for a new segment of the journal */
    CATCH_UP_DIVISOR = 4,
};

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* By how much `a` is greater; 0 when it is not. */
static uint64_t excess(uint64_t a, uint64_t b)
{
    return a - least(a, b);
}

static uint64_t reached(const struct pl_follower_report *report)
{
    return excess(report->stored, report->copying ? 0 : report->unapplied_bytes);
}

static bool is_stalled(const struct pl_follower *follower, uint64_t now_ns)
{
    return now_ns - follower->progress_ns >= STALLED_MS * PL_MS_NS;
}

static bool is_waited_for(const struct pl_follower *follower, uint64_t now_ns)
{
    return (follower->report.votes || follower->report.copying) && !follower->report.full &&
           !is_stalled(follower, now_ns);
}

/* A node that is new takes the place of the one that was silent longest. */
static struct pl_follower *find(struct pl_followers *followers, uint16_t node)
{
    struct pl_follower *oldest = followers->each;

    for (struct pl_follower *at = followers->each; at < followers->each + PL_CONSENSUS_PEERS_MAX; at++) {
        if (at->report.node == node)
            return at;
        if (at->heard_ns < oldest->heard_ns)
            oldest = at;
    }
    *oldest = (struct pl_follower){ 0 };
    return oldest;
}

void pl_followers_hear(struct pl_followers *followers, uint64_t now_ns,
                       const struct pl_follower_report *report, uint64_t end)
{
    struct pl_follower *follower = find(followers, report->node);
    uint64_t lag = excess(end, reached(report));
    uint64_t progress = excess(reached(report), reached(&follower->report));

    if (is_waited_for(follower, now_ns) && report->copying == follower->report.copying)
        follower->excused_bytes = least(lag, excess(follower->excused_bytes, progress / CATCH_UP_DIVISOR));
    else
        follower->excused_bytes = lag;
    if (report->stored > follower->report.stored || report->stored >= end)
        follower->progress_ns = now_ns;
    follower->heard_ns = now_ns;
    follower->report = *report;
}

void pl_followers_forget(struct pl_followers *followers, uint16_t node)
{
    for (uint32_t i = 0; i < PL_CONSENSUS_PEERS_MAX; i++)
        if (followers->each[i].report.node == node)
            followers->each[i] = (struct pl_follower){ 0 };
}

bool pl_followers_stops(const struct pl_followers *followers, uint16_t node)
{
    for (uint32_t i = 0; i < PL_CONSENSUS_PEERS_MAX; i++)
        if (followers->each[i].report.node == node)
            return followers->each[i].report.stops;
    return false;
}

static uint64_t greatest_lag(const struct pl_followers *followers, uint64_t now_ns, uint64_t end)
{
    uint64_t greatest = 0;

    for (uint32_t i = 0; i < PL_CONSENSUS_PEERS_MAX; i++) {
        const struct pl_follower *follower = &followers->each[i];
        uint64_t lag = excess(end, reached(&follower->report) + follower->excused_bytes);

        if (lag > greatest && is_waited_for(follower, now_ns))
            greatest = lag;
    }
    return greatest;
}

/* What a large write took beyond the limit is owed; what was not used is not saved up. */
void pl_followers_tick(struct pl_followers *followers, uint64_t now_ns, uint64_t end)
{
    uint64_t over = excess(greatest_lag(followers, now_ns, end), FREE_LAG_BYTES);
    uint64_t bytes_per_ms = (uint64_t)FIRST_BYTES_PER_MS >> least(over / HALVING_BYTES, HALVINGS_MAX);
    uint64_t passed_ns = least(now_ns - followers->tick_ns, TICK_MS_MAX * PL_MS_NS);
    uint64_t from = pl_followers_throttle(followers, end) ? followers->limit : end;

    followers->limit = over == 0 ? 0 : from + bytes_per_ms * passed_ns / PL_MS_NS;
    followers->tick_ns = now_ns;
}

static bool is_active_voter(const struct pl_follower *follower, uint64_t now_ns)
{
    return follower->report.votes && !follower->report.copying &&
           now_ns - follower->heard_ns < SILENT_MS * PL_MS_NS;
}

uint16_t pl_followers_find_healthy(const struct pl_followers *followers, uint64_t now_ns, uint64_t position)
{
    for (uint32_t i = 0; i < PL_CONSENSUS_PEERS_MAX; i++) {
        const struct pl_follower_report *report = &followers->each[i].report;

        if (is_active_voter(&followers->each[i], now_ns) && !report->full && !report->unhealthy &&
            !report->stops && report->stored >= position)
            return report->node;
    }
    return 0;
}

struct pl_followers_room pl_followers_room(const struct pl_followers *followers, uint64_t now_ns)
{
    struct pl_followers_room room = { 0 };
    uint64_t furthest = 0;

    for (uint32_t i = 0; i < PL_CONSENSUS_PEERS_MAX; i++) {
        const struct pl_follower_report *report = &followers->each[i].report;

        if (!is_active_voter(&followers->each[i], now_ns))
            continue;
        room.without += report->full;
        room.with += !report->full;
        if (!report->full && !report->stops && reached(report) >= furthest) {
            furthest = reached(report);
            room.successor = report->node;
        }
    }
    return room;
}
