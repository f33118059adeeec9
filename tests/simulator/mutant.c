/* SPDX-License-Identifier: MIT */
#include "engine/records/counters.h"
#include "engine/shard/shard.h"

#include <stdlib.h>

/* A planted fault of copies, in place of two calls: see tests/mutants.md and CMakeLists.txt here. */
#ifdef PL_MUTANT_LATE_COUNTS
int __real_pl_shard_complete_copy(struct pl_shard *shard, struct pl_buf *answer);
int __wrap_pl_shard_complete_copy(struct pl_shard *shard, struct pl_buf *answer);
int __real_pl_shard_take_copy(struct pl_shard *shard, uint16_t from, struct pl_bytes answer,
                              struct pl_reason *why);
int __wrap_pl_shard_take_copy(struct pl_shard *shard, uint16_t from, struct pl_bytes answer,
                              struct pl_reason *why);

static struct pl_counters *late;

static int add(void *to, const struct pl_count *count)
{
    return pl_counters_add(to, count->partition, count->id, count->items, count->size_bytes);
}

static int take_away(void *from, const struct pl_count *count)
{
    return pl_counters_add(from, count->partition, count->id, -count->items, -count->size_bytes);
}

static bool is_last_page(struct pl_bytes bytes)
{
    struct pl_state_transfer_answer answer;

    return pl_state_transfer_read_answer(bytes, &answer) && answer.kind == PL_STATE_TRANSFER_PAGE &&
           answer.last;
}

int __wrap_pl_shard_complete_copy(struct pl_shard *shard, struct pl_buf *answer)
{
    int rc = __real_pl_shard_complete_copy(shard, answer);

    if (rc != 0 || !is_last_page(pl_buf_view(answer)))
        return rc;
    pl_counters_free(late);
    if (pl_counters_new(&late) != 0 || pl_counters_each(pl_shard_counters(shard), add, late) != 0)
        abort();
    return 0;
}

int __wrap_pl_shard_take_copy(struct pl_shard *shard, uint16_t from, struct pl_bytes answer,
                              struct pl_reason *why)
{
    struct pl_counters *counters = pl_shard_counters(shard);
    bool taken = !pl_shard_stats(shard).whole && is_last_page(answer);
    int rc = __real_pl_shard_take_copy(shard, from, answer, why);

    if (taken && rc == 0 && late != NULL &&
        (pl_counters_each(counters, take_away, counters) != 0 || pl_counters_each(late, add, counters) != 0))
        abort();
    return rc;
}
#endif
