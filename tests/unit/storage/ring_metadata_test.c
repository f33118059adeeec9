/* SPDX-License-Identifier: MIT */
/* The ring metadata, and a node's own copy of it. */
#include "storage/ring/local.h"

#include "base/feature.h"
#include "scratch_tree.h"
#include "test.h"

static struct pl_ring ring, read_back;
static struct pl_ring_group *const meta = &ring.groups[0];

static void begin(uint32_t node_count)
{
    ring = (struct pl_ring){ .version = 7,
                             .node_count = node_count,
                             .old_ids = { 1, 3 },
                             .old_id_count = 2,
                             .group_count = 1,
                             .partition_count = 2,
                             .owners = { { .epoch = 1 }, { .epoch = 1 } } };
    for (uint32_t i = 0; i < node_count; i++) {
        ring.nodes[i] = (struct pl_ring_node){ .id = (uint16_t)(i + 1), .state = i % 3, .zone = "zürich" };
        snprintf(ring.nodes[i].name, sizeof ring.nodes[i].name, "%063u", i);
    }
    CHECK(pl_ring_add_replica(&ring, meta, 2));
}

static int write_and_read(struct pl_reason *why)
{
    struct pl_buf bytes = { 0 };
    int rc;

    pl_ring_encode(&ring, &bytes);
    rc = bytes.len > PL_RING_BYTES_MAX ? PL_ELIMIT : pl_ring_decode(pl_buf_view(&bytes), &read_back, why);
    pl_buf_deinit(&bytes);
    return rc;
}

static void the_largest_ring_is_read_as_it_was_written(void)
{
    begin(PL_RING_SLOTS);
    meta->replicas[0].is_leaving = true;
    CHECK(write_and_read(NULL) == 0 && read_back.version == 7 && read_back.node_count == PL_RING_SLOTS);
    CHECK(read_back.last_id == 2 && read_back.old_id_count == 2 && read_back.old_ids[1] == 3);
    CHECK(pl_ring_replica_on(read_back.groups, 2)->is_leaving);
    for (uint32_t i = 0; i < PL_RING_SLOTS; i++)
        CHECK(read_back.nodes[i].state == ring.nodes[i].state &&
              strcmp(read_back.nodes[i].name, ring.nodes[i].name) == 0 &&
              strcmp(read_back.nodes[i].zone, "zürich") == 0);
}

static void no_id_is_given_twice(void)
{
    begin(3);
    meta->replica_count = 0;
    CHECK(pl_ring_add_replica(&ring, meta, 2) && meta->replicas[0].id == 4);
    ring.last_id = UINT16_MAX;
    CHECK(!pl_ring_add_replica(&ring, meta, 1) && meta->replica_count == 1);
}

static void metadata_that_is_cut_short_or_of_another_revision_is_refused(void)
{
    struct pl_buf bytes = { 0 };
    struct pl_reason why;

    begin(3);
    pl_ring_encode(&ring, &bytes);
    for (size_t len = 0; len < bytes.len; len++)
        CHECK(pl_ring_decode(pl_bytes(bytes.data, len), &read_back, NULL) == PL_ECORRUPT);
    pl_ring_add_stamp(&bytes, 7);
    CHECK(pl_ring_decode(pl_buf_view(&bytes), &read_back, NULL) == 0 && read_back.stamp_ms == 7);
    bytes.data[0]++;
    CHECK(pl_ring_decode(pl_buf_view(&bytes), &read_back, &why) == PL_EFORMAT);
    CHECK(strstr(why.text, "make a backup with the build that created it") != NULL);
    pl_buf_deinit(&bytes);
}

static void metadata_that_contradicts_itself_is_refused(void)
{
    begin(3);
    ring.nodes[2].id = 1;
    CHECK(write_and_read(NULL) == PL_ECORRUPT);
    begin(3);
    CHECK(pl_ring_add_replica(&ring, meta, 2) && write_and_read(NULL) == PL_ECORRUPT);
    begin(3);
    CHECK(pl_ring_add_replica(&ring, meta, 9) && write_and_read(NULL) == PL_ECORRUPT);
    begin(3);
    ring.nodes[0].zone[0] = '\033';
    CHECK(write_and_read(NULL) == PL_ECORRUPT);
}

/* Group 5 is founded on node 2, and partition 1 moves to it. */
static void add_group(void)
{
    struct pl_ring_group *group = &ring.groups[ring.group_count++];

    *group = (struct pl_ring_group){
        .id = 5, .home = 2, .guest = 3, .guest_term = 8, .version = 6, .last_epoch = 4, .is_dissolving = true
    };
    CHECK(pl_ring_add_replica(&ring, group, 2));
    group->founder = group->replicas[0].id;
    ring.moves[ring.move_count++] =
        (struct pl_ring_move){ .epoch = 9, .partition = 1, .to = 5, .state = PL_RING_MOVE_CANCELLED };
}

