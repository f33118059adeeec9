/* SPDX-License-Identifier: MIT */
#include "daemon/rpc/rpc_server.h"

#include "daemon/loop/loop.h"
#include "daemon/rpc/port.h"
#include "node/procedure/call.h"

#include <stdlib.h>

enum {
    IN_FLIGHT_MAX = 8192,
    IN_FLIGHT_BYTES_MAX = 64 << 20,
    TIGHT_IN_FLIGHT_BYTES_MAX = 1 << 20, /* while more than half of the loop's budget is in use */
    SESSIONS_MAX = 16384,
    LINGER_MS = 1000, /* for the other end to close first: a reset could take the last replies with it */
};

struct pl_rpc_server {
    struct pl_peer_link link;
    struct pl_loop *loop;
    struct pl_rpc_server *next; /* among the loop's */
    uint16_t node;
    struct pl_rpc_open open; /* no term: not yet */
    struct pl_port *port;    /* of the group that it was opened for; before that, of group 0 */
    struct pl_buf frames;    /* of this turn */
    uint32_t in_flight;
    size_t in_flight_bytes;
    uint32_t waiting_count; /* these two are part of the two above */
    size_t waiting_bytes;
    struct pl_list waiting; /* calls that are not withdrawn yet */
    struct pl_budget_share share;
    struct pl_rpc_session *sessions;
    uint32_t session_count;
    struct pl_operation_sequence gets, writes;
    uint64_t closing_ms; /* when CLOSE was sent; 0: it was not */
    bool gone;           /* the link is closed, but requests may still be on their way back */
    max_align_t state[]; /* see pl_rpc_server_state() */
};

const struct pl_reason pl_rpc_reply_too_long = {
    "a reply of more than 40 MiB cannot be forwarded: ask for less, or ask the node that leads"
};

static void received(struct pl_peer_link *link, const struct pl_frame *frame);
static void ended(struct pl_peer_link *link, const struct pl_reason *why);
static void closed(struct pl_peer_link *link);
static void drained(struct pl_peer_link *link);

static const struct pl_peer_link_events events = {
    .received = received, .ended = ended, .closed = closed, .drained = drained
};

static struct pl_rpc_server *of_link(struct pl_peer_link *link)
{
    return pl_container_of(link, struct pl_rpc_server, link);
}

/* --- opening and closing --- */

/* Without memory the other node finds the link closed, and dials again. */
struct pl_peer_link *pl_rpc_server_open(struct pl_loop *loop, uint16_t node, struct pl_peer_socket socket)
{
    struct pl_peer_link_options options = pl_loop_peer_link_options(loop, &events);
    struct pl_rpc_server *c = calloc(1, sizeof *c + loop->rpc_handlers->state_bytes);

    if (c == NULL) {
        pl_peer_socket_close(socket);
        return NULL;
    }
    c->loop = loop;
    c->port = loop->meta;
    c->port->users++;
    c->node = node;
    pl_list_init(&c->waiting);
    c->next = loop->rpc_servers;
    loop->rpc_servers = c;
    (void)pl_peer_link_adopt(&c->link, &options, socket);
    return &c->link;
}

static void log_end(const struct pl_rpc_server *c, const char *sentence)
{
    pl_log(c->loop->options.logger, PL_LOG_WARN, "closed a connection",
           "that of node %u, which forwards requests: %s", c->node, sentence);
}

static void cut(struct pl_rpc_server *c, const char *sentence)
{
    if (!c->link.link.closing)
        log_end(c, sentence);
    pl_peer_link_close(&c->link);
}

/* A node closes its link whenever the leader changes. One that ends within a frame is worth a line. */
static void ended(struct pl_peer_link *link, const struct pl_reason *why)
{
    if (!link->hung_up)
        log_end(of_link(link), why->text);
}

static void closed(struct pl_peer_link *link)
{
    of_link(link)->gone = true;
    of_link(link)->loop->touched = true;
}

static void free_connection(struct pl_rpc_server *c)
{
    pl_budget_forget(&c->loop->budget, &c->share);
    c->loop->rpc_handlers->deinit(c);
    c->port->users--;
    c->loop->touched = true;
    pl_buf_deinit(&c->frames);
    free(c);
}

/* This loop's own clients use their link until the last of them has its replies. */
static bool is_stopping(const struct pl_rpc_server *c)
{
    return c->loop->stopping && c->node != pl_link_pool_options(c->loop->options.link_pool)->self;
}

/* --- replies --- */

