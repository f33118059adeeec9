/* SPDX-License-Identifier: MIT */
#include "storage/store/codec.h"
#include "storage/store/compression.h"
#include "storage/store/rescue.h"

#include "compressible.h"
#include "failing_allocation.h"
#include "runs_rig.h"

#include <fcntl.h>

static struct rig rig, *const r = &rig;
static uint64_t retrain_bytes;

_Static_assert((int)RECORDS <= (int)KEYS, "the rig's model holds their versions");

static void enable(struct pl_store *store, bool compresses)
{
    CHECK(pl_compression_open(
              store, &(struct pl_compression_options){ compresses, PARTITIONS, retrain_bytes }) == 0);
}

static void write_record(uint32_t n, bool deletes)
{
    char key[TEXT_KEY_BYTES], value[TEXT_BYTES_MAX];

    r->model.versions[n] = deletes ? 0 : ++r->version;
    CHECK(pl_state_set(r->state, text_key(n, key), deletes ? pl_str("") : text_value(n, r->version, value),
                       deletes) == 0);
}

static void write_range(uint32_t first, uint32_t count, bool deletes)
{
    for (uint32_t n = first; n < first + count; n++)
        write_record(n, deletes);
}

static void write_items(void)
{
    for (uint32_t partition = 0; partition < PARTITIONS; partition++)
        write_range(partition * 3 * SPAN_RECORDS, SPAN_RECORDS, false);
}

static void begin_empty(uint64_t retrain_after_bytes)
{
    retrain_bytes = retrain_after_bytes != 0 ? retrain_after_bytes : UINT64_C(1) << 40;
    begin(r);
    enable(r->store, true);
}

static void begin_with_items(void)
{
    begin_empty(0);
    write_items();
    flush(r);
}

static void restart(bool compresses)
{
    reopen(r);
    enable(r->store, compresses);
}

static struct pl_snapshot *take_snapshot(struct pl_state *state)
{
    struct pl_snapshot *snapshot;

    CHECK(pl_snapshot_open(state, &snapshot) == 0 && pl_snapshot_renew(snapshot) == 0);
    return snapshot;
}

static void expect_value(const struct model *model, uint32_t n, struct pl_bytes value)
{
    char right[TEXT_BYTES_MAX];

    CHECK_MSG(model->versions[n] != 0 && pl_bytes_equal(value, text_value(n, model->versions[n], right)),
              "record %u, PL_SEED=%llu", n, (unsigned long long)test_seed());
}

/* Returns how many of the model's records gave `failure`. The values are compared only after the last read. */
static int count_failures(struct pl_snapshot *snapshot, const struct model *model, int failure)
{
    static struct pl_bytes values[RECORDS];
    char key[TEXT_KEY_BYTES];
    int count = 0;

    memset(values, 0, sizeof values);
    for (uint32_t n = 0; n < RECORDS; n++) {
        int rc = pl_snapshot_get(snapshot, text_key(n, key), &values[n]);

        CHECK_MSG(rc == failure || rc == (model->versions[n] != 0 ? 0 : PL_ENOTFOUND), "record %u: %d", n,
                  rc);
        count += rc != 0 && model->versions[n] != 0;
    }
    for (uint32_t n = 0; n < RECORDS; n++)
        if (values[n].data != NULL)
            expect_value(model, n, values[n]);
    return count;
}

static void expect_walk(struct pl_snapshot *snapshot, bool is_up)
{
    struct pl_bytes key, value;
    int rc = is_up ? pl_snapshot_seek(snapshot, pl_str(""), &key, &value)
                   : pl_snapshot_seek_before(snapshot, pl_str("z"), &key, &value);

    for (uint32_t i = 0; i < RECORDS; i++) {
        uint32_t n = is_up ? i : RECORDS - 1 - i;

        if (r->model.versions[n] == 0)
            continue;
        CHECK(rc == 0);
        expect_value(&r->model, n, value);
        pl_snapshot_release_step(snapshot);
        rc = (is_up ? pl_snapshot_next : pl_snapshot_prev)(snapshot, &key, &value);
    }
    CHECK(rc == PL_ENOTFOUND);
}

static void expect_model(void)
{
    struct pl_snapshot *snapshot = take_snapshot(r->state);

    CHECK(count_failures(snapshot, &r->model, 0) == 0 && pl_snapshot_verify_dictionaries(snapshot) == 0);
    expect_walk(snapshot, true);
    expect_walk(snapshot, false);
    pl_snapshot_close(snapshot);
}

static size_t count_dictionaries(void)
{
    struct pl_reader *reader;
    struct pl_bytes list;
    struct pl_txn *txn;

    CHECK(pl_reader_open(r->store, &reader) == 0 && pl_reader_renew(reader, &txn) == 0);
    CHECK(pl_dictionaries_read_list(txn, &list) == 0);
    pl_reader_close(reader);
    return list.len / sizeof(struct pl_dictionary_id);
}

