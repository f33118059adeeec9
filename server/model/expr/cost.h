/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_EXPR_COST_H
#define PL_MODEL_EXPR_COST_H

#include "model/expr/expr.h"

/**
 * A page of a read has a limited size, but a filter can make each of its bytes expensive. So a page ends early when its filter
 * has both a high cost and has taken long. The cost keeps ordinary pages independent of the clock.
 */
enum {
    PL_FILTER_COST_MAX = 16 << 20, /* 16 operands on a full page */
    PL_FILTER_TIME_MS_MAX = 50,
};

/** An upper estimate of the work to test items of `item_bytes` in all: each operand may look at each byte. */
uint64_t pl_condition_cost(const struct pl_condition *condition, uint64_t item_bytes);

#endif
