/* SPDX-License-Identifier: MIT */
#include "base/prometheus.h"

#include "test.h"

#include <math.h>

static void label_values_are_escaped_and_large_counts_are_exact(void)
{
    struct pl_buf labels = { 0 }, out = { 0 };

    pl_prometheus_write_sample(&out, "lease", &labels, INFINITY);
    pl_prometheus_add_label(&labels, "a", pl_str("\"\\\n"));
    pl_prometheus_add_label(&labels, "b", pl_str("ä"));
    pl_prometheus_write_sample(&out, "bytes", &labels, 999999999999999);
    CHECK(pl_bytes_equal(pl_buf_view(&out),
                         pl_str("lease +Inf\nbytes{a=\"\\\"\\\\\\n\",b=\"ä\"} 999999999999999\n")));
    pl_buf_deinit(&labels);
    pl_buf_deinit(&out);
}

static void labels_that_found_no_memory_fail_the_output(void)
{
    struct pl_buf labels = { .failed = true }, out = { 0 };

    pl_prometheus_write_sample(&out, "bytes", &labels, 1);
    CHECK(pl_buf_status(&out) != 0);
    pl_buf_deinit(&out);
}

int main(void)
{
    RUN(label_values_are_escaped_and_large_counts_are_exact);
    RUN(labels_that_found_no_memory_fail_the_output);
    return test_summary();
}
