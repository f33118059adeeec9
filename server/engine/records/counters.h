/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_COUNTERS_H
#define PL_ENGINE_RECORDS_COUNTERS_H

#include "base/bytes.h"
#include "base/error.h"

/**
 * How many items, and how many bytes of them, each partition holds of each table and index. The counters are
 * kept in memory and changed by COUNT effects as they are applied. Only a checkpoint writes them to the store
 * (kind HEAD); after it the journal has the changes. Any thread may read a total; only the shard's thread may
 * change one.
 */
struct pl_counters;

struct pl_count {
    uint16_t partition;
    uint32_t id;
    int64_t items;
    int64_t size_bytes;
};

int pl_counters_new(struct pl_counters **out);
void pl_counters_free(struct pl_counters *counters);

/** PL_ENOMEM leaves all as it was. */
int pl_counters_add(struct pl_counters *counters, uint16_t partition, uint32_t id, int64_t items,
                    int64_t size_bytes);

/** The sum over all partitions, and over those from `first` to `last`. Any thread. */
struct pl_count pl_counters_total(struct pl_counters *counters, uint32_t id);
struct pl_count pl_counters_sum(struct pl_counters *counters, uint32_t id, uint16_t first, uint16_t last);

/** Call `each` for every count that changed since pl_counters_mark_stored(). */
int pl_counters_each_changed(struct pl_counters *counters,
                             int (*each)(void *state, const struct pl_count *count), void *state);

/** Call `each` for every count. */
int pl_counters_each(struct pl_counters *counters, int (*each)(void *state, const struct pl_count *count),
                     void *state);

/** All changed counts are stored now. Entries that are 0, because their table or index was dropped, are removed. */
void pl_counters_mark_stored(struct pl_counters *counters);

#endif
