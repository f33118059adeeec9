/* SPDX-License-Identifier: MIT */
#include "storage/ring/usage.h"

enum { WHOLE = 1000000 };

/* The larger of the partition's parts of the totals, in millionths. */
static uint64_t part_of(const struct pl_usage *usage, const struct pl_partition_usage *partition)
{
    uint64_t most = 0;

    for (int kind = 0; kind < PL_USAGE_KINDS; kind++) {
        uint64_t part =
            usage->total[kind] == 0 ? 0 : (uint64_t)partition->of[kind] * WHOLE / usage->total[kind];

        most = part > most ? part : most;
    }
    return most;
}

static void list_if_heavy(struct pl_usage *usage, const struct pl_partition_usage *partition)
{
    uint64_t part = part_of(usage, partition);
    uint32_t at = usage->heavy_count;

    if (part < WHOLE / PL_USAGE_GAIN)
        return;
    for (; at > 0 && part_of(usage, &usage->heavy[at - 1]) < part; at--)
        if (at < PL_USAGE_HEAVY_MAX)
            usage->heavy[at] = usage->heavy[at - 1];
    if (at < PL_USAGE_HEAVY_MAX)
        usage->heavy[at] = *partition;
    usage->heavy_count += usage->heavy_count < PL_USAGE_HEAVY_MAX;
}

struct pl_usage pl_usage_sum_up(const struct pl_partition_usage *all, uint32_t count, uint32_t move_epoch)
{
    struct pl_usage usage = { .is_measured = true, .move_epoch = move_epoch };

    for (int kind = 0; kind < PL_USAGE_KINDS; kind++) {
        uint64_t sum = 0;

        for (uint32_t i = 0; i < count; i++)
            sum += all[i].of[kind];
        usage.total[kind] = sum < UINT32_MAX ? (uint32_t)sum : UINT32_MAX;
    }
    for (uint32_t i = 0; i < count; i++)
        list_if_heavy(&usage, &all[i]);
    return usage;
}

uint32_t pl_usage_of(const struct pl_usage *usage, uint16_t partition, enum pl_usage_kind kind)
{
    for (uint32_t i = 0; i < usage->heavy_count; i++)
        if (usage->heavy[i].partition == partition)
            return usage->heavy[i].of[kind];
    return 0;
}

void pl_usage_encode(const struct pl_usage *usage, struct pl_buf *out)
{
    pl_fields_put(out, usage->is_measured, 1);
    pl_fields_put(out, usage->move_epoch, 4);
    for (int kind = 0; kind < PL_USAGE_KINDS; kind++)
        pl_fields_put(out, usage->total[kind], 4);
    pl_fields_put(out, usage->heavy_count, 1);
    for (uint32_t i = 0; i < usage->heavy_count; i++) {
        pl_fields_put(out, usage->heavy[i].partition, 2);
        for (int kind = 0; kind < PL_USAGE_KINDS; kind++)
            pl_fields_put(out, usage->heavy[i].of[kind], 4);
    }
}

void pl_usage_decode(struct pl_fields *in, struct pl_usage *out)
{
    *out = (struct pl_usage){ .is_measured = pl_fields_take_bool(in) };
    out->move_epoch = pl_fields_take_u32(in);
    for (int kind = 0; kind < PL_USAGE_KINDS; kind++)
        out->total[kind] = pl_fields_take_u32(in);
    out->heavy_count = (uint8_t)pl_fields_take(in, 1, PL_USAGE_HEAVY_MAX);
    for (uint32_t i = 0; i < out->heavy_count; i++) {
        out->heavy[i].partition = (uint16_t)pl_fields_take(in, 2, PL_RING_PARTITIONS_MAX - 1);
        for (int kind = 0; kind < PL_USAGE_KINDS; kind++)
            out->heavy[i].of[kind] = (uint32_t)pl_fields_take(in, 4, out->total[kind]);
    }
}
