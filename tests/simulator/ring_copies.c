/* SPDX-License-Identifier: MIT */
#include "ring.h"

#include "engine/shard/internal.h"
#include "storage/raft/consensus_internal.h"
#include "unit/support/scratch_tree.h"

/*
 * One node at a time runs on an old copy of its directory:
 *
 *     copied ── up to 1.5 s ─▸ put back ── refused, admitted or crashed ─▸ the newest directory returns
 *
 * So whatever the copy has done in consensus meanwhile shows as a lost write or a second history. It may be admitted only if no
 * running node has seen a later position, or if all those nodes were unreachable for a long time.
 */
enum { UNREACHABLE_MS = 3000, REFUSED_MS = 20000 };

static const char *path_of(const struct machine *machine, const char *ending)
{
    static char path[PATH_MAX + 8];

    snprintf(path, sizeof path, "%s.%s", machine->path, ending);
    return path;
}

static bool is_copy(const struct ring_node *node)
{
    const struct ring_copy *copy = &ring_of(node->machine)->copy;

    return copy->node == node && copy->put_back_ms != 0;
}

/* ---- what the others have seen ------------------------------------------------------------------------ */

void ring_copies_note(struct ring_node *witness, uint16_t number, uint16_t replica, uint64_t entry)
{
    struct ring_copy *copy = &ring_of(witness->machine)->copy;
    struct ring_witness *seen = &copy->witnesses[witness->machine->place];

    if (copy->node == NULL || copy->put_back_ms != 0 || number != copy->number ||
        !pl_roster_is_member(&witness->roster, &(struct pl_roster_node){ .node = number }))
        return;
    if (seen->run != witness->run)
        *seen = (struct ring_witness){ .run = witness->run };
    if (entry > seen->entries[replica])
        seen->entries[replica] = entry;
}

/* From consensus itself, and not from the receipts, which are under test. */
static void note_acknowledged(struct ring_node *witness, const struct replica *leader)
{
    const struct pl_consensus *c = pl_group_consensus(leader->shard->group);

    for (const struct peer *peer = c->peers; peer < c->peers + c->peer_count; peer++)
        ring_copies_note(witness, pl_routing_table_node_of(&witness->machine->routing, peer->node),
                         peer->node, peer->counted < c->commit ? peer->counted : c->commit);
}

static uint64_t start_entry_of(const struct machine *machine, int id)
{
    for (const struct replica *replica = &machine->meta; replica != NULL; replica = replica->next)
        if (replica->shard != NULL && replica->id == id)
            return replica->start_entry;
    return 0;
}

static bool knows_better(const struct ring *ring, const struct ring_witness *witness)
{
    for (int id = 1; id < RING_VERSIONS_MAX; id++)
        if (witness->entries[id] > start_entry_of(ring->copy.node->machine, id) &&
            !ring->replicas[id].is_retired)
            return true;
    return false;
}

static void check_admission(struct ring *ring)
{
    const struct ring_copy *copy = &ring->copy;
    bool has_waited = ring->machines.now_ms - copy->put_back_ms >= UNREACHABLE_MS;

    for (uint16_t i = 1; i <= ring->machines.count; i++) {
        const struct ring_witness *witness = &copy->witnesses[i];

        if (witness->run != 0 && witness->run == ring->nodes[i].run &&
            !(witness->was_unreachable && has_waited) && knows_better(ring, witness))
            RING_FAIL(ring, "an old copy of node %u is admitted, although node %u knows better", copy->number,
                      ring->machines.at[i].number);
    }
}

static void note_unreachable(struct ring *ring)
{
    const struct machines *machines = &ring->machines;
    uint16_t place = ring->copy.node->machine->place;

    for (uint16_t i = 1; i <= machines->count; i++)
        ring->copy.witnesses[i].was_unreachable |= !machine_runs(&machines->at[i]) ||
                                                   !machine_runs(&machines->at[place]) ||
                                                   machines->cut_until_ms[i][place] > machines->now_ms ||
                                                   machines->cut_until_ms[place][i] > machines->now_ms;
}

/* ---- the directories ---------------------------------------------------------------------------------- */

/* The copy must not have more than the directory that returns. */
static void take_copy(struct ring *ring, struct ring_node *node)
{
    struct ring_copy *copy = &ring->copy;

    if (node->machine->dir == NULL)
        return;
    lossy_disk_write_back(&node->machine->disk);
    memset(copy, 0, sizeof *copy);
    copy->node = node;
    copy->number = node->machine->number;
    copy->due_ms = ring->machines.now_ms + 1 + ring_chance(ring, ring_chance(ring, 2) == 0 ? 100 : 1500);
    scratch_copy(node->machine->path, path_of(node->machine, "old"));
}

