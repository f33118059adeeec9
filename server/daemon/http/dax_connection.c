/* SPDX-License-Identifier: MIT */
#include "daemon/http/dax_connection.h"

#include "daemon/http/dax_access.h"
#include "daemon/http/dax_shared.h"
#include "daemon/http/endpoint.h"
#include "daemon/http/exchange.h"
#include "model/matched_words.h"
#include "protocol/dynamo/call.h"

enum {
    UNAUTHORIZED_BYTES_MAX = 64 * 1024, /* of a request before a key is accepted */
    BATCH_ATTEMPTS_MAX = 10,            /* they are a tick apart */
    SLICE_NS = 5 * 1000 * 1000,         /* after which a client's further requests wait for the next turn */
    SLICE_REQUESTS = 64,                /* of one client in one turn */
};

enum state {
    IDLE,
    RUNNING,
    DESCRIBING,      /* a table that the translation needs */
    TRANSLATES_NEXT, /* in the next turn */
    RESENDS_NEXT,    /* at the next tick: the unprocessed writes of a batch */
    SAVING,          /* an attribute list, on a worker */
};

struct connection {
    struct pl_client client;
    enum state state; /* all but IDLE hold the client */
    struct pl_dax_access access;
    struct pl_dax_call call;
    uint64_t began_ns; /* of the request, if the loop has a meter */
    uint32_t attempt_count;
    struct pl_buf unheard; /* takes the reply when the link has been closed, and has no buffer any more */

    uv_work_t work;
    uint64_t list_number;
    int save_rc;

    size_t gathered_bytes;      /* of an incomplete request, which stays in the input */
    uint64_t gathered_since_ms; /* when its first byte came */
    struct pl_dax_framer framer;
};

static struct connection *of_client(struct pl_client *client)
{
    return pl_container_of(client, struct connection, client);
}

static struct pl_buf *out(struct connection *c)
{
    return c->client.gone ? &c->unheard : pl_client_out(&c->client);
}

static bool is_api_call(const struct connection *c)
{
    return c->call.method <= PL_DAX_KEY_SCHEMA;
}

static uint32_t call_index_of(const struct connection *c)
{
    return pl_dynamo_call_index(pl_dax_target(c->call.method));
}

/* --- ending a request --- */

/* Its reply is written. `error_type` is empty if it has succeeded. May free the connection, when it has disconnected. */
static void finish(struct connection *c, struct pl_bytes error_type)
{
    struct pl_request_meter *meter = c->client.loop->options.meter;

    if (meter != NULL && c->began_ns != 0 && is_api_call(c)) {
        struct pl_metered_request metered = { .client = &c->client,
                                              .protocol = PL_METERED_DAX,
                                              .index = call_index_of(c),
                                              .error_code = error_type,
                                              .duration_ns = uv_hrtime() - c->began_ns,
                                              .name = c->call.table_name,
                                              .needs_names = true };

        pl_request_meter_count(meter, &metered);
        for (const struct pl_dax_table *table = c->call.tables; c->call.part_count > 1 && table != NULL;)
            pl_request_meter_count_table(meter, &metered, pl_dax_take_table_name(&table));
    }
    pl_dax_call_reset(&c->call);
    c->state = IDLE;
    c->client.running_bytes = 0;
    pl_client_heard(&c->client);
    pl_client_mark_dirty(&c->client);
    if (c->client.blocked)
        pl_client_defer(&c->client);
    pl_client_check_replies(&c->client);
    pl_client_release(&c->client);
}

static void refuse(struct connection *c, const char *type, const char *message)
{
    pl_dax_write_error(out(c), type, message);
    finish(c, pl_str(type));
}

static void conclude(struct connection *c, int rc)
{
    if (rc == 0)
        finish(c, pl_str(""));
    else
        refuse(c, pl_error_code(rc), pl_reason_text(&c->call.why, rc));
}

/* --- calls of the API --- */

static void answered(struct pl_exchange *x);

/* Checked before every step, because the keys may have changed in between. False: the request has ended. */
static bool admit(struct connection *c)
{
    const char *message, *type = pl_dax_access_check(&c->access, c->client.loop, &message);

    pl_client_set_key(&c->client, c->access.key);
    if (type != NULL)
        refuse(c, type, message);
    return type == NULL;
}

