/* SPDX-License-Identifier: MIT */
#include "engine/execute/commit.h"
#include "test.h"

enum { KEYS = 5000, KEY_BYTES = PL_KEY_PREFIX_BYTES + 4 };

/* All have the same partition key. */
static struct pl_bytes key_of(uint32_t i)
{
    static uint8_t keys[KEYS][KEY_BYTES];

    pl_put_be32(keys[i] + PL_KEY_PREFIX_BYTES, i);
    return pl_bytes(keys[i], KEY_BYTES);
}

static void read_all(struct pl_read_set *set, const struct pl_item *item)
{
    for (uint32_t i = 0; i < KEYS; i++)
        pl_read_set_add_item(set, &(struct pl_place){ .key = key_of(i) }, item);
}

static void an_item_counts_again_only_with_another_value(void)
{
    struct pl_read_set set = { .seed = 7 };

    read_all(&set, NULL);
    read_all(&set, NULL);
    CHECK(set.item_count == KEYS);
    read_all(&set, &(struct pl_item){ .bytes = pl_str("new") });
    CHECK(set.item_count == 2 * KEYS);
    pl_read_set_clear(&set);
    read_all(&set, NULL);
    CHECK(set.item_count == KEYS);
    pl_read_set_deinit(&set);
}

static void a_large_set_locks_its_whole_partition_key(void)
{
    struct pl_read_set set = { .seed = 7 };
    struct pl_commit commit = { 0 };
    struct pl_operation op = { .name = PL_OP_COMMIT, .plan.commit = &commit };
    struct pl_lock_key key = { 0 };
    struct pl_buf keys = { 0 };
    uint32_t count = 0;

    read_all(&set, NULL);
    commit.reads = pl_buf_view(&set.entries);
    pl_lock_keys_of(&op, PL_LOCK_READ, &keys);
    for (struct pl_fields in = { .rest = pl_buf_view(&keys) }; pl_lock_key_take(&in, &key);)
        count++;
    CHECK(count == 1001 && key.item_hash == 0 && key.mode == PL_LOCK_READ);
    pl_buf_deinit(&keys);
    pl_read_set_deinit(&set);
}

static void writes_in_flight_are_kept_while_their_table_shrinks(void)
{
    struct pl_inflight *inflight = NULL;
    struct pl_bytes value;

    CHECK(pl_inflight_new(7, &inflight) == 0);
    for (uint32_t i = 0; i < KEYS; i++)
        CHECK(pl_inflight_set(inflight, i + 1, key_of(i), key_of(i), false) == 0);
    for (uint32_t i = 0; i < KEYS; i++) {
        CHECK(pl_inflight_get(inflight, key_of(i), &value) == PL_INFLIGHT_VALUE);
        pl_inflight_forget(inflight, i + 1, key_of(i));
    }
    CHECK(pl_inflight_count(inflight) == 0);
    pl_inflight_free(inflight);
}

int main(void)
{
    RUN(an_item_counts_again_only_with_another_value);
    RUN(a_large_set_locks_its_whole_partition_key);
    RUN(writes_in_flight_are_kept_while_their_table_shrinks);
    return test_summary();
}
