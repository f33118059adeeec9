/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_SMALL_ARENA_H
#define PL_BASE_SMALL_ARENA_H

#include "base/arena.h"

/** Empty the arena, and give it a first chunk of just this size. For requests of which thousands stay for long. Without memory it has no chunk. */
void pl_arena_begin_small(struct pl_arena *arena, size_t size_bytes);

#endif
