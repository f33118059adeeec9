/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_ROUTER_METRICS_SUM_H
#define PL_NODE_ROUTER_METRICS_SUM_H

#include "base/bytes.h"
#include "base/error.h"

/**
 * Adds up the reply to `STATS table` in a ring with several groups. Each run of adjacent partitions gives one part, which has
 * the form of a single server's reply. A metric describes the run, its group or its node, and each of those counts once.
 * metrics_sum.c has the table of these scopes.
 *
 * Numbers are summed, or the largest or smallest is kept. Entries of lists that describe the same key or error are merged.
 */
struct cJSON;

/** Zeroes are an empty sum. */
struct pl_metrics_sum {
    struct cJSON *json;
    struct pl_buf groups, nodes; /* that are counted: a u16 each */
};

void pl_metrics_sum_deinit(struct pl_metrics_sum *sum);

/** Append `json`, which `node` has made, as a part. It changes `json`. PL_ENOMEM. */
int pl_metrics_write_part(struct cJSON *json, uint16_t node, struct pl_buf *out);

/** Add a part that `group` has sent, or any other JSON object. PL_ENOMEM; PL_EIO if it is none. */
int pl_metrics_sum_add(struct pl_metrics_sum *sum, struct pl_bytes part, uint16_t group);

/** The same for an object that was made here. Takes `json`, also when it fails. PL_ENOMEM. */
int pl_metrics_sum_take(struct pl_metrics_sum *sum, struct cJSON *json, uint16_t group);

/** Append the sum as a JSON object, once. `is_incomplete` adds "counts_incomplete". PL_ENOMEM. */
int pl_metrics_sum_write(struct pl_metrics_sum *sum, bool is_incomplete, struct pl_buf *out);

#endif
