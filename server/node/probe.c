/* SPDX-License-Identifier: MIT */
#include "node/probe.h"

#include "node/internal.h"

#include <stdlib.h>

static void repeat_members(struct pl_shard *shard, struct pl_driver_job *job)
{
    struct pl_members members = pl_shard_members(shard);

    if (members.old_voter_count == 0)
        (void)pl_shard_change_members(shard, &members);
    free(job);
}

static void probe(struct pl_host *host)
{
    bool is_wanted = host->group != PL_META_GROUP && pl_role_lead_term(host->replica->role) != 0;
    struct pl_driver_job *job = is_wanted ? malloc(sizeof *job) : NULL;

    if (job == NULL)
        return;
    *job = (struct pl_driver_job){ .body = repeat_members };
    pl_driver_run(host->replica->driver, job);
}

void pl_node_probe_groups(struct pl_node *node)
{
    struct pl_host *hosts[PL_RING_HELD_MAX];

    for (uint32_t left = pl_host_hold_all(node, hosts); left-- > 0; pl_host_release(hosts[left]))
        probe(hosts[left]);
}
