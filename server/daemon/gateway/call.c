/* SPDX-License-Identifier: MIT */
#include "daemon/gateway/call.h"

#include "daemon/line/line_call.h"
#include "daemon/line/waiting_call.h"
#include "model/caller.h"
#include "protocol/line/line_public.h"

#include <stdlib.h>

/* The result of a call with a key is stored for minutes. Each so many bytes of it count as one more request. */
enum { STORED_BYTES_PER_REQUEST = 1024 };

struct call {
    struct pl_line_call line_call;
    struct pl_list link;           /* in its connection's `calls` */
    struct pl_gateway_asker asker; /* without its session */
    struct pl_payer payer;
    struct pl_buf line;
    bool has_key, may_wait;
};

static struct pl_client *client_of(const struct pl_gateway_asker *asker)
{
    return &asker->connection->http.client;
}

static void refuse(const struct pl_gateway_asker *asker, int rc, const char *message)
{
    struct pl_buf lines = { 0 };
    struct pl_reason why;

    pl_reason_set(&why, rc, "%s", message);
    pl_line_write_error(&lines, pl_str(""), rc, &why);
    asker->answer(asker->connection, asker->id, &lines);
    pl_buf_deinit(&lines);
}

/* --- room --- */

static const char *refusing(const struct call *call, enum pl_gateway_refusal refusal, const char *message)
{
    pl_gateway_count_refusal(client_of(&call->asker), refusal);
    return message;
}

static const char *hold_room_to_wait(const struct call *call, struct pl_gateway *gateway)
{
    size_t share = pl_waiting_calls_bytes_max(gateway->options.budget_bytes * gateway->options.loop_count) /
                   PL_GATEWAY_ADDRESS_SHARE;

    return pl_limits_hold(gateway->limits, call->asker.connection->address.network, PL_HOLDING_WAITING_BYTES,
                          pl_waiting_call_bytes(call->line.len), share) > 0
               ? NULL
               : refusing(call, PL_REFUSED_WAITING, "too many requests of this address are waiting");
}

/* Returns NULL, or why there is none. */
static const char *hold_room(const struct call *call)
{
    struct pl_client *client = client_of(&call->asker);
    struct pl_gateway *gateway = pl_gateway_of(client);

    if (call->asker.connection->call_count == PL_GATEWAY_SOCKET_CALLS_MAX)
        return refusing(call, PL_REFUSED_SOCKET_CALLS, "this socket has too many open requests");
    if (call->may_wait)
        return hold_room_to_wait(call, gateway);
    if (gateway->running_calls++ >= PL_GATEWAY_RUNNING_CALLS_MAX) {
        gateway->running_calls--;
        return refusing(call, PL_REFUSED_RUNNING, "the server is busy: try again");
    }
    client->running_bytes += call->line.len;
    return NULL;
}

static void release_room(const struct call *call)
{
    struct pl_client *client = client_of(&call->asker);
    struct pl_gateway *gateway = pl_gateway_of(client);

    if (call->may_wait) {
        pl_limits_release(gateway->limits, call->asker.connection->address.network, PL_HOLDING_WAITING_BYTES,
                          pl_waiting_call_bytes(call->line.len));
    } else {
        gateway->running_calls--;
        client->running_bytes -= call->line.len;
    }
}

/* --- from the request to its answer --- */

/* NULL: the request was refused. */
static struct call *begin(const struct pl_gateway_asker *asker, struct pl_line_public *mark)
{
    struct pl_gateway_connection *c = asker->connection;
    struct pl_gateway *gateway = pl_gateway_of(client_of(asker));
    struct pl_bytes session = pl_session_is_well_formed(asker->session) ? asker->session : pl_str("");
    struct pl_payer payer = pl_limits_caller(gateway->limits, c->address.network, session);
    struct call *call;

