/* SPDX-License-Identifier: MIT */
#include "runs_rig.h"

#include "failing_allocation.h"

static struct rig rig, *const r = &rig;

static int verify_pieces(void)
{
    struct pl_reader *reader;
    struct pl_txn *txn;
    int rc;

    CHECK(pl_reader_open(r->store, &reader) == 0 && pl_reader_renew(reader, &txn) == 0);
    rc = pl_txn_verify_pieces(txn, &r->why);
    pl_reader_close(reader);
    return rc;
}

static void overwrite(const char *path, const void *bytes, size_t len)
{
    int fd = open(path, O_WRONLY);

    CHECK(fd >= 0 && write(fd, bytes, len) == (ssize_t)len && close(fd) == 0);
}

/* ---- damage ---- */

/* Half of the damage is in the last tenth, which has the filter and the index. */
static void spoil(unsigned char *bytes, size_t len)
{
    size_t at = draw(r, 2) == 0 ? draw(r, (uint32_t)len) : len - 1 - draw(r, (uint32_t)len / 10);
    size_t count = draw(r, 600), from = draw(r, (uint32_t)len);

    count = count < len - at && count < len - from ? count : 1;
    if (draw(r, 3) == 0)
        bytes[at] ^= (unsigned char)(1 << draw(r, 8));
    else if (draw(r, 2) == 0)
        memset(bytes + at, 0, count);
    else
        memmove(bytes + at, bytes + from, count);
}

/* While the store is open, so what was verified once does not count. */
static void damage_reveals_no_older_value_and_is_found(void)
{
    int refusals = 0;
    glob_t found;

    begin_with_runs(r, 5);
    found = find_pieces(r);
    for (int round = 0; round < test_count(150, 2000); round++) {
        const char *path = found.gl_pathv[draw(r, (uint32_t)found.gl_pathc)];
        size_t len;
        unsigned char *intact = scratch_read(path, &len), *spoilt = scratch_read(path, &len);

        spoil(spoilt, len);
        overwrite(path, spoilt, len);
        refusals += compare_store(r, &r->model) > 0;
        CHECK((verify_pieces() == PL_ECORRUPT) == (memcmp(intact, spoilt, len) != 0));
        overwrite(path, intact, len);
        free(intact);
        free(spoilt);
    }
    globfree(&found);
    CHECK(refusals > 50 && pl_store_is_corrupt(r->store));
    end(r);
}

static void a_merge_copies_no_damage_and_newer_runs_stay_few(void)
{
    glob_t found;

    begin_with_runs(r, 0);
    found = find_pieces(r);
    overwrite(found.gl_pathv[found.gl_pathc / 2], "spoilt", 6);
    globfree(&found);
    for (int i = 0; i < 100; i++) {
        for (int k = 0; k < 100; k++)
            set(r, 2 * draw(r, KEYS / 2), false);
        flush(r);
        compact_all(r, false);
    }
    CHECK(pl_store_is_corrupt(r->store) && pl_store_runs(r->store).count <= 20);
    CHECK(compare_store(r, &r->model) > 0 && verify_pieces() == PL_ECORRUPT);
    end(r);
}

/* ---- the start ---- */

static void expect_refusal(const char *words)
{
    CHECK(try_open(r) == PL_ECORRUPT);
    CHECK_MSG(strstr(r->why.text, words) != NULL && strstr(r->why.text, "0.mdb-piece-") != NULL, "%s",
              r->why.text);
    close_store(r);
}

static void a_start_refuses_a_piece_that_is_missing_cut_or_foreign(void)
{
    char path[PATH_MAX];
    unsigned char *intact;
    glob_t found;
    size_t len;

    begin_with_runs(r, 2);
    close_store(r);
    found = find_pieces(r);
    snprintf(path, sizeof path, "%s", found.gl_pathv[1]);
    globfree(&found);
    intact = scratch_read(path, &len);
    scratch_write(scratch_path(r->folder, "0.mdb-piece-9999"), "", 0);
    CHECK(unlink(path) == 0);
    expect_refusal("is missing");
    scratch_write(path, intact, len - 1);
    expect_refusal("was cut");
    intact[len - 1] ^= 1;
    scratch_write(path, intact, len);
    expect_refusal("belongs to another store");
    CHECK(access(scratch_path(r->folder, "0.mdb-piece-9999"), F_OK) == 0); /* it may be the missing one */
    intact[len - 1] ^= 1;
    scratch_write(path, intact, len);
    free(intact);
    CHECK(try_open(r) == 0 && compare_store(r, &r->model) == 0);
    end(r);
}

