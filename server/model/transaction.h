/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_TRANSACTION_H
#define PL_MODEL_TRANSACTION_H

#include "model/operation.h"

/**
 * What all protocols share for TRANSACT_GET and TRANSACT_WRITE: the limits, and the reply to a cancelled
 * transaction. That is PL_ECANCELLED, and each child's reply says whether that child was a reason: 0, or why
 * the transaction was cancelled.
 */
enum {
    PL_TRANSACTION_CHILDREN_MAX = 100,
    PL_TRANSACTION_WRITES_MAX = 10000,  /* of a Lua function */
    PL_TRANSACTION_BYTES_MAX = 4 << 20, /* of the request; of a TRANSACT_GET's items */
    PL_TRANSACTION_TOKEN_MAX = 36,      /* characters */
    PL_TRANSACTION_TOKEN_BYTES_MAX = 4 * PL_TRANSACTION_TOKEN_MAX,
};

/** Check the number of children before memory for them is allocated. PL_EINVALID with DynamoDB's sentence. */
int pl_transaction_check_count(uint64_t count, struct pl_reason *why);

/** 1 to 36 characters of UTF-8. PL_EINVALID with DynamoDB's sentence. */
int pl_transaction_check_token(struct pl_bytes token, struct pl_reason *why);

/** The size of the request in `op`'s children: items, keys, expressions and the values of their placeholders. */
uint64_t pl_transaction_request_bytes(const struct pl_operation *op);

/** The token for the id that an SDK gives to all attempts of a CALL. It lives in `arena`, and has no data without memory. */
struct pl_bytes pl_transaction_implied_token(struct pl_bytes id, struct pl_arena *arena);

/** Does the commit of `op`, which has run, store a token? An implied one is stored only together with writes. */
bool pl_transaction_stores_token(const struct pl_operation *op);

/**
 * A digest by which a prepared TRANSACT_WRITE differs from another one under the same token. It does not depend on the order of
 * placeholders. A request of DynamoDB's API has an `answer_form`, which names the members that shape its answer. Then those count
 * too, and statements count by their meaning. Storing such a digest needs PL_FEATURE_RELEASE_8. PL_ENOMEM.
 */
int pl_transaction_digest(const struct pl_operation *op, struct pl_digest *out);

/** The digest that 0.7.0 stores, which ignores `answer_form`, and has the JSON text of statements. */
[[nodiscard]] int pl_transaction_digest_of_release_7(const struct pl_operation *op, struct pl_digest *out);

/** "None", "ConditionalCheckFailed", "ValidationError", ...: the code of a child's reply among the reasons. */
struct pl_bytes pl_transaction_reason_code(int rc);

/** `Transaction cancelled, ... [ConditionalCheckFailed, None]`, whole. A lack of memory shows in pl_buf_status(). */
void pl_transaction_write_sentence(struct pl_buf *out, const struct pl_operation *op);

/**
 * The capacity that the children used of one table together, in `out`, whose list of indexes lies in `indexes`.
 * Call it for each child in order. False for child `i` when an earlier child has the same table.
 */
bool pl_transaction_capacity(const struct pl_operation *op, uint32_t i,
                             struct pl_index_capacity indexes[PL_CAPACITY_INDEXES_MAX],
                             struct pl_capacity *out);

#endif
