/* SPDX-License-Identifier: MIT */
#include "daemon/membership/roster.h"

#include "base/text.h"

#include <inttypes.h>

/* ---- who is there ----------------------------------------------------------------------------------- */

const struct pl_roster_node *pl_roster_find(const struct pl_roster *roster, uint16_t node)
{
    for (uint32_t i = 0; i < roster->count; i++)
        if (roster->each[i].node == node)
            return &roster->each[i];
    return NULL;
}

struct pl_roster_node *pl_roster_find_or_add(struct pl_roster *roster, uint16_t node)
{
    struct pl_roster_node *found = (struct pl_roster_node *)pl_roster_find(roster, node);

    if (node == 0 || found == &roster->each[0])
        return NULL;
    if (found != NULL || roster->count == sizeof roster->each / sizeof roster->each[0])
        return found;
    found = &roster->each[roster->count++];
    *found = (struct pl_roster_node){ .node = node, .replica = pl_roster_is_ring(roster) ? 0 : node };
    snprintf(found->name, sizeof found->name, "#%u", node);
    return found;
}

static void follow_members(struct pl_roster *roster, const struct pl_members *members)
{
    uint32_t kept = 1;

    for (uint32_t i = 1; i < roster->count; i++)
        if (roster->each[i].connected || pl_roster_is_member(roster, &roster->each[i]))
            roster->each[kept++] = roster->each[i];
    roster->count = kept;
    for (int i = 0; i < members->voter_count; i++)
        pl_roster_find_or_add(roster, members->voters[i]);
    for (int i = 0; i < members->learner_count; i++)
        pl_roster_find_or_add(roster, members->learners[i]);
}

static void follow_ring(struct pl_roster *roster, const struct pl_ring_node *listed)
{
    struct pl_roster_node *node = pl_roster_find_or_add(roster, listed->id);

    if (node == NULL || node->connected)
        return;
    pl_text_fill(node->name, sizeof node->name, listed->name);
    pl_text_fill(node->zone, sizeof node->zone, listed->zone);
}

static bool shares_group(const struct pl_ring *ring, uint16_t a, uint16_t b)
{
    for (const struct pl_ring_group *group = ring->groups; group < ring->groups + ring->group_count; group++)
        if (pl_ring_replica_on(group, a) != NULL && pl_ring_replica_on(group, b) != NULL)
            return true;
    return false;
}

void pl_roster_set_ring(struct pl_roster *roster, const struct pl_ring *ring)
{
    if (ring->version == 0)
        return;
    roster->ring = *ring;
    follow_members(roster, &(struct pl_members){ 0 });
    for (uint32_t i = 0; i < ring->node_count; i++)
        follow_ring(roster, &ring->nodes[i]);
    for (struct pl_roster_node *node = roster->each; node < roster->each + roster->count; node++) {
        const struct pl_ring_replica *replica = pl_ring_replica_on(ring->groups, node->node);
        uint16_t id = replica == NULL ? 0 : replica->id;

        if (node->replica != id)
            node->mark = (struct pl_mark){ 0 };
        node->replica = id;
        node->is_partner = shares_group(ring, roster->each[0].node, node->node);
    }
}

/* This node may have no replica, or one that the group has left behind. The leader knows best. */
static void hear_members(struct pl_roster *roster)
{
    struct pl_node_standing *standing = &roster->standing;

    for (const struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++)
        if (node->connected && node->status.ring.members.voter_count > 0 &&
            (node->node == standing->leader || standing->members.voter_count == 0))
            standing->members = node->status.ring.members;
}

/* A leader knows to the entry what was answered for, while marks are a moment old. The raised mark goes to all others. */
static void note_forgetful(struct pl_roster *roster)
{
    struct pl_roster_node *node = pl_roster_find_or_add(roster, roster->standing.forgetful);

    if (node != NULL && node->connected && node->mark.entry <= node->start_entry)
        node->mark = (struct pl_mark){ .entry = node->start_entry + 1 };
}

