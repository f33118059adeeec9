/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_ROUTER_GATHER_H
#define PL_NODE_ROUTER_GATHER_H

#include "model/operation.h"

/**
 * Makes a batch's reply from those of its children, which have run on their own. A child that was throttled, or did not
 * reach its partition's leader, is left out as unprocessed: the client sends it again.
 */

/** A BATCH_GET reads no further child once it has so much. */
enum { PL_BATCH_GET_BYTES_MAX = 16 << 20 };

/**
 * Add the next child of a BATCH_GET, and give its item to the batch's `row`. `*size_bytes` begins as 0. Returns a failure that
 * ends the batch.
 */
int pl_gather_read(struct pl_operation *batch, struct pl_operation *child, uint64_t *size_bytes);

/** Add a child of a BATCH_WRITE, in any order. */
void pl_gather_write(struct pl_operation *batch, struct pl_operation *child);

/** Call this after the last child. */
void pl_gather_end(struct pl_operation *batch);

#endif
