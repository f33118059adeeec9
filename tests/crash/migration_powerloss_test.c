/* SPDX-License-Identifier: MIT */
/*
 * The stores of tests/formats turn into sorted runs with tiny pieces, and the power fails meanwhile. Every image must open with the
 * same records, and then finish the migration with the same records.
 *
 *     migration_powerloss_test RECORDER IMAGES ARCHIVE...
 */
#include "powerloss.h"
#include "scratch_tree.h"
#include "test.h"

#include "base/feature.h"
#include "storage/store/compaction.h"
#include "storage/store/recovery.h"

#include <sys/wait.h>
#include <xxhash.h>

enum { PIECE_BYTES = 512, GROUPS_MAX = 16, STEPS_MAX = 40 /* keeps the trace of a large fixture short */ };

static struct pl_reason why;

static int ignore(void *arg, struct pl_store *store, const struct pl_journal_record *record)
{
    (void)arg;
    (void)store;
    (void)record;
    return 0;
}

static int add_records(struct pl_store *store, uint64_t *digest)
{
    struct pl_bytes key, value;
    struct pl_reader *reader;
    struct pl_cursor *cursor;
    struct pl_txn *txn;
    int rc;

    if (pl_reader_open(store, &reader) != 0 || pl_reader_renew(reader, &txn) != 0 ||
        pl_cursor_open(txn, &cursor) != 0)
        abort();
    for (rc = pl_cursor_seek(cursor, pl_str(""), &key, &value); rc == 0;
         rc = pl_cursor_next(cursor, &key, &value))
        *digest =
            XXH3_64bits_withSeed(value.data, value.len, XXH3_64bits_withSeed(key.data, key.len, *digest));
    if (rc == PL_ENOTFOUND)
        rc = pl_txn_verify_pieces(txn, &why);
    pl_cursor_close(cursor);
    pl_reader_close(reader);
    return rc;
}

/* As a shard does it, but all kinds with an even number move, so that small fixtures need several steps. */
static int migrate(struct pl_datadir *dir, struct pl_recovered *files, int steps)
{
    struct pl_compaction_conditions conditions = { .is_paused = true };
    bool has_committed;
    int rc = pl_datadir_add_features(dir, PL_FEATURE_RUNS, &why);

    if (rc == 0)
        rc = pl_store_begin_runs(files->store, UINT64_C(0x5555555555555555), &why);
    while (rc == 0 && steps-- > 0 && pl_store_room(files->store, &conditions.room) == 0 &&
           pl_compaction_is_due(files->store, &conditions)) {
        rc = pl_compaction_step(files->store, &conditions, &has_committed, &why);
        if (rc == 0 && has_committed)
            rc = pl_recovery_checkpoint_at(files, files->replay_from, &why);
    }
    return rc;
}

static int visit_store(const struct pl_disk *disk, struct pl_datadir *dir, uint32_t group,
                       uint64_t piece_bytes, uint64_t *digest)
{
    struct pl_recovery_options options = { .piece_bytes = piece_bytes,
                                           .verify_pages = UINT64_MAX,
                                           .store.punches_holes = true };
    struct pl_recovered files;
    int rc = pl_recovery_open(disk, dir, group, &options, ignore, NULL, &files, &why);

    if (rc != 0)
        return rc;
    if (piece_bytes != 0)
        rc = migrate(dir, &files, STEPS_MAX);
    if (rc == 0)
        rc = add_records(files.store, digest);
    pl_recovery_close(&files);
    return rc;
}

/* With `piece_bytes` 0, only the digest. */
static int visit_directory(const char *root, uint64_t piece_bytes, uint64_t *digest)
{
    struct pl_disk disk = pl_disk_system();
    struct pl_datadir_facts facts;
    struct pl_datadir *dir;
    int rc = pl_datadir_look(&disk, scratch_path(root, "data"), &facts, &why);

    if (rc == 0)
        rc = pl_datadir_open(&disk, scratch_path(root, "data"),
                             &(struct pl_datadir_options){ .must_exist = true, .node = facts.node }, &dir,
                             &why);
    if (rc != 0)
        return rc;
    *digest = 0;
    for (uint32_t group = 0; group < GROUPS_MAX && rc == 0; group++) {
        rc = pl_datadir_name_shard(dir, group);
        if (rc == 0 && access(pl_datadir_store_path(dir, group), F_OK) == 0)
            rc = visit_store(&disk, dir, group, piece_bytes, digest);
    }
    pl_datadir_close(dir);
    return rc;
}

static int check_image(void *arg, const struct powerloss_image *image)
{
    uint64_t opened = 0, finished = 0, right = *(uint64_t *)arg;
    int rc = visit_directory(image->dir, 0, &opened);

    if (rc == 0)
        rc = visit_directory(image->dir, 1 << 20, &finished);
    if (rc == 0 && opened == right && finished == right)
        return 0;
    fprintf(stderr, "%s: %s\n", image->name, rc != 0 ? pl_reason_text(&why, rc) : "the records have changed");
    return 1;
}

static char **args;
static const char *archive;
static uint64_t image_count;

static void a_fixture_keeps_its_records(void)
{
    char root[PATH_MAX], before[PATH_MAX], trace[PATH_MAX], image[PATH_MAX], command[4 * PATH_MAX];
    struct powerloss_options options = {
        trace, root, before, image, test_seed(), strtoull(args[2], NULL, 0)
    };
    struct powerloss_report report;
    uint64_t digest, after;

    snprintf(root, sizeof root, "%s", scratch_fresh("root"));
    snprintf(before, sizeof before, "%s", scratch_fresh("before"));
    snprintf(trace, sizeof trace, "%s", scratch_fresh("trace"));
    snprintf(image, sizeof image, "%s", scratch_fresh("image"));
    snprintf(command, sizeof command, "mkdir '%s' && tar -C '%s' -xzf '%s' data", root, root, archive);
    CHECK(system(command) == 0);
    CHECK_MSG(visit_directory(root, 0, &digest) == 0, "%s: %s", archive, why.text);
    powerloss_copy_tree(root, before);
    CHECK(powerloss_record(args[1], root, trace, (char *[]){ "/proc/self/exe", "work", root, NULL }) == 0);
    CHECK_MSG(visit_directory(root, 0, &after) == 0 && after == digest, "%s: %s", archive, why.text);
    powerloss_replay(&options, check_image, &digest, &report);
    CHECK_MSG(report.failures == 0 && report.images > 0, "%s", archive);
    image_count += report.images;
}

int main(int count, char **words)
{
    uint64_t digest;

    if (count == 3 && strcmp(words[1], "work") == 0)
        return visit_directory(words[2], PIECE_BYTES, &digest) != 0;
    args = words;
    for (int i = 3; i < count; i++) {
        archive = words[i];
        RUN(a_fixture_keeps_its_records);
    }
    printf("%llu images\n", (unsigned long long)image_count);
    return test_summary();
}