void pl_roster_set_standing(struct pl_roster *roster, const struct pl_node_standing *standing)
{
    struct pl_roster_node *self = &roster->each[0];

    roster->standing = *standing;
    self->mark = (struct pl_mark){ .run = self->run,
                                   .entry = pl_roster_is_ring(roster) && standing->replica != self->replica
                                                ? 0
                                                : standing->safe_entry };
    self->status = (struct pl_status){ .whole = standing->whole,
                                       .full = standing->full,
                                       .lacks_modules = standing->lacks_modules,
                                       .damaged = standing->damaged,
                                       .wants_one_voter = roster->voters_wanted == 1,
                                       .applied_entry = standing->applied_entry,
                                       .behind_ms = standing->behind_ms,
                                       .disk_free_bytes = standing->disk_free_bytes,
                                       .copying = standing->copying,
                                       .has_ring = (standing->features & PL_FEATURE_RING) != 0,
                                       .has_runs = (standing->features & PL_FEATURE_RUNS) != 0,
                                       .ring = { .version = roster->ring.version,
                                                 .disk_bytes = standing->disk_bytes,
                                                 .catalog_version = roster->own.catalog_version,
                                                 .cannot_place = roster->own.cannot_place,
                                                 .groups = roster->own.groups,
                                                 .has_set_groups = roster->own.has_set_groups,
                                                 .leads_busy_group = roster->own.leads_busy_group,
                                                 .has_replica = standing->replica != 0,
                                                 .wants_to_join = pl_roster_is_ring(roster) &&
                                                                  !pl_roster_is_member(roster, self),
                                                 .members = standing->members } };
    note_forgetful(roster);
    if (pl_roster_is_ring(roster))
        hear_members(roster);
    if (pl_roster_is_ring(roster) || standing->members.voter_count > 0)
        follow_members(roster, &standing->members);
}

bool pl_roster_is_member(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    if (pl_roster_is_ring(roster))
        return pl_ring_find_node(&roster->ring, node->node) != NULL;
    return pl_members_has(&roster->standing.members, node->node);
}

bool pl_roster_holds_replica(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    return pl_roster_is_ring(roster) ? node->replica != 0 : pl_roster_is_member(roster, node);
}

bool pl_roster_has_state(const struct pl_roster *roster, const struct pl_roster_node *node,
                         enum pl_ring_node_state state)
{
    const struct pl_ring_node *listed = pl_ring_find_node(&roster->ring, node->node);

    return listed != NULL && listed->state == state;
}

bool pl_roster_votes(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    return pl_members_has_voter(&roster->standing.members, node->node);
}

bool pl_roster_is_up(const struct pl_roster_node *node)
{
    return node->connected && node->status.whole;
}

const char *pl_roster_why_not_leader(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    if (!node->connected)
        return "is missing";
    if (node->status.damaged)
        return "has damaged files";
    if (pl_roster_is_ring(roster) && node->replica == 0)
        return "holds no replica";
    if (!node->status.whole)
        return "has not copied all data yet";
    if (!pl_roster_votes(roster, node))
        return "has no vote";
    if (node->status.lacks_modules)
        return "cannot load the Lua modules";
    return node->status.full ? "has no room on its disk" : NULL;
}

const struct pl_roster_node *pl_roster_heir(const struct pl_roster *roster)
{
    const struct pl_roster_node *heir = NULL;

    for (const struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++)
        if (pl_roster_why_not_leader(roster, node) == NULL &&
            (heir == NULL || node->status.applied_entry > heir->status.applied_entry))
            heir = node;
    return heir;
}

static bool is_namesake(const struct pl_roster *roster, const struct pl_roster_node *node,
                        const struct pl_roster_node *member)
{
    return member != node && strcmp(member->name, node->name) == 0 && pl_roster_is_member(roster, member);
}

/*
 * An abandoned replacement goes first. A replacement that was admitted continues even if the old voter returns.
 * A member of a ring that is leaving anyway comes last, or its successor would stay behind and count as missing.
 */
uint16_t pl_roster_namesake(const struct pl_roster *roster, const struct pl_roster_node *newcomer)
{
    uint16_t voter = 0, draining = 0;

    for (const struct pl_roster_node *other = roster->each; other < roster->each + roster->count; other++) {
        if (!is_namesake(roster, newcomer, other) || (other->connected && !pl_roster_votes(roster, other)))
            continue;
        if (pl_roster_has_state(roster, other, PL_RING_DRAINING))
            draining = other->node;
        else if (pl_roster_votes(roster, other))
            voter = other->node;
        else
            return other->node;
    }
    return voter != 0 ? voter : draining;
}