static void random_writes_restarts_and_merges_keep_every_value(void)
{
    int rounds = test_count(10, 200);

    begin_empty(1 << 10);
    write_range(0, RECORDS, false);
    for (int round = 0; round < rounds; round++) {
        flush(r);
        if (round == 0)
            CHECK(pl_compression_totals(r->store).stored_bytes <
                  pl_compression_totals(r->store).plain_bytes / 2);
        if (round == rounds / 2)
            begin_runs(r);
        if (draw(r, 2) == 0)
            compact_all(r, true);
        if (round > 0 && draw(r, 2) == 0)
            restart(draw(r, 3) > 0);
        for (int i = 0; i < 200; i++)
            write_record(draw(r, RECORDS), draw(r, 8) == 0);
        expect_model();
    }
    CHECK(count_dictionaries() > 3 && !pl_store_is_corrupt(r->store));
    end(r);
}

static void a_table_that_grows_slowly_gets_a_dictionary_once_it_is_large(void)
{
    begin_empty(0);
    for (uint32_t step = 0; count_dictionaries() == 0; step++) {
        for (uint32_t partition = 0; partition < PARTITIONS; partition++)
            write_range(partition * 3 * SPAN_RECORDS + step * 20 % SPAN_RECORDS, 20, false);
        flush(r);
        CHECK(step < 100 && (step > 3 || count_dictionaries() == 0));
    }
    expect_model();
    end(r);
}

static void put_into_table(uint32_t table, uint16_t partition, uint32_t n, struct pl_bytes value)
{
    char key[TEXT_KEY_BYTES];
    struct pl_bytes view = text_key(0, key);

    pl_put_be16(key, partition);
    pl_put_be64(key + 3, (uint64_t)table << 32 | n);
    CHECK(pl_state_set(r->state, view, value, false) == 0);
}

static struct pl_bytes words(uint32_t seed, size_t len)
{
    static char value[1 << 16];
    uint64_t random = seed;

    for (size_t at = 0; at < len; at += 8) {
        uint64_t word = test_random(&random) % 200;

        pl_put_le64(value + at, test_random(&word));
    }
    value[0] = 1;
    return pl_bytes(value, len);
}

/* The tables differ in the size of their values, and in the partitions that have them. */
static void each_table_gets_its_dictionary_with_its_128th_kibibyte(void)
{
    uint32_t tables = test_count(12, 70);

    begin_empty(0);
    for (uint32_t table = 0; table < tables; table++) {
        size_t len = (size_t)64 << table % 11, count = (128 << 10) / len;

        for (uint32_t n = 0; n < count; n++)
            put_into_table(table, table % 2 * n % PARTITIONS, n, words(n, n == 0 ? len - 32 : len));
        for (uint32_t n = 0; n < 100; n++)
            put_into_table(table, 0, 1000000 + n, words(n, 24)); /* too short to count */
    }
    flush(r);
    CHECK(count_dictionaries() == 0);
    for (uint32_t table = 0; table < tables; table++)
        put_into_table(table, 1, 2000000, words(table, 32));
    flush(r);
    CHECK_MSG(count_dictionaries() == tables, "%zu", count_dictionaries());
    end(r);
}

/* Returns the number of the store's dictionary files, and applies `change` to each unless it is NULL. */
static size_t each_file(int (*change)(const char *path))
{
    glob_t found = { 0 };
    size_t count =
        glob(scratch_path(r->folder, "0.mdb-dictionary-*"), 0, NULL, &found) == 0 ? found.gl_pathc : 0;

    for (size_t i = 0; i < count && change != NULL; i++)
        CHECK(change(found.gl_pathv[i]) == 0);
    globfree(&found);
    return count;
}

static void a_dictionary_stays_until_its_last_record_and_reader_are_gone(void)
{
    struct pl_snapshot *old;
    struct model before;

    begin_with_items();
    write_range(0, SPAN_RECORDS, true);
    flush(r);
    flush(r);
    restart(false);
    before = r->model;
    old = take_snapshot(r->state);
    flush(r); /* so that the snapshot sees no later write */
    write_range(0, RECORDS, true);
    flush(r);
    flush(r);
    CHECK(count_dictionaries() == 0 && each_file(NULL) == 0 && count_failures(old, &before, 0) == 0);
    pl_snapshot_close(old);
    end(r);
}

