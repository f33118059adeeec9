/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_FORWARD_KEY_PREDICTOR_H
#define PL_DAEMON_FORWARD_KEY_PREDICTOR_H

#include "model/operation.h"

/**
 * Learns how each procedure makes its partition key from its arguments, so that a call can be sent to its data.
 *
 * The reply to a call names the key that it has used (call_key.h). The predictor looks for the arguments in that key, and keeps
 * the rest as constant text. The result is a *pattern*:
 *
 *     {"user":"ann","cents":5}    "cart#ann"    ─▸    "cart#" ▸ user
 *
 * A pattern is used once a second call has confirmed it, and is replaced after a few calls that contradict it. A wrong
 * prediction only costs time, because any group can run any call. The memory is fixed: a new procedure replaces one that was
 * not called for long. A predictor belongs to one thread.
 */
struct pl_key_predictor;

/** NULL: no memory. Free it with free(). */
struct pl_key_predictor *pl_key_predictor_new(void);

/** The hash of the partition key that this CALL will probably use. False: there is no reliable pattern. */
bool pl_key_predictor_predict(struct pl_key_predictor *predictor, const struct pl_operation *call,
                              uint64_t *out);

/** The CALL has used this encoded partition key. One of more than PL_KEY_PLAIN_PK_MAX bytes is ignored. */
void pl_key_predictor_learn(struct pl_key_predictor *predictor, const struct pl_operation *call,
                            struct pl_bytes key);

#endif
