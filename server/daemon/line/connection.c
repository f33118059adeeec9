/* SPDX-License-Identifier: MIT */
#include "daemon/line/connection.h"

#include "daemon/line/handlers.h"
#include "daemon/line/line_metrics.h"
#include "daemon/line/simple_gets.h"
#include "node/stats.h"

static struct pl_connection *of_client(struct pl_client *client)
{
    return pl_container_of(client, struct pl_connection, client);
}

static struct pl_buf *out(struct pl_connection *c)
{
    return pl_client_out(&c->client);
}

static struct pl_loop *loop_of(const struct pl_connection *c)
{
    return c->client.loop;
}

static bool is_in_cache(const struct pl_connection *c)
{
    return loop_of(c)->options.backend != NULL;
}

static void mark_dirty(struct pl_connection *c)
{
    pl_client_mark_dirty(&c->client);
}

/* --- answering --- */

static void answer(struct pl_connection *c, struct pl_request *request)
{
    if (!pl_client_is_open(&c->client))
        return;
    if (request->written)
        pl_link_append(&c->client.link, pl_buf_view(&request->reply));
    else
        pl_request_write_reply(request, out(c));
    mark_dirty(c);
}

static void refuse_line(struct pl_connection *c, const struct pl_line *line, int rc,
                        const struct pl_reason *why)
{
    pl_line_write_error(out(c), line->tag, rc, why);
    pl_request_meter_refuse_line(&c->client, line->verb, rc);
}

/* The request is over, answered or not. May free the connection, when it has disconnected. */
static void release(struct pl_connection *c, struct pl_request *request)
{
    if (loop_of(c)->options.meter != NULL)
        pl_request_meter_end_line(loop_of(c)->options.meter, request);
    c->client.running_bytes -= request->line.text.len;
    c->client.held_bytes -= request->held_bytes;
    pl_request_release(request);
    pl_client_release(&c->client);
}

static void queue_in_order(struct pl_connection *c, struct pl_request *request)
{
    request->next = NULL;
    if (c->first == NULL)
        c->first = request;
    else
        c->last->next = request;
    c->last = request;
}

static void add_tagged(struct pl_connection *c, struct pl_request *request)
{
    request->next = c->tagged;
    request->at = &c->tagged;
    if (c->tagged != NULL)
        c->tagged->at = &request->next;
    c->tagged = request;
}

static void remove_tagged(struct pl_request *request)
{
    *request->at = request->next;
    if (request->next != NULL)
        request->next->at = request->at;
}

/* The first request without a tag, when its reply is known. */
static struct pl_request *take_answerable(struct pl_connection *c)
{
    struct pl_request *request = c->first;

    if (request == NULL || !request->complete)
        return NULL;
    c->first = request->next;
    if (c->first == NULL) {
        c->last = NULL;
    }
    return request;
}

/* The last request without a tag that has written something. NULL: none has. */
static struct pl_request *last_written(const struct pl_connection *c)
{
    struct pl_request *written = NULL;

    for (struct pl_request *request = c->first; request != NULL; request = request->next)
        if (request->complete && pl_request_outcome(request) >= PL_OUTCOME_WRITTEN)
            written = request;
    return written;
}

static size_t reply_bytes_of(const struct pl_request *request)
{
    const struct pl_reply *reply = &request->op.reply;

    return request->reply.len + request->answer.len +
           (!request->written && reply->has_item ? reply->item.bytes.len : 0);
}

/* The reply is known, but an earlier one is not. The flush counts it against the loop's budget. */
static void hold_reply(struct pl_connection *c, struct pl_request *request)
{
    c->client.held_bytes -= request->held_bytes;
    request->held_bytes = reply_bytes_of(request);
    c->client.held_bytes += request->held_bytes;
    mark_dirty(c);
}

/* The first request stays, so the connection does too. So does the last write, which forward_refused() looks for. */
static void drop_held(struct pl_client *client)
{
    struct pl_connection *c = of_client(client);
    struct pl_request *written = last_written(c), *request;

    for (c->last = c->first; c->last != NULL && (request = c->last->next) != NULL;) {
        if (request->complete && request != written) {
            c->last->next = request->next;
            release(c, request);
        } else {
            c->last = request;
        }
    }
    for (request = c->first; request != NULL; request = request->next)
        request->held_bytes = 0;
    client->held_bytes = 0;
}