static void say(struct pl_rpc_server *c, enum pl_frame_kind kind, struct pl_bytes payload)
{
    size_t begun = pl_frame_begin(&c->frames);

    pl_buf_append_bytes(&c->frames, payload);
    if (pl_frame_finish(&c->frames, begun, kind, 0) != 0)
        cut(c, pl_error_sentence(PL_ENOMEM));
}

size_t pl_rpc_server_begin_reply(struct pl_rpc_server *c)
{
    static const char head[PL_RPC_REPLY_HEAD_BYTES];
    size_t begun = pl_frame_begin(&c->frames);

    pl_buf_append(&c->frames, head, sizeof head);
    return begun;
}

/* Without memory the link ends, which tells that the outcome is unknown. */
bool pl_rpc_server_try_reply(struct pl_rpc_server *c, size_t begun, uint32_t number,
                             struct pl_rpc_reply reply)
{
    int rc = pl_frame_finish(&c->frames, begun, PL_FRAME_REPLY, number);

    reply.entry = pl_role_applied(c->port->role);
    reply.term = pl_role_leader(c->port->role).term;
    if (rc == 0)
        pl_rpc_write_reply_head(c->frames.data + begun + PL_FRAME_HEADER_BYTES, &reply);
    else if (rc == PL_ENOMEM)
        cut(c, pl_error_sentence(rc));
    return rc != PL_ELIMIT;
}

static void refuse(struct pl_rpc_server *c, uint32_t number)
{
    pl_rpc_server_try_reply(c, pl_rpc_server_begin_reply(c), number,
                            (struct pl_rpc_reply){ .outcome = PL_OUTCOME_REFUSED });
}

void pl_rpc_server_hold(struct pl_rpc_server *c, size_t bytes)
{
    c->in_flight++;
    c->in_flight_bytes += bytes;
}

void pl_rpc_server_release(struct pl_rpc_server *c, size_t bytes)
{
    c->in_flight--;
    c->in_flight_bytes -= bytes;
}

/* --- RPCs --- */

struct pl_loop *pl_rpc_server_loop(const struct pl_rpc_server *c)
{
    return c->loop;
}

struct pl_port *pl_rpc_server_port(const struct pl_rpc_server *c)
{
    return c->port;
}

void *pl_rpc_server_state(struct pl_rpc_server *c)
{
    return c->state;
}

const struct pl_link *pl_rpc_server_link(const struct pl_rpc_server *c)
{
    return &c->link.link;
}

uint64_t pl_rpc_server_term(const struct pl_rpc_server *c)
{
    return c->open.term;
}

struct pl_operation_sequence *pl_rpc_server_sequence(struct pl_rpc_server *c, enum pl_operation_name name)
{
    if (pl_operation_kind(name) == PL_OPERATION_READ)
        return name == PL_OP_GET && !c->loop->is_spread ? &c->gets : NULL;
    if (!c->writes.is_shared) /* a shard reads it */
        c->writes.is_shared = true;
    return !c->loop->is_spread || c->writes.first != NULL ? &c->writes : NULL;
}

void pl_rpc_server_check_cold(const struct pl_rpc_server *c, struct pl_operation *op,
                              const struct pl_rpc_waiting_call *waiting)
{
    if (pl_operation_kind(op->name) == PL_OPERATION_READ)
        return;
    if (c->link.link.closing || c->open.term != pl_role_lead_term(c->port->role))
        pl_router_refuse_cold(op);
    else if (waiting != NULL && waiting->call == op && waiting->is_withdrawn)
        op->asked.call.wait_ms = 0;
}

struct pl_buf *pl_rpc_server_out(struct pl_rpc_server *c)
{
    return &c->frames;
}

static void answer_failure(struct pl_rpc_server *c, uint32_t number, enum pl_outcome outcome, int rc,
                           const struct pl_reason *why)
{
    size_t begun = pl_rpc_server_begin_reply(c);

    pl_rpc_write_failure(&c->frames, rc, why);
    pl_rpc_server_try_reply(c, begun, number,
                            (struct pl_rpc_reply){ .outcome = outcome, .status = PL_RPC_FAILED });
}

void pl_rpc_server_end_reply(struct pl_rpc_server *c, size_t begun, uint32_t number,
                             struct pl_rpc_reply reply)
{
    if (!pl_rpc_server_try_reply(c, begun, number, reply))
        answer_failure(c, number, reply.outcome, PL_ELIMIT, &pl_rpc_reply_too_long);
}

