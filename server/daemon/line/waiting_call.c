/* SPDX-License-Identifier: MIT */

/*
 * A client's CALL with WAIT, at the node or cache that the client has asked. The client's request stays here, and
 * keeps the deadline. The work is done by *attempts*, one at a time. An attempt is a request of its own, with the
 * same line and with the time that is left. It is routed like any call, and is parked where it runs
 * (engine/shard/calls/parked_calls.c).
 *
 *     admitted ─▸ attempt under way ─▸ attempt ended ─┬─▸ answered
 *                         ▴                           │
 *                         ╰───────────────────────────╯  interrupted, or an unknown outcome with a token
 *
 * The normal path:
 *
 *  1. pl_waiting_call_run() admits the call if the waiting calls have memory left.
 *  2. begin_attempt() runs an attempt on this node, or sends it to the leader or to the cache's origin.
 *  3. The attempt stays parked there until its data changes or its time is over, and comes back with a reply.
 *  4. take_outcome() passes that reply to the client's request.
 *
 * An attempt is *interrupted* when it cannot stay parked, as after a reload or an election (model/call_wait.h). It
 * has then done nothing, and the path continues at step 2. If the outcome is unknown, because the leader has failed,
 * only a call with a token can be repeated safely. That happens at most three times in a row, and then the client
 * gets PL_EUNSURE. When the client leaves or the server stops, the attempt is *withdrawn*, which makes its shard
 * interrupt it. No further attempt follows. A live read is repeated like a call with a token, but is never in doubt.
 *
 * Parked calls do not count towards --max-in-flight. But this node is not told when an attempt is parked, so it
 * normally counts none of the calls with WAIT. Only when they use much of their memory does it count the young ones.
 * That slows down a client which sends calls faster than they can run, before they would be refused.
 */
#include "daemon/line/waiting_call.h"

#include "base/small_arena.h"
#include "base/timed_wait.h"
#include "daemon/line/auth.h"
#include "daemon/loop/client.h"
#include "model/live_read.h"
#include "node/procedure/call.h"
#include "protocol/access/permission.h"

#include <stdlib.h>

enum {
    /* A call is counted as CALL_BYTES, and as LINE_COPIES times its line. */
    CALL_BYTES = 8192,
    LINE_COPIES = 4,
    /* The first arena of an attempt, without its line. That is enough for a parked call with a few reads. */
    ARENA_BYTES = 1920,
    /* The calls' share of the loop's memory budget. From 50% on they would slow down other clients (budget.h). */
    BUDGET_PERCENT = 40,
    /* Above half of that share, a new call counts towards --max-in-flight for its first PARKED_AFTER_MS. */
    PARKED_AFTER_MS = 500,
    /* The first attempts may be sent back to find a better group. daemon/forward/key_predictor.h needs two replies. */
    REDIRECTED_ATTEMPTS_MAX = 2,
    /* A call with a token is repeated after at most this many unknown outcomes in a row. */
    UNSURE_ATTEMPTS_MAX = 3,
};

struct pl_waiting_call {
    struct pl_list link; /* in the loop's `waiting_calls` */
    struct pl_client *client;
    struct pl_request *request; /* the client's, which gets the reply */
    struct pl_request *attempt; /* the one that is under way */
    uint64_t began_ns, deadline_ns;
    uint64_t working_ns;       /* of the attempts that have ended (model/call_wait.h) */
    struct pl_bytes procedure; /* a view into the request's `text` */
    uint32_t attempts;
    uint32_t unsure_attempts; /* with an unknown outcome, since the token was last found unused */
    bool has_token, has_deadline, is_live, is_withdrawn;
    bool counts_as_parked; /* it is among the client's `parked_calls` */
};

size_t pl_waiting_call_bytes(size_t line_len)
{
    return CALL_BYTES + LINE_COPIES * line_len;
}

size_t pl_waiting_calls_bytes_max(size_t budget_bytes)
{
    return budget_bytes != 0 ? budget_bytes / 100 * BUDGET_PERCENT : SIZE_MAX;
}

static size_t bytes_of(const struct pl_request *request)
{
    return pl_waiting_call_bytes(request->line.text.len);
}

static void count_memory(struct pl_loop *loop, size_t bytes)
{
    pl_budget_count(&loop->budget, &loop->waiting_share,
                    (size_t[PL_BUDGET_PART_TOTAL]){ [PL_BUDGET_RUNNING] = bytes });
}