static void groups_owners_and_moves_are_read_as_they_were_written(void)
{
    const struct pl_ring_group *group = &read_back.groups[1];

    begin(3);
    add_group();
    ring.last_group = ring.groups_wanted = ring.nodes[0].groups = 5;
    ring.last_epoch = 9;
    ring.is_paused = ring.nodes[0].has_set_groups = ring.owners[1].is_hot = ring.groups[1].is_uneven = true;
    ring.owners[1].pinned_s = 70000;
    ring.groups[1].replicas[0].added_s = 80000;
    CHECK(write_and_read(NULL) == 0 && read_back.group_count == 2 && read_back.is_paused);
    CHECK(read_back.last_group == 5 && read_back.groups_wanted == 5 && read_back.last_epoch == 9);
    CHECK(read_back.nodes[0].groups == 5 && read_back.nodes[0].has_set_groups && read_back.owners[1].is_hot &&
          read_back.owners[1].pinned_s == 70000);
    CHECK(group->is_uneven && group->replicas[0].added_s == 80000);
    CHECK(group->id == 5 && group->home == 2 && group->guest == 3 && group->guest_term == 8);
    CHECK(group->version == 6 && group->last_epoch == 4 && group->is_dissolving && group->founder == 4);
    CHECK(pl_ring_move_of(&read_back, 5)->epoch == 9 && read_back.moves[0].state == PL_RING_MOVE_CANCELLED);
}

static void moves_and_owners_that_cannot_be_are_refused(void)
{
    for (int fault = 0; fault < 5; fault++) {
        begin(3);
        add_group();
        ring.moves[1] = ring.moves[0];
        ring.move_count += fault == 0;
        ring.moves[0].partition = fault != 1;
        ring.owners[0].group = fault == 2 ? 5 : 0;
        ring.owners[1].group = fault == 3 ? 6 : 0;
        ring.groups[1].replicas[0].id = fault == 4 ? meta->replicas[0].id : 4;
        CHECK_MSG(write_and_read(NULL) == PL_ECORRUPT, "fault %d", fault);
    }
}

/* ---- a node's copy ------------------------------------------------------------------------------------ */

static struct pl_ring_local local;

static int load(struct pl_datadir *dir, struct pl_reason *why)
{
    local = (struct pl_ring_local){ 0 };
    return pl_ring_local_load(dir, &local, why);
}

static bool holds(struct pl_datadir *dir, uint16_t held, uint16_t wanted)
{
    struct pl_ring_holding all[2 * PL_RING_HELD_MAX];

    return pl_ring_local_holdings(&local, dir, all) == 1 && all[0].group == PL_META_GROUP &&
           all[0].held == held && all[0].wanted == wanted;
}

static const struct pl_members with_it = { .voters = { 1, 2 }, .voter_count = 2 }, unknown;

/* Of node 2, which `ring` lists with a replica. */
static struct pl_datadir *open_node(const char *name)
{
    struct pl_datadir_options options = { .node = 2, .random = pl_random_system() };
    static struct pl_disk disk;
    struct pl_datadir *dir;

    disk = pl_disk_system();
    CHECK(pl_datadir_open(&disk, scratch_path(scratch(), name), &options, &dir, NULL) == 0);
    CHECK(load(dir, NULL) == 0 && local.ring.version == 0 && holds(dir, 2, 2));
    begin(3);
    memcpy(ring.nodes[1].directory, pl_datadir_facts(dir)->id, PL_DATADIR_ID_BYTES);
    return dir;
}

static void a_node_remembers_the_newest_version_and_whose_files_it_has(void)
{
    struct pl_datadir *dir = open_node("remembers");

    meta->replicas[0].id = 9;
    CHECK(pl_ring_local_adopt(&local, dir, &ring, &with_it, NULL) == 0);
    CHECK((pl_datadir_features(dir) & PL_FEATURE_RING) != 0);
    ring.version--;
    CHECK(pl_ring_local_adopt(&local, dir, &ring, &with_it, NULL) == 0);
    CHECK(load(dir, NULL) == 0 && local.ring.version == 7);
    CHECK(holds(dir, 2, 9));
    CHECK(pl_ring_local_hold(&local, dir, PL_META_GROUP, 9, NULL) == 0 && load(dir, NULL) == 0 &&
          holds(dir, 9, 9));
    pl_datadir_close(dir);
}

