/* SPDX-License-Identifier: MIT */
#include "runs_rig.h"

#include "storage/store/runs.h"
#include "storage/store/store_internal.h"

#include <sys/mman.h>

static struct rig rig, *const r = &rig;

/* ---- discards ---- */

static void compare_snapshot(void)
{
    struct pl_snapshot *snapshot;
    struct pl_bytes key, value;
    char first[KEY_BYTES];
    int rc;

    CHECK(pl_snapshot_open(r->state, &snapshot) == 0 && pl_snapshot_renew(snapshot) == 0);
    rc = pl_snapshot_seek(snapshot, key_of(0, first), &key, &value);
    for (uint32_t n = 0; n < KEYS; n++) {
        if (r->model.versions[n] == 0)
            continue;
        CHECK(rc == 0);
        expect_record(&r->model, n, key, value);
        rc = pl_snapshot_next(snapshot, &key, &value);
    }
    CHECK(rc == PL_ENOTFOUND);
    pl_snapshot_close(snapshot);
}

static void a_discarded_keyspace_is_hidden_at_once_and_then_removed(void)
{
    enum { ONLY_TREE, MIGRATING, MERGED };

    for (int round = 0; round < 3 * KINDS; round++) {
        begin(r);
        set_all(r, false);
        flush(r);
        if (round / KINDS != ONLY_TREE)
            begin_runs(r);
        if (round / KINDS == MERGED)
            compact_all(r, false);
        set_some(r, 100);
        discard(r, (char)(16 + round % KINDS));
        compare_snapshot();
        flush(r);
        do {
            compare_snapshot();
            if (draw(r, 3) == 0)
                reopen(r);
        } while (compact_once(r, false) == 0);
        CHECK(compare_store(r, &r->model) == 0);
        end(r);
    }
}

static void a_flush_that_lacks_space_changes_nothing_and_lets_later_discards_make_room(void)
{
    uint64_t bytes;

    begin_with_runs(r, 0);
    bytes = piece_bytes_on_disk(r);
    set_all(r, false);
    CHECK(pl_state_freeze(r->state) == 0);
    discard(r, 16);
    fault_disk_fail(&r->fault, FAULT_WRITE, 20, true, PL_EFULL);
    CHECK(pl_state_flush(r->state) == PL_EFULL && !pl_state_has_begun_flush(r->state));
    fault_disk_heal(&r->fault);
    compact_all(r, false);
    CHECK(piece_bytes_on_disk(r) < bytes / 10 * 6);
    CHECK(pl_state_flush(r->state) == 0 && pl_state_has_begun_flush(r->state));
    compare_snapshot();
    end(r);
}

/* ---- dead bytes ---- */

enum { SPAN = ROWS * COLLECTIONS };

static void put_sized(uint32_t first, uint32_t count, size_t bytes)
{
    static char value[40000];
    char key[KEY_BYTES];

    for (uint32_t n = first; n < first + count; n++)
        CHECK(pl_state_set(r->state, key_of(n % SPAN, key), pl_bytes(value, bytes), false) == 0);
    flush(r);
}

static void begin_with_base(size_t value_bytes)
{
    begin(r);
    begin_runs(r);
    put_sized(0, SPAN, value_bytes);
    compact_all(r, false);
}

static void records_that_shrink_give_their_space_back(void)
{
    for (size_t bytes = 400; bytes <= 4000; bytes *= 10) {
        begin_with_base(bytes);
        put_sized(0, SPAN, 4);
        compact_all(r, false);
        CHECK(piece_bytes_on_disk(r) < SPAN * 50);
        end(r);
    }
}

static void flushes_alone_keep_overwritten_records_within_bounds(void)
{
    uint64_t bytes;

    begin_with_base(400);
    bytes = piece_bytes_on_disk(r);
    for (uint32_t i = 0; i < 40; i++) {
        put_sized(i * SPAN / 8, SPAN / 8, 400);
        pl_compaction_collect(r->store);
        CHECK_MSG(piece_bytes_on_disk(r) < bytes * 5 / 2, "after flush %u", i);
    }
    end(r);
}

