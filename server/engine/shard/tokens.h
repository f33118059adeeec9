/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_TOKENS_H
#define PL_ENGINE_SHARD_TOKENS_H

#include "engine/records/token.h"
#include "engine/shard/shard.h"

/** What a leader has found of a request's token (model/token_home.h). It is good until the next change. Zeroes: there is no token. */
struct pl_token_lookup {
    bool is_remembered; /* a request with this token has committed */
    uint16_t home;
    struct pl_token token;
    struct pl_token pointer; /* that this group has followed by itself, if `known` */
};

/** Evaluate a LOCATE_TOKEN. Fails as pl_token_find() and pl_shard_append(). */
int pl_shard_locate_token(struct pl_shard *shard, struct pl_operation *op);

/** `op` has a token. PL_EMOVED: its sender must ask for the home. PL_ECORRUPT, PL_EIO. */
int pl_shard_find_token(struct pl_shard *shard, struct pl_operation *op, struct pl_token_lookup *out);

/** True if `op` has a token that is remembered, or whose home is elsewhere. An error counts as true. The reply stays as it is. */
bool pl_shard_is_token_used(struct pl_shard *shard, struct pl_operation *op);

/** For a request whose token is not remembered. PL_EDEADLINE: it must not commit (model/attempt_deadline.h). */
int pl_shard_check_deadline(struct pl_shard *shard, struct pl_operation *op);

/** Add the token, with the operation's result, to the change that commits it. PL_EMOVED: as above, so do not append the change. */
int pl_shard_put_token(struct pl_shard *shard, struct pl_operation *op, struct pl_token_lookup *found,
                       struct pl_buf *change);

#endif
