/* SPDX-License-Identifier: MIT */
#include "ring.h"

#include "engine/records/change.h"
#include "engine/records/outbox.h"
#include "engine/records/ownership.h"
#include "engine/records/stream.h"
#include "engine/shard/features.h"
#include "engine/shard/internal.h"
#include "engine/verify/verify.h"
#include "model/wire.h"

#include <xxhash.h>

void ring_truth_init(struct ring *ring)
{
    for (int p = 0; p < RING_PARTITIONS; p++)
        ring->partitions[p] = (struct ring_partition){ .owner = PL_META_GROUP, .epoch = PL_FIRST_EPOCH };
    ring->stepped = ring->transacting = RING_NOBODY;
}

void ring_truth_deinit(struct ring *ring)
{
    for (int i = 0; i < RING_GROUPS_MAX; i++)
        pl_tables_unref(ring->groups[i].tables);
}

bool ring_is_spread(const struct ring *ring)
{
    for (int p = 0; p < RING_PARTITIONS; p++)
        if (ring->partitions[p].owner != PL_META_GROUP)
            return true;
    return false;
}

/* ---- the metadata ------------------------------------------------------------------------------------- */

static void check_replica(struct ring *ring, uint16_t group, const struct pl_ring_replica *replica)
{
    if (ring->replicas[replica->id].node == 0) {
        ring->replicas[replica->id].node = replica->node;
        ring->replicas[replica->id].group = group;
        ring->events[RING_PLACED] += ring->newest.version != 0;
    }
    if (ring->replicas[replica->id].node != replica->node || ring->replicas[replica->id].group != group ||
        ring->replicas[replica->id].is_retired)
        RING_FAIL(ring, "the id of replica %u is used again", replica->id);
}

static void check_new_group(struct ring *ring, uint16_t group)
{
    if (group <= ring->last_group || group >= RING_GROUPS_MAX)
        RING_FAIL(ring, "a new group is called g%u, after g%u", group, ring->last_group);
    else
        ring->last_group = group;
    ring->events[RING_FOUNDED]++;
}

static void check_removed_group(struct ring *ring, uint16_t group)
{
    for (int p = 0; p < RING_PARTITIONS; p++)
        if (ring->partitions[p].owner == group)
            RING_FAIL(ring, "g%u is removed while it owns partition %d", group, p);
    if (!pl_move_is_over(&ring->groups[group].move) || pl_ring_move_of(&ring->newest, group) != NULL)
        RING_FAIL(ring, "g%u is removed during its move", group);
    ring->events[RING_DISSOLVED]++;
}

static void compare_groups(struct ring *ring, const struct pl_ring *last, const struct pl_ring *next)
{
    for (const struct pl_ring_group *was = last->groups; was < last->groups + last->group_count; was++) {
        const struct pl_ring_group *is = pl_ring_find_group(next, was->id);

        if (is == NULL)
            check_removed_group(ring, was->id);
        for (uint32_t i = 0; i < was->replica_count; i++)
            if (pl_ring_find_replica(is, was->replicas[i].id) == NULL) {
                ring->replicas[was->replicas[i].id].is_retired = true;
                ring->events[RING_RETIRED]++;
            }
    }
    for (const struct pl_ring_group *is = next->groups; is < next->groups + next->group_count; is++) {
        if (is->id != PL_META_GROUP && pl_ring_find_group(last, is->id) == NULL)
            check_new_group(ring, is->id);
        for (uint32_t i = 0; i < is->replica_count; i++)
            check_replica(ring, is->id, &is->replicas[i]);
    }
    if (next->group_count == 1 && next->gathered_entry < ring->groups[PL_META_GROUP].gained_entry)
        RING_FAIL(ring, "reads may go to a replica of the only group that lacks a partition");
    ring->events[RING_GATHERED] += last->group_count > 1 && next->group_count == 1;
}

