/* SPDX-License-Identifier: MIT */
#include "runs_rig.h"

#include "storage/store/merge_plan.h"
#include "storage/store/runs.h"
#include "storage/store/store_internal.h"

#include <sys/mman.h>

static struct rig rig, *const r = &rig;

/* A stretch of deletes makes the long gaps that walks remember. */
static void change_at_random(void)
{
    uint32_t first = draw(r, KEYS), count = draw(r, 8) == 0 ? draw(r, KEYS - first) : 0;

    for (uint32_t n = first; n < first + count; n++)
        set(r, n, draw(r, 2) == 0 || count % 2 == 0);
    set_some(r, 1 + draw(r, draw(r, 4) == 0 ? 1000 : 50));
    flush(r);
}

static void flushes_merges_and_restarts_keep_every_value(void)
{
    for (int round = 0; round < test_count(3, 20); round++) {
        begin(r);
        for (int step = 0; step < 80; step++) {
            if (step == round % 3 * 5)
                begin_runs(r);
            change_at_random();
            for (uint32_t left = draw(r, 12); left > 0; left--)
                (void)compact_once(r, draw(r, 10) == 0);
            if (draw(r, 10) == 0)
                reopen(r);
            CHECK(compare_store(r, &r->model) == 0);
        }
        compact_all(r, true);
        CHECK(compare_store(r, &r->model) == 0 && !r->store->runs->current->tree_has_items);
        CHECK(piece_bytes_on_disk(r) == pl_store_runs(r->store).disk_bytes);
        end(r);
    }
}

static void the_tree_gives_up_its_items_and_keeps_the_rest(void)
{
    struct pl_txn *txn;
    struct pl_bytes value;
    char key[KEY_BYTES];

    begin(r);
    set_all(r, false);
    flush(r);
    begin_runs(r);
    while (compact_once(r, false) == 0)
        CHECK(compare_store(r, &r->model) == 0);
    CHECK(pl_store_runs(r->store).count == 1 && pl_store_runs(r->store).unmerged_bytes == 0);
    CHECK(pl_txn_begin(r->store, &txn) == 0); /* which sees only the tree */
    for (uint32_t n = 0; n < KEYS; n++)
        CHECK((pl_txn_get(txn, key_of(n, key), &value) == 0) == (key[2] == 17));
    pl_txn_abort(txn);
    end(r);
}

static void a_reader_keeps_its_values_and_their_pieces(void)
{
    static struct model before;
    struct pl_reader *reader;
    struct pl_txn *txn;
    uint64_t bytes;

    begin_with_runs(r, 3);
    before = r->model;
    bytes = piece_bytes_on_disk(r);
    CHECK(pl_reader_open(r->store, &reader) == 0 && pl_reader_renew(reader, &txn) == 0);
    set_all(r, true);
    flush(r);
    compact_all(r, false);
    CHECK(pl_store_runs(r->store).count == 0 && piece_bytes_on_disk(r) == bytes);
    CHECK(compare_txn(r, &before, txn) == 0 && compare_store(r, &r->model) == 0);
    pl_reader_close(reader);
    compact_all(r, false);
    CHECK(piece_bytes_on_disk(r) == 0 && pl_store_runs(r->store).disk_bytes == 0);
    end(r);
}

/* A crash leads back to the pinned commit, however many merges have followed it. */
static void a_pin_keeps_the_pieces_of_its_list(void)
{
    struct pl_reader *pin;
    uint64_t bytes, txn_id;

    begin_with_runs(r, 3);
    bytes = piece_bytes_on_disk(r);
    CHECK(pl_pin_open(r->store, &pin) == 0 && pl_pin_take(pin, &txn_id) == 0);
    set_all(r, true);
    flush(r);
    compact_all(r, false);
    CHECK(pl_store_runs(r->store).count == 0 && piece_bytes_on_disk(r) == bytes);
    pl_reader_close(pin);
    compact_all(r, false);
    CHECK(piece_bytes_on_disk(r) == 0);
    end(r);
}

