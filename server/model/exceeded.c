/* SPDX-License-Identifier: MIT */
#include "model/exceeded.h"

#include "model/expr/internal.h"
#include "model/item.h"

#define NOTE " (limit: "

static const struct {
    const char *words;
    int most;
    const char *unit;
} limits[] = {
    { PL_ITEM_SIZE_EXCEEDED, PL_ITEM_SIZE_MAX, " bytes" },
    { PL_UPDATED_SIZE_EXCEEDED, PL_ITEM_SIZE_MAX, " bytes" },
    { PL_NESTING_EXCEEDED, PL_NESTING_MAX, " levels" },
    { PL_EXPR_SIZE_EXCEEDED, PL_EXPR_TEXT_MAX, " bytes, or 1048576 with literals" },
    { PL_OPERATORS_EXCEEDED, PL_EXPR_OPERATORS_MAX, " operators" },
    { PL_OPERANDS_EXCEEDED, PL_EXPR_IN_MAX, " operands" },
    { PL_EXPR_DEPTH_EXCEEDED, PL_EXPR_DEPTH_MAX, " levels" },
    { PL_PATH_STEPS_EXCEEDED, PL_EXPR_PATH_MAX, " levels" },
    { PL_LIST_INDEX_EXCEEDED, PL_EXPR_INDEX_MAX, "" },
};
_Static_assert(PL_EXPR_LITERAL_TEXT_MAX == 1048576, "the table above names this number");

const char *pl_exceeded_name_limit(int rc, const char *message, struct pl_reason *room)
{
    /* A message that is passed on, for example by a cache, has its note already. */
    if (rc != PL_EINVALID || strstr(message, NOTE) != NULL)
        return message;
    for (size_t i = 0; i < sizeof limits / sizeof limits[0]; i++) {
        if (strstr(message, limits[i].words) != NULL) {
            pl_reason_set(room, rc, "%s" NOTE "%d%s)", message, limits[i].most, limits[i].unit);
            return room->text;
        }
    }
    return message;
}
