/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_LEFT_OUT_H
#define PL_ENGINE_RECORDS_LEFT_OUT_H

#include "base/error.h"

/**
 * The items that an index could not take when it was filled: how many there are, and the first few with the
 * reason. Kept in memory until the index is filled again. The shard writes, any thread reads.
 */
struct pl_left_out;

enum { PL_LEFT_OUT_SHOWN = 5 };

int pl_left_out_new(struct pl_left_out **out);
/** NULL is allowed. */
void pl_left_out_free(struct pl_left_out *left_out);

/** The index is filled from the beginning. */
void pl_left_out_begin(struct pl_left_out *left_out, uint32_t index_id);

/**
 * Count one more. `key` is JSON. False: it is only counted, not listed, because the list is full or there is
 * no memory.
 */
bool pl_left_out_add(struct pl_left_out *left_out, uint32_t index_id, const char *key, const char *why);

/** Keep only the first `count`: the filling will visit the others again. */
void pl_left_out_shorten(struct pl_left_out *left_out, uint32_t index_id, uint64_t count);

/** How many there are. `show` (may be NULL) is called for the first, and must not call back. */
uint64_t pl_left_out_list(struct pl_left_out *left_out, uint32_t index_id,
                          void (*show)(void *state, const char *key, const char *why), void *state);

#endif