static void compare_nodes(struct ring *ring, const struct pl_ring *last, const struct pl_ring *next)
{
    for (const struct pl_ring_node *was = last->nodes; was < last->nodes + last->node_count; was++) {
        const struct pl_ring_node *is = pl_ring_find_node(next, was->id);

        if (is == NULL && !ring->may_leave[was->id])
            RING_FAIL(ring, "node %u was removed unasked", was->id);
        ring->events[RING_GONE] += is != NULL && was->state == PL_RING_ACTIVE && is->state == PL_RING_GONE;
        ring->events[RING_RETURNS] += is != NULL && was->state == PL_RING_GONE && is->state == PL_RING_ACTIVE;
    }
}

static bool is_moving(const struct pl_ring *metadata, int partition)
{
    for (uint32_t i = 0; i < metadata->move_count; i++)
        if (metadata->moves[i].partition == partition)
            return true;
    return false;
}

/* The metadata may be behind the groups only during a move. */
static void compare_owners(struct ring *ring, const struct pl_ring *last, const struct pl_ring *next)
{
    for (int p = 0; p < RING_PARTITIONS; p++) {
        const struct ring_partition *truth = &ring->partitions[p];
        const struct pl_ring_owner *said = &next->owners[p];

        if (said->epoch < truth->epoch || truth->owner == RING_NOBODY
                ? !is_moving(next, p) || said->epoch > truth->epoch
                : said->epoch != truth->epoch || said->group != truth->owner)
            RING_FAIL(ring, "the metadata has partition %d in g%u, epoch %u", p, said->group, said->epoch);
    }
    for (const struct pl_ring_move *is = next->moves; is < next->moves + next->move_count; is++) {
        const struct pl_ring_move *was = pl_ring_move_of(last, is->to);

        ring->events[RING_CANCELS] +=
            is->state == PL_RING_MOVE_CANCELLED && was != NULL && was->state == PL_RING_MOVE_BEGUN;
    }
}

static void check_listed(struct ring *ring, const struct pl_ring_group *group, const uint16_t *ids,
                         uint8_t count)
{
    for (uint8_t i = 0; i < count; i++)
        if (pl_ring_find_replica(group, ids[i]) == NULL)
            RING_FAIL(ring, "member %u of g%u is not in the metadata", ids[i], group->id);
}

static void check_members(struct ring *ring, uint16_t id)
{
    const struct pl_ring_group *group = pl_ring_find_group(&ring->newest, id);
    const struct pl_members *members = &ring->groups[id].members;

    if (group == NULL)
        return;
    check_listed(ring, group, members->voters, members->voter_count);
    check_listed(ring, group, members->old_voters, members->old_voter_count);
    check_listed(ring, group, members->learners, members->learner_count);
}

static void note_metadata(struct ring *ring, struct pl_bytes bytes)
{
    static struct pl_ring next;

    if (pl_ring_decode(bytes, &next, NULL) != 0) {
        RING_FAIL(ring, "the metadata contradicts itself");
        return;
    }
    if (next.version != ring->newest.version + 1) {
        RING_FAIL(ring, "version %llu of the metadata follows version %llu", (unsigned long long)next.version,
                  (unsigned long long)ring->newest.version);
        return;
    }
    compare_groups(ring, &ring->newest, &next);
    compare_nodes(ring, &ring->newest, &next);
    compare_owners(ring, &ring->newest, &next);
    ring->events[RING_VERSIONS]++;
    ring->newest = next;
    for (uint32_t i = 1; i < next.group_count; i++)
        check_members(ring, next.groups[i].id);
}

/* ---- a group's log ------------------------------------------------------------------------------------ */

static void note_gain(struct ring *ring, uint16_t group, int p, uint32_t epoch)
{
    struct ring_partition *partition = &ring->partitions[p];

    if (partition->owner != RING_NOBODY)
        RING_FAIL(ring, "g%u takes partition %d, which g%u owns", group, p, partition->owner);
    else if (epoch <= partition->epoch)
        RING_FAIL(ring, "the epoch of partition %d goes from %u to %u", p, partition->epoch, epoch);
    else if (partition->whole_epoch != epoch)
        RING_FAIL(ring, "g%u takes partition %d without having all of it", group, p);
    partition->owner = group;
    partition->epoch = epoch;
    ring->groups[group].gained_entry = ring->groups[group].entry;
    ring->events[RING_MOVES]++;
}

