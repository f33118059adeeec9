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

static inline void pl_call_set_wait_ms(struct pl_operation *call, uint32_t wait_ms)
{
    call->asked.call.wait_ms = wait_ms;
}

/**
 * The *working time* of such a call that has its reply: its time at the node that has run it, without the time in which
 * it was parked. 0: it is not known.
 */
static inline uint64_t pl_call_working_ns(const struct pl_operation *call)
{
    return call->reply.call.working_ns;
}

static inline void pl_call_set_working_ns(struct pl_operation *call, uint64_t working_ns)
{
    call->reply.call.working_ns = working_ns;
}

/** Ask for an interruption if the call has reached a group that lacks its key, so that the sender can choose a better one. */
static inline void pl_call_allow_redirect(struct pl_operation *call)
{
    call->asked.call.allows_redirect = true;
}

static inline bool pl_call_allows_redirect(const struct pl_operation *call)
{
    return call->asked.call.allows_redirect;
}

#endif