static void put_back(struct ring *ring, struct ring_node *node)
{
    struct machine *machine = node->machine;

    for (uint16_t i = 1; i <= ring->machines.count; i++)
        for (struct replica *replica = &ring->machines.at[i].meta; replica != NULL; replica = replica->next)
            if (replica->shard != NULL && pl_shard_is_elected(replica->shard))
                note_acknowledged(&ring->nodes[i], replica);
    if (machine->dir != NULL)
        ring_node_crash(node);
    if (rename(machine->path, path_of(machine, "new")) != 0 ||
        rename(path_of(machine, "old"), machine->path) != 0)
        abort();
    for (struct replica *replica = &machine->meta; replica != NULL; replica = replica->next)
        replica->vote_term = 0;
    ring->copy.put_back_ms = ring->machines.now_ms;
    ring->events[RING_OLD_COPIES]++;
    if (ring_chance(ring, 3) == 0)
        machines_cut_links(&ring->machines, machine->place);
    machine_start(machine);
    ring_node_begin(node);
}

/* The node may have lost its disk meanwhile. */
void ring_copies_end(struct ring *ring)
{
    struct ring_node *node = ring->copy.node;
    struct machine *machine;

    if (node == NULL)
        return;
    machine = node->machine;
    if (is_copy(node) && machine->number == ring->copy.number) {
        if (machine->dir != NULL)
            ring_node_crash(node);
        scratch_remove(machine->path);
        if (rename(path_of(machine, "new"), machine->path) != 0)
            abort();
    }
    scratch_remove(path_of(machine, "old"));
    scratch_remove(path_of(machine, "new"));
    ring->copy.node = NULL;
}

/* ---- events ------------------------------------------------------------------------------------------- */

void ring_copies_refuse(struct ring_node *witness, struct ring_node *node, uint64_t run)
{
    struct pl_buf note = { 0 };

    if (!is_copy(node)) {
        RING_FAIL(ring_of(node->machine), "node %u keeps out node %u, whose disk is sound",
                  witness->machine->number, node->machine->number);
        return;
    }
    if (witness == node) {
        node->roster.exclusion = PL_EXCLUDED_FORGETFUL;
        return;
    }
    pl_buf_append_byte(&note, RING_REFUSAL);
    pl_buf_append(&note, &run, sizeof run);
    machine_send_note(witness->machine, node->machine->number, pl_buf_view(&note));
    pl_buf_deinit(&note);
}

bool ring_copies_admit(struct ring_node *node)
{
    struct ring *ring = ring_of(node->machine);

    if (!is_copy(node))
        return true;
    check_admission(ring);
    ring->events[RING_ADMITTED_COPIES]++;
    ring_copies_end(ring);
    return false;
}

static void watch_copy(struct ring *ring, struct ring_node *node)
{
    note_unreachable(ring);
    for (const struct replica *replica = &node->machine->meta; replica != NULL; replica = replica->next)
        if (replica->shard != NULL && pl_shard_stats(replica->shard).last_entry != replica->start_entry)
            RING_FAIL(ring, "the log of g%u grows in an old copy of node %u", replica->group,
                      ring->copy.number);
    if (ring->machines.now_ms - ring->copy.put_back_ms > REFUSED_MS)
        RING_FAIL(ring, "an old copy of node %u is neither admitted nor refused", ring->copy.number);
    ring->events[RING_REFUSED_COPIES] += node->roster.exclusion == PL_EXCLUDED_FORGETFUL;
    if (node->machine->dir == NULL || node->roster.exclusion == PL_EXCLUDED_FORGETFUL)
        ring_copies_end(ring);
}

void ring_copies_pass_ms(struct ring *ring)
{
    struct ring_copy *copy = &ring->copy;

    if (copy->node == NULL) {
        if (!ring->machines.healed && ring_chance(ring, 100) == 0)
            take_copy(ring, ring_any_node(ring));
    } else if (copy->node->machine->number != copy->number || copy->node->is_dead ||
               copy->node->is_excluded) {
        ring_copies_end(ring);
    } else if (is_copy(copy->node)) {
        watch_copy(ring, copy->node);
    } else if (ring->machines.now_ms >= copy->due_ms) {
        put_back(ring, copy->node);
    }
}
