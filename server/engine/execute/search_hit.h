/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_SEARCH_HIT_H
#define PL_ENGINE_EXECUTE_SEARCH_HIT_H

#include "model/vector/code.h"
#include "model/vector/hits.h"

/** Makes a hit of the prepared SEARCH `op` from a whole item. */

void pl_search_probe_init(const struct pl_operation *op, struct pl_probe *probe);

/** Set the score and the rank from `hit->item`. False: that item is not in the index, or does not meet the condition. */
bool pl_search_hit_score(const struct pl_operation *op, const struct pl_probe *probe, struct pl_hit *hit);

/** Replace `hit->item` by the attributes that the search returns. They are in `bytes`, which is cleared first. PL_ENOMEM. */
int pl_search_hit_project(const struct pl_operation *op, struct pl_hit *hit, struct pl_arena *scratch,
                          struct pl_buf *bytes);

#endif
