/* SPDX-License-Identifier: MIT */
#include "engine/records/left_out.h"

#include "failing_allocation.h"
#include "test.h"

struct seen {
    int count;
    char keys[64];
};

static void see(void *state, const char *key, const char *why)
{
    struct seen *seen = state;

    CHECK(strcmp(why, "no") == 0);
    seen->count++;
    strcat(seen->keys, key);
}

static uint64_t list(struct pl_left_out *left_out, uint32_t id, struct seen *seen)
{
    *seen = (struct seen){ 0 };
    return pl_left_out_list(left_out, id, see, seen);
}

static void an_index_counts_all_and_shows_the_first(void)
{
    struct pl_left_out *left_out;
    struct seen seen;
    char key[8];

    CHECK(pl_left_out_new(&left_out) == 0);
    for (int i = 0; i < 9; i++) {
        snprintf(key, sizeof key, "%d", i);
        CHECK(pl_left_out_add(left_out, 7, key, "no") == (i < PL_LEFT_OUT_SHOWN));
    }
    CHECK(pl_left_out_add(left_out, 8, "x", "no"));
    CHECK(list(left_out, 7, &seen) == 9 && strcmp(seen.keys, "01234") == 0);
    CHECK(list(left_out, 8, &seen) == 1 && strcmp(seen.keys, "x") == 0);
    CHECK(list(left_out, 9, &seen) == 0 && seen.count == 0);
    pl_left_out_free(left_out);
}

static void what_is_looked_at_again_is_counted_once(void)
{
    struct pl_left_out *left_out;
    struct seen seen;

    CHECK(pl_left_out_new(&left_out) == 0);
    pl_left_out_add(left_out, 7, "a", "no");
    pl_left_out_add(left_out, 7, "b", "no");
    pl_left_out_add(left_out, 7, "c", "no");
    pl_left_out_shorten(left_out, 7, 1);
    pl_left_out_shorten(left_out, 8, 0);
    pl_left_out_add(left_out, 7, "b", "no");
    CHECK(list(left_out, 7, &seen) == 2 && strcmp(seen.keys, "ab") == 0);
    pl_left_out_begin(left_out, 8);
    pl_left_out_begin(left_out, 7);
    CHECK(list(left_out, 7, &seen) == 0 && seen.count == 0);
    pl_left_out_free(left_out);
}

static void without_memory_an_item_is_not_shown(void)
{
    struct pl_left_out *left_out;
    struct seen seen;
    int failures = 0;

    for (long n = 0; allocation_failing(n, false); n++) {
        bool shown = false;

        if (pl_left_out_new(&left_out) == 0) {
            shown = pl_left_out_add(left_out, 7, "a", "no");
            if (!allocation_failed())
                CHECK(shown && list(left_out, 7, &seen) == 1);
            else
                CHECK(!shown && ++failures > 0);
            pl_left_out_free(left_out);
        }
    }
    CHECK(failures == 3);
}

int main(void)
{
    RUN(an_index_counts_all_and_shows_the_first);
    RUN(what_is_looked_at_again_is_counted_once);
    RUN(without_memory_an_item_is_not_shown);
    return test_summary();
}