static void run(struct connection *c, enum state state)
{
    struct pl_exchange *x = pl_exchange_take(c->client.loop->http_shared);

    if (x == NULL) {
        conclude(c, PL_ENOMEM);
        return;
    }
    c->state = state;
    x->client = &c->client;
    x->answered = answered;
    x->call.dynamo.access.key = c->access.key;
    pl_endpoint_run(x, pl_dax_target(state == DESCRIBING ? PL_DAX_KEY_SCHEMA : c->call.method),
                    pl_buf_view(&c->call.json));
}

static void translate(struct connection *c)
{
    int rc = pl_dax_translate(&c->call, pl_loop_tables(c->client.loop), c->access.key);

    if (rc == 0 || rc == PL_ENOTABLE)
        run(c, rc == 0 ? RUNNING : DESCRIBING);
    else
        conclude(c, rc);
}

static void give_up_batch(struct connection *c)
{
    refuse(c, pl_error_code(PL_ETHROUGHPUT),
           "some writes of the batch remain unprocessed, and the others may have happened: send it again");
}

static void answered(struct pl_exchange *x)
{
    struct connection *c = of_client(x->client);
    struct pl_bytes error_type = { 0 };
    size_t reply_start = out(c)->len;
    int rc = 0;

    if (x->reply.status != 200)
        error_type = pl_dax_write_failure(&c->call, x->reply.status, x->answer, out(c));
    else if (c->state == DESCRIBING)
        rc = pl_dax_learn_table(&c->call, x->answer);
    else
        rc = pl_dax_write_result(&c->call, x->answer, out(c));
    pl_exchange_release(c->client.loop->http_shared, x);
    if (c->attempt_count > 0 && pl_bytes_equal(error_type, pl_str(pl_error_code(PL_ETHROUGHPUT)))) {
        out(c)->len = reply_start; /* all of the batch's rest is still unprocessed */
        error_type.len = 0;
        rc = PL_ETHROUGHPUT;
    }
    if (error_type.len > 0) {
        finish(c, error_type);
    } else if (!pl_client_is_open(&c->client)) {
        conclude(c, rc);
    } else if (rc == PL_ETHROUGHPUT && ++c->attempt_count == BATCH_ATTEMPTS_MAX) {
        give_up_batch(c);
    } else if (rc == PL_ETHROUGHPUT) {
        c->state = RESENDS_NEXT;
    } else if (rc == 0 && c->state == DESCRIBING) {
        c->state = TRANSLATES_NEXT;
        pl_link_read_stop(&c->client.link); /* a deferred client must not receive */
        pl_client_heard(&c->client);
        pl_client_defer(&c->client);
    } else {
        conclude(c, rc);
    }
}

/* --- attribute lists --- */

static void save_list(uv_work_t *work)
{
    struct connection *c = pl_container_of(work, struct connection, work);

    c->save_rc = pl_dax_shared_define(work->data, pl_buf_view(&c->call.json), &c->call.why);
}

static void conclude_definition(struct connection *c, int rc)
{
    if (rc == 0)
        pl_dax_write_list_number(out(c), c->list_number);
    else
        pl_log(c->client.loop->options.logger, PL_LOG_ERROR, "cannot save an attribute list", "%s",
               pl_reason_text(&c->call.why, rc));
    conclude(c, rc);
}

static void list_saved(uv_work_t *work, int status)
{
    struct connection *c = pl_container_of(work, struct connection, work);

    PL_ASSERT(status == 0); /* it is never cancelled */
    conclude_definition(c, c->save_rc);
}

/* The client will use the number for as long as it runs, so it gets it only when the list is durable. */
static void define_list(struct connection *c)
{
    struct pl_loop *loop = c->client.loop;
    int rc = pl_dax_access_may_write(&c->access)
                 ? pl_dax_read_list(&c->call)
                 : pl_reason_set(&c->call.why, PL_EDENIED,
                                 "the access key has no permission to write to any table");

    if (rc != 0) {
        conclude(c, rc);
        return;
    }
    rc = pl_dax_names_check(c->call.names, pl_buf_view(&c->call.json), &c->list_number, &c->call.why);
    if (rc != PL_ENOTFOUND) {
        conclude_definition(c, rc);
        return;
    }
    c->state = SAVING;
    c->work.data = loop->options.dax;
    PL_ASSERT(uv_queue_work(&loop->uv, &c->work, save_list, list_saved) ==
              0); /* fails only without a function */
}

