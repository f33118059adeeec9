/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_PROMETHEUS_H
#define PL_BASE_PROMETHEUS_H

#include "base/bytes.h"

/**
 * The text format of Prometheus, version 0.0.4. All samples of a family must follow its head without others in between:
 *
 *     # HELP perilune_table_items Items in the table.
 *     # TYPE perilune_table_items gauge
 *     perilune_table_items{group="g0",table="Users"} 12
 *
 * Failures show in pl_buf_status().
 */

/** `type` is "counter", "gauge" or "histogram". `help` has no backslash or line break. */
void pl_prometheus_write_head(struct pl_buf *out, const char *name, const char *type, const char *help);

/** Append one more label to a list of them. The value is UTF-8, and is escaped here. */
void pl_prometheus_add_label(struct pl_buf *labels, const char *name, struct pl_bytes value);

/** `labels` may be NULL. Whole numbers are exact up to 10^15. */
void pl_prometheus_write_sample(struct pl_buf *out, const char *name, const struct pl_buf *labels,
                                double value);

#endif
