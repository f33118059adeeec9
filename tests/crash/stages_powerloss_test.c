/* SPDX-License-Identifier: MIT */
/*
 * Power loss between and within the stages of flushes: on one server, at a follower, and during a state transfer. Each round overwrites
 * all items in order. So an image must show, as soon as it is open, the result of the first so many writes, with matching indexes and
 * counters. A flush goes in the order of hashes, so half of one never looks like that.
 *
 *     stages_powerloss_test RECORDER IMAGES
 *     stages_powerloss_test sample server|member DIRECTORY      leaves a directory for tests/formats/unfinished_flush
 */
#include "copy_rig.h"
#include "powerloss.h"
#include "recorder.h"

#include "engine/shard/applier.h"
#include "engine/shard/checkpoint.h"
#include "engine/shard/internal.h"
#include "storage/disk/datadir_flush.h"

#include <sys/stat.h>

enum { ITEMS = 200, ROUNDS = 4, DIRTY_BYTES = 48 << 10, TURNS_MAX = 2000 };

static const char *const indexed_things =
    "{\"table\":\"Things\",\"partition_key\":\"P:S\",\"stream\":\"keys_only\","
    "\"indexes\":{\"ByRound\":{\"partition_key\":\"Round:S\",\"project\":\"keys_only\"}}}";

static const char *recorder, *role, *directory;
static uint64_t image_count;
static struct pair pair;

static bool is_role(const char *name)
{
    return strcmp(role, name) == 0;
}

static int note_checkpoint(void *facts, const struct pl_journal_record *record)
{
    return record->kind == PL_JOURNAL_CHECKPOINT ? pl_checkpoint_read(record->payload, facts, NULL) : 0;
}

static bool is_partial(struct rig *r)
{
    struct pl_checkpoint_facts facts = { 0 };
    struct pl_journal_extent extent;

    (void)pl_journal_verify(&r->disk, scratch_path(r->path, "journal/0"), note_checkpoint, &facts, &extent,
                            NULL);
    return facts.is_partial;
}

static bool is_marked(const struct rig *r)
{
    FILE *file = fopen(scratch_path(r->path, "format"), "r");
    char text[2048] = "";

    if (file != NULL) {
        CHECK(fread(text, 1, sizeof text - 1, file) > 0);
        fclose(file);
    }
    return strstr(text, "\nformat 4\n") != NULL && strstr(text, "\nfeature unfinished-flush:") != NULL;
}

/* ---- the workloads ---- */

static void prepare_item(struct rig *r, struct pl_operation *op, int item, int round)
{
    char json[512];

    snprintf(json, sizeof json, "{\"P\":\"%d\",\"Round\":\"round %d\",\"F\":\"%0*d\"}", item, round,
             200 + round, 0);
    prepare_put(r, op, json);
}

/* Two batches, so that a member's journal does not know of the commit of the second. */
static void write_round(struct rig *r, int round)
{
    static struct pl_operation ops[ITEMS];

    for (int i = 0; i < ITEMS; i++) {
        if (pl_shard_wants_prepare(r->shard))
            CHECK(pl_shard_run_prepare(r->shard, &r->why) == 0);
        prepare_item(r, &ops[i], i, round);
        pl_shard_submit(r->shard, &ops[i]);
        if ((i + 1) % (ITEMS / 2) == 0)
            run_until_idle(r);
    }
    CHECK(drop_finished(r) == ITEMS);
    for (int i = 0; i < ITEMS; i++) {
        CHECK(ops[i].reply.rc == 0);
        pl_operation_deinit(&ops[i]);
    }
}

static void note_round(void)
{
    if (pl_record_note != NULL)
        pl_record_note("round", 5);
}

/* Leaves the rig closed. */
static void aim(struct rig *r, const char *path)
{
    start(r);
    close_rig(r, false);
    scratch_remove(r->path);
    snprintf(r->path, sizeof r->path, "%s/data", path);
    r->options.recovery.dirty_bytes_max = DIRTY_BYTES;
    r->options.recovery.journal.first_segment_bytes = r->options.recovery.journal.segment_bytes = 256 << 10;
    r->options.checkpoint_journal_bytes = 1 << 30;
    r->options.joins = is_role("follower") || is_role("transfer");
}

static void flush_stages(struct rig *r, int count)
{
    pass_ms(r, 5000);
    for (int i = 0; i < count && pl_shard_wants_checkpoint(r->shard); i++)
        checkpoint(r);
}

/* Writes arrive between stages, a flush is interrupted by a kill, and the last one is that of a clean stop. */
static void work_alone(void)
{
    struct rig *r = &pair.newcomer;

    aim(r, directory);
    open_rig(r);
    CHECK(schema(r, PL_OP_CREATE, "", indexed_things) == 0);
    for (int round = 1; round <= ROUNDS; round++) {
        write_round(r, round);
        note_round();
        flush_stages(r, round % 2 == 0 ? 2 : TURNS_MAX);
        CHECK(pl_shard_has_next_stage(r->shard) == (round % 2 == 0));
        CHECK(is_marked(r) == (round % 2 == 0));
    }
    close_rig(r, false);
    open_rig(r);
    /* A step of compaction makes such a checkpoint. */
    CHECK(pl_recovery_checkpoint_at(&r->shard->files, r->shard->files.replay_from, &r->why) == 0 &&
          is_partial(r));
    close_rig(r, true);
}

