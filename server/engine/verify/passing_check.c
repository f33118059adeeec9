/* SPDX-License-Identifier: MIT */
#include "engine/verify/passing_check.h"

#include "base/fields.h"
#include "engine/catalog/catalog.h"

#include <stdlib.h>

struct pl_passing_check {
    struct pl_store *store;
    uint32_t partition_count, checked_count;
    struct pl_catalog catalog;
    struct pl_buf found_counts, balances; /* see struct pl_verify */
    bool has_doubts;
};

struct pl_passing_check *pl_passing_check_new(struct pl_store *store, uint32_t partition_count)
{
    struct pl_passing_check *check = malloc(sizeof *check);

    if (check == NULL)
        return NULL;
    *check = (struct pl_passing_check){ .store = store, .partition_count = partition_count };
    if (pl_catalog_init(&check->catalog) == 0)
        return check;
    free(check);
    return NULL;
}

void pl_passing_check_free(struct pl_passing_check *check)
{
    if (check == NULL)
        return;
    pl_catalog_deinit(&check->catalog);
    pl_buf_deinit(&check->found_counts);
    pl_buf_deinit(&check->balances);
    free(check);
}

/* They are checked as the partitions of a ring's group would be. */
static bool are_sound(struct pl_passing_check *check, struct pl_snapshot *snapshot, uint32_t end)
{
    struct pl_buf epochs = { 0 }, sentences = { 0 };
    struct pl_ownership ownership;
    struct pl_verify verify = { .snapshot = snapshot,
                                .tables = check->catalog.tables,
                                .partition_count = check->partition_count,
                                .ownership = &ownership,
                                .found_counts = &check->found_counts,
                                .balances = &check->balances,
                                .sentences = &sentences };
    bool is_sound;

    for (uint32_t p = 0; p < check->partition_count; p++)
        pl_fields_put(&epochs, p >= check->checked_count && p < end, sizeof(uint32_t));
    ownership = (struct pl_ownership){ .epochs = pl_buf_view(&epochs) };
    is_sound = pl_buf_status(&epochs) == 0 && pl_verify(&verify) == 0 && verify.faults == 0 &&
               !verify.skips_indexes && !pl_transit_is_unsettled(verify.transit) &&
               pl_buf_status(&check->found_counts) == 0;
    pl_buf_deinit(&epochs);
    pl_buf_deinit(&sentences);
    return is_sound;
}

void pl_passing_check_run(struct pl_passing_check *check, uint32_t end)
{
    struct pl_snapshot *snapshot = NULL;
    struct pl_state *state = NULL;

    if (check->has_doubts || end <= check->checked_count)
        return;
    check->has_doubts =
        pl_state_new(check->store, 0, 0, &state) != 0 || pl_snapshot_open(state, &snapshot) != 0 ||
        pl_snapshot_renew(snapshot) != 0 ||
        (check->checked_count == 0 && pl_catalog_load(&check->catalog, snapshot, NULL) != 0) ||
        !are_sound(check, snapshot, end);
    check->checked_count = end;
    pl_snapshot_close(snapshot);
    pl_state_free(state);
}

bool pl_passing_check_is_sound(const struct pl_passing_check *check, struct pl_counters *counters)
{
    const struct pl_found_count *found = (const struct pl_found_count *)check->found_counts.data;
    const struct pl_index_balance *balances = (const struct pl_index_balance *)check->balances.data;
    bool is_sound = !check->has_doubts && check->checked_count == check->partition_count;

    for (size_t i = 0; is_sound && i < check->found_counts.len / sizeof *found; i++)
        is_sound = pl_found_count_agrees(&found[i], counters);
    for (size_t i = 0; is_sound && i < check->balances.len / sizeof *balances; i++)
        is_sound = pl_index_balance_is_even(&balances[i]);
    return is_sound;
}