static void more_tables_than_the_cache_holds_keep_their_values(void)
{
    uint32_t tables = test_count(PL_DECODER_DICTIONARIES, PL_DICTIONARIES_CACHED) + 2;
    char key[TEXT_KEY_BYTES], right[TEXT_BYTES_MAX];
    struct pl_snapshot *snapshot;
    struct pl_bytes view = text_key(0, key), value;

    begin_empty(0);
    while (count_dictionaries() < tables) {
        for (uint32_t i = 0; i < 480 * tables; i++) {
            pl_put_be64(key + 3, (uint64_t)(i % tables) << 32 | i);
            CHECK(pl_state_set(r->state, view, text_value(1, i, right), false) == 0);
        }
        flush(r);
    }
    snapshot = take_snapshot(r->state);
    for (uint32_t i = 0; i < 40 * tables; i++) {
        pl_put_be64(key + 3, (uint64_t)(i % tables) << 32 | i);
        CHECK(pl_snapshot_get(snapshot, view, &value) == 0 && pl_bytes_equal(value, text_value(1, i, right)));
    }
    pl_snapshot_close(snapshot);
    end(r);
}

/* ---- damage ---- */

/* Exchange a page of the file with `page`. False: the file is shorter. */
static bool swap_page(size_t number, char *page, size_t len)
{
    static char old[1 << 16];
    int fd = open(scratch_path(r->folder, "0.mdb"), O_RDWR);
    bool exists = pread(fd, old, len, (off_t)(number * len)) == (ssize_t)len;

    CHECK(!exists || pwrite(fd, page, len, (off_t)(number * len)) == (ssize_t)len);
    memcpy(page, old, len);
    close(fd);
    return exists;
}

/* Returns the number of lost records. */
static int salvage(void)
{
    struct pl_store_run_options options = { &r->fault.disk, pl_str("identity"), .may_be_compressed = true };
    struct pl_rescue rescue = { 0 };
    struct pl_snapshot *snapshot;
    struct pl_state *state;
    struct pl_store *copy;
    char key[TEXT_KEY_BYTES];
    struct pl_bytes value;
    int lost;

    unlink(scratch_path(r->folder, "copy"));
    CHECK(pl_store_open(scratch_path(r->folder, "copy"), &(struct pl_store_options){ .create = true }, &copy,
                        NULL) == 0);
    CHECK(pl_rescue_copy(&rescue, scratch_path(r->folder, "0.mdb"), NULL, &options, copy, &r->why) == 0);
    enable(copy, false);
    CHECK(pl_state_new(copy, 0, 0, &state) == 0);
    snapshot = take_snapshot(state);
    lost = count_failures(snapshot, &r->model, PL_ENOTFOUND);
    for (uint32_t n = 0; n < RECORDS && lost > 0; n++)
        CHECK(r->model.versions[n] == 0 || pl_rescue_may_lack(&rescue.sources->losses, text_key(n, key)) ||
              pl_snapshot_get(snapshot, text_key(n, key), &value) == 0);
    pl_snapshot_close(snapshot);
    pl_state_free(state);
    pl_store_close(copy);
    pl_rescue_deinit(&rescue);
    return lost;
}

static void no_single_destroyed_page_costs_the_table(void)
{
    static char page[1 << 16];
    size_t len;

    begin_with_items();
    len = pl_store_page_bytes(r->store);
    close_store(r);
    CHECK(each_file(unlink) == 1); /* the tree's copies must do */
    for (size_t number = 2; swap_page(number, page, len); number++) {
        CHECK_MSG(salvage() < (int)len / 40, "page %zu", number);
        CHECK(swap_page(number, page, len));
    }
    scratch_remove(r->folder);
}

/* A dictionary begins with zstd's magic number, and the first copy lies first in the file. */
static void spoil_next_copy(void)
{
    static char file[1 << 20];
    int fd = open(scratch_path(r->folder, "0.mdb"), O_RDWR);
    ssize_t len = read(fd, file, sizeof file);
    const char *found = memmem(file, len > 0 ? (size_t)len : 0, "\x37\xa4\x30\xec", 4);

    CHECK(found != NULL && pwrite(fd, "?", 1, found - file) == 1 && close(fd) == 0);
}

static int spoil_file(const char *path)
{
    return truncate(path, 1000);
}

/* Returns how many values can be neither read nor salvaged. */
static int count_losses(void)
{
    struct pl_snapshot *snapshot = take_snapshot(r->state);
    int lost = count_failures(snapshot, &r->model, PL_ECORRUPT);

    CHECK(pl_snapshot_verify_dictionaries(snapshot) == PL_ECORRUPT && pl_store_is_corrupt(r->store));
    pl_snapshot_close(snapshot);
    CHECK(salvage() == lost);
    return lost;
}

static void a_damaged_dictionary_is_reported_and_costs_values_only_with_both_other_copies(void)
{
    begin_with_items();
    spoil_next_copy();
    restart(true);
    CHECK(pl_store_is_corrupt(r->store) && each_file(spoil_file) == 1 && count_losses() == 0);
    restart(true); /* which writes the file again */
    spoil_next_copy();
    restart(true);
    write_range(0, 50, false);
    flush(r);
    CHECK(count_losses() == 0);
    each_file(spoil_file);
    restart(true);
    CHECK(count_losses() > SPAN_RECORDS);
    end(r);
}

