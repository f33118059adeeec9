/* SPDX-License-Identifier: MIT */
#include "runs_rig.h"

enum { QUEUE_ROWS = 400, PREFIX_BYTES = 20 };

static struct rig rig, *const r = &rig;
static uint64_t read_count;

bool __real_pl_memtable_read_at(const struct pl_memtable_node *node, uint64_t version,
                                struct pl_memtable_entry *out);
bool __wrap_pl_memtable_read_at(const struct pl_memtable_node *node, uint64_t version,
                                struct pl_memtable_entry *out);
bool __wrap_pl_memtable_read_at(const struct pl_memtable_node *node, uint64_t version,
                                struct pl_memtable_entry *out)
{
    read_count++;
    return __real_pl_memtable_read_at(node, version, out);
}

static struct pl_bytes row_key(uint32_t row, char key[KEY_BYTES])
{
    key_of(0, key);
    pl_put_be32(key + PREFIX_BYTES, row);
    return pl_bytes(key, KEY_BYTES);
}

static void set_row(uint32_t row, bool deletes)
{
    char key[KEY_BYTES];

    CHECK(pl_state_set(r->state, row_key(row, key), pl_str(""), deletes) == 0);
}

/* The first one from `row` on in that direction; UINT32_MAX: there is none. */
static uint32_t find_row(struct pl_snapshot *snapshot, uint32_t row, int by)
{
    struct pl_bytes key, value;
    char at[KEY_BYTES];
    int rc = (by > 0 ? pl_snapshot_seek_in : pl_snapshot_seek_before_in)(
        snapshot, row_key(row + (by < 0), at), PREFIX_BYTES, &key, &value);

    CHECK(rc == 0 || rc == PL_ENOTFOUND);
    return rc == 0 ? pl_get_be32(key.data + PREFIX_BYTES) : UINT32_MAX;
}

/* Rows are added at either end, and looked for from either end. Halfway, the tombstones so far are frozen. */
static void a_take_costs_the_same_however_many_came_before(void)
{
    enum { TAKES = 3000, MIDDLE = 10000 };

    for (int round = 0; round < 4; round++) {
        int by = round % 2 == 0 ? 1 : -1, growth = round < 2 ? 1 : -1;
        uint32_t start = by > 0 ? 0 : 2 * MIDDLE;
        struct pl_snapshot *snapshot;

        begin(r);
        CHECK(pl_snapshot_open(r->state, &snapshot) == 0);
        read_count = 0;
        for (int i = 0; i < TAKES; i++) {
            uint32_t row = (uint32_t)(MIDDLE + growth * i);

            CHECK((i != TAKES / 2 || pl_state_freeze(r->state) == 0) && pl_snapshot_renew(snapshot) == 0);
            set_row(row, false);
            CHECK(find_row(snapshot, start, by) == row);
            set_row(row, true);
            CHECK(find_row(snapshot, start, by) == UINT32_MAX);
        }
        CHECK_MSG(read_count < TAKES * 200, "round %d: %llu", round, (unsigned long long)read_count);
        pl_snapshot_close(snapshot);
        end(r);
    }
}

struct view {
    struct pl_snapshot *snapshot;
    bool has_row[QUEUE_ROWS];
};

static void compare_view(const struct view *view)
{
    int by = draw(r, 2) == 0 ? 1 : -1;
    uint32_t start = draw(r, QUEUE_ROWS), row = start;

    while (row < QUEUE_ROWS && !view->has_row[row])
        row += (uint32_t)by;
    CHECK_MSG(find_row(view->snapshot, start, by) == (row < QUEUE_ROWS ? row : UINT32_MAX), "PL_SEED=%llu",
              (unsigned long long)test_seed());
}

static void change_rows(bool has_row[QUEUE_ROWS])
{
    bool deletes = draw(r, 2) == 0;

    for (uint32_t row = draw(r, QUEUE_ROWS), left = deletes ? draw(r, 150) : 1; row < QUEUE_ROWS && left > 0;
         row++, left--) {
        set_row(row, deletes);
        has_row[row] = !deletes;
    }
}

static void walks_of_every_version_miss_no_row(void)
{
    struct view views[3] = { 0 };
    bool has_row[QUEUE_ROWS] = { 0 };

    begin(r);
    for (int i = 0; i < 3; i++)
        CHECK(pl_snapshot_open(r->state, &views[i].snapshot) == 0);
    for (int step = 0; step < 4000; step++) {
        for (int i = 0; i < 3; i++)
            if (step % (1 + 4 * i) == 0) {
                CHECK(pl_snapshot_renew(views[i].snapshot) == 0);
                pl_snapshot_pin(views[i].snapshot);
                memcpy(views[i].has_row, has_row, sizeof has_row);
            }
        pl_state_hold(r->state);
        change_rows(has_row);
        for (int i = 0; i < 6; i++)
            compare_view(&views[i % 3]);
        pl_state_publish(r->state);
        if (step == 2000)
            begin_runs(r);
        if (draw(r, 40) == 0 && pl_state_freeze(r->state) != 0) {
            CHECK(pl_state_flush(r->state) == 0);
            pl_state_drop_frozen(r->state);
        }
    }
    for (int i = 0; i < 3; i++)
        pl_snapshot_close(views[i].snapshot);
    end(r);
}

int main(void)
{
    RUN(a_take_costs_the_same_however_many_came_before);
    RUN(walks_of_every_version_miss_no_row);
    return test_summary();
}
