/* SPDX-License-Identifier: MIT */
#include "daemon/line/simple_gets.h"

#include "daemon/forward/forward.h"
#include "daemon/line/line_metrics.h"
#include "protocol/line/line_simple_get.h"

struct gets {
    struct pl_line_simple_get lines[PL_STORE_PREFETCH_MAX];
    struct pl_encoded_key keys[PL_STORE_PREFETCH_MAX];
};

/* No request of the connection waits that a get would have to follow. */
static bool may_begin(const struct pl_connection *c)
{
    return c->first == NULL && c->sequence.first == NULL && c->held == NULL && c->backup == NULL &&
           c->client.loop->options.backend == NULL && !pl_auth_is_due(c);
}

static bool take_line(const struct pl_loop *loop, struct pl_bytes in, struct pl_line_simple_get *out)
{
    return pl_line_take_simple_get(in, out) && out->len <= loop->options.settings.line_bytes_max;
}

/* Fill in the request as run() in connection.c and the parser would. False: the general path must decide. */
static bool begin(struct pl_connection *c, struct pl_request *request, struct pl_bytes table)
{
    struct pl_operation *op = &request->op;

    request->line.verb = &pl_verbs[PL_VERB_GET];
    request->link = &c->client.link;
    request->began_ns = c->read_ns;
    request->owner = c;
    op->asked.table_name = table;
    if (c->auth.key != NULL) {
        request->authenticated = &c->auth;
        if (!pl_auth_was_allowed(&c->auth, &request->line, op) &&
            !pl_key_may(c->auth.key, PL_PERMISSION_READ, table))
            return false;
    }
    return pl_forward_choose(request->loop, op, 0) == PL_RUN_HERE &&
           pl_router_begin_simple_gets(request->loop->router, op);
}

/* The first line has been taken. Returns how many lines have their keys. */
static size_t gather(const struct pl_request *request, struct pl_bytes in, struct gets *gets)
{
    size_t count = 0;

    while (pl_simple_key_encode(&gets->lines[count].key, &request->op.plan.table->keys, &gets->keys[count])) {
        in = pl_bytes(in.data + gets->lines[count].len, in.len - gets->lines[count].len);
        if (++count == PL_STORE_PREFETCH_MAX || !take_line(request->loop, in, &gets->lines[count]) ||
            !pl_bytes_equal(gets->lines[count].table, gets->lines[0].table))
            break;
    }
    return count;
}

static void answer(struct pl_connection *c, struct pl_request *request, const struct pl_line_simple_get *line)
{
    struct pl_loop *loop = request->loop;

    pl_budget_note_request(&loop->budget, line->text.len);
    pl_line_write_reply(pl_client_out(&c->client), line->tag, &request->op);
    if (loop->options.meter == NULL)
        return;
    if (request->op.reply.rc == 0)
        pl_request_meter_count_plain(loop->options.meter, &c->client, PL_VERB_GET, request->op.plan.table,
                                     request->began_ns);
    else
        pl_request_meter_end_line(loop->options.meter, request);
}

static size_t answer_all(struct pl_connection *c, struct pl_request *request, struct gets *gets, size_t count)
{
    struct pl_router *router = request->loop->router;
    size_t used = 0;

    count = pl_router_prepare_simple_gets(router, &request->op, gets->keys, count);
    for (size_t i = 0; i < count && pl_router_simple_get(router, &request->op, &gets->keys[i]); i++) {
        answer(c, request, &gets->lines[i]);
        used += gets->lines[i].len;
    }
    return used;
}

size_t pl_simple_gets_answer(struct pl_connection *c, struct pl_bytes in)
{
    struct pl_request *request;
    struct gets gets;
    size_t used = 0;

    if (!may_begin(c) || !take_line(c->client.loop, in, &gets.lines[0]))
        return 0;
    request = pl_request_take(c->client.loop);
    if (request == NULL)
        return 0;
    if (begin(c, request, gets.lines[0].table))
        used = answer_all(c, request, &gets, gather(request, in, &gets));
    pl_request_release(request);
    return used;
}
