/* SPDX-License-Identifier: MIT */
#include "ring.h"

#include "engine/maintenance/finished.h"
#include "engine/records/outbox.h"
#include "engine/shard/catalog_state.h"

/* ---- the ring comes to rest --------------------------------------------------------------------------- */

static const char *find_unrest_of_nodes(struct ring *ring)
{
    const struct pl_ring *newest = &ring->newest;
    uint32_t active = 0, alive = 0;

    for (uint32_t i = 0; i < newest->node_count; i++)
        active += newest->nodes[i].state != PL_RING_GONE;
    for (uint16_t i = 1; i <= ring->machines.count; i++) {
        const struct machine *machine = &ring->machines.at[i];

        if (ring->nodes[i].is_dead)
            continue;
        if (machine->dir == NULL || machine->local.ring.version != newest->version ||
            pl_ring_find_node(newest, machine->number) == NULL)
            return "a node lacks the newest metadata, or is not in it";
        if (machine->local.held_count != pl_ring_count_held(newest, machine->number))
            return "a node has the files of other replicas than its own";
        alive++;
    }
    return active != alive ? "a node that is replaced or long missing still counts" : NULL;
}

/* Among the nodes with a replica of `group`; NULL: among all. */
static uint32_t count_zones(const struct ring *ring, const struct pl_ring_group *group)
{
    uint32_t seen = 0, count = 0;

    for (uint16_t i = 1; i <= ring->machines.count; i++) {
        const struct ring_node *node = &ring->nodes[i];
        uint32_t bit = node->zone[0] == '\0' ? 0 : 1U << (node->zone[0] - 'a');

        if (node->is_dead || (group != NULL && pl_ring_replica_on(group, node->machine->number) == NULL))
            continue;
        count += (seen & bit) == 0;
        seen |= bit;
    }
    return count < RING_VOTERS ? count : RING_VOTERS;
}

static const char *find_unrest_of_replica(struct ring *ring, uint16_t group, uint16_t node)
{
    struct machine *machine = ring_place_of(ring, node)->machine;
    struct replica *replica = machine->number == node ? machine_replica(machine, group) : NULL;

    if (replica == NULL || !pl_shard_role(replica->shard).whole ||
        pl_shard_role(replica->shard).applied_entry < ring->groups[group].entry)
        return "a replica is missing or behind";
    if (replica->tables->catalog_version != ring->groups[PL_META_GROUP].tables->catalog_version)
        return "a group lacks the newest catalog";
    if (pl_finished_count_missing(&(struct pl_finished){ 0 }, pl_shard_catalog(replica->shard)) > 0)
        return "a backfill or cleanup does not end";
    return NULL;
}

static const char *find_unrest_of_group(struct ring *ring, const struct pl_ring_group *listed)
{
    const struct ring_group *group = &ring->groups[listed->id];
    uint32_t owned = pl_ring_count_owned(&ring->newest, listed->id), count = ring->newest.group_count;
    const char *unrest = NULL;

    if (listed->replica_count != RING_VOTERS || group->members.voter_count != RING_VOTERS)
        return "a group has not three replicas with votes";
    if (count_zones(ring, listed) != count_zones(ring, NULL))
        return "the replicas of a group are in too few zones";
    if (!pl_move_is_over(&group->move) || pl_ring_move_of(&ring->newest, listed->id) != NULL)
        return "a move does not end";
    if (owned < RING_PARTITIONS / count || owned > (RING_PARTITIONS + count - 1) / count)
        return "a group has not its share of the partitions";
    for (uint32_t i = 0; i < listed->replica_count && unrest == NULL; i++)
        unrest = find_unrest_of_replica(ring, listed->id, listed->replicas[i].node);
    return unrest;
}

const char *ring_find_unrest(struct ring *ring)
{
    static char text[400];
    const struct replica *leader = ring_find_leader(ring, PL_META_GROUP);
    const struct pl_planner_step *step = leader == NULL ? NULL : &ring_node_of(leader->machine)->last_step;
    const char *unrest;

    if (leader == NULL || ring->newest.version == 0)
        return "there is no leader, or no ring";
    unrest = find_unrest_of_nodes(ring);
    for (uint32_t i = 0; i < ring->newest.group_count && unrest == NULL; i++)
        unrest = find_unrest_of_group(ring, &ring->newest.groups[i]);
    if (unrest == NULL && step->action == PL_PLAN_NOTHING)
        return NULL;
    snprintf(text, sizeof text, "%s (%.300s)", unrest != NULL ? unrest : "the planner does not rest",
             step->text.text);
    return text;
}

/* ---- what remains ------------------------------------------------------------------------------------- */

static bool is_in_catalog(const struct pl_tables *tables, uint32_t id)
{
    for (uint32_t i = 0; i < tables->count; i++) {
        const struct pl_table *table = tables->tables[i];

        if (id == table->id || id == table->expiry_id || id == table->stream_id ||
            id == table->collection_id || (table->trigger_count > 0 && id == table->triggers[0].id))
            return true;
        for (uint32_t j = 0; j < table->index_count; j++)
            if (id == table->indexes[j].id)
                return true;
    }
    return pl_tables_find_closed(tables, id) != NULL;
}

