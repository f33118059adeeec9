/* SPDX-License-Identifier: MIT */
#include "engine/verify/verify.h"

bool pl_verify_owns(const struct pl_verify *verify, uint32_t partition)
{
    return verify->ownership == NULL || pl_ownership_epoch(verify->ownership, partition) != 0;
}

static int copy_one(void *state, const struct pl_count *count)
{
    return pl_counters_add(state, count->partition, count->id, count->items, count->size_bytes);
}

int pl_counters_copy(struct pl_counters *counters, struct pl_counters **out)
{
    struct pl_counters *copy;
    int rc = pl_counters_new(&copy);

    if (rc != 0)
        return rc;
    rc = pl_counters_each(counters, copy_one, copy);
    if (rc != 0) {
        pl_counters_free(copy);
        return rc;
    }
    *out = copy;
    return 0;
}

static bool agrees(const struct pl_found_count *found, struct pl_count counted)
{
    switch (found->comparison) {
    case PL_COUNT_ITEMS_AND_BYTES:
        return counted.items == found->items && counted.size_bytes == found->size_bytes;
    case PL_COUNT_ITEMS:
        return counted.items == found->items;
    default:
        return (uint64_t)counted.items <= (uint64_t)found->items;
    }
}

bool pl_found_count_agrees(const struct pl_found_count *found, struct pl_counters *counters)
{
    return agrees(found, pl_counters_sum(counters, found->id, found->first, found->last));
}

static bool compare_or_defer(struct pl_verify *verify, const struct pl_found_count *found)
{
    if (verify->counters != NULL)
        return pl_found_count_agrees(found, verify->counters);
    pl_buf_append(verify->found_counts, found, sizeof *found);
    return true;
}

bool pl_verify_count(struct pl_verify *verify, uint32_t id, uint16_t partition,
                     enum pl_count_comparison comparison, int64_t items)
{
    return compare_or_defer(verify, &(struct pl_found_count){ id, partition, partition, comparison, items });
}

bool pl_verify_total(struct pl_verify *verify, uint32_t id, int64_t items, int64_t size_bytes,
                     struct pl_count *counted)
{
    struct pl_found_count found = {
        id, 0, (uint16_t)(verify->partition_count - 1), PL_COUNT_ITEMS_AND_BYTES, items, size_bytes
    };

    if (verify->counters != NULL) {
        *counted = verify->ownership == NULL ? pl_counters_total(verify->counters, id)
                                             : pl_ownership_count(verify->ownership, verify->counters, id);
        return agrees(&found, *counted);
    }
    while (!pl_verify_owns(verify, found.first))
        found.first++;
    while (!pl_verify_owns(verify, found.last))
        found.last--;
    return compare_or_defer(verify, &found);
}
