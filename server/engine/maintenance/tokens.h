/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_MAINTENANCE_TOKENS_H
#define PL_ENGINE_MAINTENANCE_TOKENS_H

#include "engine/execute/writer.h"

/** Deletes the records of request tokens that have expired (engine/records/token.h). Starts as zeroes. */
struct pl_token_sweeper {
    uint16_t partition; /* the next one to visit */
    uint64_t oldest_ms; /* no token in the partitions visited in this round is older */
};

/** The view must be renewed. Returns 1 if tokens were deleted and more may be due, otherwise 0 or an error. */
int pl_token_sweeper_step(struct pl_token_sweeper *sweeper, struct pl_writer *writer);

/** Delete all tokens of the applied state at once, also those that have not expired. */
int pl_token_forget_all(struct pl_writer *writer);

#endif
