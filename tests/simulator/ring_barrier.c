/* SPDX-License-Identifier: MIT */
#include "ring.h"

/*
 * Barriers for backups, as in front/ring_snapshot.c. When the last group is ready, what each has taken is compared with what
 * the ring has committed. If they differ, the barrier must not be accepted.
 */
enum { SLOW_MS = 1100, QUICK_MS = 15 };

static struct ring_barrier *barrier_of(const struct replica *replica)
{
    return &ring_of(replica->machine)->barrier;
}

static void take_claim(struct ring_part *part, struct pl_bytes claim)
{
    struct ring *ring = ring_of(part->replica->machine);

    part->catalog_version = pl_get_le64(claim.data);
    for (int p = 0; p < RING_PARTITIONS; p++) {
        if (claim.data[8 + p] == 0)
            continue;
        ring->barrier.taken[p].claims++;
        ring->barrier.taken[p].group = part->group;
        ring->barrier.taken[p].effects = ring->partitions[p].effects;
    }
}

static void ready(struct pl_shard *shard, struct pl_shard_barrier *barrier, int rc)
{
    struct ring_part *part = pl_container_of(barrier, struct ring_part, barrier);
    struct pl_shard_role role = pl_shard_role(shard);
    struct pl_buf claim = { 0 };

    if (part->replica == NULL)
        return;
    part->state = RING_PART_READY;
    ring_truth_follow(part->replica, &role);
    barrier_of(part->replica)->is_mixed |=
        role.applied_entry < ring_of(part->replica->machine)->groups[part->group].entry;
    if (rc == 0 && pl_shard_write_claim(shard, &claim) == 0)
        take_claim(part, pl_buf_view(&claim));
    else
        barrier_of(part->replica)->has_failed = true;
    pl_buf_deinit(&claim);
}

void ring_barrier_closing(struct replica *replica)
{
    struct ring_barrier *barrier = barrier_of(replica);

    for (struct ring_part *part = barrier->parts; part < barrier->parts + barrier->count; part++)
        if (part->replica == replica) {
            part->replica = NULL;
            part->state = RING_PART_OVER;
            barrier->has_failed = true;
        }
}

static uint64_t draw_arrival(struct ring *ring)
{
    bool is_slow = !ring->machines.healed && ring_chance(ring, 10) == 0;

    return ring->machines.now_ms + ring_chance(ring, is_slow ? SLOW_MS : QUICK_MS);
}

/* By what any node knows, which may be outdated. */
static void begin(struct ring *ring)
{
    struct ring_barrier *barrier = &ring->barrier;
    struct ring_node *node = ring_any_node(ring);
    const struct pl_ring *known = &node->machine->local.ring;

    if (!machine_runs(node->machine) || known->group_count > RING_PARTS_MAX)
        return;
    *barrier = (struct ring_barrier){ .count = known->group_count, .pause_ms = barrier->pause_ms };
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

    part->state = RING_PART_OVER;
    if (replica == NULL || pl_shard_block(replica->shard, &part->barrier) != 0) {
        ring->barrier.has_failed = true;
        return;
    }
    part->state = RING_PART_BLOCKED;
    part->replica = replica;
    replica->is_woken = true;
}

static void unblock(struct ring *ring, struct ring_part *part)
{
    ring->barrier.has_failed |= pl_shard_unblock(part->replica->shard, &part->barrier) != 0;
    part->replica->is_woken = true;
    part->replica = NULL;
    part->state = RING_PART_OVER;
}

static void compare(struct ring *ring)
{
    struct ring_barrier *barrier = &ring->barrier;

    for (int p = 0; p < RING_PARTITIONS; p++) {
        barrier->has_failed |= barrier->taken[p].claims != 1;
        barrier->is_mixed |= barrier->taken[p].group != ring->partitions[p].owner ||
                             barrier->taken[p].effects != ring->partitions[p].effects;
    }
    for (struct ring_part *part = barrier->parts; part < barrier->parts + barrier->count; part++) {
        barrier->has_failed |= part->catalog_version != barrier->parts[0].catalog_version;
        part->due_ms = draw_arrival(ring);
    }
    barrier->is_compared = true;
}

static void end(struct ring *ring)
{
    struct ring_barrier *barrier = &ring->barrier;

    if (barrier->is_mixed && !barrier->has_failed)
        RING_FAIL(ring, "a barrier is accepted whose snapshots are not of one moment");
    ring->events[barrier->has_failed ? RING_BROKEN_BARRIERS : RING_BARRIERS]++;
    ring->events[RING_BARRIERS_IN_MOVES] += !barrier->has_failed && ring->newest.move_count > 0;
    ring->has_backup = ring->has_backup || (ring->is_resting && !barrier->has_failed);
    barrier->count = 0;
    barrier->due_ms = ring->machines.now_ms + ring_chance(ring, barrier->pause_ms);
}

void ring_barrier_pass_ms(struct ring *ring)
{
    struct ring_barrier *barrier = &ring->barrier;
    bool is_wanted = ring->machines.healed
                         ? ring->is_resting && !ring->has_backup
                         : barrier->pause_ms != 0 && ring->machines.now_ms >= barrier->due_ms;
    enum ring_part_state slowest = RING_PART_OVER;

    if (barrier->count == 0 && is_wanted)
        begin(ring);
    if (barrier->count == 0)
        return;
    for (struct ring_part *part = barrier->parts; part < barrier->parts + barrier->count; part++) {
        bool is_due = ring->machines.now_ms >= part->due_ms;

        if (part->state == RING_PART_ASKED && is_due)
            block(ring, part);
        if (part->state == RING_PART_READY && is_due && barrier->is_compared &&
            machine_runs(part->replica->machine))
            unblock(ring, part);
        slowest = part->state < slowest ? part->state : slowest;
    }
    if (slowest >= RING_PART_READY && !barrier->is_compared)
        compare(ring);
    if (slowest == RING_PART_OVER)
        end(ring);
}