/* Two machines can have the same default name by chance, so the name must be a chosen one, or the address the same too. */
bool pl_roster_is_welcome(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    for (const struct pl_roster_node *other = roster->each; other < roster->each + roster->count; other++)
        if (is_namesake(roster, node, other) &&
            (other->connected || (!node->named && strcmp(other->address, node->address) != 0)))
            return pl_roster_is_member(roster, node);
    return true;
}

uint32_t pl_roster_voters_agreed(const struct pl_roster *roster)
{
    uint32_t agreeing = 0;

    for (const struct pl_roster_node *node = roster->each; node < roster->each + roster->count; node++) {
        if (!node->connected || !pl_roster_votes(roster, node))
            continue;
        if (!node->status.wants_one_voter)
            return 3;
        agreeing++;
    }
    return 2 * agreeing > roster->standing.members.voter_count ? 1 : 3;
}

/* ---- who is kept out -------------------------------------------------------------------------------- */

static bool has_name(const struct pl_roster_node *node)
{
    return node->name[0] != '#';
}

void pl_roster_marks(const struct pl_roster *roster, struct pl_marks *out)
{
    out->count = 0;
    for (const struct pl_roster_node *node = roster->each; node < roster->each + roster->count; node++) {
        struct pl_named_mark *to;

        if (!pl_roster_holds_replica(roster, node))
            continue;
        to = &out->each[out->count++];
        *to = (struct pl_named_mark){ .node = pl_roster_is_ring(roster) ? node->replica : node->node,
                                      .mark = node->mark };
        pl_text_fill(to->name, sizeof to->name, node->name);
    }
}

/* NULL: it is this node, or the replica is retired or not known yet. */
static struct pl_roster_node *find_holder(struct pl_roster *roster, uint16_t id)
{
    const struct pl_ring_replica *replica = pl_ring_find_replica(roster->ring.groups, id);

    if (pl_roster_is_ring(roster))
        return replica == NULL ? NULL : pl_roster_find_or_add(roster, replica->node);
    return pl_roster_find_or_add(roster, id);
}

void pl_roster_raise_marks(struct pl_roster *roster, const struct pl_marks *marks)
{
    for (const struct pl_named_mark *told = marks->each; told < marks->each + marks->count; told++) {
        struct pl_roster_node *node = find_holder(roster, told->node);

        if (node != NULL && !has_name(node))
            pl_text_fill(node->name, sizeof node->name, told->name);
        if (node != NULL)
            pl_mark_raise(&node->mark, told->mark);
    }
}

static void exclude_run(struct pl_roster_node *node)
{
    node->forgetful_run = node->run;
    node->is_forgetful = true;
}

/* NULL: the replica is retired or not known yet. */
static struct pl_roster_node *find_member(struct pl_roster *roster, uint16_t group, uint16_t id)
{
    const struct pl_ring_group *listed = pl_ring_find_group(&roster->ring, group);
    const struct pl_ring_replica *replica = listed == NULL ? NULL : pl_ring_find_replica(listed, id);

    if (pl_roster_is_ring(roster))
        id = replica == NULL ? 0 : replica->node;
    return (struct pl_roster_node *)pl_roster_find(roster, id);
}

/* The first report of a new run may have come before the receipt. */
static void take_receipt(struct pl_roster *roster, uint16_t group, const struct pl_receipt *receipt)
{
    struct pl_roster_node *node = find_member(roster, group, receipt->member);
    struct pl_board_replica *replica = (struct pl_board_replica *)pl_board_find_replica(
        pl_board_find(&roster->board, group), receipt->member);

    if (node != NULL && group == PL_META_GROUP)
        pl_mark_raise(&node->mark, receipt->mark);
    if (node == NULL || group == PL_META_GROUP || replica == NULL)
        return;
    pl_mark_raise(&replica->mark, receipt->mark);
    if (node->connected && replica->health.run == node->run &&
        pl_mark_rejects(receipt->mark, node->run, replica->health.start_entry))
        exclude_run(node);
}

