/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_RING_USAGE_H
#define PL_STORAGE_RING_USAGE_H

#include "base/fields.h"
#include "storage/ring/metadata.h"

/** How large and how busy a group's partitions are. Its leader measures that, and the planner balances by it. */

enum pl_usage_kind {
    PL_USAGE_WRITES, /* changes in the log per second. Reads do not count: any thread of any replica serves them */
    PL_USAGE_KIB, /* of items and index entries */
    PL_USAGE_KINDS,
};

enum {
    PL_USAGE_GAIN =
        10, /* a move must lower its source by one part in so many, so no lighter partition is listed */
    PL_USAGE_HEAVY_MAX = 8,
};

/** The last full window. Zeroes: there has been none since the last election or move. */
struct pl_usage {
    bool is_measured;
    uint8_t heavy_count;
    uint32_t move_epoch; /* of the group's last move before the window */
    uint32_t total[PL_USAGE_KINDS];
    struct pl_partition_usage {
        uint16_t partition;
        uint32_t of[PL_USAGE_KINDS];
    } heavy[PL_USAGE_HEAVY_MAX]; /* those with the largest part of either total, in that order */
};

/** `all` has the partitions that the group owns. */
struct pl_usage pl_usage_sum_up(const struct pl_partition_usage *all, uint32_t count, uint32_t move_epoch);

/** 0 if the partition is not among the heavy ones. */
uint32_t pl_usage_of(const struct pl_usage *usage, uint16_t partition, enum pl_usage_kind kind);

/** Failures show in pl_buf_status(), and in `in`. */
void pl_usage_encode(const struct pl_usage *usage, struct pl_buf *out);
void pl_usage_decode(struct pl_fields *in, struct pl_usage *out);

#endif
