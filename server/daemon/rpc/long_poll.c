/* SPDX-License-Identifier: MIT */
#include "daemon/rpc/long_poll.h"

#include "daemon/rpc/port.h"

enum { CHECK_MS = 100 };

static uint64_t lead_term_of(const struct pl_port *port)
{
    return port->role == NULL ? 1 : pl_role_lead_term(port->role);
}

static bool may_wait(const struct pl_long_poll *poll)
{
    const struct pl_port *port = poll->port;

    return !port->loop->stopping && uv_now(&port->loop->uv) < poll->deadline_ms && poll->lead_term != 0 &&
           poll->lead_term == lead_term_of(port) && pl_attachment_replica(port->attachment) != NULL;
}

static void check(struct pl_long_poll *poll)
{
    if (may_wait(poll) && !poll->has_news(poll, pl_attachment_replica(poll->port->attachment)))
        return;
    poll->port->loop->touched = true;
    pl_long_poll_cancel(poll);
    poll->ended(poll);
}

static void notified(struct pl_watch *watch)
{
    check(pl_container_of(watch, struct pl_long_poll, watch));
}

/* A poll that begins again goes to the front, which is behind this walk. */
void pl_long_polls_check(struct pl_loop *loop)
{
    for (struct pl_long_poll *poll = loop->polls, *next; poll != NULL; poll = next) {
        next = poll->next;
        check(poll);
    }
}

static void ticked(uv_timer_t *timer)
{
    struct pl_loop *loop = pl_container_of(timer, struct pl_loop, poll_timer);

    pl_long_polls_check(loop);
    if (loop->polls == NULL)
        uv_timer_stop(timer);
}

bool pl_long_poll_begin(struct pl_long_poll *poll)
{
    struct pl_loop *loop = poll->port->loop;

    poll->lead_term = lead_term_of(poll->port);
    if (!may_wait(poll))
        return false;
    poll->watch.notified = notified;
    pl_attachment_watch(poll->port->attachment, &poll->watch);
    poll->next = loop->polls;
    poll->at = &loop->polls;
    if (poll->next != NULL)
        poll->next->at = &poll->next;
    loop->polls = poll;
    /* A write may have come since the owner looked, and before the watch could be notified. */
    if (poll->has_news(poll, pl_attachment_replica(poll->port->attachment)))
        uv_timer_start(&loop->poll_timer, ticked, 0, CHECK_MS);
    else if (!uv_is_active((uv_handle_t *)&loop->poll_timer))
        uv_timer_start(&loop->poll_timer, ticked, CHECK_MS, CHECK_MS);
    return true;
}

void pl_long_poll_cancel(struct pl_long_poll *poll)
{
    pl_attachment_unwatch(poll->port->attachment, &poll->watch);
    *poll->at = poll->next;
    if (poll->next != NULL)
        poll->next->at = poll->at;
}
