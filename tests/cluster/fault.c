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
    else
        cut_from_all(world, node, true, true);
    return true;
}
