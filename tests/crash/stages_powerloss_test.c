/* SPDX-License-Identifier: MIT */
/*
 * Power loss between and within the stages of flushes: on one server, at a follower, and during a state transfer. Each round overwrites
 * all items in order, in transactions. So an image must show, as soon as it is open, the result of the first so many transactions, with
 * matching indexes and counters. A flush goes in the order of hashes, so half of one never looks like that. The same holds for the
 * backups and archives of each stage. With PERILUNE_COMPRESS, the first flush that has stages also trains a dictionary.
 *
 *     stages_powerloss_test RECORDER IMAGES
 *     stages_powerloss_test sample server|member DIRECTORY      leaves a directory for tests/formats/unfinished_flush
 */
#include "copy_rig.h"
#include "powerloss.h"
#include "recorder.h"

#include "engine/execute/prepare_transaction.h"
#include "engine/shard/applier.h"
#include "engine/shard/archive/archive.h"
#include "engine/shard/backup/backup.h"
#include "engine/shard/checkpoint.h"
#include "engine/shard/internal.h"
#include "node/archive/replay.h"
#include "protocol/line/line.h"
#include "storage/disk/backup_block.h"
#include "storage/disk/datadir_flush.h"
#include "storage/store/codec.h"
#include "storage/store/store_verifier.h"

#include <sys/stat.h>

enum { ITEMS = 200, ROUNDS = 4, DIRTY_BYTES = 48 << 10, TURNS_MAX = 2000 };
enum { TRANSACTION_ITEMS = 4, TEXT_BYTES_MAX = 600, STAGES_MIN = 3 };

static const char *const indexed_things =
    "{\"table\":\"Things\",\"partition_key\":\"P:S\",\"stream\":\"keys_only\","
    "\"indexes\":{\"ByRound\":{\"partition_key\":\"Round:S\",\"project\":\"keys_only\"}}}";

static const char *recorder, *role, *directory;
static uint64_t image_count;
static struct pair pair;
static bool is_sample; /* which has no receipts */

static bool is_role(const char *name)
{
    return strcmp(role, name) == 0;
}

static int note_checkpoint(void *facts, const struct pl_journal_record *record)
{
    return record->kind == PL_JOURNAL_CHECKPOINT ? pl_checkpoint_read(record->payload, facts, NULL) : 0;
}

static struct pl_checkpoint_facts newest_checkpoint(struct rig *r)
{
    struct pl_checkpoint_facts facts = { 0 };
    struct pl_journal_extent extent;

    (void)pl_journal_verify(&r->disk, scratch_path(r->path, "journal/0"), note_checkpoint, &facts, &extent,
                            NULL);
    return facts;
}

static bool is_partial(struct rig *r)
{
    return newest_checkpoint(r).is_partial;
}

