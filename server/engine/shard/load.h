/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_LOAD_H
#define PL_ENGINE_SHARD_LOAD_H

#include "model/operation.h"

/**
 * Joins the puts of an embedded load into one change, which saves each of them a journal record and a count.
 *
 * They are no transaction. Each is evaluated as if it were alone, on top of those before it, and gets its own reply.
 * If the change cannot be appended, they are all evaluated again in the usual way. Only for the shard's thread.
 */
struct pl_load;
struct pl_shard;

/** NULL: there is no memory. */
struct pl_load *pl_load_new(struct pl_shard *shard);
/** All puts must have been committed. */
void pl_load_free(struct pl_load *load);

/** Whether puts into the table can be joined. */
bool pl_load_supports(const struct pl_table *table);

/**
 * Evaluate an operation from the shard's queue, and keep it. False: it must go the usual way, and all earlier puts
 * are committed.
 */
bool pl_load_add(struct pl_load *load, struct pl_operation *op);

/** Append the change, and let the puts finish like other writes. Call this before the shard does anything else. */
void pl_load_commit(struct pl_load *load);

#endif