void pl_rpc_server_fail(struct pl_rpc_server *c, uint32_t number, int rc, const struct pl_reason *why)
{
    if (rc == PL_ENOTLEADER)
        refuse(c, number);
    else
        answer_failure(c, number, PL_OUTCOME_UNCHANGED, rc, why);
}

int pl_rpc_server_add(struct pl_rpc_server *c, struct pl_rpc_session *session)
{
    if (c->session_count == SESSIONS_MAX)
        return PL_EOVERLOAD;
    c->session_count++;
    session->next = c->sessions;
    session->at = &c->sessions;
    if (session->next != NULL)
        session->next->at = &session->next;
    c->sessions = session;
    return 0;
}

void pl_rpc_server_remove(struct pl_rpc_server *c, struct pl_rpc_session *session)
{
    c->session_count--;
    *session->at = session->next;
    if (session->next != NULL)
        session->next->at = session->at;
}

struct pl_rpc_session *pl_rpc_server_find(struct pl_rpc_server *c, uint64_t id)
{
    struct pl_rpc_session *session = c->sessions;

    while (session != NULL && session->id != id)
        session = session->next;
    return session;
}

static void look_at_sessions(struct pl_rpc_server *c, bool must_end)
{
    for (struct pl_rpc_session *session = c->sessions, *next; session != NULL; session = next) {
        next = session->next;
        session->look(session, must_end);
    }
}

/* --- calls that wait --- */

void pl_rpc_server_add_waiting(struct pl_rpc_server *c, struct pl_rpc_waiting_call *waiting)
{
    pl_list_append(&c->waiting, &waiting->link);
    c->waiting_count++;
    c->waiting_bytes += waiting->held_bytes;
}

void pl_rpc_server_remove_waiting(struct pl_rpc_server *c, struct pl_rpc_waiting_call *waiting)
{
    pl_list_remove(&waiting->link);
    c->waiting_count--;
    c->waiting_bytes -= waiting->held_bytes;
}

/* The number 0 means all. */
static void withdraw(struct pl_rpc_server *c, uint32_t number)
{
    PL_LIST_EACH (at, &c->waiting) {
        struct pl_rpc_waiting_call *waiting = pl_container_of(at, struct pl_rpc_waiting_call, link);

        if (number != 0 && number != waiting->number)
            continue;
        if (number == 0 && waiting->call->name == PL_OP_REPLAY_DEAD_LETTERS && !c->link.link.closing)
            continue; /* its client is still there, and the end of the term or the server interrupts it */
        pl_procedure_withdraw(waiting->call);
        waiting->is_withdrawn = true; /* it may be set aside, and so not have begun */
        pl_list_remove(at);
        if (number != 0)
            return;
    }
}

/* --- reading --- */

/* What still lies in the link that this one replaces was given up there. It must not run after what comes now. */
static void close_replaced(struct pl_rpc_server *c)
{
    for (struct pl_rpc_server *older = c->next; older != NULL; older = older->next)
        if (older->node == c->node && older->open.origin == c->open.origin && older->port == c->port &&
            (older->open.term == PL_RPC_ANY_TERM) == (c->open.term == PL_RPC_ANY_TERM))
            pl_peer_link_close(&older->link);
}

/* It is not answered before this node judges: else a request might be refused, and the one behind it done. */
static int hear_open(struct pl_rpc_server *c, struct pl_bytes payload, struct pl_reason *why)
{
    struct pl_rpc_open open;
    int rc = pl_rpc_read_open(payload, &open, why);
    struct pl_port *port = rc != 0 || c->open.term != 0 ? NULL : pl_port_of(c->loop, open.group);

    if (port == NULL || (open.term != PL_RPC_ANY_TERM && open.term != pl_role_lead_term(port->role)) ||
        pl_port_attach(port) != 0)
        return rc;
    c->port->users--;
    c->port = port;
    c->port->users++;
    c->open = open;
    if (open.origin != PL_RPC_NO_ORIGIN)
        close_replaced(c);
    say(c, PL_FRAME_OPEN, pl_str(""));
    return 0;
}

static void count_memory(struct pl_rpc_server *c)
{
    const struct pl_peer_link *link = &c->link;
    size_t bytes = link->wire.len + link->plain.len + (link->reader.given ? 0 : link->reader.partial.len) +
                   c->in_flight_bytes + c->frames.len + pl_link_held_bytes(&link->link);

    if (c->share.total_bytes + bytes >= PL_BUDGET_COUNTED_BYTES_MIN)
        pl_budget_count(&c->loop->budget, &c->share,
                        (size_t[PL_BUDGET_PART_TOTAL]){ [PL_BUDGET_FORWARDED] = bytes });
}