static void drop_held_if_closed(struct pl_connection *c)
{
    if (c->client.held_bytes > 0 && !pl_client_is_open(&c->client))
        drop_held(&c->client);
}

/*
 * A wait may be over, so look at the input again at the end of this turn. One of the requests in flight is
 * the caller's own.
 */
static void reconsider(struct pl_connection *c)
{
    if (!c->client.blocked)
        return;
    if (c->client.in_order ? c->first == NULL
                           : c->client.in_flight - c->client.parked_calls - 1 <=
                                 loop_of(c)->options.settings.in_flight_max / 2)
        pl_client_defer(&c->client);
}

static void let_held_leave(struct pl_connection *c)
{
    struct pl_request *held = c->held;

    if (held == NULL || !pl_order_may_leave(c->first, held))
        return;
    c->held = NULL;
    if (c->client.blocked)
        pl_client_defer(&c->client);
    pl_rpc_client_hurry(&loop_of(c)->meta->rpc_client);
    pl_request_leave(held);
}

/* The reply of a request that did not end at once has come. */
static void came_back(struct pl_request *request)
{
    struct pl_connection *c = request->owner;

    pl_client_heard(&c->client);
    /* Keep the connection while the requests below are released. */
    pl_client_hold(&c->client);
    request->complete = true;
    if (request->in_order && request != c->first) {
        hold_reply(c, request);
        drop_held_if_closed(c);
    } else if (request->in_order) {
        while ((request = take_answerable(c)) != NULL) {
            answer(c, request);
            release(c, request);
        }
    } else {
        remove_tagged(request);
        answer(c, request);
        release(c, request);
    }
    mark_dirty(c);
    let_held_leave(c);
    reconsider(c);
    pl_client_check_replies(&c->client);
    pl_client_release(&c->client);
}

/* --- forwarding --- */

/*
 * Replies of the leader are always read, and other clients' replies queue behind them. So a client is held back beforehand, by
 * what its requests weigh, and by what their replies may: a page for rows, and for an item as much as its recent ones.
 */
enum { PAGE_BYTES = 1 << 20, FORWARDED_BYTES_MAX = 8 << 20 };

/* A large item is forgotten so slowly that no regular mix of sizes puts more than the limit on its way. */
enum { ITEM_DECAY = 16 };

static bool may_return_item(const struct pl_request *request)
{
    const struct pl_operation *op = &request->op;

    return op->name == PL_OP_GET || (op->name == PL_OP_CALL && pl_call_wait_ms(op) == 0) ||
           op->asked.returns != PL_RETURN_NONE || op->asked.return_old_on_failure;
}

static size_t expected_item_bytes(const struct pl_connection *c)
{
    return c->item_bytes != 0 ? c->item_bytes : PL_ITEM_SIZE_MAX;
}

static void add_weight(struct pl_connection *c, struct pl_request *request)
{
    bool is_read = request->is_scattered || is_in_cache(c) || request->op.cold != NULL
                       ? pl_operation_kind(request->op.name) == PL_OPERATION_READ
                       : request->forward.kind == PL_FORWARD_READ;

    request->expects_item = may_return_item(request);
    request->weight_bytes = request->line.text.len + (is_read && !request->expects_item ? PAGE_BYTES : 0);
    c->items_expected += request->expects_item;
    c->forwarded_bytes += request->weight_bytes;
}

/* The replies of all reads that share a confirmation of the lead become due at once. */
static bool is_set_aside_in_cluster(const struct pl_request *request)
{
    return request->op.cold != NULL && request->loop->role != NULL &&
           pl_operation_kind(request->op.name) == PL_OPERATION_READ;
}

static void remove_weight(struct pl_connection *c, struct pl_request *request)
{
    size_t expected = expected_item_bytes(c), bytes = reply_bytes_of(request);

    c->forwarded_bytes -= request->weight_bytes;
    request->weight_bytes = 0;
    c->items_expected -= request->expects_item;
    if (request->expects_item)
        c->item_bytes = bytes > expected - expected / ITEM_DECAY ? bytes : expected - expected / ITEM_DECAY;
}

static bool has_forwarded_enough(const struct pl_connection *c)
{
    return c->forwarded_bytes + c->items_expected * expected_item_bytes(c) >= FORWARDED_BYTES_MAX;
}

enum { FIRST_ITEM_WAIT_MS = 1000 };

