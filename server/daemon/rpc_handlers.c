/* SPDX-License-Identifier: MIT */
#include "daemon/rpc_handlers.h"

#include "daemon/archive/route.h"
#include "daemon/backup/barrier.h"
#include "daemon/backup/remote_backup.h"
#include "daemon/backup/remote_part.h"
#include "daemon/forward/remote_tail.h"
#include "daemon/http/api_call.h"
#include "daemon/line/problems.h"
#include "daemon/line/request.h"
#include "daemon/line/waiting_call.h"
#include "daemon/rpc/named.h"
#include "daemon/rpc/port.h"
#include "daemon/rpc_operation.h"
#include "node/backup/backup.h"
#include "protocol/access/forwarded_key.h"

#include <stdlib.h>

enum { SPARES_MAX = 128 };

/* A call of DynamoDB's API, with a copy of its frame's payload in its arena. */
struct served_call {
    struct pl_api_call call;
    struct pl_rpc_server *connection;
    uint32_t number;
    struct served_call *next; /* among the spares */
};

struct link_state {
    struct pl_request *writes, **writes_end; /* that are scattered; only the first has left */
    struct served_call *spare;
    uint32_t spare_count;
    bool has_synced; /* see sync_once() */
};

static struct link_state *state_of(struct pl_rpc_server *c)
{
    return pl_rpc_server_state(c);
}

/*
 * The eventual reads of a node that has just joined are routed here, with this node's watermarks. Those lack the writes that
 * went through an earlier leader, so each link begins with the effect of a SYNC.
 */
static void sync_once(struct pl_rpc_server *c)
{
    struct pl_loop *loop = pl_rpc_server_loop(c);

    if (!loop->is_spread || state_of(c)->has_synced)
        return;
    state_of(c)->has_synced = true;
    atomic_fetch_add(&loop->routing->crossings, 1);
}

/* --- lines --- */

/* Its rows, if it has any, stand in the reply that was begun. */
static void answer_line(struct pl_rpc_server *c, struct pl_request *request, size_t begun)
{
    struct pl_rpc_reply reply = { .outcome = pl_request_outcome(request) };

    if (request->wants_working_time && reply.outcome != PL_OUTCOME_REFUSED)
        pl_waiting_call_write_time(&request->op, pl_rpc_server_out(c));
    if (reply.outcome != PL_OUTCOME_REFUSED)
        pl_request_write_reply(request, pl_rpc_server_out(c));
    if (!pl_rpc_server_try_reply(c, begun, request->number, reply)) {
        begun = pl_rpc_server_begin_reply(c);
        pl_line_write_error(pl_rpc_server_out(c), request->line.tag, PL_ELIMIT, &pl_rpc_reply_too_long);
        pl_rpc_server_try_reply(c, begun, request->number, reply);
    }
    if (request == state_of(c)->writes)
        state_of(c)->writes = request->next;
    pl_request_release(request);
}

/* A node that has just joined sends lines, and relies on their order, until it learns that the data is spread. */
static bool may_leave(struct pl_request *request)
{
    struct pl_rpc_server *c = request->owner;

    sync_once(c);
    if (pl_operation_kind(request->op.name) == PL_OPERATION_READ)
        return true;
    if (request->op.name == PL_OP_CALL)
        request->op.asked.call.wait_ms = 0; /* it would hold up the writes after it */
    *(state_of(c)->writes == NULL ? &state_of(c)->writes : state_of(c)->writes_end) = request;
    state_of(c)->writes_end = &request->next;
    return state_of(c)->writes == request;
}

static void line_done(struct pl_request *request)
{
    struct pl_rpc_server *c = request->owner;
    struct pl_request *next = request == state_of(c)->writes ? request->next : NULL;
    size_t begun;

    pl_request_end_hold(request, request->line.text.len);
    begun = pl_rpc_server_begin_reply(c);
    if (request->rows == &request->reply && pl_buf_status(&request->reply) == 0)
        pl_buf_append_bytes(pl_rpc_server_out(c), pl_buf_view(&request->reply));
    answer_line(c, request, begun);
    if (next == NULL)
        return;
    pl_rpc_client_hurry(&pl_rpc_server_loop(c)->meta->rpc_client);
    pl_request_leave(next);
}

/* In a ring the data may spread at any time, and then a scattered write would overtake a cold one. */
static bool may_be_cold(struct pl_rpc_server *c, const struct pl_verb *verb)
{
    const struct pl_operation_sequence *writes = pl_rpc_server_sequence(c, PL_OP_PUT);

    if (verb->kind != PL_VERB_OPERATION)
        return false;
    if (pl_operation_kind(verb->operation) == PL_OPERATION_READ && verb != &pl_verbs[PL_VERB_BATCH])
        return true;
    return !pl_role_is_ring(pl_rpc_server_port(c)->role) || (writes != NULL && writes->first != NULL);
}

