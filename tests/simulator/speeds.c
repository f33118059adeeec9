/* SPDX-License-Identifier: MIT */
#include "machines.h"

enum { FASTEST_SLOW_MS = 20, STALLS_MAX = 100, STALL_MS_MAX = 30 };

/* Mostly one kind alone, or nothing would be fast. Returns a bit for each. */
static uint64_t draw_kinds(struct machines *machines, enum machines_slowness likely)
{
    if (machines_chance(machines, 3) == 0)
        return 1 + machines_chance(machines, (1 << MACHINES_SLOWNESSES) - 1);
    if (machines_chance(machines, 2) == 0)
        return UINT64_C(1) << likely;
    return UINT64_C(1) << machines_chance(machines, MACHINES_SLOWNESSES);
}

/* Whether one of the things of this kind is slow. */
static bool is_slow(struct machines *machines, uint64_t kinds, enum machines_slowness kind, uint64_t one_of)
{
    return (kinds >> kind & 1) != 0 && machines_chance(machines, one_of) == 0;
}

void machines_draw_speeds(struct machines *machines, enum machines_slowness likely)
{
    struct machines_speeds *speeds = &machines->speeds;
    uint64_t kinds = draw_kinds(machines, likely), slow_groups = 0;
    uint16_t slow_ms = (uint16_t)(FASTEST_SLOW_MS << machines_chance(machines, 4));

    speeds->slow_ms = slow_ms;
    speeds->stalls = machines_chance(machines, 2) == 0 ? 0 : (uint32_t)machines_chance(machines, STALLS_MAX);
    if ((kinds >> MACHINES_SLOW_GROUPS & 1) != 0) {
        slow_groups = UINT64_C(1) << machines_chance(machines, MACHINES_GROUP_SPEEDS / 2);
        slow_groups |= UINT64_C(1) << machines_chance(machines, MACHINES_GROUP_SPEEDS);
    }
    for (uint16_t place = 1; place <= machines->count; place++) {
        bool has_slow_disk = is_slow(machines, kinds, MACHINES_SLOW_DISKS, 4);

        for (int group = 0; group < MACHINES_GROUP_SPEEDS; group++)
            if (has_slow_disk || (slow_groups >> group & 1) != 0 ||
                is_slow(machines, kinds, MACHINES_SLOW_REPLICAS, 4))
                speeds->sync_ms[place][group] = slow_ms;
        for (uint16_t to = 1; to <= machines->count; to++)
            if (is_slow(machines, kinds, MACHINES_SLOW_LINKS, 2))
                speeds->link_ms[place][to] = slow_ms;
    }
}

uint64_t machines_draw_link_delay(struct machines *machines, uint16_t from, uint16_t to)
{
    return machines->healed ? 0 : machines_chance(machines, machines->speeds.link_ms[from][to]);
}

uint64_t replica_draw_sync_delay(const struct replica *replica)
{
    struct machines *machines = replica->machine->all;
    uint16_t most_ms =
        machines->speeds.sync_ms[replica->machine->place][replica->group % MACHINES_GROUP_SPEEDS];

    return machines->healed ? 0 : machines_chance(machines, most_ms);
}

uint64_t replica_draw_stall(const struct replica *replica)
{
    struct machines *machines = replica->machine->all;

    if (machines->healed || machines->speeds.stalls == 0 || !pl_shard_wants_apply(replica->shard) ||
        machines_chance(machines, 1000) >= machines->speeds.stalls)
        return 0;
    return 1 + machines_chance(machines, STALL_MS_MAX);
}
