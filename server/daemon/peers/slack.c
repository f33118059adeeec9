/* SPDX-License-Identifier: MIT */
#include "daemon/peers/slack.h"

enum {
    SECOND_MS = 1000,
    HARMLESS_MS = 25, /* the usual timeouts allow for such delays */
    HOPS = 8,         /* a message and its answer wait for about so many threads */
};

static uint32_t median_delay_ms(const struct pl_slack *slack)
{
    uint32_t sorted[PL_SLACK_SECONDS];

    for (int i = 0; i < PL_SLACK_SECONDS; i++) {
        int at = i;

        for (; at > 0 && sorted[at - 1] > slack->delays_ms[i]; at--)
            sorted[at] = sorted[at - 1];
        sorted[at] = slack->delays_ms[i];
    }
    return sorted[PL_SLACK_SECONDS / 2];
}

static void end_second(struct pl_slack *slack, uint64_t now_ms)
{
    uint32_t delay_ms = median_delay_ms(slack);
    uint32_t ms = delay_ms > HARMLESS_MS ? HOPS * (delay_ms - HARMLESS_MS) : 0;

    slack->ms = ms < PL_SLACK_MS_MAX ? ms : PL_SLACK_MS_MAX;
    slack->second = (slack->second + 1) % PL_SLACK_SECONDS;
    slack->delays_ms[slack->second] = 0;
    slack->second_began_ms = now_ms;
}

void pl_slack_tick(struct pl_slack *slack, uint32_t interval_ms, uint64_t now_ms)
{
    uint64_t due_ms = slack->ticked_ms + interval_ms;
    uint64_t delay_ms = slack->ticked_ms != 0 && now_ms > due_ms ? now_ms - due_ms : 0;

    slack->ticked_ms = now_ms;
    if (delay_ms > slack->delays_ms[slack->second])
        slack->delays_ms[slack->second] = delay_ms < PL_SLACK_MS_MAX ? (uint32_t)delay_ms : PL_SLACK_MS_MAX;
    if (now_ms - slack->second_began_ms >= SECOND_MS)
        end_second(slack, now_ms);
}