/* ---- reading ahead ---- */

static struct pl_bytes advised[4096];
static size_t advised_count;

int __real_madvise(void *at, size_t len, int advice);
int __wrap_madvise(void *at, size_t len, int advice);
int __wrap_madvise(void *at, size_t len, int advice)
{
    if (advice == MADV_WILLNEED && advised_count < sizeof advised / sizeof advised[0])
        advised[advised_count++] = pl_bytes(at, len);
    return __real_madvise(at, len, advice);
}

static bool is_among_advised(const char *byte, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if ((uintptr_t)byte - (uintptr_t)advised[i].data < advised[i].len)
            return true;
    return false;
}

static void a_walk_asks_for_large_records_before_it_reaches_them(void)
{
    struct pl_bytes key, value;
    struct pl_reader *reader;
    struct pl_cursor *cursor;
    struct pl_txn *txn;

    begin(r);
    r->store->runs->piece_bytes_min = 32 << 20;
    begin_runs(r);
    put_sized(0, ROWS, 40000);
    CHECK(pl_reader_open(r->store, &reader) == 0 && pl_reader_renew(reader, &txn) == 0 &&
          pl_cursor_open(txn, &cursor) == 0);
    for (int by = -1; by <= 1; by += 2) {
        advised_count = 0;
        CHECK((by > 0 ? pl_cursor_seek(cursor, pl_str(""), &key, &value)
                      : pl_cursor_seek_before(cursor, pl_str("z"), &key, &value)) == 0);
        for (int i = 1; i < ROWS; i++) {
            size_t earlier_count = advised_count;

            CHECK((by > 0 ? pl_cursor_next : pl_cursor_prev)(cursor, &key, &value) == 0);
            CHECK_MSG(i == 1 || is_among_advised(value.data + value.len / 2, earlier_count), "step %d by %d",
                      i, by);
        }
    }
    pl_cursor_close(cursor);
    pl_reader_close(reader);
    end(r);
}

/* ---- another LMDB ---- */

static enum { KNOWN, OTHER_VERSION, OTHER_READER_LIST } library;

char *__real_mdb_version(int *major, int *minor, int *patch);
char *__wrap_mdb_version(int *major, int *minor, int *patch);
char *__wrap_mdb_version(int *major, int *minor, int *patch)
{
    char *text = __real_mdb_version(major, minor, patch);

    *major += library == OTHER_VERSION;
    return text;
}

int __real_mdb_reader_list(MDB_env *env, MDB_msg_func *take, void *arg);
int __wrap_mdb_reader_list(MDB_env *env, MDB_msg_func *take, void *arg);
int __wrap_mdb_reader_list(MDB_env *env, MDB_msg_func *take, void *arg)
{
    return library == OTHER_READER_LIST ? take("71 7f00 2 active\n", arg)
                                        : __real_mdb_reader_list(env, take, arg);
}

static void an_unknown_library_reads_correctly_and_gets_no_holes(void)
{
    struct pl_store_room room;

    for (library = KNOWN; library <= OTHER_READER_LIST; library++) {
        begin(r);
        put_sized(0, SPAN, 20000);
        set_all(r, false);
        discard(r, 16);
        flush(r);
        compact_all(r, true);
        CHECK(compare_store(r, &r->model) == 0 && pl_store_room(r->store, &room) == 0);
        CHECK((room.disk_bytes < room.file_bytes / 2) == (library == KNOWN));
        end(r);
    }
}

int main(void)
{
    RUN(a_discarded_keyspace_is_hidden_at_once_and_then_removed);
    RUN(a_flush_that_lacks_space_changes_nothing_and_lets_later_discards_make_room);
    RUN(records_that_shrink_give_their_space_back);
    RUN(flushes_alone_keep_overwritten_records_within_bounds);
    RUN(a_walk_asks_for_large_records_before_it_reaches_them);
    RUN(an_unknown_library_reads_correctly_and_gets_no_holes);
    return test_summary();
}
