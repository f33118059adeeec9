/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_EXCEEDED_H
#define PL_MODEL_EXCEEDED_H

#include "base/error.h"

/** DynamoDB's words for limits whose number they omit. PL_NESTING_EXCEEDED is in item.h. */
#define PL_ITEM_SIZE_EXCEEDED    "Item size has exceeded the maximum allowed size"
#define PL_UPDATED_SIZE_EXCEEDED "Item size to update has exceeded the maximum allowed size"
#define PL_EXPR_SIZE_EXCEEDED    "Expression size has exceeded the maximum allowed size"
#define PL_OPERATORS_EXCEEDED    "The expression contains too many operators"
#define PL_OPERANDS_EXCEEDED     "The IN operator is provided with too many operands"
#define PL_EXPR_DEPTH_EXCEEDED   "The expression has too many nesting levels"
#define PL_PATH_STEPS_EXCEEDED   "The document path has too many nesting levels"
#define PL_LIST_INDEX_EXCEEDED   "List index is not within the allowable range"

/** Part of the message of pl_json_skip() for text that is nested too deeply. */
#define PL_JSON_DEPTH_EXCEEDED "levels of nesting"

/**
 * The message of the failure `rc` for the line protocol and Lua, which add the limit to the words above:
 * "... (limit: 300 operators)". The result is `message` or lies in `room`.
 */
const char *pl_exceeded_name_limit(int rc, const char *message, struct pl_reason *room);

#endif