/* The flush from before the transfer may go on. The mark of a later one would replace the record of the transfer's progress. */
static void transfer_without_stages(void)
{
    struct rig *r = &pair.newcomer;
    bool has_ended_old_flush = false;

    for (int i = 0; i < TURNS_MAX && !has_caught_up(&pair); i++) {
        turn_pair(&pair);
        run_until_idle(r);
        if (!is_whole(&pair) && !pl_shard_is_checkpointing(r->shard))
            has_ended_old_flush = true;
        CHECK(!has_ended_old_flush || !pl_shard_has_next_stage(r->shard));
    }
    CHECK(has_ended_old_flush);
}

/* In a transfer, the follower has fallen behind the leader's log, so the pages replace the items of its store. */
static void work_in_pair(void)
{
    struct rig *leader = &pair.leader, *follower = &pair.newcomer;

    aim(leader, scratch());
    leader->options.joins = false;
    leader->options.keep_log_bytes = 1;
    CHECK(open_member(leader, 1) == 0);
    wait_for_lead(leader);
    CHECK(schema(leader, PL_OP_CREATE, "", indexed_things) == 0);
    CHECK(pl_snapshot_open(pl_shard_state(leader->shard), &pair.copied) == 0);
    aim(follower, directory);
    follower->options.copy_page_bytes = 2000;
    open_newcomer(&pair);
    add_newcomer(&pair);
    for (int round = 1; round <= ROUNDS; round++) {
        bool falls_behind = is_role("transfer") && round == 3;
        uint64_t answers = pair.answers;

        for (int i = 0; i < (falls_behind ? 6 : 1); i++)
            write_round(leader, round);
        if (falls_behind) {
            flush_stages(leader, TURNS_MAX);
            pair.cut = true;
            carry_messages(&pair, leader, follower);
            pair.cut = false;
            transfer_without_stages();
        }
        catch_up(&pair, TURNS_MAX);
        CHECK(round == 1 || (pair.answers > answers) == falls_behind);
        note_round();
        flush_stages(follower, round == 2 ? 2 : TURNS_MAX);
    }
    pl_snapshot_close(pair.copied);
    stop_node(follower, true);
    stop_node(leader, false);
}

static void leave_sample(void)
{
    struct rig *r = &pair.newcomer;

    aim(r, directory);
    r->wall_ms = pl_clock_system().wall_ms(NULL);
    if (is_role("member")) {
        CHECK(open_member(r, 1) == 0);
        wait_for_lead(r);
    } else {
        open_rig(r);
    }
    CHECK(schema(r, PL_OP_CREATE, "", indexed_things) == 0);
    write_round(r, 1);
    flush_stages(r, TURNS_MAX);
    write_round(r, 2);
    flush_stages(r, 2);
    CHECK(pl_shard_has_next_stage(r->shard));
    close_rig(r, false);
}

/* ---- the images ---- */

static int round_of(struct rig *r, struct pl_snapshot *snapshot, int item)
{
    struct pl_operation op;
    struct pl_bytes record;
    char key[32];
    int rc;

    snprintf(key, sizeof key, "{\"P\":\"%d\"}", item);
    /* An early image has no table. */
    rc = prepare(r, &op, PL_OP_DELETE, key) != 0 ? PL_ENOTFOUND
                                                 : pl_snapshot_get(snapshot, op.plan.place.key, &record);
    pl_operation_deinit(&op);
    CHECK(rc == 0 || rc == PL_ENOTFOUND);
    return rc != 0 ? 0 : ((const char *)memmem(record.data, record.len, "round ", 6))[6] - '0';
}

static void expect_first_writes(struct rig *r, int rounds_min)
{
    struct pl_snapshot *snapshot;
    uint64_t items = 0;
    int first, previous;

    take_tables(r);
    CHECK(pl_snapshot_open(pl_shard_state(r->shard), &snapshot) == 0 && pl_snapshot_renew(snapshot) == 0);
    first = previous = round_of(r, snapshot, 0);
    for (int i = 0; i < ITEMS; i++) {
        int round = round_of(r, snapshot, i);

        CHECK_MSG(round <= previous && round >= first - 1 && round >= rounds_min, "item %d is of round %d", i,
                  round);
        items += round > 0;
        previous = round;
    }
    pl_snapshot_close(snapshot);
    check_agreement(r, items);
}