/* A silent leader or origin never tells the size. Later requests must not wait for it, because they may be answered here. */
static void stop_guessing_size(struct pl_connection *c, uint64_t now_ms)
{
    if (c->item_bytes != 0 || !c->client.blocked || !has_forwarded_enough(c) ||
        now_ms < c->client.heard_ms + FIRST_ITEM_WAIT_MS)
        return;
    c->item_bytes = 1;
    pl_client_defer(&c->client);
}

static void fail(struct pl_request *request, int rc, const struct pl_reason *why)
{
    request->op.reply = (struct pl_reply){ 0 };
    pl_operation_fail(&request->op, rc, why);
}

static void forwarded(struct pl_forward *forward, int rc, const struct pl_reason *why)
{
    struct pl_request *request = pl_container_of(forward, struct pl_request, forward);
    struct pl_connection *c = request->owner;

    remove_weight(c, request);
    if (rc == 0)
        rc = pl_request_complete_forward(request);
    request->written = rc == 0;
    if (rc != 0)
        fail(request, rc, why);
    came_back(request);
}

static void forward(struct pl_connection *c, struct pl_request *request)
{
    request->op.reply.rc = 0;
    pl_request_forward(request, request->in_order ? &c->forwarded : NULL, forwarded);
    add_weight(c, request);
}

/* A lost lead gives requests back in any order. One without a tag is forwarded only when none is under way here any more. */
static void forward_in_turn(struct pl_connection *c, struct pl_request *request)
{
    if (request->in_order && (c->running > 0 || c->has_refused))
        c->has_refused = true;
    else
        forward(c, request);
}

/* All are back. As in retry_queue.h, nothing is repeated that a later write has overtaken. */
static void forward_refused(struct pl_connection *c)
{
    struct pl_request *written = last_written(c);

    for (struct pl_request *request = c->first; request != NULL; request = request->next) {
        if (request == written)
            written = NULL;
        if (request->complete || !pl_request_is_refused(request))
            continue;
        request->complete = written != NULL;
        if (request->complete)
            fail(request, PL_ECLOSED, &pl_forward_overtaken);
        else
            forward(c, request);
    }
    c->has_refused = false;
}

/* A GET's item is a view of the database, and cannot wait for the leader's replies to the requests before it. */
static void write_ahead(struct pl_request *request)
{
    pl_buf_clear(&request->reply);
    pl_request_write_reply(request, &request->reply);
    request->written = pl_buf_status(&request->reply) == 0;
    if (!request->written)
        fail(request, PL_ENOMEM, NULL);
}

/* One of this node's own that keeps order with others, in a cluster. */
static void came_back_in_order(struct pl_connection *c, struct pl_request *request)
{
    if (c->has_refused && request->op.asked.consistent)
        fail(request, PL_ENOTLEADER, NULL); /* it must not show an older state than the GET before it will */
    request->complete = !pl_request_is_refused(request);
    if (!request->complete)
        c->has_refused = true;
    else if (request != c->first && request->op.name == PL_OP_GET)
        write_ahead(request);
    if (request->complete && request != c->first)
        hold_reply(c, request);
    if (c->has_refused && c->running == 0)
        forward_refused(c);
    if (c->first->complete)
        came_back(c->first);
    else
        drop_held_if_closed(c);
}

/* --- running --- */

static void done(struct pl_request *request)
{
    struct pl_connection *c = request->owner;

    if (request->is_scattered) {
        if (request->in_order)
            pl_order_remove(&c->order, request);
        c->scattered--;
        remove_weight(c, request);
        came_back(request);
        return;
    }
    c->running -= request->in_order;
    if (request->weight_bytes > 0)
        remove_weight(c, request);
    if (request->in_order && loop_of(c)->role != NULL)
        came_back_in_order(c, request);
    else if (pl_request_is_refused(request))
        forward(c, request);
    else
        came_back(request);
}

static bool is_write(enum pl_operation_name name)
{
    return pl_operation_kind(name) == PL_OPERATION_WRITE;
}

/* Which requests without a tag this one may run with: they keep the order in which they began. */
static enum pl_pipeline pipeline_of(const struct pl_verb *verb, enum pl_operation_name name)
{
    if (verb->kind != PL_VERB_OPERATION || (verb->flags & PL_VERB_NO_PIPELINE) != 0)
        return PL_PIPELINE_NONE;
    return is_write(name) ? PL_PIPELINE_WRITES : name == PL_OP_GET ? PL_PIPELINE_GETS : PL_PIPELINE_NONE;
}

