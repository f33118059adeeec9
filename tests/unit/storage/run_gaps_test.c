/* SPDX-License-Identifier: MIT */
#include "runs_rig.h"

#include "storage/store/run_cursor.h"

enum { PREFIX_BYTES = 20, LAST_ROW = 1000000 };

static struct rig rig, *const r = &rig;
static uint64_t step_count;

int __real_pl_run_cursor_step(struct pl_run_cursor *cursor, const struct pl_run_record **out);
int __wrap_pl_run_cursor_step(struct pl_run_cursor *cursor, const struct pl_run_record **out);
int __wrap_pl_run_cursor_step(struct pl_run_cursor *cursor, const struct pl_run_record **out)
{
    step_count++;
    return __real_pl_run_cursor_step(cursor, out);
}

/* Rows are numbered in the order in which a walk `by` 1 or -1 finds them. */
static struct pl_bytes row_key(uint32_t queue, uint32_t row, int by, char key[KEY_BYTES])
{
    key_of(0, key);
    key[14] = (char)queue;
    pl_put_be32(key + PREFIX_BYTES, by > 0 ? row : LAST_ROW - row);
    return pl_bytes(key, KEY_BYTES);
}

static void set_rows(uint32_t queue, uint32_t first, uint32_t end, int by, bool deletes)
{
    char key[KEY_BYTES];

    for (uint32_t row = first; row < end; row++)
        CHECK(pl_state_set(r->state, row_key(queue, row, by, key), pl_str(""), deletes) == 0);
}

/* A new reader passes `stuck_count` rows, and must then find `row`. */
static void take(uint32_t queue, uint32_t row, int by, uint32_t stuck_count)
{
    struct pl_snapshot *snapshot;
    struct pl_bytes key, value;
    char at[KEY_BYTES];

    CHECK(pl_snapshot_open(r->state, &snapshot) == 0 && pl_snapshot_renew(snapshot) == 0);
    CHECK((by > 0 ? pl_snapshot_seek_in : pl_snapshot_seek_before_in)(snapshot, row_key(queue, 0, by, at),
                                                                      PREFIX_BYTES, &key, &value) == 0);
    for (uint32_t i = 0; i < stuck_count; i++)
        CHECK((by > 0 ? pl_snapshot_next : pl_snapshot_prev)(snapshot, &key, &value) == 0);
    CHECK(pl_bytes_equal(key, row_key(queue, row, by, at)));
    pl_snapshot_close(snapshot);
    set_rows(queue, row, row + 1, by, true);
}

/* Of several queues in turn, with flushes but no merge. The first take of each has to find the gap, and is not counted. */
static uint64_t count_steps_per_take(uint32_t finished, int by, uint32_t stuck_count)
{
    enum { QUEUES = 6, TAKES = 60 };

    begin(r);
    begin_runs(r);
    compact_all(r, false);
    for (uint32_t q = 0; q < QUEUES; q++)
        set_rows(q, 1, 4 * finished, by, false);
    flush(r);
    for (uint32_t q = 0; q < QUEUES; q++)
        set_rows(q, 1 + stuck_count, finished, by, true);
    flush(r);
    for (uint32_t i = 0; i <= TAKES; i++) {
        if (i == 1)
            step_count = 0;
        if (i % 10 == 5)
            flush(r);
        for (uint32_t q = 0; q < QUEUES; q++)
            take(q, finished + i, by, stuck_count);
    }
    end(r);
    return step_count / QUEUES / TAKES;
}

static void a_take_costs_the_same_however_many_tombstones_the_runs_have(void)
{
    for (uint32_t round = 0; round < 4; round++) {
        int by = round % 2 == 0 ? 1 : -1;
        uint64_t few = count_steps_per_take(100, by, round / 2),
                 many = count_steps_per_take(1000, by, round / 2);

        CHECK_MSG(many < 2 * few && many < 40, "round %u: %llu and %llu steps", round,
                  (unsigned long long)few, (unsigned long long)many);
    }
}

static void compare_walks(const struct model *model, struct pl_txn *txn)
{
    enum { SPAN = ROWS * COLLECTIONS };
    struct pl_cursor *cursor;

    CHECK(pl_cursor_open(txn, &cursor) == 0);
    for (int i = 0; i < 12; i++) {
        int by = i % 2 == 0 ? 1 : -1;

        CHECK(compare_walk(model, cursor, draw(r, SPAN), SPAN, 7, by) == 0);
        CHECK(compare_walk(model, cursor, draw(r, SPAN), ROWS, PREFIX_BYTES, by) == 0);
    }
    pl_cursor_close(cursor);
}

/* The older reader must not use a gap that a later flush has made, nor add one that a later flush has filled. */
static void readers_of_every_age_miss_no_row(void)
{
    static struct model models[2];
    struct pl_reader *readers[2];
    struct pl_txn *txns[2] = { 0 };

    begin_with_runs(r, 0);
    CHECK(pl_reader_open(r->store, &readers[0]) == 0 && pl_reader_open(r->store, &readers[1]) == 0);
    for (int step = 0; step < test_count(40, 150); step++) {
        for (uint32_t n = draw(r, ROWS * COLLECTIONS), left = draw(r, 200); left > 0; left--)
            set(r, n++, true);
        for (uint32_t left = draw(r, 5); left > 0; left--)
            set(r, draw(r, ROWS * COLLECTIONS), false);
        flush(r);
        for (int i = 0; i < 2; i++) {
            if (step % (1 + 2 * i) == 0) {
                CHECK(pl_reader_renew(readers[i], &txns[i]) == 0);
                models[i] = r->model;
            }
            compare_walks(&models[i], txns[i]);
        }
        if (step % 20 == 19) {
            set_all(r, false);
            flush(r);
            compact_all(r, true);
        }
    }
    pl_reader_close(readers[0]);
    pl_reader_close(readers[1]);
    end(r);
}

int main(void)
{
    RUN(readers_of_every_age_miss_no_row);
    RUN(a_take_costs_the_same_however_many_tombstones_the_runs_have);
    return test_summary();
}
