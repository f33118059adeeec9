/* SPDX-License-Identifier: MIT */
#include "daemon/line/waiting_call.h"

#include "base/deadline.h"
#include "base/small_arena.h"
#include "daemon/line/auth.h"
#include "daemon/loop/client.h"
#include "node/procedure/call.h"
#include "protocol/access/permission.h"
#include "protocol/line/line_reply.h"

#include <stdlib.h>

enum {
    CALL_BYTES = 8192, /* about what one takes, besides the copies of its line */
    LINE_COPIES = 4,
    ARENA_BYTES = 1920,  /* what a parked attempt with a few reads needs, besides its line */
    BUDGET_PERCENT = 40, /* from 50 on, they would slow down the other clients (budget.h) */
    REDIRECTS_MAX =
        2, /* a new pattern of keys is learned from so many replies (daemon/forward/key_predictor.h) */
    UNSURE_MAX = 3, /* attempts in a row */
};

struct waiting_call {
    struct pl_list link;
    struct pl_client *client;
    struct pl_request *request, *attempt;
    uint64_t deadline_ns;
    struct pl_bytes procedure;     /* in the request's `text` */
    size_t digits_at, digit_count; /* of the time in the request's `text` */
    uint32_t attempts, unsure_attempts;
    bool has_token, is_withdrawn;
};

static size_t bytes_of(const struct pl_request *request)
{
    return CALL_BYTES + LINE_COPIES * request->line.text.len;
}

static void count_memory(struct pl_loop *loop, size_t bytes)
{
    pl_budget_count(&loop->budget, &loop->waiting_share,
                    (size_t[PL_BUDGET_PART_TOTAL]){ [PL_BUDGET_RUNNING] = bytes });
}

static void free_call(struct waiting_call *call)
{
    struct pl_request *request = call->request;

    request->began_ns = uv_hrtime(); /* a wait is no latency */
    count_memory(request->loop, request->loop->waiting_share.total_bytes - bytes_of(request));
    call->client->waiting_calls--;
    pl_list_remove(&call->link);
    free(call);
}

/* --- the end of an attempt --- */

static void take_reply(struct waiting_call *call)
{
    struct pl_buf *reply = &call->request->reply;

    pl_buf_clear(reply);
    if (call->attempt->written)
        pl_buf_append_bytes(reply, pl_buf_view(&call->attempt->reply));
    else
        pl_request_write_reply(call->attempt, reply);
    pl_request_release(call->attempt);
    call->attempt = NULL;
}

static bool is_error(const struct pl_reply_line *line, int rc, const char *message)
{
    return pl_reply_line_has_code(line, rc) && pl_bytes_has_prefix(line->message, pl_str(message));
}

static bool end_without_client(struct pl_request *request)
{
    return pl_request_end(
        request,
        pl_operation_refuse(&request->op, PL_ECLOSED, "%s, so the call waits no longer: nothing was done",
                            request->loop->stopping ? "the server is stopping"
                                                    : "the client has closed its end of the connection"));
}

/* True: the request has its reply. An error after an unknown outcome may be from before the token was checked. */
static bool conclude(struct waiting_call *call)
{
    struct pl_request *request = call->request;
    struct pl_reply_line last;

    take_reply(call);
    if (pl_buf_status(&request->reply) != 0)
        return pl_request_end(request, PL_EUNSURE);
    last = pl_reply_line_read_last(pl_buf_view(&request->reply));
    if (is_error(&last, PL_EINPROGRESS, PL_WAIT_INTERRUPTED)) {
        call->unsure_attempts = 0;
        return call->client->has_left && end_without_client(request);
    }
    if (is_error(&last, PL_EUNSURE, pl_error_sentence(PL_EUNSURE)) && call->has_token &&
        !call->client->has_left && call->unsure_attempts++ < UNSURE_MAX)
        return false;
    if (last.kind == PL_REPLY_ERR && call->unsure_attempts > 0)
        return pl_request_end(request, PL_EUNSURE);
    request->written = true;
    return true;
}

static bool run(struct waiting_call *call);

static void attempt_ended(struct waiting_call *call)
{
    struct pl_request *request = call->request;

    if (conclude(call) || run(call)) {
        free_call(call);
        request->done(request);
    } else {
        uv_async_send(&request->loop->wake); /* this turn may have sent its requests already */
    }
}

static void forwarded(struct pl_forward *forward, int rc, const struct pl_reason *why)
{
    struct pl_request *attempt = pl_container_of(forward, struct pl_request, forward);

    if (rc == 0)
        rc = pl_request_complete_forward(attempt);
    attempt->written = rc == 0;
    if (rc != 0)
        pl_operation_fail(&attempt->op, rc, why);
    attempt_ended(attempt->owner);
}

static bool forward_if_refused(struct pl_request *attempt)
{
    if (attempt->is_scattered || !pl_request_is_refused(attempt))
        return false;
    attempt->op.reply = (struct pl_reply){ 0 };
    attempt->loop->touched = true;
    pl_request_forward(attempt, NULL, forwarded);
    return true;
}

/* --- the beginning of an attempt --- */

/* The time only falls, so it fits into the client's own digits. */
static void write_time_left(const struct waiting_call *call)
{
    uint64_t now_ns = uv_hrtime();
    uint64_t left_ms =
        now_ns < call->deadline_ns ? (call->deadline_ns - now_ns + PL_MS_NS - 1) / PL_MS_NS : 0;
    char *first = call->request->text.data + call->digits_at, *at = first + call->digit_count;

    memset(first, ' ', call->digit_count);
    do
        *--at = (char)('0' + left_ms % 10);
    while ((left_ms /= 10) > 0);
}