static void a_start_deletes_only_its_own_unlisted_pieces(void)
{
    const char *const others[] = { "10.mdb-piece-9999", "0.mdb-piece-9999.copy", "0.mdb-piece-" };

    for (int has_runs = 0; has_runs < 2; has_runs++) {
        if (has_runs)
            begin_with_runs(r, 2);
        else
            begin(r);
        scratch_write(scratch_path(r->folder, "0.mdb-piece-9999"), "x", 1);
        for (size_t i = 0; i < 3; i++)
            scratch_write(scratch_path(r->folder, others[i]), "", 0);
        reopen(r);
        CHECK(piece_bytes_on_disk(r) == pl_store_runs(r->store).disk_bytes &&
              compare_store(r, &r->model) == 0);
        for (size_t i = 0; i < 3; i++)
            CHECK(access(scratch_path(r->folder, others[i]), F_OK) == 0);
        end(r);
    }
}

/* ---- failures ---- */

enum failure { OF_DISK, OF_MEMORY };

static void fail_at(enum failure failure, uint64_t n)
{
    if (failure == OF_DISK)
        fault_disk_fail(&r->fault, FAULT_OPEN | FAULT_WRITE | FAULT_SYNC, n, true, PL_EFULL);
    else
        (void)allocation_failing((long)n - 1, true);
}

static void expect_no_trace(enum failure failure, int rc)
{
    fault_disk_heal(&r->fault);
    (void)allocation_failed();
    CHECK_MSG(rc == 0 || rc == (failure == OF_DISK ? PL_EFULL : PL_ENOMEM), "%s", pl_error_name(rc));
    CHECK(piece_bytes_on_disk(r) == pl_store_runs(r->store).disk_bytes);
}

/* Each call of a flush, and of each step of the merge that takes the tree, fails in turn. */
static void work_that_fails_leaves_no_file_and_can_be_repeated(void)
{
    for (enum failure failure = OF_DISK; failure <= OF_MEMORY; failure++) {
        uint64_t failures = 0, n = 1;
        int rc;

        begin(r);
        set_some(r, 600);
        flush(r);
        begin_runs(r);
        set_some(r, 400);
        CHECK(pl_state_freeze(r->state) == 0);
        do {
            fail_at(failure, n++);
            rc = pl_state_flush(r->state);
            expect_no_trace(failure, rc);
        } while (rc != 0);
        CHECK(n > 5 && pl_state_flush(r->state) == 0 && pl_store_runs(r->store).count == 1);
        pl_state_drop_frozen(r->state);
        for (n = 1; pl_store_runs(r->store).unmerged_bytes > 0; n = rc == 0 ? 1 : n + 1) {
            pl_compaction_collect(r->store);
            fail_at(failure, n);
            rc = compact_once(r, false);
            expect_no_trace(failure, rc);
            failures += rc != 0;
            if (n % 8 == 1)
                CHECK(compare_store(r, &r->model) == 0);
        }
        CHECK_MSG(failures > 10, "%d: %llu", failure, (unsigned long long)failures);
        CHECK(compare_store(r, &r->model) == 0 && !pl_store_is_corrupt(r->store));
        end(r);
    }
}

static void a_merge_waits_for_space_and_begins_again_with_later_deletes(void)
{
    uint64_t bytes;

    begin_with_runs(r, 0);
    set_all(r, false);
    flush(r);
    CHECK(compact_once(r, false) == 0);
    r->fault.free_bytes = PIECE_BYTES;
    bytes = pl_store_runs(r->store).written_bytes;
    CHECK(compact_once(r, false) == PL_EFULL && pl_store_runs(r->store).written_bytes == bytes);
    set_all(r, true);
    flush(r);
    r->fault.free_bytes = 1; /* a step that only drops records needs none */
    bytes = pl_store_runs(r->store).written_bytes;
    compact_all(r, false);
    CHECK(piece_bytes_on_disk(r) == 0 && pl_store_runs(r->store).written_bytes == bytes);
    CHECK(compare_store(r, &r->model) == 0);
    end(r);
}

static void a_failed_sync_of_the_names_is_final_and_lists_nothing(void)
{
    begin_with_runs(r, 0);
    set(r, 0, false);
    fault_disk_fail(&r->fault, FAULT_SYNC_DIR, 1, false, PL_EFULL);
    CHECK(pl_state_freeze(r->state) == 0 && pl_state_flush(r->state) == PL_EIO);
    CHECK(pl_store_runs(r->store).count == 1 && piece_bytes_on_disk(r) == pl_store_runs(r->store).disk_bytes);
    end(r);
}

int main(void)
{
    RUN(damage_reveals_no_older_value_and_is_found);
    RUN(a_merge_copies_no_damage_and_newer_runs_stay_few);
    RUN(a_start_refuses_a_piece_that_is_missing_cut_or_foreign);
    RUN(a_start_deletes_only_its_own_unlisted_pieces);
    RUN(work_that_fails_leaves_no_file_and_can_be_repeated);
    RUN(a_merge_waits_for_space_and_begins_again_with_later_deletes);
    RUN(a_failed_sync_of_the_names_is_final_and_lists_nothing);
    return test_summary();
}
