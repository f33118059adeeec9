/* SPDX-License-Identifier: MIT */
#include "base/histogram.h"

#include "base/prometheus.h"

#include <stdio.h>

enum { US = 1000, MS = 1000 * US, NAME_BYTES_MAX = 96 };

const uint64_t pl_histogram_ends_ns[PL_HISTOGRAM_BUCKETS] = {
    100 * US, 250 * US, 500 * US, 1 * MS,    2500 * US,    5 * MS,       10 * MS,       25 * MS,    50 * MS,
    100 * MS, 250 * MS, 500 * MS, 1000 * MS, 2500ULL * MS, 5000ULL * MS, 10000ULL * MS, UINT64_MAX,
};

void pl_histogram_add(struct pl_histogram *histogram, uint64_t ns)
{
    int bucket = 0;

    while (ns > pl_histogram_ends_ns[bucket])
        bucket++;
    histogram->buckets[bucket]++;
    histogram->count++;
    histogram->sum_ns += ns;
}

static void write_sample(const char *family, const char *suffix, const struct pl_buf *labels, double value,
                         struct pl_buf *out)
{
    char name[NAME_BYTES_MAX];

    snprintf(name, sizeof name, "%s_%s", family, suffix);
    pl_prometheus_write_sample(out, name, labels, value);
}

void pl_histogram_write(const struct pl_histogram *histogram, const char *name, struct pl_buf *labels,
                        struct pl_buf *out)
{
    size_t before = labels->len;
    uint64_t so_far = 0;

    for (int i = 0; i < PL_HISTOGRAM_BUCKETS; i++, labels->len = before) {
        char end[16] = "+Inf";

        if (i < PL_HISTOGRAM_BUCKETS - 1)
            snprintf(end, sizeof end, "%g", (double)pl_histogram_ends_ns[i] / 1e9);
        so_far += histogram->buckets[i];
        pl_prometheus_add_label(labels, "le", pl_str(end));
        write_sample(name, "bucket", labels, (double)so_far, out);
    }
    write_sample(name, "sum", labels, (double)histogram->sum_ns / 1e9, out);
    write_sample(name, "count", labels, (double)so_far, out);
}
