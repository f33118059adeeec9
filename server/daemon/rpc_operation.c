/* SPDX-License-Identifier: MIT */
#include "daemon/rpc_operation.h"

#include "daemon/forward/call_key.h"
#include "daemon/forward/remote_operation.h"
#include "daemon/forward/stamped.h"
#include "daemon/line/request.h"
#include "daemon/line/waiting_call.h"
#include "daemon/region/region_poll.h"
#include "daemon/rpc/port.h"
#include "engine/execute/read_set.h"
#include "model/wire.h"

/* The bits of a request's `trailer`: see call_key.h and stamped.h. */
enum { WANTS_KEY = 1 << 0, WANTS_TIME = 1 << 1 };

static int write_row(struct pl_operation *op, struct pl_item item)
{
    struct pl_request *request = op->owner;

    pl_wire_write_row(op, item, request->rows);
    return pl_buf_status(request->rows);
}

static int write_record(struct pl_operation *op, const struct pl_reply_record *record)
{
    struct pl_request *request = op->owner;

    pl_wire_write_record(record, request->rows);
    return pl_buf_status(request->rows);
}

static bool wants_read_set(const struct pl_operation *op)
{
    return (op->name == PL_OP_GET || op->name == PL_OP_QUERY) && op->asked.read_seed != 0;
}

static int begin_read_set(struct pl_operation *op)
{
    op->plan.read_set = pl_arena_zalloc(&op->arena, 1, sizeof *op->plan.read_set);
    if (op->plan.read_set == NULL)
        return PL_ENOMEM;
    op->plan.read_set->seed = op->asked.read_seed;
    return 0;
}

static void write_reply(struct pl_operation *op, struct pl_buf *out)
{
    const struct pl_read_set *set = wants_read_set(op) ? op->plan.read_set : NULL;
    struct pl_reply_reads reads;

    if (set != NULL && pl_buf_status(&set->entries) != 0) {
        op->reply = (struct pl_reply){ .rc = PL_ENOMEM };
    } else if (set != NULL) {
        reads = (struct pl_reply_reads){ pl_buf_view(&set->entries), set->item_count, set->size_bytes };
        op->reply.reads = &reads;
    }
    pl_wire_write_reply(op, out);
    op->reply.reads = NULL;
}

static uint8_t read_head(struct pl_bytes head, const struct pl_operation *op, struct pl_role *role)
{
    bool wants_time = pl_stamped_take_request(&head, &role->time);
    bool wants_key = op->name == PL_OP_CALL && pl_bytes_equal(head, pl_str(PL_CALL_KEY_REQUEST));

    return (uint8_t)((wants_key ? WANTS_KEY : 0) | (wants_time ? WANTS_TIME : 0));
}

static enum pl_rpc_status write_trailer(struct pl_request *request)
{
    bool has_key = (request->trailer & WANTS_KEY) != 0 && pl_call_key_write(&request->op, request->rows);

    if ((request->trailer & WANTS_TIME) != 0)
        pl_stamped_write_reply(&pl_rpc_server_port(request->owner)->role->time, request->rows);
    return has_key ? PL_RPC_DONE_WITH_KEY : PL_RPC_DONE;
}

/* Its rows, if it has any, stand in the reply that was begun. */
static void answer(struct pl_request *request, size_t begun)
{
    struct pl_rpc_server *server = request->owner;
    struct pl_rpc_reply reply = { .outcome = pl_outcome_of(&request->op) };

    if (reply.outcome == PL_OUTCOME_REFUSED) {
        pl_frame_cancel(request->rows, begun);
        pl_rpc_server_fail(server, request->number, PL_ENOTLEADER, NULL);
    } else {
        write_reply(&request->op, request->rows);
        if (request->trailer != 0)
            reply.status = (uint16_t)write_trailer(request);
        pl_rpc_server_end_reply(server, begun, request->number, reply);
    }
    if (wants_read_set(&request->op))
        pl_read_set_deinit(request->op.plan.read_set);
    pl_request_release(request);
}

static void done(struct pl_operation *op)
{
    struct pl_request *request = op->owner;
    size_t begun;

    pl_request_end_hold(request, request->frame_bytes);
    begun = pl_rpc_server_begin_reply(request->owner);
    if (op->name == PL_OP_CALL)
        pl_waiting_call_note_time(op);
    if (op->plan.has_waited)
        pl_router_read_after_wait(pl_rpc_server_port(request->owner)->router, op);
    answer(request, begun);
}

static void run(struct pl_request *request);

static void resume(struct pl_operation *op)
{
    struct pl_request *request = op->owner;

    pl_rpc_server_check_cold(request->owner, op, &request->waiting);
    pl_request_end_hold(request, request->frame_bytes);
    run(request);
}