static void free_call(struct pl_waiting_call *call)
{
    struct pl_request *request = call->request;
    uint64_t waited_ns = uv_hrtime() - call->began_ns;

    /* The metrics leave out the time in which it was parked. */
    request->began_ns += waited_ns > call->working_ns ? waited_ns - call->working_ns : 0;
    count_memory(request->loop, request->loop->waiting_share.total_bytes - bytes_of(request));
    call->client->waiting_calls--;
    call->client->parked_calls -= call->counts_as_parked;
    request->waiting_call = NULL;
    pl_list_remove(&call->link);
    free(call);
}

/* --- the working time --- */

/* Before a forwarded reply: a byte with which no line begins, and the nanoseconds as a little-endian u64. */
enum { TIME_MARK = 1, TIME_BYTES = 9 };

void pl_waiting_call_note_time(struct pl_operation *op)
{
    const struct pl_wait *wait = op->plan.commit != NULL ? pl_procedure_call_of(op)->wait : NULL;
    uint64_t total_ns;

    if (wait == NULL)
        return;
    total_ns = pl_clock_monotonic_ns(&wait->clock) - wait->began_ns;
    op->reply.call.working_ns = total_ns > wait->total_parked_ns ? total_ns - wait->total_parked_ns : 1;
}

void pl_waiting_call_write_time(struct pl_operation *op, struct pl_buf *out)
{
    char bytes[TIME_BYTES] = { TIME_MARK };

    pl_waiting_call_note_time(op);
    pl_put_le64(bytes + 1, op->reply.call.working_ns);
    pl_buf_append(out, bytes, sizeof bytes);
}

/* 0: the reply has none. */
static uint64_t take_working_ns(struct pl_buf *reply)
{
    uint64_t working_ns;

    if (reply->len < TIME_BYTES || reply->data[0] != TIME_MARK)
        return 0;
    working_ns = pl_get_le64(reply->data + 1);
    pl_buf_consume(reply, TIME_BYTES);
    return working_ns;
}

/* An origin, or a leader of an older release, reports no time. An attempt that has none left cannot be parked. */
static void add_working_time(struct pl_waiting_call *call)
{
    const struct pl_request *attempt = call->attempt;

    call->working_ns +=
        attempt->wait_left_ms == 0 ? uv_hrtime() - attempt->began_ns : attempt->op.reply.call.working_ns;
    call->request->is_untimed = call->working_ns == 0;
}

/* --- the end of an attempt --- */

/* It is a failure only if the server has ended the connection. */
static bool end_without_client(const struct pl_waiting_call *call)
{
    struct pl_request *request = call->request;

    request->is_given_up = !request->loop->stopping && !call->client->ignores_input;
    return pl_request_end(
        request,
        pl_operation_refuse(&request->op, PL_ECLOSED, "%s, so the call waits no longer: nothing was done",
                            request->loop->stopping ? "the server is stopping"
                                                    : "the client has closed its end of the connection"));
}

/* The shard reports these errors of a procedure only if its token is unused. Others may come before that check. */
static bool proves_token_unused(int rc)
{
    return rc == PL_EREJECTED || rc == PL_ECONDITION || rc == PL_ESCRIPT;
}

/* The client must not take an error as proof that nothing was written. */
static bool is_in_doubt(const struct pl_waiting_call *call)
{
    return call->unsure_attempts > 0 && !call->is_live;
}

/* A client that sends deadlines must learn of each attempt that may still commit, so it repeats the call itself. */
static bool may_repeat(const struct pl_waiting_call *call)
{
    return call->is_live || (call->has_token && !call->has_deadline);
}

static bool pass_reply(struct pl_waiting_call *call)
{
    struct pl_request *request = call->request;

    pl_buf_clear(&request->reply);
    if (call->attempt->written)
        pl_buf_append_bytes(&request->reply, pl_buf_view(&call->attempt->reply));
    else
        pl_request_write_reply(call->attempt, &request->reply);
    request->written = pl_buf_status(&request->reply) == 0;
    return request->written || pl_request_end(request, PL_EUNSURE);
}

/* Returns true if the attempt's outcome gives the request its reply, and false if another attempt must follow. */
static bool take_outcome(struct pl_waiting_call *call)
{
    int rc = call->attempt->op.reply.rc;

    if (pl_call_is_interrupted(&call->attempt->op)) {
        call->unsure_attempts = 0;
        return pl_client_has_left(call->client) && end_without_client(call);
    }
    if (rc == PL_EUNSURE && may_repeat(call) && !pl_client_has_left(call->client) &&
        call->unsure_attempts++ < UNSURE_ATTEMPTS_MAX)
        return false;
    if (rc == PL_EUNSURE && call->is_live)
        return pl_request_end(call->request,
                              pl_operation_refuse(&call->request->op, PL_ECLOSED,
                                                  "the server that ran the live read was lost: try again"));
    if (rc != 0 && is_in_doubt(call) && !proves_token_unused(rc))
        return pl_request_end(call->request, PL_EUNSURE);
    if (rc == PL_ECLOSED && call->is_withdrawn)
        return end_without_client(call); /* an origin's message would be about its own client */
    return pass_reply(call);
}

