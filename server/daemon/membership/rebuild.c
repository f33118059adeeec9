/* SPDX-License-Identifier: MIT */
#include "daemon/membership/rebuild.h"

#include "base/text.h"
#include "daemon/membership/groups.h"
#include "daemon/membership/health.h"
#include "daemon/membership/waiting.h"

enum { VOTERS_MIN = 3, PROBE_MS = 10000 };

static int refuse_without_majority(struct pl_reason *why)
{
    return pl_reason_set(why, PL_ECLOSED, "the other nodes have no majority without this one");
}

int pl_rebuild_check(const struct pl_roster *roster, struct pl_reason *why)
{
    const struct pl_node_standing *standing = &roster->standing;

    if (pl_roster_votes(roster, &roster->each[0]) && standing->members.voter_count < VOTERS_MIN)
        return refuse_without_majority(why);
    for (const struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++)
        if (pl_roster_votes(roster, node) &&
            pl_health_check_voter(roster, node, (struct pl_health_demand){ 0 }, why) != 0)
            return PL_ECLOSED;
    /* The damage may be in another group than those that it leads, and it hands these over when it closes. */
    if (pl_groups_are_several(roster) && standing->leader != 0)
        return pl_groups_check_without_self(roster, why) == 0 ? 0 : PL_ECLOSED;
    if (standing->leader == 0 || standing->leader == roster->each[0].node)
        return pl_reason_set(why, PL_ECLOSED, "no other node is the leader");
    if (standing->members.old_voter_count > 0)
        return pl_reason_set(why, PL_ECLOSED, "the voters are being changed");
    return 0;
}

bool pl_rebuild_is_complete(const struct pl_roster *roster, uint16_t former)
{
    const struct pl_node_standing *standing = &roster->standing;
    uint16_t self = roster->each[0].node;

    if (pl_roster_is_ring(roster))
        return pl_roster_is_member(roster, roster->each) && pl_ring_find_node(&roster->ring, former) == NULL;
    return standing->whole && standing->safe_entry > 0 && standing->members.old_voter_count == 0 &&
           pl_members_has(&standing->members, self) && !pl_members_has(&standing->members, former);
}

bool pl_rebuild_has_all_leaders(const struct pl_roster *roster)
{
    struct pl_group_view group;

    for (uint32_t i = 0; i < roster->ring.group_count; i++) {
        pl_groups_look(roster, roster->ring.groups[i].id, &group);
        if (group.has_data && group.leader == NULL)
            return false;
    }
    return true;
}

/* ---- a node that cannot run ------------------------------------------------------------------------- */

struct probe {
    struct pl_datadir_facts facts;
    struct pl_roster roster;
    struct pl_peers *peers;
};

static int read_roster(const char *path, struct pl_datadir_facts *facts, struct pl_roster *roster,
                       struct pl_reason *why)
{
    struct pl_disk disk = pl_disk_system();
    struct pl_buf text = { 0 };
    int rc = pl_datadir_look(&disk, path, facts, why);

    if (rc != 0)
        return rc;
    rc = pl_datadir_look_neighbours(&disk, path, &text, why);
    *roster = (struct pl_roster){ .each[0].node = facts->node, .count = 1 };
    pl_roster_parse(roster, pl_buf_view(&text));
    pl_buf_deinit(&text);
    return rc != 0 ? rc : pl_exclusion_explain(roster->exclusion, facts->name, why);
}

/*
 * The HELLO has no node number, so this node takes no part in consensus. It has neither `expects` nor `keys`, by which
 * empty nodes know that they must not create a cluster.
 */
static int start_links(const struct pl_cluster_options *cluster, const char *name, struct pl_peers **out,
                       struct pl_reason *why)
{
    struct pl_peers_options options = { .listen = cluster->settings.peer,
                                        .clock = pl_clock_system(),
                                        .random = pl_random_system(),
                                        .logger = cluster->logger };
    struct pl_secrets secrets = { 0 };
    int rc = 0;

    options.self.features = pl_features_supported();
    options.self.named = true;
    pl_put_le64(options.self.directory, pl_random_next(&options.random));
    pl_text_fill(options.self.name, sizeof options.self.name, name);
    pl_text_fill(options.self.release, sizeof options.self.release, PL_VERSION);
    if (cluster->settings.cluster_secret != NULL) {
        rc = pl_secrets_read(cluster->settings.cluster_secret, &secrets, why);
        options.secrets = &secrets;
    }
    if (rc == 0)
        rc = pl_peers_start(&options, out, why);
    pl_secrets_wipe(&secrets);
    return rc;
}

static bool answers(const struct probe *probe, uint16_t node)
{
    struct pl_peer_status links[PL_PEERS_MAX];
    uint32_t count = pl_peers_list(probe->peers, links);

    for (const struct pl_peer_status *link = links; link < links + count; link++)
        if (link->connected && link->hello.node == node &&
            memcmp(link->hello.cluster, probe->facts.cluster, sizeof link->hello.cluster) == 0)
            return true;
    return false;
}

static int poll_answers(void *state, uint64_t elapsed_ms, struct pl_reason *why)
{
    const struct probe *probe = state;

    for (uint32_t i = 1; i < probe->roster.count; i++)
        if ((probe->roster.each[i].replica != 0 || probe->roster.each[i].is_partner) &&
            !answers(probe, probe->roster.each[i].node))
            return elapsed_ms < PROBE_MS
                       ? PL_WAITING
                       : pl_reason_set(why, PL_ECLOSED, "%s is missing", probe->roster.each[i].name);
    return 0;
}

/* Who votes is recorded only in the damaged files, so every node of group 0 or of this node's groups has to answer. */
int pl_rebuild_probe(const struct pl_cluster_options *options, struct pl_reason *why)
{
    bool wants_one_voter = options->settings.voters == 0;
    struct pl_address address;
    struct probe probe = { 0 };
    int rc = read_roster(options->engine.path, &probe.facts, &probe.roster, why);

    if (rc != 0)
        return rc;
    if (probe.roster.count < VOTERS_MIN || wants_one_voter)
        return refuse_without_majority(why);
    rc = start_links(options, probe.facts.name, &probe.peers, why);
    if (rc != 0)
        return rc;
    for (uint32_t i = 1; i < probe.roster.count && rc == 0; i++)
        if (pl_address_parse(probe.roster.each[i].address, &address, NULL) == 0)
            rc = pl_peers_dial(probe.peers, &address);
    if (rc == 0)
        rc = pl_waiting_run(poll_answers, &probe, options->out, why);
    pl_peers_stop(probe.peers);
    return rc;
}
