/* SPDX-License-Identifier: MIT */
#include "daemon/proxy/line_origin.h"

#include "daemon/cache/cache.h"
#include "protocol/line/line_reply.h"

#include <stdlib.h>

/* Of all threads together. */
enum { WAITING_MAX = 10000, WAITING_BYTES_MAX = 64 << 20 };

enum { SHARED = 0, KEPT_BYTES_MAX = 64 * 1024, REFUSING_MS = 2000, UNUSED_MS = 1000 };

struct lane {
    struct pl_proxy_dialer dialer;
    struct pl_proxy_thread *thread;
    struct pl_line_client *client; /* NULL: not opened yet */
    uint32_t client_count;         /* that have requests here */
    uint32_t request_count;
    uint64_t used_ms;
    enum pl_line_order order;   /* as the origin has last confirmed it, or will */
    uint64_t refusing_since_ms; /* 0: its last reply was no refusal */
};

struct pl_private_lane {
    struct lane lane;
    bool is_shut; /* its call is withdrawn, so it cannot be used again */
    struct pl_private_lane *next_idle;
};

enum { IDLE_LANES_MAX = 64 };

struct pl_proxy_lines {
    struct pl_private_lane *idle;
    uint32_t idle_count;
    struct pl_buf scratch;
    uint32_t waiting;
    size_t waiting_bytes;
    uint32_t lane_count;
    struct lane lanes[]; /* the first is SHARED */
};

int pl_proxy_lines_attach(struct pl_proxy_thread *thread)
{
    const struct pl_proxy_options *options = &thread->proxy->options;
    uint32_t count = (uint32_t)options->settings.origin_connections / options->loop_count;

    count = count < 2 ? 2 : count;
    thread->lines = calloc(1, sizeof *thread->lines + count * sizeof thread->lines->lanes[0]);
    if (thread->lines == NULL)
        return PL_ENOMEM;
    thread->lines->lane_count = count;
    return 0;
}

struct pl_buf *pl_proxy_lines_scratch(struct pl_proxy_thread *thread)
{
    struct pl_buf *scratch = &thread->lines->scratch;

    if (scratch->capacity > KEPT_BYTES_MAX)
        pl_buf_deinit(scratch);
    pl_buf_clear(scratch);
    return scratch;
}

/* --- lanes --- */

static void lane_closed(struct pl_proxy_dialer *dialer)
{
    pl_proxy_release(pl_container_of(dialer, struct lane, dialer)->thread);
}

static int open_lane(struct pl_proxy_thread *thread, struct lane *lane, uint32_t address)
{
    struct pl_line_client_options options;

    lane->thread = thread;
    lane->dialer = (struct pl_proxy_dialer){ .proxy = thread->proxy, .closed = lane_closed };
    options = pl_proxy_line_options(&lane->dialer, &thread->loop->uv, &thread->loop->scratch->wire);
    options.first_address = address;
    options.patience_ms = (uint32_t)thread->proxy->options.settings.origin_timeout_ms;
    options.requests_max = 2 * WAITING_MAX; /* each may have an ORDER before it */
    return pl_line_client_open(&options, &lane->client);
}

static void close_lane(struct lane *lane)
{
    if (lane->client == NULL)
        return;
    lane->thread->holds++;
    pl_line_client_close(lane->client);
    lane->client = NULL;
}

/* SHARED: there is none. A lane that has not been used for a while is opened again, at that address. */
static uint32_t find_lane_to(struct pl_proxy_thread *thread, uint32_t address, bool must_be_free)
{
    struct pl_proxy_lines *lines = thread->lines;
    uint32_t spare = SHARED;

    for (uint32_t i = SHARED + 1; i < lines->lane_count; i++) {
        const struct lane *lane = &lines->lanes[i];

        if (lane->client == NULL) {
            spare = i;
        } else if (pl_line_client_address(lane->client) == address) {
            if (!must_be_free || lane->client_count == 0)
                return i;
        } else if (spare == SHARED && lane->request_count == 0 &&
                   uv_now(&thread->loop->uv) - lane->used_ms > UNUSED_MS) {
            spare = i;
        }
    }
    if (spare == SHARED)
        return SHARED;
    close_lane(&lines->lanes[spare]);
    return open_lane(thread, &lines->lanes[spare], address) == 0 ? spare : SHARED;
}