/* A reader asks for its list just after it has begun its transaction. Commits may come in between. */
static void a_slow_reader_gets_the_list_of_its_own_commit_or_none(void)
{
    struct pl_run_list *own, *got;
    uint64_t txn_id;

    begin_with_runs(r, 1);
    own = r->store->runs->current;
    txn_id = own->txn_id;
    set(r, 0, false);
    flush(r);
    CHECK(pl_runs_hold(r->store->runs, txn_id, &got) && got == own);
    pl_runs_release(got);
    pl_compaction_collect(r->store);
    CHECK(!pl_runs_hold(r->store->runs, txn_id, &got));
    CHECK(pl_runs_hold(r->store->runs, 1, &got) && got == NULL);
    end(r);
}

static void a_walk_may_turn_round(void)
{
    struct pl_bytes key, value;
    struct pl_reader *reader;
    struct pl_cursor *cursor;
    struct pl_txn *txn;
    uint32_t n = KEYS / 3 - 10;
    char at[KEY_BYTES];

    begin_with_runs(r, 4);
    set(r, n, false);
    flush(r);
    CHECK(pl_reader_open(r->store, &reader) == 0 && pl_reader_renew(reader, &txn) == 0);
    CHECK(pl_cursor_open(txn, &cursor) == 0 && pl_cursor_seek(cursor, key_of(n, at), NULL, NULL) == 0);
    for (int i = 0; i < 500; i++) {
        int by = draw(r, 2) == 0 ? 1 : -1;

        do
            n += (uint32_t)by;
        while (r->model.versions[n] == 0);
        CHECK((by > 0 ? pl_cursor_next(cursor, &key, &value) : pl_cursor_prev(cursor, &key, &value)) == 0);
        expect_record(&r->model, n, key, value);
    }
    pl_cursor_close(cursor);
    pl_reader_close(reader);
    end(r);
}

static void a_long_gap_is_skipped_once_until_the_next_flush(void)
{
    enum { SPAN = ROWS * COLLECTIONS };
    struct pl_reader *reader;
    struct pl_cursor *cursor;
    struct pl_txn *txn;

    for (int by = -1; by <= 1; by += 2) {
        uint32_t start = by > 0 ? 0 : SPAN - 1;

        begin_with_runs(r, 0);
        for (uint32_t i = 0; i < 300; i++)
            set(r, start + i * (uint32_t)by, true);
        flush(r);
        CHECK(pl_reader_open(r->store, &reader) == 0 && pl_reader_renew(reader, &txn) == 0);
        CHECK(pl_cursor_open(txn, &cursor) == 0);
        for (int i = 0; i < 3; i++)
            CHECK(compare_walk(&r->model, cursor, start, SPAN, 7, by) == 0 &&
                  r->store->runs->skipped_keys == 300);
        set(r, SPAN / 2, false);
        flush(r);
        CHECK(pl_reader_renew(reader, &txn) == 0 && pl_cursor_renew(cursor, txn) == 0);
        CHECK(compare_walk(&r->model, cursor, start, SPAN, 7, by) == 0);
        pl_cursor_close(cursor);
        pl_reader_close(reader);
        end(r);
    }
}

static void a_tombstone_that_hides_nothing_is_not_written(void)
{
    begin(r);
    begin_runs(r);
    compact_all(r, false);
    set_all(r, true);
    flush(r);
    CHECK(pl_store_runs(r->store).count == 0 && piece_bytes_on_disk(r) == 0);
    end(r);
}

static void deleted_records_give_their_space_back_when_the_deleting_ends(void)
{
    uint64_t bytes;

    begin_with_runs(r, 0);
    bytes = piece_bytes_on_disk(r);
    for (uint32_t n = 0; n < 200; n++)
        set(r, n, true);
    flush(r);
    CHECK(compact_once(r, false) == 0);
    CHECK(compact_once(r, false) == PL_ENOTFOUND && piece_bytes_on_disk(r) > bytes);
    set(r, KEYS - 1, false);
    flush(r);
    compact_all(r, false);
    CHECK(pl_store_runs(r->store).count == 1 && piece_bytes_on_disk(r) < bytes / 10 * 9);
    CHECK(compare_store(r, &r->model) == 0);
    end(r);
}

