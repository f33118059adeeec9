/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_ITEM_MISTAKES_H
#define PL_ENGINE_EXECUTE_ITEM_MISTAKES_H

#include "base/clock.h"
#include "model/item.h"
#include "model/table.h"

/**
 * Finds items that were likely meant to expire or to be in an index, but are not. DynamoDB accepts them, so they only cause a warning.
 * Each function returns true if it has written the warning's text to `out`.
 */

/** The table must have a `ttl`. */
bool pl_item_mistake_in_ttl(const struct pl_table *table, struct pl_item item, const struct pl_clock *clock,
                            struct pl_reason *out);

bool pl_item_mistake_in_index(const struct pl_table *table, const struct pl_index *index, struct pl_item item,
                              struct pl_reason *out);

#endif
