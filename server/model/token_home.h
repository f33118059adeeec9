/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_TOKEN_HOME_H
#define PL_MODEL_TOKEN_HOME_H

#include "model/operation.h"

/**
 * A token is stored at its *home*. That is the partition of its hash, unless this has a *pointer* to another one. A pointer
 * lets a request commit its token in the group of its items:
 *
 *     sender ─▸ LOCATE_TOKEN, with a proposal ─▸ the hash's partition stores a pointer, unless it has one or has the token
 *            ─▸ the request, with the answer  ─▸ the home checks and stores the token
 *
 * A pointer is never changed, so all requests with one token meet at one home. A request fails with PL_EMOVED and
 * `reply.token_home` if it meets a pointer without having asked for it, or if it has asked too long ago. Its sender then asks.
 */
struct pl_token_home {
    uint16_t partition;  /* in a LOCATE_TOKEN: the proposal */
    uint64_t stamp_ms;   /* of the pointer in the archive, which the commit must not precede; 0: none */
    uint64_t arrived_ns; /* when the request reached the home, by the boot clock there. It is not sent */
};

/** Each LOCATE_TOKEN renews the pointer. It outlives the token, because sender and home each bound the time until the commit. */
enum {
    PL_TOKEN_SEND_MS = 60 * 1000,       /* from the sending of LOCATE_TOKEN to that of the request */
    PL_TOKEN_COMMIT_MS = 2 * 60 * 1000, /* from the request's arrival to its commit */
};

static inline bool pl_operation_has_token(const struct pl_operation *op)
{
    return (op->name == PL_OP_TRANSACT_WRITE || op->name == PL_OP_CALL) && op->asked.token.data != NULL;
}

static inline uint16_t pl_token_hash_partition(struct pl_bytes token, uint32_t partition_count)
{
    return pl_key_partition(pl_key_hash(token), partition_count);
}

/** The partition that coordinates a request with a token. */
static inline uint16_t pl_token_partition(const struct pl_operation *op, uint32_t partition_count)
{
    return op->asked.token_home != NULL ? op->asked.token_home->partition
                                        : pl_token_hash_partition(op->asked.token, partition_count);
}

#endif