static uint32_t choose_lane(const struct pl_origin_request *request)
{
    const struct pl_proxy_lines *lines = request->thread->lines;
    const struct pl_connection *c = request->in_order;
    uint32_t best = SHARED;

    if (c != NULL && c->at_origin.count > 0)
        return c->at_origin.lane;
    if (request->leader != 0 && !request->thread->is_closing)
        best = find_lane_to(request->thread, request->leader - 1, c != NULL);
    if (best != SHARED || c == NULL)
        return best;
    best = SHARED + 1;
    for (uint32_t i = best + 1; i < lines->lane_count && lines->lanes[best].client_count > 0; i++)
        if (lines->lanes[i].client_count < lines->lanes[best].client_count)
            best = i;
    return best;
}

static void order_answered(void *state, int rc, const struct pl_reason *why, struct pl_bytes reply)
{
    (void)state, (void)rc, (void)why, (void)reply;
}

/* A new connection begins with ORDER ALL, which is right for every client, only slower. So a lost ORDER does no harm. */
static int pass_order_on(struct lane *lane, enum pl_line_order order, uint32_t timeout_ms)
{
    static const char *const requests[] = { [PL_LINE_ORDER_ALL] = "ORDER ALL",
                                            [PL_LINE_ORDER_KEY] = "ORDER KEY",
                                            [PL_LINE_ORDER_ITEM] = "ORDER ITEM" };
    int rc = pl_line_client_send_as(lane->client, pl_str(requests[order]), PL_LINE_CLIENT_IN_ORDER,
                                    timeout_ms, order_answered, NULL);

    if (rc == 0)
        lane->order = order;
    return rc;
}

/* --- replies --- */

static struct pl_origin_reply read_reply(struct pl_bytes lines)
{
    struct pl_reply_line last = pl_reply_line_read_last(lines);

    return (struct pl_origin_reply){ .lines = lines,
                                     .rc = pl_reply_line_error(&last),
                                     .sentence = last.message,
                                     .has_not_run = pl_reply_line_has_code(&last, PL_ENOTLEADER) };
}

static void fail(struct pl_origin_request *request, int rc, const char *what, const char *cause)
{
    static const char no_memory[] = "ERR InternalServerError the write may or may not have happened\n";
    struct pl_buf line = { 0 };
    struct pl_origin_reply reply;
    struct pl_reason why;

    pl_cache_count_origin_error(request->thread->cache);
    pl_reason_set(&why, rc, "%s: %s", what, cause);
    pl_line_write_error(&line, pl_str(""), rc, &why);
    reply = read_reply(pl_buf_status(&line) == 0 ? pl_buf_view(&line) : pl_str(no_memory));
    reply.has_not_run = rc != PL_EUNSURE;
    request->done(request, &reply);
    pl_buf_deinit(&line);
}

static void deny(struct pl_origin_request *request, struct pl_origin_reply reply)
{
    struct pl_buf lines = { 0 };

    if (pl_proxy_reword_denial(reply.lines, &lines))
        reply = read_reply(pl_buf_view(&lines));
    request->done(request, &reply);
    pl_buf_deinit(&lines);
}

/* A node that is cut off from its cluster still answers, but only with refusals. The next address may do better. */
static void leave_if_cut_off(struct lane *lane, int rc)
{
    uint64_t now_ms = uv_now(&lane->thread->loop->uv);

    if (rc != PL_ENOTLEADER && rc != PL_ECLOSED) {
        lane->refusing_since_ms = 0;
    } else if (lane->refusing_since_ms == 0) {
        lane->refusing_since_ms = now_ms;
    } else if (now_ms - lane->refusing_since_ms > REFUSING_MS && lane->client != NULL) {
        lane->refusing_since_ms = 0;
        pl_line_client_move_on(lane->client);
    }
}