static void flushes_merge_by_themselves_when_the_runs_become_too_many(void)
{
    begin_with_runs(r, 0);
    for (int i = 0; i < 150; i++) {
        set_some(r, 100);
        flush(r);
        CHECK(pl_store_runs(r->store).count <= PL_MERGE_RUNS_MAX + 8);
    }
    CHECK(pl_store_runs(r->store).forced_steps > 0 && compare_store(r, &r->model) == 0);
    end(r);
}

/* ---- the page cache ---- */

static void evict_pieces(void)
{
    const struct pl_run_list *list = r->store->runs->current;
    glob_t found = find_pieces(r);

    for (uint32_t i = 0; i < list->runs[0].piece_count; i++)
        madvise((void *)(uintptr_t)list->runs[0].pieces[i]->map, list->runs[0].pieces[i]->facts.file_bytes,
                MADV_DONTNEED);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        int fd = open(found.gl_pathv[i], O_RDONLY);

        posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
        close(fd);
    }
    globfree(&found);
}

/* A file system in memory evicts nothing, so there this shows only that any range can be asked for. */
static void what_was_loaded_is_not_cold(void)
{
    struct pl_reader *reader;
    struct pl_txn *txn;
    char key[KEY_BYTES];

    begin_with_runs(r, 3);
    CHECK(pl_reader_open(r->store, &reader) == 0 && pl_reader_renew(reader, &txn) == 0);
    for (uint32_t n = 0; n < KEYS; n += 13) {
        struct pl_store_range range = { key_of(n, key), (uint16_t)(n % 3 * 10), (uint16_t)(n % 7),
                                        n % 2 == 0 };

        evict_pieces();
        (void)pl_txn_load(txn, &range, 1);
        CHECK(!pl_txn_is_cold(txn, &range));
    }
    pl_reader_close(reader);
    end(r);
}

/* ---- holes ---- */

static void put_large_values(bool deletes)
{
    static char value[100 << 10];
    char key[KEY_BYTES];

    for (uint32_t n = 0; n < 300; n++) {
        key_of(n, key);
        key[2] = 30;
        CHECK(pl_state_set(r->state, pl_bytes(key, KEY_BYTES), pl_bytes(value, deletes ? 0 : sizeof value),
                           deletes) == 0);
    }
    flush(r);
}

static uint64_t disk_bytes(void)
{
    struct pl_store_room room;

    CHECK(pl_store_room(r->store, &room) == 0);
    return room.disk_bytes;
}

static void free_pages_become_holes_when_no_reader_sees_them(void)
{
    struct pl_reader *reader;
    struct pl_bytes value;
    struct pl_txn *txn;
    char key[KEY_BYTES];

    begin(r);
    put_large_values(false);
    CHECK(pl_reader_open(r->store, &reader) == 0 && pl_reader_renew(reader, &txn) == 0);
    put_large_values(true);
    compact_all(r, true);
    key_of(299, key);
    key[2] = 30;
    CHECK(disk_bytes() > 30000000 && pl_txn_get(txn, pl_bytes(key, KEY_BYTES), &value) == 0);
    pl_reader_close(reader);
    compact_all(r, true);
    CHECK_MSG(disk_bytes() < 1000000, "%llu", (unsigned long long)disk_bytes());
    set_all(r, false);
    put_large_values(false);
    reopen(r);
    put_large_values(true);
    CHECK(compare_store(r, &r->model) == 0);
    end(r);
}

int main(void)
{
    RUN(flushes_merges_and_restarts_keep_every_value);
    RUN(the_tree_gives_up_its_items_and_keeps_the_rest);
    RUN(a_reader_keeps_its_values_and_their_pieces);
    RUN(a_pin_keeps_the_pieces_of_its_list);
    RUN(a_slow_reader_gets_the_list_of_its_own_commit_or_none);
    RUN(a_walk_may_turn_round);
    RUN(a_long_gap_is_skipped_once_until_the_next_flush);
    RUN(a_tombstone_that_hides_nothing_is_not_written);
    RUN(deleted_records_give_their_space_back_when_the_deleting_ends);
    RUN(flushes_merge_by_themselves_when_the_runs_become_too_many);
    RUN(what_was_loaded_is_not_cold);
    RUN(free_pages_become_holes_when_no_reader_sees_them);
    return test_summary();
}