static void a_node_finds_out_that_it_was_removed(void)
{
    struct pl_datadir *dir = open_node("removed");

    ring.nodes[1].directory[0] ^= 1;
    CHECK(pl_ring_local_adopt(&local, dir, &ring, &unknown, NULL) == PL_ENOTFOUND);
    ring.nodes[1].directory[0] ^= 1;
    CHECK(pl_ring_local_adopt(&local, dir, &ring, &unknown, NULL) == 0);
    ring.version++;
    ring.node_count = 1;
    meta->replicas[0].node = 1;
    CHECK(pl_ring_local_adopt(&local, dir, &ring, &unknown, NULL) == PL_ENOTFOUND && local.ring.version == 7);
    pl_datadir_close(dir);
}

/* It would take the metadata as an order to delete its files. */
static void a_member_that_the_first_version_lacks_keeps_its_data(void)
{
    struct pl_datadir *dir = open_node("passed");

    ring.node_count = 1;
    meta->replicas[0].node = 1;
    CHECK(pl_ring_local_adopt(&local, dir, &ring, &with_it, NULL) == PL_ENOTFOUND);
    CHECK(holds(dir, 2, 2) && pl_datadir_features(dir) == 0);
    pl_datadir_close(dir);
}

static void a_newcomer_whose_addition_was_never_committed_is_not_removed(void)
{
    struct pl_members before = { .voters = { 1 }, .voter_count = 1 };
    struct pl_datadir *dir = open_node("new");

    ring.node_count = 1;
    meta->replicas[0].node = 1;
    ring.old_id_count = 1;
    ring.old_ids[0] = 2; /* it was added, and removed again */
    CHECK(pl_ring_local_adopt(&local, dir, &ring, &before, NULL) == PL_ENOTFOUND);
    ring.old_id_count = 0;
    CHECK(pl_ring_local_adopt(&local, dir, &ring, &before, NULL) == 0);
    pl_datadir_close(dir);
}

static void files_of_a_removed_group_are_listed_until_they_are_deleted(void)
{
    struct pl_datadir *dir = open_node("groups");
    struct pl_ring_holding all[2 * PL_RING_HELD_MAX];

    add_group();
    CHECK(pl_ring_local_adopt(&local, dir, &ring, &with_it, NULL) == 0 &&
          pl_ring_local_holdings(&local, dir, all) == 2);
    CHECK(all[1].group == 5 && all[1].held == 0 && all[1].wanted == 4 && all[1].founds);
    CHECK(pl_ring_local_hold(&local, dir, 5, 4, NULL) == 0);
    ring.version++;
    ring.group_count = 1;
    ring.move_count = 0;
    CHECK(pl_ring_local_adopt(&local, dir, &ring, &with_it, NULL) == 0 && load(dir, NULL) == 0);
    CHECK(pl_ring_local_holdings(&local, dir, all) == 2 && all[0].group == 5 && all[0].held == 4 &&
          all[0].wanted == 0);
    CHECK(pl_ring_local_hold(&local, dir, 5, 0, NULL) == 0 && load(dir, NULL) == 0 && holds(dir, 2, 2));
    pl_datadir_close(dir);
}

static void a_damaged_copy_is_reported(void)
{
    struct pl_datadir *dir = open_node("damaged");
    struct pl_reason why;

    CHECK(pl_ring_local_adopt(&local, dir, &ring, &with_it, NULL) == 0);
    CHECK(truncate(scratch_path(pl_datadir_path(dir), "ring"), 40) == 0);
    CHECK(load(dir, &why) == PL_ECORRUPT && strstr(why.text, "/ring is damaged") != NULL);
    pl_datadir_close(dir);
}

int main(void)
{
    RUN(the_largest_ring_is_read_as_it_was_written);
    RUN(no_id_is_given_twice);
    RUN(metadata_that_is_cut_short_or_of_another_revision_is_refused);
    RUN(metadata_that_contradicts_itself_is_refused);
    RUN(groups_owners_and_moves_are_read_as_they_were_written);
    RUN(moves_and_owners_that_cannot_be_are_refused);
    RUN(a_node_remembers_the_newest_version_and_whose_files_it_has);
    RUN(a_node_finds_out_that_it_was_removed);
    RUN(a_member_that_the_first_version_lacks_keeps_its_data);
    RUN(a_newcomer_whose_addition_was_never_committed_is_not_removed);
    RUN(files_of_a_removed_group_are_listed_until_they_are_deleted);
    RUN(a_damaged_copy_is_reported);
    return test_summary();
}