/* Reads are not deferred: unless it is set aside, each is answered before the next begins, so unsent replies can hold the link in time. */
static void run_line(struct pl_rpc_server *c, uint32_t number, const struct pl_line *line,
                     struct pl_bytes body)
{
    struct pl_request *request = pl_request_take(pl_rpc_server_loop(c));
    size_t begun;

    if (request == NULL) {
        pl_rpc_server_fail(c, number, PL_ENOTLEADER, NULL);
        return;
    }
    request->line = *line;
    request->modules = body;
    if (line->verb->kind == PL_VERB_OPERATION) /* 0.7.0 sends a deadline in the body */
        request->deadline_ms = pl_line_cut_deadline(&body);
    request->wants_working_time =
        line->verb == &pl_verbs[PL_VERB_CALL] && pl_bytes_equal(body, pl_str(PL_WORKING_TIME_REQUEST));
    request->is_from_node = true;
    request->lacks_admin = pl_bytes_equal(body, pl_str(PL_MARK_WITHOUT_ADMIN));
    request->is_broadcast = pl_rpc_server_term(c) == PL_RPC_ANY_TERM;
    request->link = pl_rpc_server_link(c);
    request->rows = pl_rpc_server_out(c);
    request->may_be_cold = may_be_cold(c, line->verb);
    request->done = line_done;
    request->may_leave = may_leave;
    request->owner = c;
    request->number = number;
    begun = pl_rpc_server_begin_reply(c);
    if (pl_request_run(request)) {
        answer_line(c, request, begun);
    } else {
        pl_frame_cancel(pl_rpc_server_out(c), begun);
        pl_request_hold(request, line->text.len);
        if (request->rows == pl_rpc_server_out(c)) /* rows that come later wait for their reply's frame */
            request->rows = &request->reply;
        pl_buf_clear(&request->reply);
    }
}

/* The outcome makes the sender wait until it has applied the reply's entry. */
static void answer_barrier(struct pl_request *request)
{
    struct pl_rpc_server *c = request->owner;

    if (request->op.reply.rc != 0) {
        pl_rpc_server_fail(c, request->number, PL_ENOTLEADER, NULL);
    } else {
        size_t begun = pl_rpc_server_begin_reply(c);

        pl_line_write_ok(pl_rpc_server_out(c), pl_str(""), pl_str(""));
        pl_rpc_server_try_reply(c, begun, request->number,
                                (struct pl_rpc_reply){ .outcome = PL_OUTCOME_ALTERED });
    }
    pl_request_release(request);
}

static void barrier_confirmed(struct pl_operation *op)
{
    struct pl_request *request = pl_container_of(op, struct pl_request, op);

    pl_request_end_hold(request, 0);
    answer_barrier(request);
}

static void serve_barrier(struct pl_rpc_server *c, uint32_t number)
{
    struct pl_request *request = pl_request_take(pl_rpc_server_loop(c));

    if (request == NULL) {
        pl_rpc_server_fail(c, number, PL_ENOTLEADER, NULL);
        return;
    }
    request->owner = c;
    request->number = number;
    request->op.done = barrier_confirmed;
    if (pl_router_confirm(pl_rpc_server_port(c)->router, &request->op))
        answer_barrier(request);
    else
        pl_request_hold(request, 0);
}

static int serve_line(struct pl_rpc_server *c, uint32_t number, const struct pl_rpc_request *asked,
                      struct pl_reason *why)
{
    struct pl_line line;

    if (pl_line_read(asked->head, &line, NULL) != 0 || !pl_request_takes(line.verb))
        return pl_reason_set(why, PL_ESYNTAX, "it forwards a line that is no request for the leader");
    run_line(c, number, &line, asked->body);
    return 0;
}

/* --- calls --- */

static void free_call(struct served_call *served)
{
    pl_dynamo_request_deinit(&served->call.dynamo);
    free(served);
}

static void free_spare_calls(struct pl_rpc_server *c)
{
    struct link_state *state = state_of(c);

    while (state->spare != NULL) {
        struct served_call *served = state->spare;

        state->spare = served->next;
        free_call(served);
    }
}

static struct served_call *take_call(struct pl_rpc_server *c)
{
    struct served_call *served = state_of(c)->spare;

    if (served != NULL) {
        state_of(c)->spare = served->next;
        state_of(c)->spare_count--;
        return served;
    }
    served = calloc(1, sizeof *served);
    if (served != NULL)
        pl_dynamo_request_init(&served->call.dynamo);
    return served;
}

static void release_call(struct pl_rpc_server *c, struct served_call *served)
{
    if (state_of(c)->spare_count == SPARES_MAX) {
        free_call(served);
        return;
    }
    pl_dynamo_request_reset(&served->call.dynamo);
    served->next = state_of(c)->spare;
    state_of(c)->spare = served;
    state_of(c)->spare_count++;
}

static bool answer_call(struct pl_rpc_server *c, const struct served_call *served)
{
    const struct pl_api_call *call = &served->call;
    size_t begun = pl_rpc_server_begin_reply(c);

    if (call->outcome != PL_OUTCOME_REFUSED)
        pl_buf_append_bytes(pl_rpc_server_out(c), pl_buf_view(&call->dynamo.body));
    return pl_rpc_server_try_reply(
        c, begun, served->number,
        (struct pl_rpc_reply){ .outcome = call->outcome, .status = call->dynamo.status });
}

