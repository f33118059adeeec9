/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_HISTOGRAM_H
#define PL_BASE_HISTOGRAM_H

#include "base/bytes.h"

/** Durations, counted in buckets that end at 0.1 ms, 0.25 ms and so on up to 10 s. Zeroes are an empty one. */
enum { PL_HISTOGRAM_BUCKETS = 17 };

/** A bucket includes its end. The last one's is UINT64_MAX. */
extern const uint64_t pl_histogram_ends_ns[PL_HISTOGRAM_BUCKETS];

struct pl_histogram {
    uint64_t count, sum_ns;
    uint64_t buckets[PL_HISTOGRAM_BUCKETS];
};

void pl_histogram_add(struct pl_histogram *histogram, uint64_t ns);

/** Append the samples of the family `name` for Prometheus (prometheus.h). `labels` is the same afterwards. */
void pl_histogram_write(const struct pl_histogram *histogram, const char *name, struct pl_buf *labels,
                        struct pl_buf *out);

#endif