/* A call without a caller gets that code too, with another message. */
static bool asks_for_key(struct pl_origin_reply reply)
{
    return reply.rc == PL_ENEEDAUTH &&
           pl_bytes_equal(reply.sentence, pl_str(pl_error_sentence(PL_ENEEDAUTH)));
}

static void deliver(struct pl_origin_request *request, int rc, const struct pl_reason *why,
                    struct pl_origin_reply reply)
{
    request->thread->loop->touched = true;
    if (rc == PL_EUNSURE)
        fail(request, rc, pl_error_sentence(rc), pl_reason_text(why, rc));
    else if (rc != 0)
        fail(request, PL_ECLOSED, "the origin is unavailable", pl_reason_text(why, rc));
    else if (asks_for_key(reply))
        fail(request, PL_ECLOSED, "the origin asks for an access key", "start the cache with --origin-user");
    else if (reply.rc == PL_EDENIED)
        deny(request, reply);
    else
        request->done(request, &reply);
}

static void answered(void *state, int rc, const struct pl_reason *why, struct pl_bytes lines)
{
    struct pl_origin_request *request = state;
    struct pl_proxy_lines *own = request->thread->lines;
    struct pl_origin_reply reply = rc == 0 ? read_reply(lines) : (struct pl_origin_reply){ 0 };

    own->waiting--;
    own->lanes[request->lane].request_count--;
    own->waiting_bytes -= request->size_bytes;
    if (request->in_order != NULL && --request->in_order->at_origin.count == 0)
        own->lanes[request->lane].client_count--;
    leave_if_cut_off(&own->lanes[request->lane], reply.rc);
    deliver(request, rc, why, reply);
}

/* --- calls that may wait --- */

static void private_lane_closed(struct pl_proxy_dialer *dialer)
{
    lane_closed(dialer);
    free(pl_container_of(dialer, struct pl_private_lane, lane.dialer));
}

/* NULL: no memory. */
static struct pl_private_lane *take_private_lane(struct pl_proxy_thread *thread)
{
    struct pl_private_lane *own = thread->lines->idle;

    if (own != NULL) {
        thread->lines->idle = own->next_idle;
        thread->lines->idle_count--;
        return own;
    }
    own = calloc(1, sizeof *own);
    if (own == NULL || open_lane(thread, &own->lane, 0) != 0) {
        free(own);
        return NULL;
    }
    own->lane.dialer.closed = private_lane_closed;
    return own;
}

/* After a failure the origin may still have the call, and only closing the connection ends that. */
static void return_private_lane(struct pl_private_lane *own, int rc)
{
    struct pl_proxy_lines *lines = own->lane.thread->lines;

    if (rc != 0 || own->is_shut || own->lane.client == NULL || lines->idle_count == IDLE_LANES_MAX) {
        close_lane(&own->lane);
        return;
    }
    own->next_idle = lines->idle;
    lines->idle = own;
    lines->idle_count++;
}

static void answered_after_wait(void *state, int rc, const struct pl_reason *why, struct pl_bytes lines)
{
    struct pl_origin_request *request = state;
    struct pl_origin_reply reply = rc == 0 ? read_reply(lines) : (struct pl_origin_reply){ 0 };

    leave_if_cut_off(&request->private_lane->lane, reply.rc);
    return_private_lane(request->private_lane, rc);
    request->private_lane = NULL;
    deliver(request, rc, why, reply);
}

