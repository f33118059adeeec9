/* SPDX-License-Identifier: MIT */
#include "daemon/line/line_call.h"

#include "daemon/forward/remote_operation.h"
#include "daemon/line/handlers.h"
#include "daemon/line/line_metrics.h"
#include "protocol/line/line_public.h"
#include "protocol/line/line_reply.h"

static void end(struct pl_line_call *call)
{
    if (call->is_public)
        pl_line_hide_from_public(&call->reply);
    call->done(call);
}

/* --- requests --- */

/* This node has parsed the call, so only one of an older release can have failed to. */
static bool was_misread(const struct pl_request *request)
{
    struct pl_reply_line last = pl_reply_line_read_last(pl_buf_view(&request->reply));

    return pl_reply_line_has_code(&last, PL_ESYNTAX) ||
           (pl_reply_line_has_code(&last, PL_EINVALID) &&
            memmem(last.message.data, last.message.len, PL_RPC_UNREADABLE_REMEDY,
                   strlen(PL_RPC_UNREADABLE_REMEDY)) != NULL);
}

/* Only operations are counted, so that a page which polls for metrics does not plot itself. */
static void finish(struct pl_request *request)
{
    struct pl_line_call *call = request->owner;
    struct pl_request_meter *meter = request->loop->options.meter;

    if (request->written && call->is_public && was_misread(request))
        pl_line_write_error(&call->reply, request->line.tag, PL_ECLOSED, NULL);
    else if (request->written)
        pl_buf_append_bytes(&call->reply, pl_buf_view(&request->reply));
    else
        pl_request_write_reply(request, &call->reply);
    if (meter != NULL && request->line.verb->kind == PL_VERB_OPERATION)
        pl_request_meter_end_line(meter, request);
    pl_request_release(request);
    call->request = NULL;
    end(call);
}

static void forwarded(struct pl_forward *forward, int rc, const struct pl_reason *why)
{
    struct pl_request *request = pl_container_of(forward, struct pl_request, forward);

    if (rc == 0)
        rc = pl_request_complete_forward(request);
    request->written = rc == 0;
    if (rc != 0) {
        request->op.reply = (struct pl_reply){ 0 };
        pl_operation_fail(&request->op, rc, why);
    }
    finish(request);
}

static void came_back(struct pl_request *request)
{
    if (request->is_scattered || !pl_request_is_refused(request)) {
        finish(request);
        return;
    }
    request->op.reply.rc = 0;
    request->loop->touched = true;
    pl_request_forward(request, NULL, forwarded);
}

static int run_request(struct pl_line_call *call, const struct pl_line *line)
{
    struct pl_client *client = call->auth.client;
    struct pl_request *request = pl_request_take(client->loop);

    if (request == NULL)
        return PL_ENOMEM;
    request->line = *line;
    request->link = &client->link;
    request->rows = &call->reply;
    request->authenticated = call->auth.key != NULL ? &call->auth : NULL;
    request->guest = call->guest;
    request->is_public = call->is_public;
    request->eval = &call->eval;
    request->deferrable = request->may_be_cold = true;
    request->began_ns = pl_client_read_ns(client);
    request->done = came_back;
    request->owner = call;
    call->request = request;
    if (pl_request_run(request))
        came_back(request);
    return 0;
}

/* --- other verbs --- */

static void page_ended(struct pl_tail **slot)
{
    struct pl_line_call *call = pl_container_of(slot, struct pl_line_call, tail);

    call->done(call);
}

static void answer_here(struct pl_line_call *call, struct pl_line *line)
{
    struct pl_line_control control = { .client = call->auth.client,
                                       .auth = &call->auth,
                                       .out = &call->reply,
                                       .tail = { .client = call->auth.client,
                                                 .out = &call->reply,
                                                 .slot = &call->tail,
                                                 .guest = call->guest,
                                                 .page_ended = page_ended } };
    int rc = pl_line_control_answer(&control, line);

    if (rc != 0)
        pl_line_write_error(&call->reply, line->tag, rc, &control.why);
    if (call->tail == NULL)
        call->done(call);
}

void pl_line_call_notify(struct pl_line_call *call)
{
    if (call->tail != NULL)
        pl_tail_resume(call->tail);
}

void pl_line_call_tick(struct pl_line_call *call, uint64_t now_ms)
{
    if (call->tail != NULL)
        pl_tail_tick(call->tail, now_ms);
}

void pl_line_call_describe(const struct pl_line_call *call, struct pl_client_activity *out)
{
    if (call->tail != NULL)
        pl_line_describe_tail(call->tail, out);
    else if (call->request != NULL)
        pl_line_describe_request(call->request, out);
}

/* --- the line --- */

static int read_line(struct pl_bytes text, size_t bytes_max, struct pl_line *line, struct pl_reason *why)
{
    int rc;

    text.len -= text.len > 0 && text.data[text.len - 1] == '\n';
    if (text.len > bytes_max)
        return pl_reason_set(why, PL_ESYNTAX,
                             "a request has at most %zu bytes: this one was longer, and was not looked at",
                             bytes_max);
    text.len -= text.len > 0 && text.data[text.len - 1] == '\r';
    if (text.len == 0 || pl_line_is_blank(text) || memchr(text.data, '\n', text.len) != NULL)
        return pl_reason_set(why, PL_ESYNTAX, "send exactly one line in each request");
    rc = pl_line_read(text, line, why);
    if (rc == 0 && (line->verb->flags & PL_VERB_NEEDS_CONNECTION) != 0)
        return pl_reason_set(why, PL_EINVALID, "%s needs a connection to the line protocol's port",
                             line->verb->word);
    return rc;
}

void pl_line_call_run(struct pl_line_call *call, struct pl_bytes text)
{
    struct pl_reason why = { .text = "" };
    struct pl_line line = { 0 };
    int rc = read_line(text, call->auth.client->loop->options.settings.line_bytes_max, &line, &why);

    PL_ASSERT(rc != 0 || line.verb != NULL);
    pl_client_set_key(call->auth.client, call->auth.key);
    if (call->auth.client->gone) /* nothing would notify a TAIL any more */
        rc = PL_ECLOSED;
    if (rc == 0 && call->is_public && line.verb != &pl_verbs[PL_VERB_CALL])
        rc = PL_ENOTFOUND;
    if (rc == 0 && pl_request_takes(line.verb))
        rc = run_request(call, &line);
    else if (rc == 0)
        answer_here(call, &line);
    if (rc == 0)
        return;
    pl_line_write_error(&call->reply, line.tag, rc, &why);
    pl_request_meter_refuse_line(call->auth.client, line.verb, rc);
    end(call);
}

void pl_line_call_deinit(struct pl_line_call *call)
{
    pl_auth_deinit(&call->auth);
    pl_buf_deinit(&call->reply);
}