static void check_keyspaces(struct ring *ring, struct replica *replica)
{
    struct pl_bytes key, value;
    int rc = pl_snapshot_renew(replica->snapshot);

    if (rc == 0)
        rc = pl_snapshot_seek(replica->snapshot, pl_bytes("", 0), &key, &value);
    for (; rc == 0; rc = pl_snapshot_next(replica->snapshot, &key, &value))
        if (key.data[2] >= PL_KIND_ITEM && key.data[2] != PL_KIND_TOKEN && key.data[2] != PL_KIND_TOKEN_AGE &&
            (key.data[2] < PL_KIND_OUTBOX || key.data[2] == PL_KIND_CLAIM) &&
            !is_in_catalog(replica->tables, pl_get_be32(key.data + 3)))
            RING_FAIL(ring, "g%u keeps a record of kind %d in partition %u that was dropped", replica->group,
                      key.data[2], pl_get_be16(key.data));
    pl_snapshot_reset(replica->snapshot);
}

static void check_replica(struct ring *ring, struct replica *replica)
{
    for (int p = 0; p < RING_PARTITIONS; p++)
        if (ring->partitions[p].owner != replica->group && ring_truth_digest(replica, (uint16_t)p) != 0)
            RING_FAIL(ring, "g%u keeps records or counts of partition %d", replica->group, p);
    check_keyspaces(ring, replica);
    ring_truth_verify(replica);
}

void ring_check_remains(struct ring *ring)
{
    for (uint16_t i = 1; i <= ring->machines.count; i++)
        for (struct replica *replica = &ring->machines.at[i].meta; replica != NULL; replica = replica->next)
            if (replica->shard != NULL)
                check_replica(ring, replica);
}

/* ---- when nobody writes ------------------------------------------------------------------------------- */

/* A queue keeps its head and its INBOX record for good. */
static const char *find_record(struct replica *replica, uint16_t partition)
{
    uint8_t first[3] = { 0, (uint8_t)partition, PL_KIND_OUTBOX };
    struct pl_bytes key, value;
    const char *found = NULL;
    int rc = pl_snapshot_renew(replica->snapshot);

    if (rc == 0)
        rc = pl_snapshot_seek(replica->snapshot, pl_bytes(first, sizeof first), &key, &value);
    for (; rc == 0 && pl_get_be16(key.data) == partition;
         rc = pl_snapshot_next(replica->snapshot, &key, &value))
        if (key.data[2] == PL_KIND_LOCK || key.data[2] == PL_KIND_COMMIT)
            found = key.data[2] == PL_KIND_LOCK ? "a LOCK record remains" : "a COMMIT record remains";
        else if (pl_outbox_holds_record(key, value))
            found = "an index entry remains in its queue";
    pl_snapshot_reset(replica->snapshot);
    return found;
}

static struct replica *find_owner(struct ring *ring, uint16_t partition)
{
    uint16_t group = ring->partitions[partition].owner;
    struct replica *leader = group == RING_NOBODY ? NULL : ring_find_leader(ring, group);

    return leader != NULL && pl_shard_role(leader->shard).applied_entry == ring->groups[group].entry ? leader
                                                                                                     : NULL;
}

const char *ring_find_leftover(struct ring *ring)
{
    const char *found = NULL;

    for (uint16_t p = 0; p < RING_PARTITIONS && found == NULL; p++) {
        struct replica *owner = find_owner(ring, p);

        if (owner == NULL)
            return "a partition has no leader";
        found = ring_server_is_busy(owner) ? "a request is never answered" : find_record(owner, p);
        if (found == NULL && ring->has_schedule && ring_schedule_is_pending(owner, p))
            found = "a scheduled call has not run";
    }
    return found;
}

void ring_check_data(struct ring *ring)
{
    int16_t versions[RING_ACCOUNTS] = { 0 };
    struct replica *owners[RING_PARTITIONS];
    uint64_t sum = 0, claim_sum = 0;

    for (int p = 0; p < RING_PARTITIONS; p++) {
        owners[p] = find_owner(ring, (uint16_t)p);
        claim_sum += ring_claims_sum(owners[p], (uint16_t)p);
    }
    if (ring->has_schedule)
        ring_schedule_check(ring, owners);
    if (claim_sum != 0)
        RING_FAIL(ring, "the claims differ from the items");
    for (int p = 0; p < RING_PARTITIONS; p++)
        sum += ring_indexes_sum(owners[p], (uint16_t)p, versions);
    if (sum != 0)
        RING_FAIL(ring, "a global index differs from its table");
    for (int a = 0; a < RING_ACCOUNTS; a++)
        if (versions[a] != ring->history.registers[a].version)
            RING_FAIL(ring, "account %d has version %d, after %d was written", a, versions[a],
                      ring->history.registers[a].version);
}
