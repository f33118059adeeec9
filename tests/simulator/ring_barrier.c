/* SPDX-License-Identifier: MIT */
#include "ring.h"

/*
 * Barriers for backups, as in daemon/backup/ring_snapshot.c. When the last group has taken its snapshot, all are compared with what
 * the ring has committed. If they differ, the barrier must not be accepted. Their accounts count as one read of the history.
 */
enum { SLOW_MS = 1100, QUICK_MS = 15 };

static struct ring_barrier *barrier_of(const struct replica *replica)
{
    return &ring_of(replica->machine)->barrier;
}

static void add_prepare(struct ring_prepares *prepares, struct pl_lock_id id)
{
    if (prepares->count < RING_PREPARES_MAX)
        prepares->ids[prepares->count++] = id;
}

static void take_record(struct ring_barrier *barrier, struct pl_bytes key, struct pl_bytes value)
{
    struct pl_commit_record commit;
    struct pl_lock_record lock;

    if (key.data[2] == PL_KIND_LOCK && pl_lock_record_read(key, value, &lock) == 0)
        add_prepare(&barrier->locked, lock.prepare);
    if (key.data[2] != PL_KIND_COMMIT || pl_commit_record_read(key, value, &commit) != 0)
        return;
    for (struct pl_fields in = { .rest = commit.prepares }; pl_fields_remain(&in);) {
        (void)pl_fields_take_u16(&in); /* the partition */
        add_prepare(&barrier->committed, pl_lock_id_take(&in));
    }
}

static void take_records(struct replica *replica, uint8_t partition)
{
    uint8_t first[3] = { 0, partition, PL_KIND_LOCK };
    struct pl_bytes key, value;
    int rc = pl_snapshot_renew(replica->snapshot);

    if (rc == 0)
        rc = pl_snapshot_seek(replica->snapshot, pl_bytes(first, sizeof first), &key, &value);
    for (; rc == 0 && pl_get_be16(key.data) == partition;
         rc = pl_snapshot_next(replica->snapshot, &key, &value))
        take_record(barrier_of(replica), key, value);
    pl_snapshot_reset(replica->snapshot);
}

/* A backup leaves locks out, so it would have that transaction's token or step without its writes. */
static bool has_committed_lock(const struct ring_barrier *barrier)
{
    for (uint32_t i = 0; i < barrier->locked.count; i++)
        for (uint32_t j = 0; j < barrier->committed.count; j++)
            if (pl_lock_id_equal(barrier->locked.ids[i], barrier->committed.ids[j]))
                return true;
    return false;
}

static void take_claim(struct ring_part *part, struct pl_bytes claim)
{
    struct ring *ring = ring_of(part->replica->machine);

    part->catalog_version = pl_get_le64(claim.data);
    for (int p = 0; p < RING_PARTITIONS; p++) {
        if (claim.data[8 + p] == 0)
            continue;
        ring->barrier.index_sum += ring_indexes_sum(part->replica, (uint16_t)p, ring->barrier.request->reads);
        if (ring->has_claims)
            ring->barrier.claim_sum += ring_claims_sum(part->replica, (uint16_t)p);
        take_records(part->replica, (uint8_t)p);
        ring->barrier.taken[p].claims++;
        ring->barrier.taken[p].group = part->group;
        ring->barrier.taken[p].effects = ring->partitions[p].effects;
    }
}

static void take_snapshot(struct ring *ring, struct ring_part *part)
{
    struct pl_shard_role role = pl_shard_role(part->replica->shard);
    struct pl_buf claim = { 0 };

    ring->barrier.is_mixed |= role.applied_entry < ring->groups[part->group].data_entry;
    part->grounds = replica_grounds_of(part->replica);
    ring->barrier.is_lagging |= part->barrier.is_lagging;
    if (pl_shard_write_claim(part->replica->shard, &claim) == 0)
        take_claim(part, pl_buf_view(&claim));
    else
        ring->barrier.has_failed = true;
    pl_buf_deinit(&claim);
}

static void ready(struct pl_shard *shard, struct pl_shard_barrier *barrier, int rc)
{
    struct ring_part *part = pl_container_of(barrier, struct ring_part, barrier);

    (void)shard;
    if (part->replica == NULL)
        return;
    part->state = RING_PART_DONE;
    barrier_of(part->replica)->has_failed |= rc != 0;
    if (barrier_of(part->replica)->round != RING_UNBLOCK)
        return;
    if (rc == 0)
        replica_check_answer(part->replica, part->grounds, "that a barrier has held");
    part->replica = NULL;
}

void ring_barrier_closing(struct replica *replica)
{
    struct ring_barrier *barrier = barrier_of(replica);

    for (struct ring_part *part = barrier->parts; part < barrier->parts + barrier->count; part++)
        if (part->replica == replica) {
            part->replica = NULL;
            part->state = RING_PART_DONE;
            barrier->has_failed = true;
        }
}

static uint64_t draw_arrival(struct ring *ring)
{
    bool is_slow =
        ring->machines.now_ms < ring->calm_ms && !ring->machines.healed && ring_chance(ring, 20) == 0;

    return ring->machines.now_ms + ring_chance(ring, is_slow ? SLOW_MS : QUICK_MS);
}