static void note_epochs(struct ring *ring, uint16_t group, struct pl_bytes value)
{
    for (int p = 0; p < RING_PARTITIONS; p++) {
        struct ring_partition *partition = &ring->partitions[p];
        uint32_t epoch = pl_ownership_epoch(&(struct pl_ownership){ .epochs = value }, (uint32_t)p);

        if (epoch != 0 && (partition->owner != group || epoch != partition->epoch)) {
            note_gain(ring, group, p, epoch);
        } else if (epoch == 0 && partition->owner == group) {
            partition->owner = RING_NOBODY;
            partition->digest = 0;
            ring->handoffs++;
        }
    }
}

static void note_move(struct ring *ring, uint16_t group, struct pl_bytes value)
{
    struct pl_move *move = &ring->groups[group].move, last = *move;

    if (!pl_move_read(value, move) || move->epoch < last.epoch ||
        (move->epoch != last.epoch && !pl_move_is_over(&last)))
        RING_FAIL(ring, "g%u goes from the move of epoch %u to that of epoch %u", group, last.epoch,
                  move->epoch);
    if (move->state != last.state || (move->cursor.index != 0 && last.cursor.index == 0))
        ring->stepped = group;
    ring->last_moved = move->partition;
    ring->events[RING_ABORTS] += move->state == PL_MOVE_ABORTED;
    ring->events[RING_TRIMMED_LOGS] += move->must_wipe && !last.must_wipe;
}

static bool may_write(const struct ring *ring, uint16_t group, uint16_t p, const struct pl_effect *effect)
{
    const struct pl_move *move = &ring->groups[group].move;

    if (ring->partitions[p].owner == group)
        return true;
    if (move->partition != p)
        return false;
    if (move->state == PL_MOVE_HANDED_OFF)
        return effect->kind != PL_EFFECT_PUT && ring->partitions[p].epoch == move->epoch;
    return move->state == PL_MOVE_COPYING || move->state == PL_MOVE_ASKING ||
           (move->state == PL_MOVE_ABORTING && effect->kind != PL_EFFECT_PUT);
}

static void note_stream_record(struct ring *ring, uint16_t p, struct pl_bytes key)
{
    uint64_t sequence = pl_get_be64(key.data + PL_STREAM_KEY_BYTES - 8),
             *last = &ring->partitions[p].sequence;

    if (sequence != 0 && sequence <= *last)
        RING_FAIL(ring, "the sequence of partition %u goes from %llu to %llu", p, (unsigned long long)*last,
                  (unsigned long long)sequence);
    if (sequence != 0)
        *last = sequence;
}

/* Not pl_key_moves_with_partition(), which is under test. */
static bool is_group_local(struct pl_bytes key)
{
    return (uint8_t)key.data[2] < PL_KIND_ITEM;
}

static void note_local_effect(struct ring *ring, uint16_t group, const struct pl_effect *effect)
{
    if (pl_get_be16(effect->key.data) != 0)
        RING_FAIL(ring, "g%u changes a record of kind %d outside partition 0", group, effect->key.data[2]);
    else if (pl_bytes_equal(effect->key, pl_shard_ring_key()))
        note_metadata(ring, effect->value);
    else if (pl_bytes_equal(effect->key, pl_owner_key(PL_OWNER_EPOCHS)))
        note_epochs(ring, group, effect->value);
    else if (pl_bytes_equal(effect->key, pl_owner_key(PL_OWNER_MOVE)))
        note_move(ring, group, effect->value);
}

static bool has_amounts(const struct pl_effect *effect)
{
    struct pl_lock_record lock;
    struct pl_intent intent;

    if (effect->kind != PL_EFFECT_PUT || effect->key.data[2] != PL_KIND_LOCK ||
        pl_lock_record_read(effect->key, effect->value, &lock) != 0)
        return false;
    for (struct pl_fields in = { .rest = lock.intents }; pl_intent_take(&in, &intent);)
        if (intent.adds)
            return true;
    return false;
}