static void came_back(struct pl_request *attempt)
{
    struct waiting_call *call = attempt->owner;

    write_time_left(call);
    attempt->line = call->request->line;
    if (!forward_if_refused(attempt))
        attempt_ended(call);
}

/* True: the attempt has its reply. */
static bool begin_attempt(struct waiting_call *call)
{
    struct pl_request *request = call->request, *attempt = call->attempt;

    write_time_left(call);
    pl_arena_begin_small(&attempt->op.arena, ARENA_BYTES + request->line.text.len);
    attempt->line = request->line;
    attempt->link = request->link;
    attempt->rows = &request->reply;
    attempt->authenticated = request->authenticated;
    attempt->guest = request->guest;
    attempt->is_attempt = true;
    attempt->may_redirect = call->attempts++ < REDIRECTS_MAX;
    attempt->done = came_back;
    attempt->owner = call;
    return pl_request_run(attempt) && !forward_if_refused(attempt);
}

/* True: the request has its reply. */
static bool run(struct waiting_call *call)
{
    const struct pl_auth *auth = call->request->authenticated;

    if (auth != NULL && auth->key == NULL)
        return pl_request_end(call->request, call->unsure_attempts > 0 ? PL_EUNSURE : PL_ENEEDAUTH);
    do {
        call->attempt = pl_request_take(call->request->loop);
        if (call->attempt == NULL)
            return pl_request_end(call->request, call->unsure_attempts > 0 ? PL_EUNSURE : PL_ENOMEM);
        if (!begin_attempt(call))
            return false;
    } while (!conclude(call));
    return true;
}

/* --- the interface --- */

/* The request keeps only its line, because each attempt parses that again. NULL: no memory. */
static struct waiting_call *new_call(struct pl_request *request)
{
    uint32_t wait_ms = pl_call_wait_ms(&request->op);
    struct waiting_call *call;

    pl_buf_append_bytes(&request->text, request->line.text);
    call = pl_buf_status(&request->text) == 0 ? malloc(sizeof *call) : NULL;
    if (call == NULL)
        return NULL;
    *call = (struct waiting_call){ .client = pl_container_of(request->link, struct pl_client, link),
                                   .request = request,
                                   .deadline_ns = uv_hrtime() + (uint64_t)wait_ms * PL_MS_NS,
                                   .digits_at = (size_t)(request->line.word.data - request->line.text.data),
                                   .digit_count = request->line.word.len,
                                   .has_token = request->op.asked.token.data != NULL };
    call->procedure = request->op.asked.procedure;
    call->procedure.data = request->text.data + (call->procedure.data - request->line.text.data);
    (void)pl_line_read(pl_buf_view(&request->text), &request->line, NULL);
    pl_operation_deinit(&request->op);
    pl_operation_init(&request->op, PL_OP_CALL);
    pl_call_set_wait_ms(&request->op, wait_ms);
    return call;
}

bool pl_waiting_call_run(struct pl_request *request)
{
    struct pl_loop *loop = request->loop;
    size_t bytes = loop->waiting_share.total_bytes + bytes_of(request);
    struct waiting_call *call;

    if (loop->budget.limit_bytes != 0 && bytes > loop->budget.limit_bytes / 100 * BUDGET_PERCENT)
        return pl_request_end(
            request,
            pl_operation_refuse(&request->op, PL_EOVERLOAD,
                                "too many calls are waiting: they may use %d%% of --client-memory-mb",
                                BUDGET_PERCENT));
    call = new_call(request);
    if (call == NULL)
        return pl_request_end(request, PL_ENOMEM);
    count_memory(loop, bytes);
    call->client->waiting_calls++;
    pl_list_append(&loop->waiting_calls, &call->link);
    if (call->client->has_left) {
        loop->has_departures = true;
        uv_async_send(&loop->wake);
    }
    if (!run(call))
        return false;
    free_call(call);
    return true;
}

void pl_waiting_calls_withdraw(struct pl_loop *loop)
{
    loop->has_departures = false;
    PL_LIST_EACH (at, &loop->waiting_calls) {
        struct waiting_call *call = pl_container_of(at, struct waiting_call, link);

        if (!call->client->has_left || call->is_withdrawn)
            continue;
        call->is_withdrawn = true;
        if (loop->options.backend != NULL)
            loop->options.backend->lines->withdraw(call->attempt);
        else
            pl_procedure_withdraw(&call->attempt->op);
    }
    for (struct pl_port *port = loop->meta; loop->role != NULL && port != NULL; port = port->next)
        pl_node_link_withdraw(&port->rpc_client.link);
}

static bool is_still_allowed(const struct waiting_call *call, const struct pl_access_key *old)
{
    const struct pl_access_key *key =
        pl_access_key_find(&call->client->loop->options.settings.access_keys, old->id);

    return key != NULL && pl_bytes_equal(key->secret, old->secret) &&
           pl_key_may(key, PL_PERMISSION_CALL, call->procedure);
}

void pl_waiting_calls_check_keys(struct pl_loop *loop)
{
    PL_LIST_EACH (at, &loop->waiting_calls) {
        struct waiting_call *call = pl_container_of(at, struct waiting_call, link);
        const struct pl_auth *auth = call->request->authenticated;

        if (auth == NULL || auth->key == NULL || !pl_client_is_open(call->client) ||
            is_still_allowed(call, auth->key))
            continue;
        pl_client_log_closing(call->client, "its access key may no longer make a call that was waiting");
        pl_client_cut(call->client);
    }
}