/* --- discovery --- */

static int write_endpoint(struct connection *c)
{
    const struct pl_dax_shared *shared = c->client.loop->options.dax;
    struct pl_address address = shared->advertised;
    union {
        struct sockaddr_storage storage;
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } at = { .storage = shared->resolved };
    struct pl_bytes bytes = pl_bytes(&at.v4.sin_addr, sizeof at.v4.sin_addr);
    int len = sizeof at;

    if (address.host[0] == '\0') {
        if (uv_tcp_getsockname(&c->client.link.tcp, &at.any, &len) != 0 ||
            uv_ip_name(&at.any, address.host, sizeof address.host) != 0)
            return PL_ECLOSED;
        address.port = ntohs(at.any.sa_family == AF_INET ? at.v4.sin_port : at.v6.sin6_port);
    }
    if (at.any.sa_family == AF_INET6) {
        size_t prefix_len = IN6_IS_ADDR_V4MAPPED(&at.v6.sin6_addr) ? 12 : 0;

        bytes = pl_bytes(at.v6.sin6_addr.s6_addr + prefix_len, sizeof at.v6.sin6_addr - prefix_len);
    }
    pl_dax_write_endpoint(out(c), address.host, bytes, address.port);
    return 0;
}

/* --- receiving --- */

static void serve(struct connection *c, const struct pl_dax_frame *frame)
{
    struct pl_loop *loop = c->client.loop;
    int rc;

    if (frame->method == PL_DAX_GREETING) {
        c->call.names = loop->options.dax->names;
        pl_dax_call_reset(&c->call);
        return;
    }
    rc = pl_dax_call_begin(&c->call, frame);
    if (frame->method == PL_DAX_AUTHORIZE) {
        if (rc == 0)
            pl_dax_access_authorize(&c->access, &c->client, &c->call);
        else
            pl_client_cut(&c->client); /* this method has no reply that could say so */
        pl_dax_call_reset(&c->call);
        return;
    }
    pl_client_hold(&c->client);
    c->began_ns = loop->options.meter != NULL ? uv_hrtime() : 0;
    c->client.running_bytes = frame->len;
    pl_budget_note_request(&c->client.loop->budget, c->client.running_bytes);
    c->attempt_count = 0;
    if (!admit(c))
        return;
    if (rc != 0)
        conclude(c, rc);
    else if (is_api_call(c))
        translate(c);
    else if (frame->method == PL_DAX_NUMBER_OF_LIST)
        define_list(c);
    else if (frame->method == PL_DAX_LIST_OF_NUMBER)
        conclude(c, pl_dax_answer_list(&c->call, out(c)));
    else
        conclude(c, write_endpoint(c));
}

static void count_gathered(struct connection *c, size_t len)
{
    if (c->gathered_bytes == 0)
        c->gathered_since_ms = uv_now(&c->client.loop->uv);
    c->gathered_bytes = len;
}

/* Nobody knows where the next request begins. */
static void close_with_error(struct connection *c, const char *type, const char *message)
{
    struct pl_metered_request metered = { .client = &c->client,
                                          .protocol = PL_METERED_DAX,
                                          .index = PL_DYNAMO_CALL_TOTAL,
                                          .error_code = pl_str(type) };

    if (c->client.loop->options.meter != NULL)
        pl_request_meter_count(c->client.loop->options.meter, &metered);
    count_gathered(c, 0);
    pl_dax_write_error(out(c), type, message);
    pl_client_finish(&c->client);
}