    if (!pl_gateway_connection_pay(c, payer)) {
        refuse(asker, PL_EOVERLOAD, PL_GATEWAY_TOO_FAST);
        return NULL;
    }
    call = calloc(1, sizeof *call);
    if (call == NULL) {
        refuse(asker, PL_ENOMEM, pl_error_sentence(PL_ENOMEM));
        return NULL;
    }
    call->asker = (struct pl_gateway_asker){ .connection = c, .id = asker->id, .answer = asker->answer };
    call->payer = payer;
    *mark = (struct pl_line_public){ .address = pl_str(c->address.text),
                                     .session = session,
                                     .rate = (uint32_t)gateway->options.rate };
    return call;
}

static void free_call(struct call *call)
{
    pl_line_call_deinit(&call->line_call);
    pl_buf_deinit(&call->line);
    free(call);
}

static void called(struct pl_line_call *line_call)
{
    struct call *call = pl_container_of(line_call, struct call, line_call);
    struct pl_gateway_connection *c = call->asker.connection;

    release_room(call);
    pl_list_remove(&call->link);
    c->call_count--;
    if (call->has_key)
        pl_limits_charge(pl_gateway_of(&c->http.client)->limits, call->payer,
                         line_call->reply.len / STORED_BYTES_PER_REQUEST, uv_hrtime());
    call->asker.answer(c, call->asker.id, &line_call->reply);
    free_call(call);
    pl_client_release(&c->http.client);
}

/* `rc` and `why` are those of writing the line. */
static void run(struct call *call, int rc, const struct pl_reason *why)
{
    struct pl_gateway_connection *c = call->asker.connection;
    const char *obstacle = rc != 0 ? pl_reason_text(why, rc) : hold_room(call);

    if (obstacle != NULL) {
        refuse(&call->asker, rc != 0 ? rc : PL_EOVERLOAD, obstacle);
        free_call(call);
        return;
    }
    pl_client_hold(&c->http.client);
    pl_list_append(&c->calls, &call->link);
    c->call_count++;
    call->line_call.auth.client = &c->http.client;
    call->line_call.is_public = true;
    call->line_call.eval = PL_EVAL_OFF;
    call->line_call.done = called;
    pl_line_call_run(&call->line_call, pl_buf_view(&call->line));
}

void pl_gateway_call(const struct pl_gateway_asker *asker, struct pl_json_call request)
{
    struct pl_line_public mark;
    struct call *call = begin(asker, &mark);
    struct pl_arena scratch = { 0 };
    struct pl_reason why;
    int rc;

    if (call == NULL)
        return;
    request.client = &mark;
    request.caller = pl_bytes(NULL, 0);
    request.wait_ms = request.wait_ms < PL_GATEWAY_WAIT_MS_MAX ? request.wait_ms : PL_GATEWAY_WAIT_MS_MAX;
    call->has_key = request.key.data != NULL;
    call->may_wait = request.wait_ms > 0;
    why.text[0] = '\0';
    rc = pl_json_call_is_name(request.name)
             ? pl_json_call_write_line(&request, SIZE_MAX, &scratch, &call->line, &why)
             : pl_reason_set(&why, PL_ENOTFOUND, PL_PUBLIC_NOT_FOUND);
    pl_arena_deinit(&scratch);
    run(call, rc, &why);
}

void pl_gateway_call_route(const struct pl_gateway_asker *asker, const struct pl_route_request *request)
{
    struct pl_line_public mark;
    struct call *call = begin(asker, &mark);

    if (call == NULL)
        return;
    pl_line_write_route(&call->line, request);
    pl_line_write_public(&call->line, &mark);
    run(call, pl_buf_status(&call->line), NULL);
}

void pl_gateway_call_cancel(struct pl_gateway_connection *c, uint64_t id)
{
    PL_LIST_EACH (at, &c->calls) {
        struct call *call = pl_container_of(at, struct call, link);

        if (call->asker.id == id && call->line_call.request != NULL)
            pl_waiting_call_cancel(call->line_call.request);
    }
}

void pl_gateway_call_describe(const struct pl_gateway_connection *c, struct pl_client_activity *out)
{
    if (c->call_count > 0)
        pl_line_call_describe(&pl_container_of(c->calls.next, struct call, link)->line_call, out);
}