void pl_roster_take_testimony(struct pl_roster *roster, const struct pl_testimony *testimony)
{
    struct pl_roster_node *forgetful = find_member(roster, testimony->group, testimony->forgetful);
    struct pl_roster_node *forked = find_member(roster, testimony->group, testimony->forked);

    if (forked == roster->each)
        roster->exclusion = PL_EXCLUDED_FORKED;
    else if (forked != NULL && forked->connected)
        forked->forked_run = forked->run;
    for (uint32_t i = 0; i < PL_CONSENSUS_PEERS_MAX; i++)
        if (testimony->receipts[i].member != 0)
            take_receipt(roster, testimony->group, &testimony->receipts[i]);
    if (forgetful != NULL && forgetful->connected && testimony->group != PL_META_GROUP)
        exclude_run(forgetful); /* note_forgetful() does more for group 0 */
}

bool pl_roster_accept_report(const struct pl_roster *roster, struct pl_roster_node *from,
                             const struct pl_replica_report *report)
{
    if (report->group == PL_META_GROUP || !pl_board_is_forgetful(&roster->board, report))
        return true;
    exclude_run(from);
    return false;
}

enum pl_exclusion pl_roster_judge(const struct pl_roster *roster, uint16_t node, uint64_t run,
                                  uint64_t start_entry)
{
    const struct pl_roster_node *known = pl_roster_find(roster, node);

    if (!pl_roster_is_ring(roster) && pl_members_has_removed(&roster->standing.members, node))
        return PL_EXCLUDED_REMOVED;
    if (known != NULL && run != 0 && known->forked_run == run)
        return PL_EXCLUDED_FORKED;
    if (known != NULL && run != 0 && known->forgetful_run == run)
        return PL_EXCLUDED_FORGETFUL;
    if (known != NULL && pl_mark_rejects(known->mark, run, start_entry))
        return PL_EXCLUDED_FORGETFUL;
    return PL_NOT_EXCLUDED;
}

/* A refusal is only a sentence, so a node knows by these that it is excluded: they are part of the protocol. */
static const struct {
    const char *line, *sentence;
} exclusions[PL_EXCLUSIONS] = {
    [PL_EXCLUDED_REMOVED] = { "excluded removed",
                              "was removed from its cluster, and its directory is out of date" },
    [PL_EXCLUDED_FORGETFUL] = { "excluded forgetful", "lacks what it has answered for, as if an old copy of "
                                                      "its directory had been put back" },
    [PL_EXCLUDED_CUT] = { "excluded cut",
                          "may lack what it has answered for, because the journal was cut in its directory" },
    [PL_EXCLUDED_DUPLICATE] = { "excluded duplicate", "is still a member of another cluster, but has created "
                                                      "a second one in its directory" },
    [PL_EXCLUDED_FORKED] = { "excluded forked",
                             "has writes that its cluster has lost, as if an old copy had been "
                             "put in the place of another node's directory" },
};

int pl_exclusion_explain(enum pl_exclusion exclusion, const char *name, struct pl_reason *why)
{
    if (exclusion == PL_NOT_EXCLUDED)
        return 0;
    return pl_reason_set(
        why, PL_ECONFIG, "%s %s: start it with an empty one, --join and --name %s, and keep the old one %s",
        name, exclusions[exclusion].sentence, name,
        exclusion == PL_EXCLUDED_FORKED ? "to export those writes with --data" : "until it is up");
}

/* A ring lets a node go only when its replicas are elsewhere, so there is nothing to repair. */
int pl_roster_explain_exclusion(const struct pl_roster *roster, struct pl_reason *why)
{
    if (roster->exclusion != PL_EXCLUDED_REMOVED || !pl_roster_is_ring(roster))
        return pl_exclusion_explain(roster->exclusion, roster->each[0].name, why);
    return pl_reason_set(
        why, PL_ECONFIG,
        "%s was removed from its cluster. Other nodes have its data, so its directory can be deleted",
        roster->each[0].name);
}

/* ---- as text ---------------------------------------------------------------------------------------- */

#define ADOPTED_LINE "adopted data"

