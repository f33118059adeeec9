/* SPDX-License-Identifier: MIT */
#include "daemon/line/watch.h"

#include "daemon/line/connection.h"
#include "daemon/line/watch_reply.h"
#include "daemon/loop/audit.h"
#include "protocol/access/permission.h"

#include <stdlib.h>

enum { GATHER_MS = 1, WAIT_MS = 100 };

/* It looks at the replica when the timer fires, and after a notification unless it is gathering. */
struct poll {
    struct pl_request *request;
    struct pl_watch_question question;
    struct pl_port *port;
    uint64_t deadline_ms;
    uv_timer_t timer;
    struct pl_watch watch;
    bool is_gathering;
};

static struct pl_tables *newest_tables(void *state)
{
    return pl_replica_tables(pl_attachment_replica(((struct pl_port *)state)->attachment));
}

static int newest_ownership(void *state, struct pl_ownership *out)
{
    return pl_router_ownership(((struct pl_port *)state)->router, out);
}

static int look(struct pl_request *request, struct pl_port *port, struct pl_watch_question *question)
{
    const struct pl_replica *replica = pl_attachment_replica(port->attachment);
    const struct pl_node *node = port->loop->options.node;
    struct pl_watch_source source;

    if (replica == NULL)
        return PL_ENOTLEADER;
    source = (struct pl_watch_source){ .invalidations = replica->invalidations,
                                       .lead = replica->lead,
                                       .clock = replica->clock,
                                       .random = pl_random_system(),
                                       .partition_count = pl_node_partition_count(node),
                                       .tables = newest_tables,
                                       .ownership = newest_ownership,
                                       .state = port };
    pl_node_database_id(node, source.database);
    return pl_watch_reply(&source, question, &request->answer);
}

static void set_result(struct pl_request *request, uint16_t group, int rc)
{
    request->op.reply.rc = rc != PL_ENOTLEADER
                               ? rc
                               : pl_operation_refuse(&request->op, PL_ECLOSED,
                                                     "this node does not lead g%u: ask its leader", group);
}

/* ---- waiting ---- */

static void closed(uv_handle_t *timer)
{
    free(pl_container_of(timer, struct poll, timer));
}

static void finish(struct poll *poll, int rc)
{
    pl_attachment_unwatch(poll->port->attachment, &poll->watch);
    poll->port->users--;
    uv_close((uv_handle_t *)&poll->timer, closed);
    set_result(poll->request, poll->question.group, rc);
    poll->request->done(poll->request);
}

static void look_again(uv_timer_t *timer)
{
    struct poll *poll = pl_container_of(timer, struct poll, timer);
    uint64_t now_ms = uv_now(timer->loop);
    int rc;

    poll->port->loop->touched = true;
    poll->question.waits = now_ms < poll->deadline_ms;
    rc = look(poll->request, poll->port, &poll->question);
    poll->is_gathering = rc == PL_WATCH_SKIPPED;
    if (rc == PL_WATCH_IDLE || rc == PL_WATCH_SKIPPED)
        uv_timer_start(timer, look_again, poll->is_gathering ? GATHER_MS : poll->deadline_ms - now_ms, 0);
    else
        finish(poll, rc);
}

static void notified(struct pl_watch *watch)
{
    struct poll *poll = pl_container_of(watch, struct poll, watch);

    if (!poll->is_gathering)
        look_again(&poll->timer);
}

static int begin_to_wait(struct pl_request *request, struct pl_port *port,
                         const struct pl_watch_question *question)
{
    struct poll *poll = malloc(sizeof *poll);

    if (poll == NULL)
        return PL_ENOMEM;
    *poll = (struct poll){ .request = request,
                           .question = *question,
                           .port = port,
                           .deadline_ms = uv_now(&port->loop->uv) + WAIT_MS,
                           .watch = { .notified = notified },
                           .is_gathering = true };
    port->users++;
    pl_attachment_watch(port->attachment, &poll->watch);
    uv_timer_init(&port->loop->uv, &poll->timer);
    uv_timer_start(&poll->timer, look_again, GATHER_MS, 0);
    return 0;
}

/* ---- the request ---- */

static int keep_readable(struct pl_request *request, struct pl_watch_question *question,
                         struct pl_reason *why)
{
    struct pl_access access = { .key = request->authenticated->key };
    uint32_t count = 0;

    for (uint32_t i = 0; i < question->name_count; i++)
        if (pl_access_require(&access, PL_PERMISSION_READ, question->names[i]) == 0)
            question->names[count++] = question->names[i];
    if (count == 0 && question->name_count > 0) {
        pl_audit_refusal(request->loop, request->link, &access, "WATCH");
        return pl_access_explain(&access, "WATCH", why);
    }
    question->name_count = count;
    return 0;
}

/* A port stays open, so there must be none for a group that a client has made up. */
static bool is_known_group(const struct pl_loop *loop, uint16_t group)
{
    if (group == 0)
        return true;
    for (const struct pl_port *port = loop->meta->next; port != NULL; port = port->next)
        if (port->group == group)
            return true;
    for (uint32_t p = 0; pl_role_is_ring(loop->role) && p < pl_node_partition_count(loop->options.node); p++)
        if (pl_routing_table_route(loop->routing, (uint16_t)p, 0).group == group)
            return true;
    return false;
}

static int find_port(struct pl_loop *loop, uint16_t group, struct pl_port **out)
{
    if (!is_known_group(loop, group))
        return PL_ENOTLEADER;
    *out = group == 0 ? loop->meta : pl_port_of(loop, group);
    return *out == NULL ? PL_ENOMEM : pl_port_attach(*out);
}

/* In the arena of the request's operation, which waits for the confirmation. */
struct arrival {
    struct pl_watch_question question;
    struct pl_port *port;
};

/* True: the request has its reply. */
static bool answer_or_wait(struct pl_request *request, struct arrival *arrival, int rc)
{
    struct pl_watch_question *question = &arrival->question;

    if (rc == 0)
        rc = question->waits ? begin_to_wait(request, arrival->port, question)
                             : look(request, arrival->port, question);
    set_result(request, question->group, rc);
    return rc != 0 || !question->waits;
}

static void confirmed(struct pl_operation *op)
{
    struct pl_request *request = pl_container_of(op, struct pl_request, op);
    struct arrival *arrival = op->owner;

    arrival->port->users--;
    request->loop->touched = true;
    if (answer_or_wait(request, arrival, op->reply.rc))
        request->done(request);
}

/* A cache relies on a reply only for the time up to its question, so one confirmation serves the whole wait. */
static bool confirm(struct pl_request *request, struct arrival *arrival)
{
    request->op.owner = arrival;
    request->op.done = confirmed;
    if (pl_router_confirm(arrival->port->router, &request->op))
        return answer_or_wait(request, arrival, request->op.reply.rc);
    arrival->port->users++;
    return false;
}

bool pl_watch_run(struct pl_request *request)
{
    struct arrival *arrival = pl_arena_zalloc(&request->op.arena, 1, sizeof *arrival);
    struct pl_reason why;
    int rc;

    why.text[0] = '\0';
    rc = arrival == NULL
             ? PL_ENOMEM
             : pl_watch_question_read(request->line.word, &request->op.arena, &arrival->question, &why);
    if (rc == 0 && request->authenticated != NULL)
        rc = keep_readable(request, &arrival->question, &why);
    if (rc != 0) {
        pl_operation_fail(&request->op, rc, &why);
        return true;
    }
    rc = find_port(request->loop, arrival->question.group, &arrival->port);
    return rc == 0 ? confirm(request, arrival) : answer_or_wait(request, arrival, rc);
}
