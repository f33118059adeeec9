/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_CALL_WAIT_H
#define PL_MODEL_CALL_WAIT_H

#include "model/matched_words.h"
#include "model/operation.h"

/**
 * A CALL whose procedure may use db:wait().
 *
 * A call that wants to wait, but cannot stay where it is, is *interrupted*: it fails with PL_EINPROGRESS and PL_WORDS_CALL_WAITS, and
 * has done nothing. The node that the client has asked then starts it again, so no client sees that error.
 */
enum { PL_WAIT_MS_MAX = 600 * 1000 };

/** True for the reply of an interrupted call. Its code alone could also mean that a token is in progress. */
static inline bool pl_call_is_interrupted(const struct pl_operation *call)
{
    return call->reply.rc == PL_EINPROGRESS &&
           pl_bytes_has_prefix(pl_str(pl_reply_sentence(&call->reply)), pl_str(PL_WORDS_CALL_WAITS));
}

/** Read a client's decimal number of units. PL_ESYNTAX: it is none. PL_EINVALID: it is too long a wait. */
static inline int pl_call_wait_parse(struct pl_bytes digits, uint32_t unit_ms, uint32_t *out_ms)
{
    uint32_t ms = 0;

    for (size_t i = 0; i < digits.len; i++) {
        if (digits.data[i] < '0' || digits.data[i] > '9')
            return PL_ESYNTAX;
        ms = 10 * ms + (uint32_t)(digits.data[i] - '0') * unit_ms;
        if (ms > PL_WAIT_MS_MAX)
            return PL_EINVALID;
    }
    *out_ms = ms;
    return digits.len > 0 ? 0 : PL_ESYNTAX;
}

/** For how long the operation may wait. 0 for all but such a call. */
static inline uint32_t pl_call_wait_ms(const struct pl_operation *op)
{
    return op->name == PL_OP_CALL ? op->asked.call.wait_ms : 0;
}

#endif