/* Returns as take_outcome(). */
static bool end_attempt(struct pl_waiting_call *call)
{
    bool has_reply = take_outcome(call);

    add_working_time(call);
    pl_request_release(call->attempt);
    call->attempt = NULL;
    return has_reply;
}

static bool run(struct pl_waiting_call *call);

static void attempt_ended(struct pl_waiting_call *call)
{
    struct pl_request *request = call->request;

    if (end_attempt(call) || run(call)) {
        free_call(call);
        request->done(request);
    } else {
        uv_async_send(&request->loop->wake); /* this turn may have sent its requests already */
    }
}

static void forwarded(struct pl_forward *forward, int rc, const struct pl_reason *why)
{
    struct pl_request *attempt = pl_container_of(forward, struct pl_request, forward);
    struct pl_waiting_call *call = attempt->owner;

    if (rc == 0 && !attempt->is_rpc)
        call->working_ns += take_working_ns(&attempt->reply);
    if (rc == 0)
        rc = pl_request_complete_forward(attempt);
    attempt->written = rc == 0;
    if (rc != 0)
        pl_operation_fail(&attempt->op, rc, why);
    attempt_ended(call);
}

/* --- the beginning of an attempt --- */

static uint32_t time_left_ms(const struct pl_waiting_call *call)
{
    uint64_t now_ns = uv_hrtime();

    return now_ns < call->deadline_ns ? (uint32_t)((call->deadline_ns - now_ns + PL_MS_NS - 1) / PL_MS_NS)
                                      : 0;
}

/* Returns true if this node does not lead, and the attempt is now on its way to the leader. */
static bool forward_if_refused(struct pl_request *attempt)
{
    if (attempt->is_scattered || !pl_request_is_refused(attempt))
        return false;
    attempt->wait_left_ms = time_left_ms(attempt->owner);
    pl_buf_append_bytes(&attempt->text, attempt->line.tag);
    pl_buf_append(&attempt->text, " ", attempt->line.tag.len > 0);
    pl_request_write_attempt(attempt, &attempt->text);
    pl_buf_append_bytes(&attempt->text, pl_request_deadline_clause(attempt));
    attempt->op.reply = (struct pl_reply){ .rc = pl_buf_status(&attempt->text) };
    if (attempt->op.reply.rc != 0)
        return false;
    attempt->loop->touched = true;
    pl_request_forward(attempt, NULL, forwarded);
    return true;
}

static void came_back(struct pl_request *attempt)
{
    pl_waiting_call_note_time(&attempt->op);
    if (!forward_if_refused(attempt))
        attempt_ended(attempt->owner);
}

/* True: the attempt has its reply. */
static bool begin_attempt(struct pl_waiting_call *call)
{
    struct pl_request *request = call->request, *attempt = call->attempt;

    pl_arena_begin_small(&attempt->op.arena, ARENA_BYTES + request->line.text.len);
    attempt->line = request->line;
    attempt->link = request->link;
    attempt->rows = &request->reply;
    attempt->authenticated = request->authenticated;
    attempt->guest = request->guest;
    attempt->is_attempt = true;
    attempt->began_ns = uv_hrtime();
    attempt->wait_left_ms = time_left_ms(call);
    attempt->may_redirect = call->attempts++ < REDIRECTED_ATTEMPTS_MAX;
    attempt->done = came_back;
    attempt->owner = call;
    if (pl_request_run(attempt))
        return !forward_if_refused(attempt);
    if (request->loop->options.backend == NULL)
        pl_procedure_watch_client(&attempt->op, pl_client_socket_has_hung_up,
                                  pl_link_socket(&call->client->link));
    return false;
}

/* True: the request has its reply. */
static bool run(struct pl_waiting_call *call)
{
    const struct pl_auth *auth = call->request->authenticated;

    if (auth != NULL && auth->key == NULL)
        return pl_request_end(call->request, is_in_doubt(call) ? PL_EUNSURE : PL_ENEEDAUTH);
    do {
        call->attempt = pl_request_take(call->request->loop);
        if (call->attempt == NULL)
            return pl_request_end(call->request, is_in_doubt(call) ? PL_EUNSURE : PL_ENOMEM);
        if (!begin_attempt(call))
            return false;
    } while (!end_attempt(call));
    return true;
}

/* --- the interface --- */

/* The request keeps only its line, because each attempt parses that again. NULL: no memory. */
static struct pl_waiting_call *new_call(struct pl_request *request)
{
    uint32_t wait_ms = pl_call_wait_ms(&request->op);
    uint64_t now_ns = uv_hrtime();
    struct pl_waiting_call *call;