static void note_put(struct ring *ring, uint16_t group, const struct pl_effect *effect)
{
    enum pl_key_kind kind = (enum pl_key_kind)effect->key.data[2];

    if (kind == PL_KIND_STREAM)
        note_stream_record(ring, pl_get_be16(effect->key.data), effect->key);
    if (kind == PL_KIND_CLAIM)
        ring_claims_note(ring, group, effect->key, effect->value);
    else if (kind == PL_KIND_GLOBAL_INDEX)
        ring_indexes_note(ring, effect->key, effect->value);
    else
        ring_history_note(ring, effect->key, effect->value);
    if (kind == PL_KIND_LOCK || kind == PL_KIND_COMMIT)
        ring->transacting = group;
    if (kind == PL_KIND_COMMIT)
        ring_barrier_aim(ring);
    ring->events[RING_PREPARES] += kind == PL_KIND_LOCK;
    ring->events[RING_COMMITS] += kind == PL_KIND_COMMIT;
    ring->events[RING_QUEUED] += pl_outbox_holds_record(effect->key, effect->value);
}

/* During a barrier, locks are still released and index entries delivered. */
static bool stops_in_barrier(struct pl_bytes key)
{
    return !is_group_local(key) && key.data[2] != PL_KIND_GLOBAL_INDEX && key.data[2] < PL_KIND_OUTBOX;
}

static void note_effect(struct ring *ring, uint16_t group, const struct pl_effect *effect)
{
    bool is_count = effect->kind == PL_EFFECT_COUNT;
    uint16_t p = is_count ? effect->partition : pl_get_be16(effect->key.data);

    if (!is_count && is_group_local(effect->key))
        note_local_effect(ring, group, effect);
    else if (!may_write(ring, group, p, effect))
        RING_FAIL(ring, "g%u writes to partition %u, which it does not own, receive or clean up", group, p);
    else if (effect->kind == PL_EFFECT_PUT && ring->partitions[p].owner == group)
        note_put(ring, group, effect);
    else if (effect->kind == PL_EFFECT_PUT)
        ring->events[RING_MOVED_RECORDS] += effect->key.data[2] >= PL_KIND_OUTBOX;
    if (has_amounts(effect))
        ring->events[ring->partitions[p].owner == group ? RING_SHARED_PREPARES : RING_MOVED_AMOUNTS]++;
    ring->partitions[p].effects +=
        ring->partitions[p].owner == group && !is_count && stops_in_barrier(effect->key);
}

/* `events` begins at RING_HOME_WRITES or RING_OWN_WRITES. The same faults follow both. */
static void count_under_faults(const struct ring *ring, const struct replica *replica, uint64_t *events)
{
    const struct machines *machines = &ring->machines;
    bool is_down = false, is_cut = false;

    for (uint16_t i = 1; i <= machines->count && !machines->healed; i++) {
        is_down = is_down || machines->at[i].dir == NULL;
        is_cut = is_cut || machines->cut_until_ms[replica->machine->place][i] > machines->now_ms;
    }
    events[0]++;
    events[RING_HOME_IN_CRASH - RING_HOME_WRITES] += is_down;
    events[RING_HOME_IN_CUT - RING_HOME_WRITES] += is_cut;
    events[RING_HOME_IN_MOVE - RING_HOME_WRITES] += !pl_move_is_over(&ring->groups[replica->group].move);
    events[RING_HOME_IN_SKEW - RING_HOME_WRITES] += replica->machine->skew_ms != 0;
    events[RING_HOME_UPGRADED - RING_HOME_WRITES] += ring->has_old_commits;
}

/* Own items come before the COMMIT record in its change. */
static void count_short_commit(struct ring *ring, const struct replica *replica, struct pl_bytes key)
{
    uint16_t p = pl_get_be16(key.data);

    if (is_group_local(key) || ring->partitions[p].owner != replica->group)
        return;
    if (key.data[2] == PL_KIND_TOKEN &&
        p != pl_key_partition(pl_get_be64(key.data + PL_KEY_SPACE_BYTES), RING_PARTITIONS))
        count_under_faults(ring, replica, &ring->events[RING_HOME_WRITES]);
    if (key.data[2] != PL_KIND_COMMIT)
        return;
    ring->has_old_commits |= (pl_shard_features(replica->shard) & PL_FEATURE_RING_TRANSACTIONS) == 0;
    if (ring->history.last_writer != 0) {
        ring->history.requests[ring->history.last_writer].has_own_items = true;
        count_under_faults(ring, replica, &ring->events[RING_OWN_WRITES]);
    }
}