bool pl_rpc_server_has_room(const struct pl_rpc_server *c)
{
    size_t bytes_max = pl_budget_is_tight(&c->loop->budget) ? TIGHT_IN_FLIGHT_BYTES_MAX : IN_FLIGHT_BYTES_MAX;

    return c->in_flight - c->waiting_count < IN_FLIGHT_MAX &&
           c->in_flight_bytes - c->waiting_bytes < bytes_max &&
           c->frames.len + pl_peer_link_unsent(&c->link) < c->loop->options.unsent_bytes_max;
}

static void received(struct pl_peer_link *link, const struct pl_frame *frame)
{
    struct pl_rpc_server *c = of_link(link);
    struct pl_reason why;
    int rc;

    c->loop->touched = true;
    if (frame->kind == PL_FRAME_OPEN && frame->request != 0 && c->open.term != 0) {
        withdraw(c, frame->request);
        return;
    }
    /* The other node asks whether its requests are worth waiting for. */
    if (frame->kind == PL_FRAME_OPEN && c->open.term != 0)
        say(c, PL_FRAME_ALIVE, pl_str(pl_role_is_following(c->port->role) ? "wait" : ""));
    if (is_stopping(c))
        return;
    if (frame->kind == PL_FRAME_REQUEST && c->open.term != 0)
        rc = c->loop->rpc_handlers->serve(c, frame, &why);
    else if (frame->kind == PL_FRAME_OPEN)
        rc = hear_open(c, frame->payload, &why);
    else
        rc = pl_reason_set(&why, PL_ESYNTAX, "it sends a frame of kind %d out of turn", frame->kind);
    if (rc != 0)
        cut(c, why.text);
    else if (!pl_rpc_server_has_room(c))
        pl_peer_link_hold(link);
}

static void drained(struct pl_peer_link *link)
{
    of_link(link)->loop->touched = true;
}

/* --- turns --- */

static bool may_resume(const struct pl_rpc_server *c)
{
    return c->link.held && !c->link.link.closing && pl_rpc_server_has_room(c);
}

void pl_rpc_servers_resume(struct pl_loop *loop)
{
    for (struct pl_rpc_server *c = loop->rpc_servers; c != NULL; c = c->next)
        if (may_resume(c))
            pl_peer_link_go_on(&c->link);
}

static void flush(struct pl_rpc_server *c)
{
    int rc;

    if (is_stopping(c) && c->in_flight == 0 && c->closing_ms == 0) {
        c->closing_ms = uv_now(&c->loop->uv);
        say(c, PL_FRAME_CLOSE, pl_str(""));
    }
    rc = pl_peer_link_flush_frames(&c->link, &c->frames);
    if (rc == PL_ECLOSED)
        pl_peer_link_close(&c->link);
    else if (rc != 0)
        cut(c, pl_error_sentence(rc));
}

bool pl_rpc_servers_flush(struct pl_loop *loop)
{
    bool more = false;

    for (struct pl_rpc_server **at = &loop->rpc_servers, *c; (c = *at) != NULL;) {
        if (c->sessions != NULL &&
            (c->link.link.closing || c->loop->stopping ||
             (c->open.term != PL_RPC_ANY_TERM && c->open.term != pl_role_lead_term(c->port->role))))
            look_at_sessions(c, true);
        if (c->link.link.closing || is_stopping(c))
            withdraw(c, 0);
        if (c->gone && c->in_flight == 0 && c->sessions == NULL) {
            *at = c->next;
            free_connection(c);
            continue;
        }
        flush(c);
        count_memory(c);
        more = more || may_resume(c);
        at = &c->next;
    }
    return more;
}

static bool has_lingered(const struct pl_rpc_server *c)
{
    return c->closing_ms != 0 && pl_peer_link_unsent(&c->link) == 0 &&
           uv_now(&c->loop->uv) - c->closing_ms >= LINGER_MS;
}

/* Nothing is said before the other end has spoken: its link may still be on its way to a loop. */
void pl_rpc_servers_tick(struct pl_loop *loop, bool cut_all)
{
    for (struct pl_rpc_server *c = loop->rpc_servers; c != NULL; c = c->next) {
        look_at_sessions(c, false);
        if (cut_all || has_lingered(c))
            pl_peer_link_close(&c->link);
        else if (c->open.term != 0 && pl_peer_link_unsent(&c->link) == 0)
            say(c, PL_FRAME_ALIVE, pl_str(""));
    }
}
