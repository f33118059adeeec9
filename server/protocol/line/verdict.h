/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_LINE_VERDICT_H
#define PL_PROTOCOL_LINE_VERDICT_H

#include <stdbool.h>
#include <stddef.h>

struct cJSON;

/* What follows from `all`, the reply to NODES. `perilune node` and HEALTH share it, so that they agree. */

/** Sort the rows by the nodes' names. The sentences name nodes in the order of the rows. */
void pl_verdict_sort(struct cJSON *all);

/** What a write survives, as a sentence about the weakest group. True: any one node may fail. */
bool pl_verdict_judge(const struct cJSON *all, char *out, size_t size);

/** True if so many voters of a group are missing that it cannot write. */
bool pl_verdict_lacks_majority(const struct cJSON *all);

/** 0 unless every node that counts has a zone. */
int pl_verdict_count_zones(const struct cJSON *all);

/** True if data has spread, but not from this node, because every group needs a replica in its zone. */
bool pl_verdict_holds_all_alone(const struct cJSON *all, const struct cJSON *row);

#endif