static void note_entry(struct ring *ring, struct replica *replica, uint64_t index)
{
    struct pl_journal_record record;
    struct pl_effect effect;
    struct pl_bytes entry;

    if (pl_group_entry(replica->shard->group, index, &entry, NULL) != 0) {
        RING_FAIL(ring, "entry %llu of g%u cannot be read", (unsigned long long)index, replica->group);
        return;
    }
    while (pl_entry_take_record(&entry, &record) == 1) {
        ring->history.last_writer = 0;
        while (record.kind == PL_JOURNAL_CHANGE && pl_change_take(&record.payload, &effect) == 1) {
            note_effect(ring, replica->group, &effect);
            if (effect.kind == PL_EFFECT_PUT)
                count_short_commit(ring, replica, effect.key);
            if (effect.kind != PL_EFFECT_COUNT && stops_in_barrier(effect.key))
                ring->groups[replica->group].data_entry = index;
        }
    }
}

/* ---- a group's state ---------------------------------------------------------------------------------- */

struct sum {
    uint16_t partition;
    uint64_t digest;
};

static int add_count(void *state, const struct pl_count *count)
{
    int64_t row[3] = { count->id, count->items, count->size_bytes };
    struct sum *sum = state;

    if (count->partition == sum->partition && (count->items != 0 || count->size_bytes != 0))
        sum->digest += XXH3_64bits(row, sizeof row);
    return 0;
}

uint64_t ring_truth_digest(struct replica *replica, uint16_t partition)
{
    struct sum sum = { .partition = partition };
    struct pl_bytes key, value;
    uint8_t first[2];
    int rc = pl_snapshot_renew(replica->snapshot);

    pl_put_be16(first, partition);
    if (rc == 0)
        rc = pl_snapshot_seek(replica->snapshot, pl_bytes(first, sizeof first), &key, &value);
    for (; rc == 0 && pl_get_be16(key.data) == partition;
         rc = pl_snapshot_next(replica->snapshot, &key, &value))
        if (!is_group_local(key))
            sum.digest += XXH3_64bits_withSeed(value.data, value.len, XXH3_64bits(key.data, key.len));
    pl_snapshot_reset(replica->snapshot);
    if (rc != 0 && rc != PL_ENOTFOUND)
        RING_FAIL(ring_of(replica->machine), "g%u cannot read its state", replica->group);
    pl_counters_each(pl_shard_counters(replica->shard), add_count, &sum);
    return sum.digest;
}

void ring_truth_verify(struct replica *replica)
{
    struct pl_buf sentences = { 0 };
    struct pl_ownership ownership;
    struct pl_verify verify = { .ownership = &ownership,
                                .snapshot = replica->snapshot,
                                .tables = replica->tables,
                                .counters = pl_shard_counters(replica->shard),
                                .partition_count = RING_PARTITIONS,
                                .sentences = &sentences };

    if (pl_snapshot_renew(replica->snapshot) != 0 ||
        pl_ownership_read(replica->snapshot, replica->group, &ownership) != 0 || pl_verify(&verify) != 0 ||
        verify.faults > 0)
        RING_FAIL(ring_of(replica->machine), "g%u has faults: %.*s", replica->group,
                  sentences.len < 300 ? (int)sentences.len : 300, sentences.len > 0 ? sentences.data : "");
    pl_snapshot_reset(replica->snapshot);
    pl_buf_deinit(&sentences);
}

