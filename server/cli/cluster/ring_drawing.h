/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_CLUSTER_RING_DRAWING_H
#define PL_CLI_CLUSTER_RING_DRAWING_H

#include "base/error.h"

struct cJSON;

/* The replies to RING and RING WHERE, for people. */

/** Print the ring, with a row for each group. */
void pl_ring_draw(const struct cJSON *ring);

/** What a ring that is on does or waits for, or that it is balanced. */
void pl_ring_describe_step(const struct cJSON *ring, struct pl_reason *out);

/** Print "partition 23, group g4: n4 leads, n2 and n3 follow". */
void pl_ring_print_where(const struct cJSON *where);

#endif