    pl_buf_append_bytes(&request->text, request->line.text);
    call = pl_buf_status(&request->text) == 0 ? malloc(sizeof *call) : NULL;
    if (call == NULL)
        return NULL;
    *call = (struct pl_waiting_call){ .client = pl_container_of(request->link, struct pl_client, link),
                                      .request = request,
                                      .began_ns = now_ns,
                                      .deadline_ns = now_ns + (uint64_t)wait_ms * PL_MS_NS,
                                      .is_live = pl_call_is_live(&request->op),
                                      .has_token = request->op.asked.token.data != NULL,
                                      .has_deadline = request->line.deadline_len > 0 };
    call->procedure = request->op.asked.procedure;
    call->procedure.data = request->text.data + (call->procedure.data - request->line.text.data);
    (void)pl_line_read(pl_buf_view(&request->text), &request->line, NULL);
    pl_operation_deinit(&request->op);
    pl_operation_init(&request->op, PL_OP_CALL);
    request->op.asked.call.wait_ms = wait_ms;
    request->waits = true;
    request->waiting_call = call;
    return call;
}

static void count_as_parked(struct pl_waiting_call *call)
{
    call->counts_as_parked = true;
    call->client->parked_calls++;
}

bool pl_waiting_call_run(struct pl_request *request)
{
    struct pl_loop *loop = request->loop;
    size_t bytes = loop->waiting_share.total_bytes + bytes_of(request);
    size_t bytes_max = pl_waiting_calls_bytes_max(loop->budget.limit_bytes);
    struct pl_waiting_call *call;

    if (bytes > bytes_max)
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
    if (bytes <= bytes_max / 2)
        count_as_parked(call);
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

static void withdraw_forwarded(struct pl_loop *loop)
{
    for (struct pl_port *port = loop->meta; loop->role != NULL && port != NULL; port = port->next)
        pl_node_link_withdraw(&port->rpc_client.link);
}

/* The attempt is interrupted, and the next one has no time to wait. */
void pl_waiting_call_cancel(struct pl_request *request)
{
    struct pl_waiting_call *call = request->waiting_call;

    if (call == NULL || call->deadline_ns == 0)
        return;
    call->deadline_ns = 0;
    call->attempt->is_cancelled = true;
    pl_procedure_withdraw(&call->attempt->op);
    withdraw_forwarded(request->loop);
}

void pl_waiting_calls_tick(struct pl_loop *loop)
{
    uint64_t now_ns = uv_hrtime();

    withdraw_forwarded(loop); /* nothing announces that a replay is abandoned */
    PL_LIST_EACH (at, &loop->waiting_calls) {
        struct pl_waiting_call *call = pl_container_of(at, struct pl_waiting_call, link);

        if (call->counts_as_parked || !pl_timed_wait_passed(now_ns, call->began_ns, PARKED_AFTER_MS))
            continue;
        count_as_parked(call);
        if (call->client->blocked && pl_client_is_open(call->client))
            pl_client_defer(call->client);
    }
}

void pl_waiting_calls_withdraw(struct pl_loop *loop)
{
    loop->has_departures = false;
    PL_LIST_EACH (at, &loop->waiting_calls) {
        struct pl_waiting_call *call = pl_container_of(at, struct pl_waiting_call, link);

        if (!call->client->has_left || call->is_withdrawn)
            continue;
        call->is_withdrawn = true;
        if (loop->options.backend != NULL)
            loop->options.backend->lines->withdraw(call->attempt);
        else
            pl_procedure_withdraw(&call->attempt->op);
    }
    withdraw_forwarded(loop);
}

static bool is_still_allowed(const struct pl_waiting_call *call, const struct pl_access_key *old)
{
    const struct pl_access_key *key =
        pl_access_key_find(&call->client->loop->options.settings.access_keys, old->id);

    return key != NULL && pl_bytes_equal(key->secret, old->secret) &&
           pl_key_may(key, PL_PERMISSION_CALL, call->procedure);
}

void pl_waiting_calls_check_keys(struct pl_loop *loop)
{
    PL_LIST_EACH (at, &loop->waiting_calls) {
        struct pl_waiting_call *call = pl_container_of(at, struct pl_waiting_call, link);
        const struct pl_auth *auth = call->request->authenticated;

        if (auth == NULL || auth->key == NULL || !pl_client_is_open(call->client) ||
            is_still_allowed(call, auth->key))
            continue;
        pl_client_log_closing(call->client, "its access key may no longer make a call that was waiting");
        pl_client_cut(call->client);
    }
}