static int send_privately(struct pl_origin_request *request, const struct pl_buf *line)
{
    struct pl_proxy_thread *thread = request->thread;
    uint32_t timeout_ms = request->wait_ms + (uint32_t)thread->proxy->options.settings.origin_timeout_ms;
    int rc = thread->is_closing ? PL_ECLOSED : pl_buf_status(line);

    if (rc != 0)
        return rc;
    request->private_lane = take_private_lane(thread);
    if (request->private_lane == NULL)
        return PL_ENOMEM;
    rc = pl_line_client_send_as(request->private_lane->lane.client, pl_buf_view(line), PL_LINE_CLIENT_WRITE,
                                timeout_ms, answered_after_wait, request);
    if (rc != 0)
        return_private_lane(request->private_lane, rc);
    return rc;
}

/* When only the sending half is closed, the origin still reports whether the call has done anything. */
void pl_proxy_lines_withdraw(struct pl_origin_request *request)
{
    enum { WITHDRAW_MS = 1000 };
    struct pl_private_lane *own = request->private_lane;

    if (own == NULL || own->lane.client == NULL)
        return;
    own->is_shut = pl_line_client_shut(own->lane.client, WITHDRAW_MS);
    if (!own->is_shut)
        close_lane(&own->lane);
}

/* --- requests --- */

static bool has_room(const struct pl_proxy_thread *thread)
{
    uint32_t shares = thread->proxy->options.loop_count;

    return thread->lines->waiting < WAITING_MAX / shares &&
           thread->lines->waiting_bytes < WAITING_BYTES_MAX / shares;
}

static int send_in_lane(struct pl_origin_request *request, const struct pl_buf *line)
{
    struct pl_proxy_thread *thread = request->thread;
    struct pl_connection *c = request->in_order;
    uint32_t timeout_ms = (uint32_t)thread->proxy->options.settings.origin_timeout_ms;
    uint32_t index = choose_lane(request);
    struct lane *lane = &thread->lines->lanes[index];
    unsigned flags = (c != NULL ? PL_LINE_CLIENT_IN_ORDER : 0) |
                     (request->is_write ? PL_LINE_CLIENT_WRITE : 0) |
                     (request->is_write || request->travels_with_writes ? 0 : PL_LINE_CLIENT_REPEATABLE);
    int rc = thread->is_closing ? PL_ECLOSED : has_room(thread) ? pl_buf_status(line) : PL_EOVERLOAD;

    if (rc == 0 && lane->client == NULL)
        rc = open_lane(thread, lane, 0);
    /* A client that asks for less order says so whenever it enters a lane, whose connection may be a new one. */
    if (rc == 0 && c != NULL &&
        (lane->order != c->order.scope || (c->order.scope != PL_LINE_ORDER_ALL && lane->client_count == 0)))
        rc = pass_order_on(lane, c->order.scope, timeout_ms);
    if (rc == 0)
        rc = pl_line_client_send_as(lane->client, pl_buf_view(line), flags, timeout_ms, answered, request);
    if (rc != 0)
        return rc;
    request->size_bytes = line->len;
    request->lane = index;
    lane->request_count++;
    lane->used_ms = uv_now(&thread->loop->uv);
    thread->lines->waiting++;
    thread->lines->waiting_bytes += line->len;
    if (c != NULL && c->at_origin.count++ == 0) {
        c->at_origin.lane = index;
        lane->client_count++;
    }
    return 0;
}

int pl_proxy_lines_send(struct pl_origin_request *request, const struct pl_buf *line)
{
    return request->wait_ms > 0 ? send_privately(request, line) : send_in_lane(request, line);
}

void pl_proxy_lines_close(struct pl_proxy_thread *thread)
{
    while (thread->lines != NULL && thread->lines->idle != NULL)
        close_lane(&take_private_lane(thread)->lane);
    for (uint32_t i = 0; thread->lines != NULL && i < thread->lines->lane_count; i++)
        close_lane(&thread->lines->lanes[i]);
}

void pl_proxy_lines_detach(struct pl_proxy_thread *thread)
{
    if (thread->lines != NULL)
        pl_buf_deinit(&thread->lines->scratch);
    free(thread->lines);
    thread->lines = NULL;
}