/* Answer the request now, or after those before it. */
static void finish(struct pl_connection *c, struct pl_request *request)
{
    if (request->in_order && c->first != NULL) {
        request->complete = true;
        queue_in_order(c, request);
        hold_reply(c, request);
        return;
    }
    answer(c, request);
    release(c, request);
}

/* A lookup may wait for a fill, here or at the leader, and later requests would overtake it then. */
static bool may_await_fill(const struct pl_request *request, bool is_forwarded)
{
    return pl_operation_is_lookup(&request->op) && (is_forwarded || request->op.plan.awaits_fill);
}

static void wait_for_reply(struct pl_connection *c, struct pl_request *request, bool is_forwarded)
{
    if (!request->in_order) {
        add_tagged(c, request);
        return;
    }
    queue_in_order(c, request);
    c->pipeline = may_await_fill(request, is_forwarded) ? PL_PIPELINE_NONE
                                                        : pipeline_of(request->line.verb, request->op.name);
}

static bool may_leave(struct pl_request *request)
{
    struct pl_connection *c = request->owner;

    if (!request->in_order)
        return true;
    if (pl_order_add(&c->order, request) && c->running == 0 && c->forwarded.first == NULL && !c->has_refused)
        return true;
    if (!pl_order_may_leave(c->first, request)) {
        c->held = request;
        pl_node_count_order_wait(loop_of(c)->options.node);
    }
    return c->held == NULL;
}

static bool is_single_read(const struct pl_verb *verb)
{
    return verb == &pl_verbs[PL_VERB_GET] || verb == &pl_verbs[PL_VERB_QUERY] ||
           verb == &pl_verbs[PL_VERB_SCAN] || verb == &pl_verbs[PL_VERB_COUNT];
}

static void run(struct pl_connection *c, const struct pl_line *line)
{
    struct pl_request *request = pl_request_take(loop_of(c));

    if (request == NULL) {
        pl_line_write_error(out(c), line->tag, PL_ENOMEM, NULL);
        return;
    }
    request->line = *line;
    request->link = &c->client.link;
    request->rows = out(c);
    request->deferrable = request->may_be_cold = true;
    request->sequence = line->tag.len > 0 && is_single_read(line->verb) ? NULL : &c->sequence;
    request->began_ns = c->read_ns;
    request->may_leave = may_leave;
    request->done = done;
    request->owner = c;
    if (c->auth.key != NULL)
        request->authenticated = &c->auth;
    request->in_order = line->tag.len == 0;
    request->behind_forwarded = request->in_order && c->forwarded.first != NULL;
    c->may_be_slow = line->verb != &pl_verbs[PL_VERB_GET] && line->verb != &pl_verbs[PL_VERB_PUT];
    c->client.running_bytes += line->text.len;
    pl_budget_note_request(&loop_of(c)->budget, line->text.len);
    pl_client_hold(&c->client);
    if (!pl_request_run(request)) {
        wait_for_reply(c, request, false);
        c->running += request->in_order && !request->is_scattered;
        c->scattered += request->is_scattered;
        if (request->is_scattered || is_in_cache(c) || is_set_aside_in_cluster(request))
            add_weight(c, request);
    } else if (pl_request_is_refused(request)) {
        wait_for_reply(c, request, true);
        forward_in_turn(c, request);
    } else {
        if (request->is_scattered && request->in_order)
            pl_order_remove(&c->order, request);
        finish(c, request);
    }
}

/* --- verbs that are answered here --- */

static void answer_here(struct pl_connection *c, struct pl_line *line)
{
    struct pl_line_control control;
    int rc;

    control.connection = c;
    control.client = &c->client;
    control.auth = &c->auth;
    control.out = out(c);
    control.tail = (struct pl_tail_owner){ .client = &c->client, .out = out(c), .slot = &c->tail };
    rc = pl_line_control_answer(&control, line);
    if (rc != 0)
        refuse_line(c, line, rc, &control.why);
}

/* --- reading requests --- */

/* As far as it is known before the arguments are read: the word after BATCH says whether it writes. */
static enum pl_operation_name operation_of(const struct pl_line *line)
{
    if (line->verb == &pl_verbs[PL_VERB_BATCH] && pl_bytes_has_prefix(line->rest, pl_str(" WRITE ")))
        return PL_OP_BATCH_WRITE;
    return line->verb->operation;
}

