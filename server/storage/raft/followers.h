/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_RAFT_FOLLOWERS_H
#define PL_STORAGE_RAFT_FOLLOWERS_H

#include "storage/raft/consensus.h"

/**
 * What a leader hears of the disks of its followers: whether they have room, and whether they keep up.
 *
 * A majority commits without the slowest member. Left alone, that one falls behind until it must be copied anew, and
 * meanwhile the cluster survives no failure. So the leader throttles writes by the greatest lag:
 *
 *     lag, MiB          up to 16    16    20    24   ...   44   48 and more
 *     writes, MiB/s     any        512   256   128   ...    4    2
 *
 * Writes never stop for a follower. One that is gone, or has stored nothing for 5 s, is not waited for. When it is back, the lag
 * that it has by then is excused, and the excuse shrinks by a quarter of its progress: so it catches up under any load.
 *
 * Positions are those of the leader's journal, and `end` is where that ends. Zeroes are a leader that has heard nobody.
 */
struct pl_follower_report {
    uint16_t node;
    bool votes;
    bool copying; /* it applies nothing, and would begin anew if the log ran away from it */
    bool full, unhealthy;
    bool stops;               /* its node is shutting down, so it must not get the lead */
    uint64_t stored;          /* the position up to which it has the log on disk */
    uint64_t unapplied_bytes; /* of that */
};

struct pl_followers {
    struct pl_follower {
        struct pl_follower_report report; /* the last one */
        uint64_t heard_ns, progress_ns;
        uint64_t excused_bytes;
    } each[PL_CONSENSUS_PEERS_MAX];
    uint64_t limit; /* writes are taken up until the journal ends here; 0: there is no limit */
    uint64_t tick_ns;
};

void pl_followers_hear(struct pl_followers *followers, uint64_t now_ns,
                       const struct pl_follower_report *report, uint64_t end);

/** Its link is gone: it is not waited for until it is heard again. */
void pl_followers_forget(struct pl_followers *followers, uint16_t node);

/** True if the last report of this node says that it stops. */
bool pl_followers_stops(const struct pl_followers *followers, uint16_t node);

/** Move the limit. Every 10 ms or so. */
void pl_followers_tick(struct pl_followers *followers, uint64_t now_ns, uint64_t end);

/** The next write must wait for a later tick. */
static inline bool pl_followers_throttle(const struct pl_followers *followers, uint64_t end)
{
    return followers->limit != 0 && end >= followers->limit;
}

/** Of the followers that vote, and answer. */
struct pl_followers_room {
    uint32_t with, without;
    uint16_t successor; /* the one with room that lags least; 0: none */
};
struct pl_followers_room pl_followers_room(const struct pl_followers *followers, uint64_t now_ns);

/** A healthy voter that answers, has disk space and has stored the log up to `position`; 0: there is none. */
uint16_t pl_followers_find_healthy(const struct pl_followers *followers, uint64_t now_ns, uint64_t position);

#endif
