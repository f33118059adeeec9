/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_FORWARD_CALL_KEY_H
#define PL_DAEMON_FORWARD_CALL_KEY_H

#include "daemon/rpc/retry_queue.h"

/**
 * A call's *key* is the partition key at whose group it runs best. It is the first one that the call has both read and written,
 * or else the first that it has read, or else the first that it has written. The sender of a call learns from it
 * (key_predictor.h).
 *
 * The sender asks for the key with this head of its RPC, which older releases ignore. A reply that has the key has the status
 * PL_RPC_DONE_WITH_KEY, and ends with the encoded key and its length as a u8.
 */
#define PL_CALL_KEY_REQUEST "KEY"

/** Append the key of a finished CALL to its reply. False: it has none, or one of more than PL_KEY_PLAIN_PK_MAX bytes. */
bool pl_call_key_write(const struct pl_operation *call, struct pl_buf *reply);

/**
 * Take the key off the reply of a forward that is answered, which then is an ordinary one. The result is a view into the
 * reply's memory. It is empty if there is no key.
 */
struct pl_bytes pl_call_key_take(struct pl_forward *forward);

#endif