/* Nothing writes to the partition at either side between the handoff and the gain. */
static void compare_copies(struct ring *ring, struct replica *replica)
{
    const struct pl_move *move = &ring->groups[replica->group].move;
    struct ring_partition *partition = &ring->partitions[move->partition];

    if (move->state == PL_MOVE_HANDED_OFF && partition->owner == RING_NOBODY && partition->digest == 0)
        partition->digest = ring_truth_digest(replica, move->partition) | 1;
    if (move->state != PL_MOVE_COMPLETE || partition->whole_epoch == move->epoch)
        return;
    if (partition->owner != RING_NOBODY ||
        partition->digest != (ring_truth_digest(replica, move->partition) | 1))
        RING_FAIL(ring, "g%u has another partition %u than g%u has handed off", replica->group,
                  move->partition, move->other);
    partition->whole_epoch = move->epoch;
}

static bool is_filling(const struct pl_tables *tables)
{
    const struct pl_table *table =
        tables == NULL ? NULL : pl_tables_find(tables, pl_str(RING_COUNTERS_TABLE));

    return table != NULL && table->expiry_filling;
}

static void check_catalog(struct ring *ring, const struct replica *replica)
{
    uint64_t *known = &ring->catalogs[replica->tables->catalog_version % RING_VERSIONS_MAX];

    if (*known == 0 && replica->group == PL_META_GROUP)
        *known = pl_wire_tables_digest(replica->tables);
    if (*known != pl_wire_tables_digest(replica->tables))
        RING_FAIL(ring, "g%u has a catalog that the meta group has not made", replica->group);
}

static void note_tables(struct ring *ring, struct replica *replica)
{
    struct ring_group *group = &ring->groups[replica->group];

    if (group->tables != NULL && replica->tables->catalog_version < group->tables->catalog_version)
        RING_FAIL(ring, "the catalog version of g%u falls", replica->group);
    if (replica->tables->catalog_version != 0)
        check_catalog(ring, replica);
    ring->events[RING_BACKFILLS] += replica->group == PL_META_GROUP && ring->newest.group_count > 1 &&
                                    is_filling(group->tables) && !is_filling(replica->tables);
    if (replica->group == PL_META_GROUP)
        ring_indexes_follow(ring, replica->tables);
    pl_tables_unref(group->tables);
    group->tables = pl_tables_ref(replica->tables);
}

static void check_catalog_versions(struct ring *ring, const struct replica *replica)
{
    for (int p = 0; p < RING_PARTITIONS; p++) {
        if (ring->partitions[p].owner != replica->group)
            continue;
        if (replica->tables->catalog_version < ring->partitions[p].catalog_version)
            RING_FAIL(ring, "partition %d has an older catalog in g%u than before", p, replica->group);
        ring->partitions[p].catalog_version = replica->tables->catalog_version;
    }
}

static void note_term(struct ring *ring, struct ring_group *group, uint64_t term)
{
    bool is_paused = ring->partitions[group->move.partition].owner == RING_NOBODY;

    if (term != group->term && !pl_move_is_over(&group->move)) {
        ring->events[RING_HANDOFF_FAILOVERS] += is_paused;
        ring->events[RING_COPY_FAILOVERS] += group->move.state == PL_MOVE_COPYING;
    }
    group->term = term;
}

static void note_applied(struct replica *replica, const struct pl_shard_role *role)
{
    struct ring *ring = ring_of(replica->machine);
    struct ring_group *group = &ring->groups[replica->group];
    bool was_moving = !pl_move_is_over(&group->move), has_new_tables = group->tables != replica->tables;

    if (!role->whole || role->applied_entry <= group->entry)
        return;
    note_term(ring, group, role->term);
    while (group->entry < role->applied_entry && !machines_failed(&ring->machines))
        note_entry(ring, replica, ++group->entry);
    group->members = pl_shard_members(replica->shard);
    check_members(ring, replica->group);
    compare_copies(ring, replica);
    if (has_new_tables)
        note_tables(ring, replica);
    check_catalog_versions(ring, replica);
    if (has_new_tables || was_moving)
        ring_schema_check(ring);
    if (pl_move_is_over(&group->move) && (was_moving || has_new_tables))
        ring_truth_verify(replica);
}

void ring_truth_follow(struct replica *replica, const struct pl_shard_role *role)
{
    note_applied(replica, role);
    ring_history_check_shown(ring_of(replica->machine));
}
