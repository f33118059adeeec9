/* SPDX-License-Identifier: MIT */
#include "engine/shard/confirmation.h"

#include "base/timed_wait.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"
#include "engine/shard/pipeline.h"

/* A leader that no majority answers steps down sooner. This is for one whose messages wait behind a long one on a slow link. */
enum { WAIT_MS_MAX = 3000 };

enum { UNDECIDED = 1 };

bool pl_shard_is_confirmed(const struct pl_shard *shard, uint64_t ticket)
{
    return pl_shard_leads(shard) && pl_group_confirmed(shard->group) >= ticket;
}

/* A sole voter is its own majority, so even the tickets that it has not taken yet are confirmed. */
static bool leads_as_sole_voter(const struct pl_shard *shard)
{
    return pl_shard_is_confirmed(shard, UINT64_MAX);
}

bool pl_shard_needs_confirmation(const struct pl_shard *shard)
{
    return shard->member && !leads_as_sole_voter(shard);
}

bool pl_shard_is_confirming(const struct pl_shard *shard)
{
    const struct pl_confirmation_waiters *asked = &shard->confirmations.asked;

    return asked->operations.first != NULL || asked->others != NULL;
}

static void ask_for_next(struct pl_shard *shard)
{
    struct pl_confirmations *all = &shard->confirmations;

    all->asked = all->next;
    all->next = (struct pl_confirmation_waiters){ 0 };
    if (!pl_shard_is_confirming(shard))
        return;
    all->ticket = pl_group_take_ticket(shard->group);
    all->term = pl_shard_lead_term(shard);
    all->since_ns = pl_shard_now_ns(shard);
}

static int verdict_of(const struct pl_shard *shard)
{
    const struct pl_confirmations *all = &shard->confirmations;

    if (!pl_shard_leads(shard) || pl_shard_lead_term(shard) != all->term)
        return PL_ENOTLEADER;
    if (pl_shard_is_confirmed(shard, all->ticket))
        return 0;
    if (pl_shard_has_failed(shard) ||
        pl_timed_wait_passed(pl_shard_now_ns(shard), all->since_ns, WAIT_MS_MAX))
        return PL_ENOTLEADER;
    return UNDECIDED;
}

static void tell(struct pl_shard *shard, struct pl_confirmation_waiters waiters, int rc)
{
    for (struct pl_operation *op = waiters.operations.first; rc != 0 && op != NULL; op = op->next)
        op->reply.rc = rc;
    pl_shard_hand_back(shard, waiters.operations);
    for (struct pl_confirmation *other = waiters.others, *next; other != NULL; other = next) {
        next = other->next;
        other->done(shard, other, rc);
    }
}

void pl_shard_step_confirmations(struct pl_shard *shard)
{
    int rc;

    if (!pl_shard_is_confirming(shard))
        ask_for_next(shard);
    while (pl_shard_is_confirming(shard) && (rc = verdict_of(shard)) != UNDECIDED) {
        struct pl_confirmation_waiters decided = shard->confirmations.asked;

        ask_for_next(shard);
        tell(shard, decided, rc);
    }
}

void pl_shard_confirm(struct pl_shard *shard, struct pl_confirmation *confirmation)
{
    confirmation->next = shard->confirmations.next.others;
    shard->confirmations.next.others = confirmation;
    pl_shard_step_confirmations(shard);
}

void pl_shard_confirm_operations(struct pl_shard *shard, struct pl_operation_queue operations)
{
    if (operations.first == NULL)
        return;
    pl_operation_queue_append(&shard->confirmations.next.operations, operations.first, operations.last);
    pl_shard_step_confirmations(shard);
}