static void run(struct pl_request *request)
{
    struct pl_operation *op = &request->op;
    size_t begun = pl_rpc_server_begin_reply(request->owner);

    op->owner = request;
    op->done = done;
    op->row = write_row;
    op->record = write_record;
    op->is_abandoned = op->name == PL_OP_REPLAY_DEAD_LETTERS ? &request->waiting.is_withdrawn
                                                             : &pl_rpc_server_link(request->owner)->closing;
    for (uint32_t i = 0; i < op->child_count; i++) {
        op->children[i].owner = request;
        op->children[i].row = write_row;
    }
    if (pl_router_run(pl_rpc_server_port(request->owner)->router, op)) {
        answer(request, begun);
    } else {
        pl_frame_cancel(request->rows, begun);
        pl_request_hold(request, request->frame_bytes);
    }
}

/* In the operation's arena. A poll may wait for long, so it does not count among the link's requests. */
struct held_poll {
    struct pl_rpc_session session;
    struct pl_request *request;
    struct pl_region_poll *poll;
};

static void poll_done(struct pl_operation *op)
{
    struct held_poll *held = op->owner;
    struct pl_request *request = held->request;

    pl_rpc_server_remove(request->owner, &held->session);
    answer(request, pl_rpc_server_begin_reply(request->owner));
}

static void look_at_poll(struct pl_rpc_session *session, bool must_end)
{
    struct held_poll *held = pl_container_of(session, struct held_poll, session);

    if (must_end && held->poll != NULL)
        pl_region_poll_end(held->poll);
}

static void run_region_read(struct pl_request *request)
{
    struct pl_operation *op = &request->op;
    struct held_poll *held = pl_arena_zalloc(&op->arena, 1, sizeof *held);

    op->reply.rc = held == NULL ? PL_ENOMEM : pl_rpc_server_add(request->owner, &held->session);
    if (held == NULL || op->reply.rc != 0) {
        answer(request, pl_rpc_server_begin_reply(request->owner));
        return;
    }
    op->owner = held;
    op->done = poll_done;
    held->session.look = look_at_poll;
    held->request = request;
    if (pl_region_poll_run(pl_rpc_server_port(request->owner), op, &held->poll))
        poll_done(op);
}

static int read_operation(struct pl_request *request, const struct pl_rpc_request *asked, bool only_eventual,
                          struct pl_reason *why)
{
    struct pl_reason fault = { { 0 } };
    int rc = pl_wire_read_request(asked->body, &request->op, &fault);

    if (rc != PL_ESYNTAX)
        return rc == 0 && only_eventual && pl_rpc_client_needs_leader(&request->op) ? PL_ENOTLEADER : rc;
    pl_log(request->loop->options.logger, PL_LOG_WARN, "cannot read an RPC", "%s: %s", fault.text,
           PL_RPC_UNREADABLE_REMEDY);
    return pl_reason_set(why, PL_EINVALID, "another node cannot read this request (%s): %s", fault.text,
                         PL_RPC_UNREADABLE_REMEDY);
}

/* The router may have kept its tables since before the watermark's entry was applied. */
static bool has_tables(struct pl_router *router, const struct pl_rpc_request *asked)
{
    if (asked->watermark != 0)
        pl_router_renew_tables(router);
    return asked->tables_digest == 0 ||
           asked->tables_digest == pl_wire_tables_digest(pl_router_tables(router));
}

void pl_remote_operation_serve(struct pl_rpc_server *server, uint32_t number,
                               const struct pl_rpc_request *asked, bool only_eventual)
{
    struct pl_port *port = pl_rpc_server_port(server);
    struct pl_request *request;
    struct pl_reason why;
    int rc;

    why.text[0] = '\0';
    if (!pl_role_serves_others(port->role, asked->watermark)) {
        pl_rpc_server_fail(server, number, PL_ENOTLEADER, NULL);
        return;
    }
    if (!has_tables(port->router, asked)) {
        pl_rpc_server_end_reply(
            server, pl_rpc_server_begin_reply(server), number,
            (struct pl_rpc_reply){ .outcome = PL_OUTCOME_UNCHANGED, .status = PL_RPC_STALE });
        return;
    }
    request = pl_request_take(port->loop);
    rc = request == NULL ? PL_ENOMEM : read_operation(request, asked, only_eventual, &why);
    if (rc == 0 && wants_read_set(&request->op))
        rc = begin_read_set(&request->op);
    if (rc != 0) {
        pl_rpc_server_fail(server, number, rc, &why);
        if (request != NULL)
            pl_request_release(request);
        return;
    }
    request->owner = server;
    request->number = number;
    request->frame_bytes = asked->body.len;
    request->rows = pl_rpc_server_out(server);
    request->trailer = asked->head.len == 0 ? 0 : read_head(asked->head, &request->op, port->role);
    if (request->op.name == PL_OP_REGION_READ) {
        run_region_read(request);
        return;
    }
    request->op.resume = resume;
    request->op.sequence = pl_rpc_server_sequence(server, request->op.name);
    run(request);
}