static bool has_dictionary(struct rig *r)
{
    struct pl_reader *reader;
    struct pl_bytes list;
    struct pl_txn *txn;

    CHECK(pl_reader_open(r->shard->files.store, &reader) == 0 && pl_reader_renew(reader, &txn) == 0);
    CHECK(pl_dictionaries_read_list(txn, &list) == 0);
    pl_reader_close(reader);
    return list.len > 0;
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

/* With compression, the lengths suit both codecs, and only two rounds together have enough samples for a dictionary. */
static const char *text_of(int item, int round)
{
    static char text[TEXT_BYTES_MAX];
    int len = 0, len_min = test_compresses() ? 300 + item % 2 * 250 : 200;
    uint64_t seed = (uint64_t)(round * ITEMS + item);

    while (len < len_min)
        len += sprintf(text + len, "order number %016llx, ", (unsigned long long)test_random(&seed));
    text[len_min + round] = '\0';
    return text;
}

/* Each transaction also adds an item that is never written again. No replay can hide that a later flush has lost it, or its dictionary. */
static int receipt_of(int first, int round)
{
    return round * ITEMS + first;
}

static void prepare_transaction(struct rig *r, struct pl_operation *op, int first, int round)
{
    struct pl_line line;
    char *text;
    int len = 0;

    pl_operation_init(op, PL_OP_GET);
    text = pl_arena_alloc(&op->arena, TRANSACTION_ITEMS * 2 * TEXT_BYTES_MAX);
    CHECK(text != NULL);
    for (int i = 0; i < TRANSACTION_ITEMS + !is_sample; i++) {
        int item = i < TRANSACTION_ITEMS ? first + i : receipt_of(first, round);

        len += sprintf(text + len,
                       "%s{\"put\":\"Things\",\"item\":{\"P\":\"%d\",\"Round\":\"round %d\",\"F\":\"%s\"}}",
                       i == 0 ? "TRANSACT [" : ",", item, round, text_of(item, round));
    }
    text[len++] = ']';
    CHECK(pl_line_read(pl_bytes(text, (size_t)len), &line, &r->why) == 0 &&
          pl_line_parse(&line, op, &r->why) == 0);
    CHECK(pl_prepare_transaction(op, r->tables, 4) == 0);
}

static void write_batch(struct rig *r, int round, int first, int items)
{
    static struct pl_operation ops[ITEMS / TRANSACTION_ITEMS];
    int count = items / TRANSACTION_ITEMS;

    if (pl_shard_wants_prepare(r->shard))
        CHECK(pl_shard_run_prepare(r->shard, &r->why) == 0);
    for (int i = 0; i < count; i++) {
        prepare_transaction(r, &ops[i], first + i * TRANSACTION_ITEMS, round);
        pl_shard_submit(r->shard, &ops[i]);
    }
    run_until_idle(r);
    CHECK(drop_finished(r) == (uint32_t)count);
    for (int i = 0; i < count; i++) {
        CHECK(ops[i].reply.rc == 0);
        pl_operation_deinit(&ops[i]);
    }
}

/* Two batches, so that a member's journal does not know of the commit of the second. */
static void write_round(struct rig *r, int round)
{
    write_batch(r, round, 0, ITEMS / 2);
    write_batch(r, round, ITEMS / 2, ITEMS / 2);
}

static void change_catalog(struct rig *r, int round)
{
    char definition[64];

    snprintf(definition, sizeof definition, "{\"table\":\"Table%d\",\"partition_key\":\"P:S\"}", round);
    CHECK(schema(r, PL_OP_CREATE, "", definition) == 0);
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
    r->options.settings.compress = test_compresses();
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
        change_catalog(r, round);
        write_round(r, round);
        note_round();
        flush_stages(r, round % 2 == 0 ? 2 : TURNS_MAX);
        CHECK(pl_shard_has_next_stage(r->shard) == (round % 2 == 0));
        CHECK(is_marked(r) == (round % 2 == 0));
        CHECK(has_dictionary(r) == (test_compresses() && round > 1));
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

        change_catalog(leader, round);
        /* Only writes that change their items fill a segment of the log. */
        for (int i = 0; i < (falls_behind ? 5 : 1); i++)
            write_round(leader, round - i % 2);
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
    CHECK(has_dictionary(follower) == test_compresses());
    pl_snapshot_close(pair.copied);
    stop_node(follower, true);
    stop_node(leader, false);
}

static void open_alone(struct rig *r)
{
    if (is_role("member")) {
        CHECK(open_member(r, 1) == 0);
        wait_for_lead(r);
    } else {
        open_rig(r);
    }
}

static void write_two_rounds(struct rig *r, int stages)
{
    aim(r, directory);
    r->wall_ms = pl_clock_system().wall_ms(NULL);
    open_alone(r);
    CHECK(schema(r, PL_OP_CREATE, "", indexed_things) == 0);
    write_round(r, 1);
    flush_stages(r, TURNS_MAX);
    write_round(r, 2);
    flush_stages(r, stages);
}

static void leave_sample(void)
{
    write_two_rounds(&pair.newcomer, 2);
    CHECK(pl_shard_has_next_stage(pair.newcomer.shard));
    close_rig(&pair.newcomer, false);
}

/* ---- the images ---- */

static int round_of(struct rig *r, struct pl_snapshot *snapshot, int item)
{
    struct pl_operation op;
    struct pl_bytes record;
    const char *text;
    char key[32];
    int rc, round;

    snprintf(key, sizeof key, "{\"P\":\"%d\"}", item);
    /* An early image has no table. */
    rc = prepare(r, &op, PL_OP_DELETE, key) != 0 ? PL_ENOTFOUND
                                                 : pl_snapshot_get(snapshot, op.plan.place.key, &record);
    pl_operation_deinit(&op);
    if (rc == PL_ENOTFOUND)
        return 0;
    CHECK(rc == 0);
    round = ((const char *)memmem(record.data, record.len, "round ", 6))[6] - '0';
    text = text_of(item, round);
    CHECK(memmem(record.data, record.len, text, strlen(text)) != NULL);
    return round;
}

/* Returns their number. */
static int expect_first_writes(struct rig *r, int rounds_min)
{
    struct pl_snapshot *snapshot;
    uint64_t items = 0;
    int first, previous, writes = 0;

    take_tables(r);
    CHECK(pl_snapshot_open(pl_shard_state(r->shard), &snapshot) == 0 && pl_snapshot_renew(snapshot) == 0);
    first = previous = round_of(r, snapshot, 0);
    for (int i = 0; i < ITEMS; i++) {
        int round = round_of(r, snapshot, i);

        CHECK_MSG(round <= previous && round >= first - 1 && round >= rounds_min, "item %d is of round %d", i,
                  round);
        CHECK_MSG(round == previous || i % TRANSACTION_ITEMS == 0, "a transaction ends before item %d", i);
        for (int past = 1; past <= round && i % TRANSACTION_ITEMS == 0; past++, items++)
            CHECK(round_of(r, snapshot, receipt_of(i, past)) == past);
        writes += round;
        items += round > 0;
        previous = round;
    }
    pl_snapshot_close(snapshot);
    check_agreement(r, items);
    return writes;
}

/* In the scratch folder. The output is shown only after a failure. `other_code` is accepted beside 0. */
static void run_perilune(const char *arguments, int other_code)
{
    char line[1024];

    snprintf(line, sizeof line,
             "cd '%.200s' && \"$PL_BUILD/perilune\" %s >output 2>&1 || [ $? = %d ] || ! cat output",
             scratch(), arguments, other_code);
    CHECK_MSG(system(line) == 0, "perilune %s", arguments);
}

/* Restores and removes the backup `saved`. Returns the number of its writes. */
static int restore(void)
{
    static struct rig r;
    int writes;

    start(&r);
    end(&r);
    snprintf(r.path, sizeof r.path, "%s", scratch_path(scratch(), "restored"));
    run_perilune("restore saved restored", 0);
    CHECK(!is_marked(&r));
    open_rig(&r);
    writes = expect_first_writes(&r, 0);
    stop_node(&r, false);
    scratch_remove(r.path);
    powerloss_remove_tree(scratch_path(scratch(), "saved"));
    return writes;
}

/* A copy is used, because the command may complete the flush. */
static void back_up_offline(const struct rig *r)
{
    char copy[256];

    snprintf(copy, sizeof copy, "%.200s/copy", scratch());
    powerloss_copy_tree(r->path, copy);
    /* One member's directory may lack writes that others have acknowledged, which gives the exit code 3. */
    run_perilune("backup --data copy saved", is_role("server") ? 0 : 3);
    powerloss_remove_tree(copy);
}

struct coverage {
    uint64_t partial_images, stages, compared_catalogs;
    uint64_t txn_id;                              /* of the newest stage */
    uint64_t complete_position, complete_catalog; /* of the last complete checkpoint that an image had */
};

struct contents {
    uint64_t catalog;             /* a checksum */
    struct pl_buf needed, stored; /* the ids of dictionaries */
};

static int add_to_contents(void *arg, struct pl_bytes key, struct pl_bytes value)
{
    struct contents *contents = arg;
    struct pl_dictionary_id id;

    if (pl_dictionaries_own_key(key))
        pl_buf_append(&contents->stored, key.data + key.len - sizeof id, sizeof id);
    else if (key.data[PL_STORE_KIND_AT] == PL_KIND_CATALOG)
        contents->catalog ^= pl_store_checksum(key, value);
    else if (pl_codec_find_dictionary(key, value, &id))
        pl_buf_append(&contents->needed, &id, sizeof id);
    return 0;
}

static void refuse_damage(void *arg, struct pl_bytes least, const char *sentence)
{
    (void)arg, (void)least;
    CHECK_MSG(false, "%s", sentence);
}

/*
 * The replay overwrites all that an unfinished flush has stored, and so hides most of its mistakes. But a start loads the
 * catalog before that, and a salvage may have no journal. So the checkpoint's store is checked by itself.
 */
static void check_store(struct rig *r, const struct pl_checkpoint_facts *facts, struct coverage *coverage)
{
    const size_t id_bytes = sizeof(struct pl_dictionary_id);
    struct contents contents = { 0 };

    CHECK(pl_store_visit_file(&r->disk, scratch_path(r->path, "data/0.mdb"), facts,
                              &(struct pl_store_visitor){ add_to_contents, refuse_damage, &contents },
                              NULL) == 0);
    for (size_t at = 0; at < contents.needed.len; at += id_bytes)
        CHECK_MSG(contents.stored.len > 0 && memmem(contents.stored.data, contents.stored.len,
                                                    contents.needed.data + at, id_bytes) != NULL,
                  "%s", "a value was committed before its dictionary");
    pl_buf_deinit(&contents.needed);
    pl_buf_deinit(&contents.stored);
    if (!facts->is_partial) {
        coverage->complete_position = facts->replay_from;
        coverage->complete_catalog = contents.catalog;
    } else if (facts->replay_from == coverage->complete_position) {
        CHECK_MSG(contents.catalog == coverage->complete_catalog, "%s", "a stage has changed the catalog");
        coverage->compared_catalogs++;
    }
}

/* A member has no leader here, and too little memory for its backlog. The second start follows a clean stop. */
static int check_image(void *arg, const struct powerloss_image *image)
{
    struct rig *r = &pair.newcomer;
    struct pl_checkpoint_facts facts = newest_checkpoint(r);
    struct coverage *coverage = arg;
    bool may_be_copying = is_role("transfer") && image->note_count == 2;

    coverage->partial_images += facts.is_partial;
    if (facts.page_bytes != 0)
        check_store(r, &facts, coverage);
    CHECK_MSG(is_marked(r) || !facts.is_partial, "%s", image->name);
    if (facts.is_partial && facts.txn_id > coverage->txn_id && !may_be_copying) {
        coverage->txn_id = facts.txn_id;
        coverage->stages++;
        back_up_offline(r);
        CHECK_MSG(restore() >= (int)image->note_count * ITEMS, "%s", image->name);
    }
    r->options.checkpoint_journal_bytes = 1;
    for (int starts = 1; starts <= 2; starts++) {
        bool is_readable;

        if (is_role("server"))
            open_rig(r);
        else
            open_newcomer(&pair);
        is_readable = is_whole(&pair);
        CHECK_MSG(is_readable || image->note_count == 0 || may_be_copying, "%s", image->name);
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
    struct powerloss_options options = { .trace = trace,
                                         .root = root,
                                         .image_dir = image_dir,
                                         .seed = test_seed(),
                                         .images = image_count,
                                         .at_each_sync = true };
    struct powerloss_report report;
    struct coverage coverage = { 0 };

    role = name;
    snprintf(root, sizeof root, "%.200s/%s.root", scratch(), name);
    snprintf(trace, sizeof trace, "%.200s/%s.trace", scratch(), name);
    snprintf(image_dir, sizeof image_dir, "%.200s/%s.image", scratch(), name);
    CHECK(mkdir(root, 0700) == 0 && powerloss_record(recorder, root, trace, argv) == 0);
    aim(&pair.newcomer, image_dir);
    powerloss_replay(&options, check_image, &coverage, &report);
    printf("%s: %llu moments, %llu images, %llu of them within a flush, and backups of %llu stages\n", name,
           (unsigned long long)report.moments, (unsigned long long)report.images,
           (unsigned long long)coverage.partial_images, (unsigned long long)coverage.stages);
    CHECK(coverage.stages >= STAGES_MIN && coverage.compared_catalogs >= STAGES_MIN);
}

/* ---- online backups and archives ---- */

/* Appends to a file of the backup `saved`, and frees `bytes`. */
static void save(const char *name, struct pl_buf *bytes)
{
    char path[256];
    FILE *file;

    (void)mkdir(scratch_path(scratch(), "saved"), 0700);
    snprintf(path, sizeof path, "%.200s/saved/%s", scratch(), name);
    file = fopen(path, "a");
    CHECK(file != NULL && fwrite(bytes->data, bytes->len, 1, file) == 1 && fclose(file) == 0);
    pl_buf_deinit(bytes);
}

static struct pl_backup *begin_backup(struct rig *r)
{
    struct pl_buf manifest = { 0 };
    struct pl_backup *backup;

    CHECK(pl_backup_open(r->shard, pl_str(""), &manifest, &backup, &r->why) == 0);
    save(PL_BACKUP_MANIFEST, &manifest);
    return backup;
}

static int restore_backup(struct pl_backup *backup)
{
    for (bool is_last = false; !is_last;) {
        struct pl_buf block = { 0 };

        CHECK(pl_backup_read(backup, &block, &is_last) == 0);
        save(PL_BACKUP_BLOCKS, &block);
    }
    pl_backup_close(backup);
    return restore();
}

/* Each reply goes straight into a restore to the time `at_ms`. */
struct archiver {
    struct pl_archive_request next;
    struct pl_archive_replay *replay;
    int64_t at_ms;
    bool has_more;
};

static void answer_call(struct rig *r, struct pl_archive_call *call)
{
    int rc;

    for (int i = 0; (rc = pl_shard_step_archive(r->shard, call, &r->why)) > 0 && i < TURNS_MAX; i++) {
        struct pl_snapshot *snapshot;

        CHECK(pl_snapshot_open(pl_shard_state(r->shard), &snapshot) == 0);
        CHECK(rc != PL_ARCHIVE_NEEDS_PAGE || pl_archive_call_read_page(call, snapshot) == 0);
        pl_snapshot_close(snapshot);
        run_until_idle(r);
    }
    CHECK_MSG(rc == 0 && call->reply.state == PL_ARCHIVE_IS_OK, "%d: %s", rc, r->why.text);
}

/* The heads, a page of the base, or a part of the log. */
static void archive_next(struct rig *r, struct archiver *archiver)
{
    struct pl_archive_call call = { .request = archiver->next, .chunk_bytes = 16 << 10 };
    struct pl_buf chunk = { 0 };

    answer_call(r, &call);
    pl_archive_reply_write_chunk(&call.reply, &chunk);
    CHECK_MSG(pl_archive_replay_add(archiver->replay, pl_buf_view(&chunk), &r->why) == 0, "%s", r->why.text);
    if (call.request.wants_heads)
        archiver->next.cursor = call.reply.chunk.cursor;
    else if (call.request.action == PL_ARCHIVE_LOG)
        archiver->next.cursor = call.reply.cursor;
    else if (!call.reply.has_more)
        archiver->next.action = PL_ARCHIVE_LOG;
    archiver->next.wants_heads = false;
    archiver->next.after = call.reply.after;
    archiver->has_more = call.reply.has_more;
    pl_archive_reply_deinit(&call.reply);
    pl_buf_deinit(&chunk);
}

static void begin_base(struct rig *r, struct archiver *archiver)
{
    struct pl_archive_call call = { .request = { .action = PL_ARCHIVE_START, .destination = "folder" } };
    const char *folder = scratch_path(scratch(), "replay");

    *archiver = (struct archiver){ .next = { .action = PL_ARCHIVE_PAGE, .wants_heads = true },
                                   .at_ms = r->wall_ms + 500 };
    CHECK(mkdir(folder, 0700) == 0);
    CHECK(pl_archive_replay_open(&r->disk, folder, archiver->at_ms, &archiver->replay, &r->why) == 0);
    answer_call(r, &call);
    pl_archive_reply_deinit(&call.reply);
    archive_next(r, archiver);
}

static int restore_archive(struct rig *r, struct archiver *archiver)
{
    struct pl_buf bytes = { 0 };

    r->wall_ms = archiver->at_ms + 1;
    do
        archive_next(r, archiver);
    while (archiver->has_more);
    CHECK_MSG(pl_archive_replay_finish(archiver->replay, pl_str(""), &bytes, &r->why) == 0, "%s",
              r->why.text);
    save(PL_BACKUP_MANIFEST, &bytes);
    for (bool is_last = false; !is_last;) {
        CHECK(pl_archive_replay_read(archiver->replay, &bytes, &is_last) == 0);
        save(PL_BACKUP_BLOCKS, &bytes);
    }
    pl_archive_replay_close(archiver->replay);
    powerloss_remove_tree(scratch_path(scratch(), "replay"));
    return restore();
}

/*
 * A backup and a base begin after so many stages. The server crashes when it has written the next stage, but has not recorded it.
 * The base goes on after the start, beside a second backup and the repeated flush. False: the flush has no further stage.
 */
static bool crash_in_backup_and_base(int stages)
{
    struct rig *r = &pair.newcomer;
    struct archiver archiver;
    struct pl_backup *backup;

    powerloss_remove_tree(scratch_path(directory, "data"));
    write_two_rounds(r, stages);
    if (!pl_shard_wants_checkpoint(r->shard)) {
        stop_node(r, false);
        return false;
    }
    backup = begin_backup(r);
    begin_base(r, &archiver);
    archive_next(r, &archiver);
    write_batch(r, 3, 0, TRANSACTION_ITEMS);
    CHECK(pl_shard_run_checkpoint(r->shard, &r->why) == 0);
    archive_next(r, &archiver);
    CHECK(restore_backup(backup) == 2 * ITEMS);
    close_rig(r, false);

    CHECK(is_partial(r) == (stages > 0) && archiver.has_more);
    open_alone(r);
    backup = begin_backup(r);
    write_batch(r, 3, TRANSACTION_ITEMS, TRANSACTION_ITEMS);
    while (archiver.has_more) {
        archive_next(r, &archiver);
        flush_stages(r, 1);
    }
    flush_stages(r, TURNS_MAX);
    CHECK(restore_backup(backup) == 2 * ITEMS + TRANSACTION_ITEMS);
    CHECK(restore_archive(r, &archiver) == 2 * ITEMS + 2 * TRANSACTION_ITEMS);
    stop_node(r, false);
    return true;
}

/* ---- the tests ---- */

static void backups_and_bases_of_each_stage_are_exact_across_a_crash(void)
{
    directory = scratch();
    for (int i = 0; i < 2; i++) {
        int stages = 0;

        role = i == 0 ? "server" : "member";
        while (crash_in_backup_and_base(stages))
            stages++;
        printf("%s: backups and bases of %d stages\n", role, stages);
        CHECK(stages >= STAGES_MIN);
    }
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
        is_sample = strcmp(argv[1], "sample") == 0;
        test_run(role, is_sample ? leave_sample : is_role("server") ? work_alone : work_in_pair);
        return test_fail_count;
    }
    if (argc != 3)
        return 2;
    recorder = argv[1];
    image_count = strtoull(argv[2], NULL, 10);
    RUN(a_member_knows_that_all_entries_of_its_flush_are_committed);
    RUN(a_flush_has_no_stages_if_the_directory_cannot_be_marked);
    RUN(the_mark_stays_until_the_last_unfinished_flush_is_gone);
    RUN(backups_and_bases_of_each_stage_are_exact_across_a_crash);
    RUN(a_server_completes_its_flush);
    RUN(a_state_transfer_shows_nothing_before_it_is_complete);
    RUN(a_follower_completes_its_flush_without_a_leader);
    return test_summary();
}
