/* SPDX-License-Identifier: MIT */
/*
 * Flushes train, replace and delete dictionaries, first in the tree and then with sorted runs, and the power fails meanwhile. Every image
 * must have the records of one round, and all their dictionaries.
 *
 *     compression_powerloss_test RECORDER IMAGES
 */
#include "compressible.h"
#include "powerloss.h"
#include "scratch_tree.h"

#include "base/feature.h"
#include "storage/store/compression.h"
#include "storage/store/recovery.h"
#include "storage/store/state.h"

enum { ROUNDS = 6, EMPTY_ROUND = 3, REFILLED_ROUND = 5 };

struct database {
    struct pl_disk disk;
    struct pl_datadir *dir;
    struct pl_recovered files;
    struct pl_state *state;
};

static struct pl_reason why;

static int open_database(struct database *db, const char *root)
{
    struct pl_datadir_options options = { .partition_count = PARTITIONS, .random = pl_random_system() };
    struct pl_recovery_options recovery = { .journal = { .random = options.random,
                                                         .segment_bytes = 1 << 16 } };
    int rc;

    *db = (struct database){ .disk = pl_disk_system() };
    rc = pl_datadir_open(&db->disk, scratch_path(root, "data"), &options, &db->dir, &why);
    if (rc == 0)
        rc = pl_datadir_add_features(db->dir, PL_FEATURE_RUNS | PL_FEATURE_COMPRESSION, &why);
    if (rc == 0)
        rc = pl_recovery_open(&db->disk, db->dir, 0, &recovery, NULL, NULL, &db->files, &why);
    if (rc == 0)
        rc = pl_compression_open(db->files.store, &(struct pl_compression_options){ true, PARTITIONS, 1 });
    return rc != 0 ? rc : pl_state_new(db->files.store, 0, 0, &db->state);
}

static void close_database(struct database *db)
{
    pl_state_free(db->state);
    pl_recovery_close(&db->files);
    pl_datadir_close(db->dir);
}

/* 0: deleted. An even round replaces every second record. */
static uint32_t version_after(uint32_t round, uint32_t n)
{
    if (round == 0 || (round >= EMPTY_ROUND && round < REFILLED_ROUND))
        return 0;
    return round % 2 == 0 ? round - n % 2 : round;
}

static int write_round(struct database *db, uint8_t round)
{
    char key[TEXT_KEY_BYTES], value[TEXT_BYTES_MAX];
    int rc = pl_state_set(db->state, pl_str("r"), pl_bytes(&round, 1), false);

    for (uint32_t n = 0; n < RECORDS && rc == 0; n++) {
        uint32_t version = version_after(round, n);

        if (version != version_after(round - 1u, n))
            rc = pl_state_set(db->state, text_key(n, key),
                              version == 0 ? pl_str("") : text_value(n, version, value), version == 0);
    }
    if (rc == 0 && round == REFILLED_ROUND)
        rc = pl_store_begin_runs(db->files.store, UINT64_C(1) << 16, &why);
    if (rc == 0)
        rc = pl_state_freeze(db->state);
    if (rc == 0)
        rc = pl_state_flush(db->state);
    pl_state_drop_frozen(db->state);
    return rc != 0 ? rc : pl_recovery_checkpoint(&db->files, &why);
}

static int work(const char *root)
{
    struct database db;
    int rc = open_database(&db, root);

    for (int round = 1; round <= ROUNDS && rc == 0; round++)
        rc = write_round(&db, (uint8_t)round);
    close_database(&db);
    return rc;
}

static int compare(struct pl_snapshot *snapshot, unsigned *seen_rounds)
{
    char key[TEXT_KEY_BYTES], right[TEXT_BYTES_MAX];
    struct pl_bytes value;
    uint32_t round = pl_snapshot_get(snapshot, pl_str("r"), &value) == 0 ? (uint8_t)value.data[0] : 0;

    *seen_rounds |= 1u << round;
    for (uint32_t n = 0; n < RECORDS; n++) {
        uint32_t version = version_after(round, n);
        int rc = pl_snapshot_get(snapshot, text_key(n, key), &value);

        if (version == 0 ? rc != PL_ENOTFOUND
                         : rc != 0 || !pl_bytes_equal(value, text_value(n, version, right)))
            return pl_reason_set(&why, PL_ECORRUPT, "record %u of round %u is wrong (%d)", n, round, rc);
    }
    return pl_snapshot_verify_dictionaries(snapshot);
}

static int check_image(void *seen_rounds, const struct powerloss_image *image)
{
    struct pl_snapshot *snapshot = NULL;
    struct database db;
    int rc = open_database(&db, image->dir);

    if (rc == 0)
        rc = pl_snapshot_open(db.state, &snapshot);
    if (rc == 0)
        rc = pl_snapshot_renew(snapshot);
    if (rc == 0)
        rc = compare(snapshot, seen_rounds);
    pl_snapshot_close(snapshot);
    close_database(&db);
    if (rc != 0)
        fprintf(stderr, "%s: %s\n", image->name, pl_reason_text(&why, rc));
    return rc;
}

static char **args;

static void every_image_has_the_dictionaries_of_its_values(void)
{
    char root[PATH_MAX], trace[PATH_MAX], image[PATH_MAX];
    struct powerloss_options options = { trace, root, NULL, image, test_seed(), strtoull(args[2], NULL, 0) };
    struct powerloss_report report;
    unsigned seen_rounds = 0;

    snprintf(root, sizeof root, "%s", scratch_fresh("root"));
    snprintf(trace, sizeof trace, "%s", scratch_fresh("trace"));
    snprintf(image, sizeof image, "%s", scratch_fresh("image"));
    CHECK(mkdir(root, 0700) == 0);
    CHECK(powerloss_record(args[1], root, trace, (char *[]){ "/proc/self/exe", "work", root, NULL }) == 0);
    powerloss_replay(&options, check_image, &seen_rounds, &report);
    printf("%llu images of %d rounds\n", (unsigned long long)report.images, __builtin_popcount(seen_rounds));
    CHECK(report.failures == 0 && __builtin_popcount(seen_rounds) > ROUNDS / 2);
}

int main(int count, char **words)
{
    if (count != 3)
        return 2;
    if (strcmp(words[1], "work") == 0)
        return work(words[2]) != 0;
    args = words;
    RUN(every_image_has_the_dictionaries_of_its_values);
    return test_summary();
}