/*
 * In a cluster a GET may have to be repeated, so no write follows it. And a node that has begun to lead lets what it has
 * forwarded come back, or a busy connection would go on forwarding to itself.
 */
static bool may_follow_in_cluster(const struct pl_connection *c, enum pl_pipeline next)
{
    if (loop_of(c)->is_spread)
        return true; /* see order.h */
    return next == c->pipeline && !c->has_refused && c->scattered == 0 &&
           (c->forwarded.first == NULL || pl_role_lead_term(loop_of(c)->role) == 0);
}

/*
 * May a request without a tag run now? Writes may follow writes. Both GETs and writes may follow GETs, which
 * are done before this turn's writes are sent. Everything else waits.
 */
static bool may_follow(struct pl_connection *c, const struct pl_line *line)
{
    enum pl_pipeline next;

    if (c->first == NULL)
        return true;
    next = line->verb == NULL ? PL_PIPELINE_NONE : pipeline_of(line->verb, operation_of(line));
    if (next == PL_PIPELINE_NONE || c->pipeline == PL_PIPELINE_NONE)
        return false;
    if (is_in_cache(c)) /* a fill must not see a later write */
        return next == c->pipeline;
    return loop_of(c)->role == NULL ? next >= c->pipeline : may_follow_in_cluster(c, next);
}

static bool must_wait(struct pl_connection *c, const struct pl_line *line)
{
    c->client.in_order = c->backup != NULL || c->held != NULL || (line->tag.len == 0 && !may_follow(c, line));
    return c->client.in_order;
}

/* These need the node, which a cache does not have. */
static bool is_for_backend(const struct pl_connection *c, const struct pl_verb *verb)
{
    return is_in_cache(c) && (verb->kind == PL_VERB_LASTING || (verb->flags & PL_VERB_NEEDS_NODE) != 0);
}

static void serve(struct pl_connection *c, struct pl_line *line)
{
    if (pl_auth_is_due(c) && !line->verb->open)
        refuse_line(c, line, PL_ENEEDAUTH, NULL);
    else if (pl_request_takes(line->verb) || is_for_backend(c, line->verb))
        run(c, line);
    else
        answer_here(c, line);
}

/* False when the line must wait, and nothing was done. */
static bool begin(struct pl_connection *c, struct pl_bytes text)
{
    struct pl_line line;
    struct pl_reason why;
    int rc;

    if (pl_line_is_blank(text))
        return true;
    why.text[0] = '\0';
    rc = pl_line_read(text, &line, &why);
    if (must_wait(c, &line))
        return false;
    if (rc != 0)
        refuse_line(c, &line, rc, &why);
    else if (line.verb != &pl_verbs[PL_VERB_AUTH])
        serve(c, &line);
    else if (!pl_auth_answer(c, &line))
        return false;
    mark_dirty(c);
    return true;
}

/* Before a client has authenticated it needs no long lines, and must not make the server hold memory. */
enum { OPEN_LINE_BYTES_MAX = 1024 };

static size_t line_bytes_max(const struct pl_connection *c)
{
    return pl_auth_is_due(c) ? OPEN_LINE_BYTES_MAX : loop_of(c)->options.settings.line_bytes_max;
}

enum { TAG_WINDOW_BYTES = PL_LINE_TAG_MAX + 8 };

/* The same for a line that is too long; only its tag is read. */
static bool refuse_long(struct pl_connection *c, struct pl_bytes text)
{
    int rc = pl_auth_is_due(c) ? PL_ENEEDAUTH : PL_ESYNTAX;
    struct pl_line line;
    struct pl_reason why = { .text = "" };

    (void)pl_line_read(pl_bytes(text.data, text.len < TAG_WINDOW_BYTES ? text.len : TAG_WINDOW_BYTES), &line,
                       NULL);
    line.verb = NULL;
    if (must_wait(c, &line))
        return false;
    if (rc == PL_ESYNTAX)
        pl_reason_set(&why, rc, "a request has at most %zu bytes: this one was longer, and was not looked at",
                      line_bytes_max(c));
    refuse_line(c, &line, rc, &why);
    mark_dirty(c);
    return true;
}

static const char *line_end(struct pl_connection *c, struct pl_bytes rest)
{
    size_t known = c->scanned_bytes < rest.len ? c->scanned_bytes : rest.len;

    return memchr(rest.data + known, '\n', rest.len - known);
}