/* A member has no leader here, and too little memory for its backlog. The second start follows a clean stop. */
static int check_image(void *partial_count, const struct powerloss_image *image)
{
    struct rig *r = &pair.newcomer;

    *(uint64_t *)partial_count += is_partial(r);
    CHECK_MSG(is_marked(r) || !is_partial(r), "%s", image->name);
    r->options.checkpoint_journal_bytes = 1;
    for (int starts = 1; starts <= 2; starts++) {
        bool is_readable;

        if (is_role("server"))
            open_rig(r);
        else
            open_newcomer(&pair);
        is_readable = is_whole(&pair);
        CHECK_MSG(is_readable || image->note_count == 0 || (is_role("transfer") && image->note_count == 2),
                  "%s", image->name);
        if (is_readable)
            expect_first_writes(r, is_role("server") ? (int)image->note_count : 0);
        if (is_readable && starts == 2 && !is_role("server")) {
            CHECK(pl_shard_apply_whole_log(r->shard, &r->why) == 0);
            expect_first_writes(r, (int)image->note_count);
        }
        run_until_idle(r);
        stop_node(r, starts == 1);
        CHECK_MSG(!is_readable || !(is_partial(r) || is_marked(r)), "%s", image->name);
    }
    return 0;
}

static void lose_power(const char *name)
{
    char root[256], trace[256], image_dir[256];
    char *argv[] = { "/proc/self/exe", "work", (char *)name, root, NULL };
    struct powerloss_options options = {
        .trace = trace, .root = root, .image_dir = image_dir, .seed = test_seed(), .images = image_count
    };
    struct powerloss_report report;
    uint64_t partial_count = 0;

    role = name;
    snprintf(root, sizeof root, "%.200s/%s.root", scratch(), name);
    snprintf(trace, sizeof trace, "%.200s/%s.trace", scratch(), name);
    snprintf(image_dir, sizeof image_dir, "%.200s/%s.image", scratch(), name);
    CHECK(mkdir(root, 0700) == 0 && powerloss_record(recorder, root, trace, argv) == 0);
    aim(&pair.newcomer, image_dir);
    powerloss_replay(&options, check_image, &partial_count, &report);
    printf("%s: %llu moments, %llu images, %llu of them within a flush\n", name,
           (unsigned long long)report.moments, (unsigned long long)report.images,
           (unsigned long long)partial_count);
    CHECK(partial_count > 0);
}

static void a_member_knows_that_all_entries_of_its_flush_are_committed(void)
{
    role = "member";
    directory = scratch();
    leave_sample();
    CHECK(open_member(&pair.newcomer, 1) == 0);
    expect_first_writes(&pair.newcomer, 2);
    stop_node(&pair.newcomer, false);
}

static void a_flush_has_no_stages_if_the_directory_cannot_be_marked(void)
{
    struct rig *r = &pair.newcomer;

    role = "server";
    directory = scratch();
    scratch_remove(scratch_path(directory, "data"));
    leave_sample();
    open_rig(r);
    flush_stages(r, TURNS_MAX);
    CHECK(mkdir(scratch_path(r->path, "format.new"), 0700) == 0);
    take_tables(r);
    write_round(r, 3);
    flush_stages(r, 1);
    CHECK(!pl_shard_is_flushing(r->shard) && !pl_shard_is_dirty(r->shard) && !is_partial(r) && !is_marked(r));
    close_rig(r, false);
    open_rig(r);
    expect_first_writes(r, 3);
    stop_node(r, false);
}

static void the_mark_stays_until_the_last_unfinished_flush_is_gone(void)
{
    struct rig *r = &pair.newcomer;

    role = "server";
    directory = scratch();
    scratch_remove(scratch_path(directory, "data"));
    leave_sample();
    open_rig(r);
    CHECK(pl_datadir_set_flushing(r->shard->options.dir, 7, true, NULL) == 0);
    close_rig(r, false);
    open_rig(r);
    flush_stages(r, TURNS_MAX);
    CHECK(!is_partial(r) && is_marked(r));
    CHECK(pl_datadir_remove_shard(r->shard->options.dir, 7, NULL) == 0 && !is_marked(r));
    stop_node(r, false);
}

static void a_server_completes_its_flush(void)
{
    lose_power("server");
}

static void a_follower_completes_its_flush_without_a_leader(void)
{
    lose_power("follower");
}

static void a_state_transfer_shows_nothing_before_it_is_complete(void)
{
    lose_power("transfer");
}

int main(int argc, char **argv)
{
    if (argc == 4) {
        role = argv[2];
        directory = argv[3];
        test_run(role, strcmp(argv[1], "sample") == 0 ? leave_sample
                       : is_role("server")            ? work_alone
                                                      : work_in_pair);
        return test_fail_count;
    }
    if (argc != 3)
        return 2;
    recorder = argv[1];
    image_count = strtoull(argv[2], NULL, 10);
    RUN(a_member_knows_that_all_entries_of_its_flush_are_committed);
    RUN(a_state_transfer_shows_nothing_before_it_is_complete);
    RUN(a_server_completes_its_flush);
    RUN(a_follower_completes_its_flush_without_a_leader);
    RUN(a_flush_has_no_stages_if_the_directory_cannot_be_marked);
    RUN(the_mark_stays_until_the_last_unfinished_flush_is_gone);
    return test_summary();
}
