/* SPDX-License-Identifier: MIT */
#include "daemon/loop/budget.h"

enum { DEFAULT_BYTES_MIN = 32 << 20, DEFAULT_BYTES_MAX = 256 << 20 };

/* More than any one reply: a batch reads up to 16 MiB, and JSON can take six bytes for one. */
enum { LONE_BYTES_MAX = 128 << 20 };

size_t pl_budget_limit_bytes(uint64_t setting_bytes, uint64_t machine_bytes, uint32_t loop_count)
{
    uint64_t bytes = machine_bytes / 4 / loop_count;

    if (setting_bytes != 0)
        return setting_bytes / loop_count;
    return bytes < DEFAULT_BYTES_MIN   ? DEFAULT_BYTES_MIN
           : bytes > DEFAULT_BYTES_MAX ? DEFAULT_BYTES_MAX
                                       : bytes;
}

void pl_budget_count(struct pl_budget *budget, struct pl_budget_share *share,
                     const size_t bytes[PL_BUDGET_PART_TOTAL])
{
    struct pl_budget_share now = { .total_bytes = 0 };

    for (int part = 0; part < PL_BUDGET_PART_TOTAL; part++) {
        now.bytes[part] = bytes[part];
        now.total_bytes += bytes[part];
    }
    if (now.total_bytes < PL_BUDGET_COUNTED_BYTES_MIN)
        now = (struct pl_budget_share){ 0 };
    for (int part = 0; part < PL_BUDGET_PART_TOTAL; part++) {
        size_t others = atomic_load_explicit(&budget->bytes[part], memory_order_relaxed) - share->bytes[part];

        atomic_store_explicit(&budget->bytes[part], others + now.bytes[part], memory_order_relaxed);
    }
    budget->total_bytes = budget->total_bytes - share->total_bytes + now.total_bytes;
    *share = now;
}

void pl_budget_forget(struct pl_budget *budget, struct pl_budget_share *share)
{
    pl_budget_count(budget, share, (size_t[PL_BUDGET_PART_TOTAL]){ 0 });
}

bool pl_budget_must_wait(const struct pl_budget *budget, const struct pl_budget_share *share)
{
    return pl_budget_is_tight(budget) &&
           share->total_bytes - share->bytes[PL_BUDGET_UNFINISHED] > PL_BUDGET_SMALL_BYTES_MAX;
}

bool pl_budget_is_exceeded(const struct pl_budget *budget, const struct pl_budget_share *share,
                           size_t more_bytes)
{
    /* In a ring, a link may carry this client's own requests, so links are not among the other clients. */
    size_t others_bytes = budget->total_bytes - share->total_bytes -
                          atomic_load_explicit(&budget->bytes[PL_BUDGET_FORWARDED], memory_order_relaxed);
    size_t replies_bytes = share->bytes[PL_BUDGET_UNSENT] + share->bytes[PL_BUDGET_HELD];

    return budget->limit_bytes != 0 && budget->total_bytes + more_bytes > budget->limit_bytes &&
           pl_budget_closable_bytes(share) + more_bytes > PL_BUDGET_SMALL_BYTES_MAX &&
           (others_bytes > PL_BUDGET_SMALL_BYTES_MAX || replies_bytes > LONE_BYTES_MAX);
}