/* A method and a path. The beginning is enough, because a web page can make the line longer than any limit. */
static bool begins_as_http(struct pl_bytes line)
{
    size_t len = 0;

    while (len < line.len && line.data[len] >= 'A' && line.data[len] <= 'Z')
        len++;
    line = pl_bytes(line.data + len, line.len - len);
    return len > 0 &&
           (pl_bytes_has_prefix(line, pl_str(" /")) || pl_bytes_has_prefix(line, pl_str(" http://")) ||
            pl_bytes_has_prefix(line, pl_str(" * HTTP/")));
}

/* A browser posts to any port for any page, and the lines of the body would run as requests. */
static void refuse_http(struct pl_connection *c)
{
    static const struct pl_reason why = {
        "this port does not speak HTTP: the DynamoDB API is at the address of --http"
    };

    pl_client_log_closing(&c->client, "it sent HTTP to the line protocol's port");
    pl_line_write_error(out(c), pl_str(""), PL_ESYNTAX, &why);
    pl_client_finish(&c->client);
}

/* Returns their bytes. Other verbs pay only for a look at their first letter. */
static size_t consume_simple_gets(struct pl_connection *c, struct pl_bytes rest)
{
    size_t len = rest.data[0] == 'G' || rest.data[0] == '#' ? pl_simple_gets_answer(c, rest) : 0;

    if (len == 0)
        return 0;
    c->scanned_bytes = 0;
    c->may_be_slow = true;
    mark_dirty(c);
    return len;
}

/*
 * Handle the first line of `rest`, or several simple gets. Returns their bytes, or 0 when the line is incomplete or
 * must wait (then `blocked`).
 */
static size_t consume_line(struct pl_connection *c, struct pl_bytes rest)
{
    size_t most = line_bytes_max(c);
    const char *newline = line_end(c, rest);
    size_t len = newline == NULL ? rest.len : (size_t)(newline - rest.data), simple_len;

    if (c->skipping) {
        c->skipping = newline == NULL;
        return len + (newline != NULL);
    }
    if (newline == NULL && len <= most) {
        c->scanned_bytes = len;
        return 0;
    }
    if (!c->has_spoken && begins_as_http(rest)) {
        refuse_http(c);
        return rest.len;
    }
    c->has_spoken = true;
    if (c->tail != NULL && !c->tail->opening)
        pl_tail_end(c->tail);
    c->client.blocked = c->tail != NULL || !pl_client_has_room(&c->client) || has_forwarded_enough(c);
    if (c->client.blocked)
        return 0;
    simple_len = consume_simple_gets(c, rest);
    if (simple_len > 0)
        return simple_len;
    c->client.blocked = len > most ? !refuse_long(c, rest)
                                   : !begin(c, pl_bytes(rest.data, len - (len > 0 && newline[-1] == '\r')));
    if (c->client.blocked)
        return 0;
    c->scanned_bytes = 0;
    c->skipping = newline == NULL;
    return len + (newline != NULL);
}

enum { PAUSED_MS = 3000 };

/*
 * While this process was paused, the client may have reset the connection and gone on at another node. The kernel
 * still delivers its old requests, which would overwrite newer writes.
 */
static void ignore_if_abandoned(struct pl_connection *c)
{
    struct pl_remote remote;

    if (c->heartbeat_ms == 0 || uv_now(&loop_of(c)->uv) < c->heartbeat_ms + PAUSED_MS)
        return;
    pl_link_remote(&c->client.link, &remote);
    if (remote.host[0] != '\0')
        return;
    c->client.ignores_input = c->client.ending = true;
    mark_dirty(c);
}

/* A client with many requests delays the others by this time, and by one request or a few gets and puts. */
enum { SLICE_NS = 5 * 1000 * 1000, SLICE_LINES = 16 };

/*
 * GETs wait so that they are looked up together. With more than one group of them, their requests would leave the processor's cache, and
 * nobody would know how large their replies are.
 */
static void answer_waiting_gets(struct pl_loop *loop)
{
    if (++loop->line_count % PL_STORE_PREFETCH_MAX == 0 && loop->router != NULL)
        pl_router_flush(loop->router);
}

