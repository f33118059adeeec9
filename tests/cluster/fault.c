/* SPDX-License-Identifier: MIT */
#include "fault.h"

#include <signal.h>

const char *const fault_words[FAULT_TOTAL] = {
#define FAULT_ENTRY(name, word) [FAULT_##name] = word,
    FAULT_MAP(FAULT_ENTRY)
#undef FAULT_ENTRY
};

static void cut(struct world *world, int node, int other, bool says, bool hears)
{
    cables_cut(world->cables, node, other, !says);
    cables_cut(world->cables, other, node, !hears);
}

static void cut_from_all(struct world *world, int node, bool says, bool hears)
{
    for (int other = 0; other < TRIO_NODES_MAX; other++)
        if (other != node)
            cut(world, node, other, says, hears);
}

enum { SLOW_SYNC_US = 60000, STALL_US = 30000 };

#define ALL_GROUPS  UINT32_MAX
#define EVEN_GROUPS UINT32_C(0x55555555)

static void slow_down(struct world *world, int node, uint32_t groups)
{
    world->nodes[node].around->group_sync_us = SLOW_SYNC_US;
    world->nodes[node].around->slow_groups = groups;
}

/* On every node, or the group would commit without the slow one. */
static void slow_down_groups(struct world *world, const struct trio *trio, uint32_t groups)
{
    for (int node = 0; node < trio->count; node++)
        slow_down(world, node, groups);
}

bool fault_strike(struct world *world, struct trio *trio, enum fault fault, int node)
{
    if (fault == FAULT_STOPPED)
        return trio_stop_node(trio, node);
    if (fault == FAULT_RELIEVED)
        return trio_give_lead(trio, (node + 1) % trio->count);
    if (fault == FAULT_KILLED)
        trio_kill(trio, node);
    else if (fault == FAULT_PAUSED)
        kill(trio->nodes[node].served.pid, SIGSTOP);
    else if (fault == FAULT_SLOW_DISK)
        slow_down(world, node, ALL_GROUPS);
    else if (fault == FAULT_SLOW_GROUP)
        slow_down_groups(world, trio, node % 2 == 0 ? EVEN_GROUPS : ~EVEN_GROUPS);
    else if (fault == FAULT_STALLED)
        world->nodes[node].around->stall_us = STALL_US;
    else if (fault == FAULT_PARTED)
        cut(world, node, (node + 1) % trio->count, false, false);
    else
        cut_from_all(world, node, fault == FAULT_DEAF, fault == FAULT_MUTE);
    return true;
}

bool fault_mend(struct world *world, struct trio *trio, enum fault fault, int node)
{
    if (fault == FAULT_KILLED || fault == FAULT_STOPPED)
        return trio_start(trio, node);
    if (fault == FAULT_PAUSED)
        kill(trio->nodes[node].served.pid, SIGCONT);
    else if (fault == FAULT_SLOW_DISK || fault == FAULT_SLOW_GROUP)
        slow_down_groups(world, trio, 0);
    else if (fault == FAULT_STALLED)
        world->nodes[node].around->stall_us = 0;
    else
        cut_from_all(world, node, true, true);
    return true;
}