/* By what any node knows, which may be outdated. */
static void begin(struct ring *ring)
{
    struct ring_barrier *barrier = &ring->barrier;
    struct ring_node *node = ring_any_node(ring);
    const struct pl_ring *known = &node->machine->local.ring;

    if (!machine_runs(node->machine) || known->group_count == 0 || known->group_count > RING_PARTS_MAX)
        return;
    *barrier = (struct ring_barrier){ .count = known->group_count,
                                      .pause_ms = barrier->pause_ms,
                                      .request = ring_history_begin(ring, RING_SNAPSHOT) };
    if (barrier->request == NULL) {
        RING_FAIL(ring, "no barrier succeeds");
        barrier->count = 0;
        return;
    }
    memset(barrier->request->reads, 0, RING_ACCOUNTS * sizeof barrier->request->reads[0]);
    for (uint32_t i = 0; i < barrier->count; i++)
        barrier->parts[i] =
            (struct ring_part){ .group = known->groups[i].id,
                                .leader = pl_role_leader(&ring_port_of(node, known->groups[i].id)->role).node,
                                .due_ms = draw_arrival(ring),
                                .barrier.ready = ready };
}

static void block(struct ring *ring, struct ring_part *part)
{
    struct machine *machine = part->leader == 0 ? NULL : ring_place_of(ring, part->leader)->machine;
    struct replica *replica =
        machine != NULL && machine_runs(machine) ? machine_replica(machine, part->group) : NULL;

    if (replica == NULL || pl_shard_block(replica->shard, &part->barrier) != 0) {
        ring->barrier.has_failed = true;
        return;
    }
    part->state = RING_PART_WAITING;
    part->replica = replica;
    replica->is_woken = true;
}

static void take_step(struct ring *ring, struct ring_part *part)
{
    struct ring_barrier *barrier = &ring->barrier;

    part->state = RING_PART_DONE;
    if (barrier->round == RING_BLOCK)
        block(ring, part);
    if (barrier->round == RING_BLOCK || part->replica == NULL)
        return;
    part->replica->is_woken = true;
    if (barrier->round == RING_TAKE) {
        take_snapshot(ring, part);
    } else if (barrier->round == RING_UNBLOCK) {
        part->state = RING_PART_WAITING;
        pl_shard_end_barrier(part->replica->shard, &part->barrier);
    } else if (pl_shard_catch_up(&part->barrier) == 0) {
        part->state = RING_PART_WAITING;
    } else {
        barrier->has_failed = true;
    }
}

static void compare(struct ring *ring)
{
    struct ring_barrier *barrier = &ring->barrier;

    for (int p = 0; p < RING_PARTITIONS; p++) {
        barrier->has_failed |= barrier->taken[p].claims != 1;
        barrier->is_mixed |= barrier->taken[p].group != ring->partitions[p].owner ||
                             barrier->taken[p].effects != ring->partitions[p].effects;
    }
    for (struct ring_part *part = barrier->parts; part < barrier->parts + barrier->count; part++)
        barrier->has_failed |= part->catalog_version != barrier->parts[0].catalog_version;
}

static void end(struct ring *ring)
{
    struct ring_barrier *barrier = &ring->barrier;

    if (barrier->is_mixed && !barrier->has_failed)
        RING_FAIL(ring, "a barrier is accepted whose snapshots are not of one moment");
    if (has_committed_lock(barrier) && !barrier->has_failed)
        RING_FAIL(ring, "a barrier is accepted while a committed transaction is not resolved");
    if (barrier->claim_sum != 0 && !barrier->is_lagging && !barrier->has_failed)
        RING_FAIL(ring, "the claims of a backup differ from its items");
    if (barrier->index_sum != 0 && !barrier->is_lagging && !barrier->has_failed)
        RING_FAIL(ring, "a barrier is accepted whose global indexes differ from their tables");
    barrier->request->open_sends = 1;
    if (!barrier->has_failed)
        ring_history_decide(ring, barrier->request);
    ring->events[barrier->has_failed ? RING_BROKEN_BARRIERS : RING_BARRIERS]++;
    ring->events[RING_BARRIERS_IN_MOVES] += !barrier->has_failed && ring->newest.move_count > 0;
    ring->has_backup = ring->has_backup || (ring->is_resting && !barrier->has_failed);
    barrier->count = 0;
    barrier->due_ms = ring->machines.now_ms + ring_chance(ring, barrier->pause_ms);
}

static void end_round(struct ring *ring)
{
    struct ring_barrier *barrier = &ring->barrier;

    if (barrier->round == RING_UNBLOCK) {
        end(ring);
        return;
    }
    if (barrier->round == RING_TAKE)
        compare(ring);
    barrier->round = barrier->has_failed ? RING_UNBLOCK : barrier->round + 1;
    for (struct ring_part *part = barrier->parts; part < barrier->parts + barrier->count; part++) {
        part->state = RING_PART_ASKED;
        part->due_ms = draw_arrival(ring);
    }
}

/* The resolves are lost, and come again only when a barrier that did not wait for them would be over. */
void ring_barrier_aim(struct ring *ring)
{
    if (ring->machines.healed || ring->calm_ms == 0 || ring->barrier.pause_ms == 0 ||
        ring->barrier.count != 0 || ring_chance(ring, 4) != 0)
        return;
    ring->flood_until_ms = ring->machines.now_ms + 2;
    ring->flooded = RING_NOBODY;
    ring->barrier.due_ms = 0;
}

void ring_barrier_pass_ms(struct ring *ring)
{
    struct ring_barrier *barrier = &ring->barrier;
    bool is_wanted = ring->machines.healed
                         ? ring->is_resting && !ring->has_backup
                         : barrier->pause_ms != 0 && ring->machines.now_ms >= barrier->due_ms;
    bool is_round_over = true;

    if (barrier->count == 0 && is_wanted)
        begin(ring);
    if (barrier->count == 0)
        return;
    for (struct ring_part *part = barrier->parts; part < barrier->parts + barrier->count; part++) {
        if (part->state == RING_PART_ASKED && ring->machines.now_ms >= part->due_ms &&
            (part->replica == NULL || machine_runs(part->replica->machine)))
            take_step(ring, part);
        is_round_over = is_round_over && part->state == RING_PART_DONE;
    }
    if (is_round_over)
        end_round(ring);
}