/* They come last, and only as far as the file has room. */
static void print_marks(const struct pl_roster *roster, struct pl_buf *out)
{
    enum { TEXT_BYTES_MAX = 63 << 10 };

    for (uint32_t i = 1; i < roster->board.group_count; i++) {
        const struct pl_board_group *group = &roster->board.groups[i];

        for (const struct pl_board_replica *at = group->replicas; at < group->replicas + group->replica_count;
             at++)
            if (at->mark.entry != 0 && out->len < TEXT_BYTES_MAX)
                pl_buf_append_format(out, "mark %u %u %" PRIx64 " %" PRIu64 "\n", group->id, at->id,
                                     at->mark.run, at->mark.entry);
    }
}

void pl_roster_print(const struct pl_roster *roster, struct pl_buf *out)
{
    for (const struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++) {
        pl_buf_append_format(out, "%u %s %s %" PRIx64 " %" PRIu64, node->node, node->name,
                             node->address[0] == '\0' ? "-" : node->address, node->mark.run,
                             node->mark.entry);
        if (pl_roster_is_ring(roster))
            pl_buf_append_format(out, " %u %d", node->replica, node->is_partner);
        pl_buf_append_byte(out, '\n');
    }
    if (roster->exclusion != PL_NOT_EXCLUDED)
        pl_buf_append_format(out, "%s\n", exclusions[roster->exclusion].line);
    if (roster->has_adopted_data)
        pl_buf_append_format(out, ADOPTED_LINE "\n");
    if (roster->lineage.directory != 0)
        pl_buf_append_format(out, "lineage %" PRIx64 " %" PRIx64 "\n", roster->lineage.directory,
                             roster->lineage.inode);
    if (roster->run_files_hash != 0)
        pl_buf_append_format(out, "modules %" PRIx64 "\n", roster->run_files_hash);
    print_marks(roster, out);
}

static void parse_mark(struct pl_board *board, const char *line)
{
    struct pl_mark mark;
    struct pl_board_replica *replica;
    uint16_t group, id;

    if (sscanf(line, "mark %5" SCNu16 " %5" SCNu16 " %16" SCNx64 " %19" SCNu64, &group, &id, &mark.run,
               &mark.entry) != 4)
        return;
    replica = (struct pl_board_replica *)pl_board_find_replica(pl_board_find(board, group), id);
    if (replica != NULL)
        replica->mark = mark;
}

static void parse_line(struct pl_roster *roster, const char *line)
{
    struct pl_roster_node read = { 0 }, *node;
    struct pl_lineage lineage;
    uint8_t is_partner = 0;
    int count;

    for (enum pl_exclusion i = PL_EXCLUDED_REMOVED; i < PL_EXCLUSIONS; i++)
        if (strcmp(line, exclusions[i].line) == 0)
            roster->exclusion = i;
    roster->has_adopted_data = roster->has_adopted_data || strcmp(line, ADOPTED_LINE) == 0;
    if (sscanf(line, "lineage %16" SCNx64 " %16" SCNx64, &lineage.directory, &lineage.inode) == 2)
        roster->lineage = lineage;
    if (sscanf(line, "modules %16" SCNx64, &roster->run_files_hash) == 1)
        return;
    count =
        sscanf(line, "%5" SCNu16 " %63s %271s %16" SCNx64 " %19" SCNu64 " %5" SCNu16 " %1" SCNu8, &read.node,
               read.name, read.address, &read.mark.run, &read.mark.entry, &read.replica, &is_partner);
    if (count < 3)
        return;
    read.is_partner = is_partner != 0;
    if (count < 6)
        read.replica = read.node;
    if (strcmp(read.address, "-") == 0)
        read.address[0] = '\0';
    node = pl_roster_find_or_add(roster, read.node);
    if (node != NULL)
        *node = read;
}

void pl_roster_parse(struct pl_roster *roster, struct pl_bytes text)
{
    const char *end;
    char line[512];

    while (text.len > 0 && (end = memchr(text.data, '\n', text.len)) != NULL) {
        size_t len = (size_t)(end - text.data);

        snprintf(line, sizeof line, "%.*s", (int)len, text.data);
        parse_line(roster, line);
        parse_mark(&roster->board, line);
        text = pl_bytes(end + 1, text.len - len - 1);
    }
}
