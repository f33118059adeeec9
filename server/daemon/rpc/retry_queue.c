/* SPDX-License-Identifier: MIT */
#include "daemon/rpc/retry_queue.h"

#include "model/call_wait.h"
#include "model/live_read.h"
#include "model/token_home.h"

const struct pl_reason pl_forward_overtaken = {
    "the leader changed, and this request was not done. It was not repeated, because a later write of this "
    "connection may have been done"
};

enum pl_forward_kind pl_forward_kind_of(const struct pl_operation *op)
{
    if (pl_operation_kind(op->name) == PL_OPERATION_READ || op->name == PL_OP_LOCATE_TOKEN)
        return PL_FORWARD_READ;
    if (pl_call_wait_ms(op) > 0)
        return PL_FORWARD_WRITE; /* its sender repeats it, with the time that is left */
    if (pl_call_is_live(op))
        return PL_FORWARD_READ;
    return pl_operation_has_token(op) ? PL_FORWARD_IDEMPOTENT : PL_FORWARD_WRITE;
}

/* --- one request --- */

static bool may_have_written(const struct pl_forward *forward)
{
    return forward->outcome >= PL_OUTCOME_WRITTEN;
}

void pl_forward_fail(struct pl_forward *forward, int rc, const struct pl_reason *why)
{
    forward->state = PL_FORWARD_FAILED;
    forward->rc = may_have_written(forward) ? PL_EUNSURE : rc;
    forward->why = may_have_written(forward) ? NULL : why;
}

void pl_forward_sent(struct pl_forward *forward)
{
    forward->state = PL_FORWARD_SENT;
    forward->queue->open++;
}

/* Its time for finding a leader begins with the first refusal: it may have been open for long. */
void pl_forward_refused(struct pl_forward *forward, uint64_t now_ms)
{
    if (!forward->retried)
        forward->since_ms = now_ms;
    forward->retried = true;
    forward->state = PL_FORWARD_WAITING;
    forward->queue->open--;
    forward->queue->interrupted = true;
}

void pl_forward_lost(struct pl_forward *forward, uint64_t now_ms)
{
    pl_forward_refused(forward, now_ms);
    if (forward->kind != PL_FORWARD_READ)
        forward->outcome = PL_OUTCOME_WRITTEN;
    if (forward->kind == PL_FORWARD_WRITE)
        pl_forward_fail(forward, PL_EUNSURE, NULL);
}

/* When a lost transaction fails the second time, that may be before its token was looked at. */
void pl_forward_replied(struct pl_forward *forward, const struct pl_rpc_reply *reply, uint64_t now_ms)
{
    forward->queue->open--;
    if (may_have_written(forward) && reply->outcome == PL_OUTCOME_UNCHANGED) {
        pl_forward_fail(forward, PL_EUNSURE, NULL);
        return;
    }
    forward->state = PL_FORWARD_ANSWERED;
    forward->outcome = reply->outcome;
    forward->status = reply->status;
    forward->entry = may_have_written(forward) || forward->raises_watermark ? reply->entry : 0;
    forward->since_ms = now_ms;
    pl_buf_clear(forward->reply);
    pl_buf_append_bytes(forward->reply, reply->bytes);
    if (pl_buf_status(forward->reply) != 0)
        pl_forward_fail(forward, PL_ENOMEM, NULL);
}

/* --- a queue --- */

void pl_retry_queue_add(struct pl_retry_queue *queue, struct pl_forward *forward, uint64_t now_ms)
{
    forward->queue = queue;
    forward->since_ms = now_ms;
    if (queue->first == NULL)
        queue->first = forward;
    else
        queue->last->next = forward;
    queue->last = forward;
    if (queue->unsent == NULL)
        queue->unsent = forward;
}

struct pl_forward *pl_retry_queue_take_unsent(struct pl_retry_queue *queue)
{
    while (!queue->interrupted && queue->unsent != NULL) {
        struct pl_forward *forward = queue->unsent;

        queue->unsent = forward->next;
        if (forward->state == PL_FORWARD_WAITING)
            return forward;
    }
    return NULL;
}

/* The last write that has taken effect, or may have. NULL: there is none. */
static const struct pl_forward *last_written(const struct pl_retry_queue *queue)
{
    const struct pl_forward *last = NULL;

    for (const struct pl_forward *forward = queue->first; forward != NULL; forward = forward->next)
        if (may_have_written(forward))
            last = forward;
    return last;
}

/* A reply behind a request that is repeated tells of a state before it, so that one is asked again too. */
bool pl_retry_queue_resume(struct pl_retry_queue *queue)
{
    const struct pl_forward *written;
    struct pl_forward *forward = queue->first;

    if (!queue->interrupted || queue->open > 0)
        return false;
    for (written = last_written(queue); written != NULL && forward != written; forward = forward->next)
        if (forward->state == PL_FORWARD_WAITING)
            pl_forward_fail(forward, PL_ECLOSED, &pl_forward_overtaken);
    while (forward != NULL && forward->state != PL_FORWARD_WAITING)
        forward = forward->next;
    for (queue->unsent = forward; forward != NULL; forward = forward->next)
        if (forward->state == PL_FORWARD_ANSWERED)
            forward->state = PL_FORWARD_WAITING;
    queue->interrupted = false;
    return true;
}

struct pl_forward *pl_retry_queue_take(struct pl_retry_queue *queue)
{
    struct pl_forward *forward = queue->first;

    queue->first = forward->next;
    if (queue->unsent == forward)
        queue->unsent = forward->next;
    return forward;
}