/* Returns the length of the request that has begun to run. 0: there is none. */
static size_t receive(struct connection *c, struct pl_bytes in)
{
    const char *message, *refusal = pl_dax_access_check(&c->access, c->client.loop, &message);
    size_t bytes_max = refusal == NULL ? PL_DAX_REQUEST_BYTES_MAX : UNAUTHORIZED_BYTES_MAX;
    struct pl_dax_frame frame;
    int rc = pl_dax_frame_find(&c->framer, in, bytes_max, &frame, &c->call.why);

    count_gathered(c, rc == 0 && frame.len == 0 ? in.len : 0);
    if (rc == PL_EINVALID && refusal != NULL)
        close_with_error(c, refusal, message);
    else if (rc != 0)
        close_with_error(c, pl_error_code(rc), pl_reason_text(&c->call.why, rc));
    else if (frame.len > 0)
        serve(c, &frame);
    return frame.len;
}

static size_t consume(struct pl_client *client, struct pl_bytes in)
{
    struct connection *c = of_client(client);
    uint64_t start_ns = 0;
    size_t used = 0;

    if (c->state == TRANSLATES_NEXT && admit(c))
        translate(c);
    for (int count = 0; used < in.len; count++) {
        size_t len;

        client->blocked = !pl_client_has_room(client) || c->state != IDLE;
        client->in_order = c->state != IDLE;
        if (client->blocked)
            break;
        if (count == 1) /* usually there is only one request */
            start_ns = uv_hrtime();
        if (count == SLICE_REQUESTS || (count > 1 && uv_hrtime() - start_ns > SLICE_NS)) {
            pl_client_defer(client);
            break;
        }
        len = receive(c, pl_bytes(in.data + used, in.len - used));
        if (len == 0)
            break;
        used += len;
    }
    return used;
}

/* --- waiting --- */

static bool is_owed_more(const struct pl_client *client)
{
    return pl_container_of(client, const struct connection, client)->gathered_bytes > 0;
}

static bool is_quiet(const struct pl_client *client)
{
    return !is_owed_more(client);
}

/* The client holds itself during this call. */
static void notified(struct pl_client *client)
{
    struct connection *c = of_client(client);

    if (client->gone && (c->state == TRANSLATES_NEXT || c->state == RESENDS_NEXT))
        conclude(c, PL_ECLOSED);
}

static void tick(struct pl_client *client, uint64_t now_ms)
{
    struct connection *c = of_client(client);
    const struct pl_http_options *options = client->loop->options.http;
    uint64_t waited_ms = now_ms > c->gathered_since_ms ? now_ms - c->gathered_since_ms : 0;

    if (c->state == RESENDS_NEXT && client->loop->stopping)
        give_up_batch(c);
    else if (c->state == RESENDS_NEXT && admit(c))
        run(c, RUNNING);
    else if (c->gathered_bytes > 0 && options->head_timeout_ms > 0 && waited_ms > options->head_timeout_ms &&
             c->gathered_bytes < waited_ms / 1000 * options->body_rate_min)
        close_with_error(c, "RequestTimeoutException", "the request has arrived too slowly");
}

static void deinit(struct pl_client *client)
{
    struct connection *c = of_client(client);

    pl_dax_access_deinit(&c->access);
    pl_dax_call_deinit(&c->call);
    pl_buf_deinit(&c->unheard);
}

static void describe(const struct pl_client *client, struct pl_client_activity *activity)
{
    const struct connection *c = pl_container_of(client, const struct connection, client);

    if (c->state == IDLE || !is_api_call(c) || call_index_of(c) == PL_DYNAMO_CALL_TOTAL)
        return;
    activity->operation = pl_dynamo_calls[call_index_of(c)]->name;
    activity->name = c->call.table_name;
    activity->began_ns = c->began_ns;
}

static void refuse_client(struct pl_buf *to, int rc, const struct pl_reason *why)
{
    pl_dax_write_error(to, pl_error_code(rc),
                       rc == PL_ESYNTAX ? PL_WORDS_REQUIRES_TLS ": use daxs://" : pl_reason_text(why, rc));
}

const struct pl_client_kind pl_dax_connection_kind = {
    .protocol = "dax",
    .size_bytes = sizeof(struct connection),
    .is_never_idle = true, /* after the server has closed a pooled connection, a client's next call hangs */
    .consume = consume,
    .is_owed_more = is_owed_more,
    .notified = notified,
    .tick = tick,
    .is_quiet = is_quiet,
    .deinit = deinit,
    .describe = describe,
    .refuse = refuse_client,
};
