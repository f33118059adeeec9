/* SPDX-License-Identifier: MIT */
#include "daemon/loop/budget.h"

enum { DEFAULT_BYTES_MIN = 32 << 20, DEFAULT_BYTES_MAX = 256 << 20 };

size_t pl_budget_limit_bytes(uint64_t setting_bytes, uint64_t machine_bytes, uint32_t loop_count)
{
    uint64_t bytes = machine_bytes / 4 / loop_count;

    if (setting_bytes != 0)
        return setting_bytes / loop_count;
    return bytes < DEFAULT_BYTES_MIN   ? DEFAULT_BYTES_MIN
           : bytes > DEFAULT_BYTES_MAX ? DEFAULT_BYTES_MAX
                                       : bytes;
}

void pl_budget_count(struct pl_budget *budget, struct pl_budget_share *share, size_t unfinished_bytes,
                     size_t running_bytes, size_t unsent_bytes)
{
    struct pl_budget_share now = { .bytes = { unfinished_bytes, running_bytes, unsent_bytes },
                                   .total_bytes = unfinished_bytes + running_bytes + unsent_bytes };

    if (now.total_bytes < PL_BUDGET_COUNTED_BYTES_MIN)
        now = (struct pl_budget_share){ 0 };
    for (int part = 0; part < PL_BUDGET_PART_TOTAL; part++) {
        size_t others = atomic_load_explicit(&budget->bytes[part], memory_order_relaxed) - share->bytes[part];

        atomic_store_explicit(&budget->bytes[part], others + now.bytes[part], memory_order_relaxed);
    }
    budget->total_bytes = budget->total_bytes - share->total_bytes + now.total_bytes;
    *share = now;
}

bool pl_budget_must_wait(const struct pl_budget *budget, const struct pl_budget_share *share)
{
    return budget->limit_bytes != 0 && budget->total_bytes > budget->limit_bytes / 2 &&
           share->bytes[PL_BUDGET_RUNNING] + share->bytes[PL_BUDGET_UNSENT] > PL_BUDGET_SMALL_BYTES_MAX;
}

bool pl_budget_is_exceeded(const struct pl_budget *budget, const struct pl_budget_share *share,
                           size_t more_bytes)
{
    return budget->limit_bytes != 0 && budget->total_bytes + more_bytes > budget->limit_bytes &&
           pl_budget_closable_bytes(share) + more_bytes > PL_BUDGET_SMALL_BYTES_MAX &&
           budget->total_bytes - share->total_bytes > PL_BUDGET_SMALL_BYTES_MAX;
}
