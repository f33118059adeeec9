/* SPDX-License-Identifier: MIT */
#include "engine/shard/ring/meter.h"

#include "base/timed_wait.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"

#include <stdlib.h>

static int add_size(void *state, const struct pl_count *count)
{
    struct pl_partition_usage *by_partition = state;

    if (count->partition < PL_RING_PARTITIONS_MAX && count->size_bytes > 0)
        by_partition[count->partition].of[PL_USAGE_KIB] += (uint32_t)(count->size_bytes / 1024);
    return 0;
}

static struct pl_usage measure(const struct pl_meter *meter, struct pl_shard *shard,
                               const struct pl_mover *mover, uint64_t elapsed_ms)
{
    struct pl_partition_usage *all = calloc(PL_RING_PARTITIONS_MAX, sizeof *all);
    struct pl_usage usage = { 0 };
    uint32_t owned = 0;

    if (all == NULL)
        return usage;
    pl_counters_each(shard->counters, add_size, all);
    for (uint32_t p = 0; p < shard->partition_count; p++) {
        uint32_t changes = (uint32_t)shard->heads[p].last - meter->first_change[p];

        all[p].partition = (uint16_t)p;
        all[p].of[PL_USAGE_WRITES] = (uint32_t)(changes * UINT64_C(1000) / elapsed_ms);
        if (mover->epochs[p] != 0)
            all[owned++] = all[p];
    }
    usage = pl_usage_sum_up(all, owned, meter->move_epoch);
    free(all);
    return usage;
}

void pl_meter_tick(struct pl_meter *meter, struct pl_shard *shard, const struct pl_mover *mover,
                   uint64_t window_ms)
{
    uint64_t term = pl_shard_lead_term(shard), now_ns = pl_shard_now_ns(shard);
    bool continues = meter->term == term && meter->move_epoch == mover->move.epoch &&
                     meter->move_state == mover->move.state;

    if (window_ms == 0 || (continues && !pl_timed_wait_passed(now_ns, meter->began_ns, window_ms)))
        return;
    meter->usage = continues ? measure(meter, shard, mover, (now_ns - meter->began_ns) / PL_MS_NS)
                             : (struct pl_usage){ 0 };
    meter->term = term;
    meter->began_ns = now_ns;
    meter->move_epoch = mover->move.epoch;
    meter->move_state = mover->move.state;
    for (uint32_t p = 0; p < shard->partition_count; p++)
        meter->first_change[p] = (uint32_t)shard->heads[p].last;
}
