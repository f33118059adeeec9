/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_REGION_CHANNEL_H
#define PL_ENGINE_REGION_CHANNEL_H

#include "engine/region/flow.h"

/**
 * The receiving end of a channel: the leader of a partition pulls one arc of one other incarnation, its source, and any node there
 * answers (pull.h). The next pull leaves when a reply arrives, so a reply is applied while the next one travels.
 *
 *     load the position ─▸ pull ┄▸ reply ─▸ apply each page ┄▸ position
 *                           ▴────────┘
 *
 * A channel is in one of three states:
 *
 *     behind   it fetches without waiting, when its table has a turn in the link's window (window.h)
 *     active   it has a long poll of its own, whose reply is small. The source withholds a larger page, and the channel is behind
 *     idle     a poll was in vain, so it shares one with the other idle channels of its source (news.h)
 *
 * After any failure the channel forgets all that is under way, pauses, and loads its position again.
 */

/** Give the watch a source for each other incarnation that it should pull from, and no others. */
void pl_region_channels_follow(struct pl_regions *regions, struct pl_region_watch *watch);

/** Begin and end the channels of the partitions whose leader has changed, and continue those that have paused. */
void pl_region_channels_tick(struct pl_regions *regions);

struct pl_region_channel_totals {
    uint32_t led; /* partitions */
    uint64_t lag_ms, received, duplicates, conflicts;
    bool is_lag_unknown; /* a channel has not caught up since it is led here, or there is none */
    const char *problem; /* of a channel that keeps failing; NULL: none does */
};

/** Of the channels from one incarnation. */
struct pl_region_channel_totals pl_region_channels_sum(const struct pl_region_watch *watch,
                                                       uint64_t incarnation);

#endif
