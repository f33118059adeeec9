/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_EMPTY_LISTS_H
#define PL_ENGINE_EXECUTE_EMPTY_LISTS_H

#include "model/declared_types.h"

/**
 * Lua's {} is a map, even where a list is declared. Replace `*item` by a copy in `arena` in which such attributes are lists.
 * False if it has none, or there is no memory: then it stays as it is.
 */
[[nodiscard]] bool pl_empty_lists_make(struct pl_declared_types types, struct pl_arena *arena,
                                       struct pl_item *item);

#endif
