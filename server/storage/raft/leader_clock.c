/* SPDX-License-Identifier: MIT */
#include "storage/raft/leader_clock.h"

enum { DRIFT_DIVISOR = 500 }; /* NTP changes the rate of a clock by at most 1 in 2000 */

uint64_t pl_leader_clock_translate(struct pl_leader_clock *clock, uint64_t term, uint64_t leader_ns,
                                   uint64_t now_ns)
{
    uint64_t elapsed_ns, local_ns;

    if (term < clock->term || (term == clock->term && leader_ns < clock->leader_ns))
        return 0;
    elapsed_ns = leader_ns - clock->leader_ns;
    local_ns = clock->local_ns + elapsed_ns + elapsed_ns / DRIFT_DIVISOR;
    if (term == clock->term && local_ns < now_ns)
        return local_ns;
    *clock = (struct pl_leader_clock){ .term = term, .leader_ns = leader_ns, .local_ns = now_ns };
    return now_ns;
}