static int copy_to_unknown_id(const char *path)
{
    return link(path, scratch_path(r->folder, "0.mdb-dictionary-100000000700000009"));
}

/* An older release leaves a store without files, or with those of dictionaries that it has deleted. */
static void files_that_are_missing_damaged_or_left_over_are_repaired(void)
{
    begin_with_items();
    CHECK(each_file(copy_to_unknown_id) == 1 && each_file(NULL) == 2);
    restart(false);
    CHECK(each_file(unlink) == 1);
    restart(false);
    CHECK(each_file(spoil_file) == 1);
    expect_model(); /* which notices it, as a scrub does */
    write_record(0, false);
    flush(r);
    CHECK(!pl_store_is_corrupt(r->store));
    spoil_next_copy();
    spoil_next_copy();
    restart(false);
    CHECK(count_losses() == 0);
    end(r);
}

static int refuse_open(void *state, const char *path, int flags, struct pl_file **file, struct pl_reason *why)
{
    (void)state, (void)path, (void)flags, (void)file;
    return pl_reason_set(why, PL_EIO, "refused");
}

static void a_dictionary_is_not_used_until_its_file_is_written(void)
{
    struct pl_disk disk;

    begin_empty(0);
    disk = r->fault.disk;
    r->fault.disk.open = refuse_open;
    write_items();
    flush(r);
    r->fault.disk = disk;
    CHECK(count_dictionaries() == 0);
    write_items();
    flush(r);
    CHECK(count_dictionaries() == 1 && each_file(NULL) == 1);
    expect_model();
    end(r);
}

static void a_cut_or_changed_frame_stays_within_its_buffers(void)
{
    struct pl_dictionary_cache cache;
    struct pl_decoder decoder = { .cache = &cache };
    struct pl_encoder encoder = { 0 };
    char key[TEXT_KEY_BYTES], plain[2000] = { 1 };

    pl_dictionary_cache_init(&cache);
    for (size_t len = 200; len <= sizeof plain; len *= 10) {
        struct pl_bytes stored = pl_encode(&encoder, NULL, text_key(0, key), pl_bytes(plain, len));

        CHECK(stored.len < len);
        for (size_t at = 1; at < stored.len; at++) {
            struct pl_bytes cut = pl_bytes(stored.data, at), changed = stored;

            CHECK(pl_decode(&decoder, NULL, text_key(0, key), &cut) == PL_ECORRUPT);
            encoder.out.data[at] ^= 0x55;
            CHECK(pl_decode(&decoder, NULL, text_key(0, key), &changed) == PL_ECORRUPT || changed.len == len);
            encoder.out.data[at] ^= 0x55;
        }
    }
    pl_encoder_deinit(&encoder);
    pl_decoder_deinit(&decoder);
    pl_dictionary_cache_deinit(&cache);
}

static void a_lack_of_memory_loses_nothing(void)
{
    bool has_failed = true;

    for (long n = 0; has_failed; n += test_count(9, 1)) {
        struct pl_snapshot *snapshot;
        int rc;

        begin_empty(0);
        write_items();
        CHECK(pl_state_freeze(r->state) == 0);
        (void)allocation_failing(0, false);
        allocations_left = n;
        rc = pl_state_flush(r->state);
        has_failed = allocation_failed();
        CHECK(rc == 0 || (rc == PL_ENOMEM && pl_state_flush(r->state) == 0));
        restart(true);
        snapshot = take_snapshot(r->state);
        allocations_left = n;
        CHECK(count_failures(snapshot, &r->model, PL_ENOMEM) <= 1 && !pl_store_is_corrupt(r->store));
        (void)allocation_failed();
        pl_snapshot_close(snapshot);
        end(r);
    }
}

int main(void)
{
    RUN(random_writes_restarts_and_merges_keep_every_value);
    RUN(a_table_that_grows_slowly_gets_a_dictionary_once_it_is_large);
    RUN(each_table_gets_its_dictionary_with_its_128th_kibibyte);
    RUN(a_dictionary_stays_until_its_last_record_and_reader_are_gone);
    RUN(more_tables_than_the_cache_holds_keep_their_values);
    RUN(no_single_destroyed_page_costs_the_table);
    RUN(a_damaged_dictionary_is_reported_and_costs_values_only_with_both_other_copies);
    RUN(files_that_are_missing_damaged_or_left_over_are_repaired);
    RUN(a_dictionary_is_not_used_until_its_file_is_written);
    RUN(a_cut_or_changed_frame_stays_within_its_buffers);
    RUN(a_lack_of_memory_loses_nothing);
    return test_summary();
}