/* Of a connection with input left. See `backlog_ns`. */
static bool waits_for_work(const struct pl_connection *c)
{
    const struct pl_client *client = &c->client;

    if (!client->blocked)
        return client->deferred;
    if (c->tail != NULL || c->backup != NULL)
        return false;
    if (client->in_order)
        return c->first != NULL && !pl_line_waits_on_purpose(c->first);
    return client->waiting_calls == 0 &&
           (client->in_flight >= loop_of(c)->options.settings.in_flight_max || has_forwarded_enough(c));
}

static size_t consume(struct pl_client *client, struct pl_bytes in)
{
    struct pl_connection *c = of_client(client);
    uint64_t start_ns = uv_hrtime();
    size_t used = 0, len;

    c->read_ns = client->backlog_ns != 0 ? client->backlog_ns : start_ns;
    ignore_if_abandoned(c);
    for (uint32_t lines = 1; used < in.len && !client->ignores_input; lines++) {
        len = consume_line(c, pl_bytes(in.data + used, in.len - used));
        if (len == 0)
            break;
        used += len;
        answer_waiting_gets(loop_of(c));
        if ((c->may_be_slow || lines % SLICE_LINES == 0) && used < in.len &&
            uv_hrtime() - start_ns > SLICE_NS) {
            pl_client_defer(client);
            break;
        }
    }
    client->backlog_ns = used < in.len && waits_for_work(c) ? c->read_ns : 0;
    return used;
}

static bool is_owed_more(const struct pl_client *client)
{
    const struct pl_connection *c = pl_container_of(client, const struct pl_connection, client);

    return c->skipping || (client->input.len > 0 && !client->blocked && client->in_flight == 0);
}

static bool is_quiet(const struct pl_client *client)
{
    const struct pl_connection *c = pl_container_of(client, const struct pl_connection, client);

    return c->first == NULL && c->scattered == 0 && c->tail == NULL && !c->skipping && c->auth.due_ms == 0;
}

static void notified(struct pl_client *client)
{
    struct pl_connection *c = of_client(client);

    if (c->tail != NULL)
        pl_tail_resume(c->tail);
    else if (c->backup != NULL)
        pl_backup_sender_resume(c->backup);
}

static void send_heartbeat(struct pl_connection *c, uint64_t now_ms)
{
    struct pl_client *client = &c->client;

    ignore_if_abandoned(c);
    c->heartbeat_ms = now_ms;
    if (!pl_client_is_open(client) || pl_link_unsent(&client->link) > 0 ||
        (client->in_flight == 0 && client->input.len == 0))
        return;
    pl_buf_append_byte(out(c), '\n');
    mark_dirty(c);
}

static void tick(struct pl_client *client, uint64_t now_ms)
{
    struct pl_connection *c = of_client(client);

    if (c->auth.due_ms != 0) /* the verdict on a proof may be due */
        pl_client_defer(client);
    stop_guessing_size(c, now_ms);
    if (c->heartbeat_ms != 0)
        send_heartbeat(c, now_ms);
    if (c->tail != NULL)
        pl_tail_tick(c->tail, now_ms);
}

static void describe(const struct pl_client *client, struct pl_client_activity *activity)
{
    const struct pl_connection *c = pl_container_of(client, const struct pl_connection, client);
    const struct pl_request *oldest = c->first;

    for (const struct pl_request *request = c->tagged; request != NULL; request = request->next)
        if (oldest == NULL || request->began_ns <= oldest->began_ns)
            oldest = request;
    if (c->tail != NULL)
        pl_line_describe_tail(c->tail, activity);
    else if (c->backup != NULL)
        *activity = (struct pl_client_activity){ .state = PL_CLIENT_STREAMS, .operation = "BACKUP" };
    else if (oldest != NULL)
        pl_line_describe_request(oldest, activity);
}

static void deinit(struct pl_client *client)
{
    pl_auth_deinit(&of_client(client)->auth);
}

static void refuse(struct pl_buf *to, int rc, const struct pl_reason *why)
{
    pl_line_write_error(to, pl_str(""), rc, why);
}

const struct pl_client_kind pl_connection_kind = {
    .protocol = "line",
    .size_bytes = sizeof(struct pl_connection),
    .consume = consume,
    .is_owed_more = is_owed_more,
    .notified = notified,
    .is_quiet = is_quiet,
    .tick = tick,
    .drop_held = drop_held,
    .deinit = deinit,
    .describe = describe,
    .refuse = refuse,
};