static void call_done(struct pl_api_call *call)
{
    struct served_call *served = pl_container_of(call, struct served_call, call);
    struct pl_rpc_server *c = served->connection;

    pl_rpc_server_release(c, call->asked.body.len);
    if (!answer_call(c, served)) {
        pl_dynamo_fail(&call->dynamo, PL_ELIMIT, &pl_rpc_reply_too_long);
        answer_call(c, served);
    }
    release_call(c, served);
}

static void check_cold_call(struct pl_api_call *call)
{
    pl_rpc_server_check_cold(pl_container_of(call, struct served_call, call)->connection, &call->dynamo.op,
                             NULL);
}

static void serve_call(struct pl_rpc_server *c, const struct pl_frame *frame)
{
    struct served_call *served = take_call(c);
    struct pl_bytes payload =
        served == NULL ? pl_bytes(NULL, 0) : pl_arena_copy(&served->call.dynamo.arena, frame->payload);

    if (payload.data == NULL) {
        if (served != NULL)
            release_call(c, served);
        pl_rpc_server_fail(c, frame->request, PL_ENOTLEADER, NULL);
        return;
    }
    (void)pl_rpc_read_request(payload, &served->call.asked, NULL); /* the original was read */
    served->connection = c;
    served->number = frame->request;
    served->call.loop = pl_rpc_server_loop(c);
    served->call.clock = pl_clock_system();
    served->call.done = call_done;
    served->call.check_cold = check_cold_call;
    pl_rpc_server_hold(c, served->call.asked.body.len);
    sync_once(c);
    pl_api_call_run(&served->call);
}

/* --- choosing --- */

static const struct pl_named_handler named_handlers[] = {
    { PL_PROBLEMS_REQUEST, pl_problems_serve },
    { PL_SCRIPT_LOG_REQUEST, pl_problems_serve_log },
    { PL_JOBS_REQUEST, pl_problems_serve_jobs },
    { 0 },
};

/* Older releases send and expect the forms that have no name, so those stay. */
static int hear_request(struct pl_rpc_server *c, const struct pl_frame *frame, struct pl_reason *why)
{
    const struct pl_port *port = pl_rpc_server_port(c);
    uint64_t term = pl_rpc_server_term(c);
    struct pl_rpc_request asked;
    int rc = pl_rpc_read_request(frame->payload, &asked, why);

    if (rc != 0)
        return rc;
    if (term == PL_RPC_ANY_TERM && asked.protocol == PL_RPC_OPERATION) {
        pl_remote_operation_serve(c, frame->request, &asked, true);
        return 0;
    }
    if (asked.protocol == PL_RPC_NAMED)
        pl_named_serve(named_handlers, c, frame->request, &asked);
    else if (asked.protocol == PL_RPC_SNAPSHOT &&
             pl_bytes_has_prefix(asked.head, pl_str(PL_ARCHIVE_RPC_HEAD)))
        pl_archive_route_serve(c, frame->request, &asked);
    else if (asked.protocol == PL_RPC_SNAPSHOT)
        pl_remote_part_serve(c, frame->request, &asked);
    else if (asked.protocol == PL_RPC_LINE && term == PL_RPC_ANY_TERM &&
             pl_bytes_has_prefix(asked.head, pl_str("REGION ")))
        rc = serve_line(c, frame->request, &asked, why); /* see broadcast.h */
    else if (asked.protocol == PL_RPC_LINE && term == PL_RPC_ANY_TERM && asked.body.len > 0)
        rc = serve_line(c, frame->request, &asked, why); /* a RELOAD: see daemon/line/reload.h */
    else if (term != pl_role_lead_term(port->role))
        pl_rpc_server_fail(c, frame->request, PL_ENOTLEADER, NULL);
    else if (asked.protocol == PL_RPC_OPERATION)
        pl_remote_operation_serve(c, frame->request, &asked, false);
    else if (asked.protocol == PL_RPC_TAIL)
        pl_remote_tail_serve(c, frame->request, &asked);
    else if (asked.protocol == PL_RPC_BACKUP)
        pl_remote_backup_serve(c, frame->request, &asked);
    else if (port->group != PL_META_GROUP)
        rc = pl_reason_set(why, PL_ESYNTAX, "it sends a client's own request to g%u", port->group);
    else if (asked.protocol == PL_RPC_HTTP)
        serve_call(c, frame);
    else if (pl_bytes_equal(asked.head, pl_str(PL_BARRIER_REQUEST)))
        serve_barrier(c, frame->request);
    else
        rc = serve_line(c, frame->request, &asked, why);
    return rc;
}

const struct pl_rpc_handlers pl_rpc_handlers = { .state_bytes = sizeof(struct link_state),
                                                 .serve = hear_request,
                                                 .deinit = free_spare_calls };
