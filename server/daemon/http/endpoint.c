/* SPDX-License-Identifier: MIT */
#include "daemon/http/endpoint.h"

#include "daemon/forward/forward.h"
#include "daemon/http/console.h"
#include "daemon/http/http_metrics.h"
#include "daemon/http/local_endpoint.h"
#include "daemon/http/procedure_endpoint.h"
#include "daemon/line/line_call.h"
#include "daemon/loop/client.h"
#include "node/node_instance.h"
#include "protocol/dynamo/call.h"
#include "protocol/dynamo/listing.h"

static struct pl_loop *loop_of(const struct pl_exchange *x)
{
    return x->client->loop;
}

static struct pl_http_shared *shared(const struct pl_exchange *x)
{
    return loop_of(x)->http_shared;
}

static struct pl_bytes table_in_input(const struct pl_dynamo_request *call)
{
    return call->input != NULL && pl_dynamo_has(call->input, "TableName")
               ? pl_dynamo_get_text(call->input, "TableName")
               : pl_str("");
}

/* The first table of a batch, which leads to the others. NULL: the call is no batch. */
static const struct pl_dynamo_node *tables_of_batch(const struct pl_dynamo_request *call)
{
    bool is_batch = call->call == &pl_dynamo_batch_get_item || call->call == &pl_dynamo_batch_write_item;

    return is_batch && call->input != NULL && pl_dynamo_has(call->input, "RequestItems")
               ? pl_dynamo_get(call->input, "RequestItems")->first
               : NULL;
}

void pl_endpoint_describe(const struct pl_exchange *x, struct pl_client_activity *out)
{
    const struct pl_dynamo_request *call = &x->call.dynamo;

    if (x->line_call != NULL) {
        pl_line_call_describe(x->line_call, out);
    } else if (x->began_ns != 0 && x->call_index < PL_DYNAMO_CALL_TOTAL) {
        out->operation = pl_dynamo_calls[x->call_index]->name;
        out->name = tables_of_batch(call) != NULL ? tables_of_batch(call)->name : table_in_input(call);
        out->began_ns = x->began_ns;
    }
}

static void answer(struct pl_exchange *x, unsigned status, struct pl_bytes content_type, struct pl_bytes body)
{
    if (x->began_ns != 0)
        pl_http_metrics_count_call(x, 0);
    x->reply.status = status;
    x->reply.content_type = content_type;
    x->answer = body;
    pl_local_endpoint_answer(x);
}

/* --- browsers --- */

static void allow(struct pl_exchange *x, const char *what, enum pl_http_field_name asked)
{
    if (!pl_http_has(&x->head, asked))
        return;
    pl_buf_append_bytes(&x->more, pl_str(what));
    pl_buf_append_bytes(&x->more, pl_http_value(&x->head, asked));
    pl_buf_append_bytes(&x->more, pl_str("\r\n"));
}

/* Pages from any origin are allowed. Signatures protect the data, and a browser adds none by itself. */
static void write_cors(struct pl_exchange *x)
{
    if (!pl_http_has(&x->head, PL_HTTP_ORIGIN))
        return;
    pl_buf_append_bytes(&x->more, pl_str("Access-Control-Allow-Origin: *\r\n"
                                         "Access-Control-Expose-Headers: x-amzn-RequestId, x-amzn-ErrorType, "
                                         "x-amzn-ErrorMessage, x-amz-crc32, Date\r\n"));
    if (x->head.method != PL_HTTP_OPTIONS)
        return;
    allow(x, "Access-Control-Allow-Headers: ", PL_HTTP_ACCESS_CONTROL_REQUEST_HEADERS);
    allow(x, "Access-Control-Allow-Methods: ", PL_HTTP_ACCESS_CONTROL_REQUEST_METHOD);
    pl_buf_append_bytes(&x->more, pl_str("Access-Control-Max-Age: 172800\r\n"));
}

/* Accept would not tell, because some health checks ask for HTML too. */
static bool is_for_browser_window(const struct pl_exchange *x)
{
    return shared(x)->options->has_console &&
           pl_bytes_equal(pl_http_find(&x->head, pl_str("sec-fetch-dest")), pl_str("document"));
}

static void redirect_to_console(struct pl_exchange *x)
{
    pl_buf_append_bytes(&x->more, pl_str("Location: console/\r\n"));
    answer(x, pl_buf_status(&x->more) == 0 ? 302 : 503, pl_bytes(NULL, 0), pl_bytes(NULL, 0));
}

/* --- requests that are no call --- */

static void answer_not_found(struct pl_exchange *x)
{
    pl_http_metrics_count_status(x->client, x, 404);
    answer(x, 404, pl_bytes(NULL, 0), pl_str("<UnknownOperationException/>\n"));
}

static bool can_reach(const struct pl_loop *loop, const struct pl_role *role)
{
    uint16_t leader = role == NULL ? 0 : pl_role_leader(role).node;

    if (leader == 0 || pl_role_is_isolated(role))
        return false;
    return leader != pl_link_pool_options(loop->options.link_pool)->self || pl_role_lead_term(role) != 0;
}

/* A node of a cluster is of use to a balancer while it leads a group that has data, or knows who does. */
bool pl_endpoint_is_healthy(const struct pl_loop *loop)
{
    uint16_t last = PL_META_GROUP;

    if (loop->role == NULL || can_reach(loop, loop->role))
        return true;
    if (!atomic_load(&loop->routing->is_spread))
        return false;
    for (uint32_t p = 1; p < pl_node_partition_count(loop->options.node); p++) {
        uint16_t group = pl_routing_table_route(loop->routing, (uint16_t)p, 0).group;

        if (group != last && can_reach(loop, pl_node_role_in(loop->options.node, group)))
            return true;
        last = group;
    }
    return false;
}

static void answer_health(struct pl_exchange *x)
{
    struct pl_bytes region = shared(x)->options->region;
    struct pl_buf *body = &x->call.dynamo.body;
    const struct pl_backend *backend = loop_of(x)->options.backend;
    struct pl_reason why;
    bool healthy =
        backend != NULL ? backend->check_health(loop_of(x), &why) == 0 : pl_endpoint_is_healthy(loop_of(x));

    if (healthy) {
        pl_buf_append_format(body, "healthy: dynamodb.%.*s.amazonaws.com ", (int)region.len, region.data);
    } else {
        if (backend == NULL)
            pl_node_tell_leader(loop_of(x)->options.node, &why);
        pl_buf_append_format(body, "unavailable %s\n", why.text);
    }
    if (pl_buf_status(body) != 0)
        answer(x, 503, pl_bytes(NULL, 0), pl_bytes(NULL, 0));
    else
        answer(x, healthy ? 200 : 503, pl_str("text/plain"), pl_buf_view(body));
}

static const char amz_json[] = "application/x-amz-json-1.0", plain_json[] = "application/json";

/* The answer to a call has the same content type as the request. Empty: this is no call. */
static struct pl_bytes type_of_answer(const struct pl_exchange *x, struct pl_bytes body)
{
    struct pl_bytes type = pl_http_content_type(&x->head);

    if (x->head.method != PL_HTTP_POST)
        return pl_bytes(NULL, 0);
    if (pl_http_word_equal(type, pl_str(amz_json)))
        return pl_str(amz_json);
    return pl_str(body.len == 0 || pl_http_word_equal(type, pl_str(plain_json)) ? plain_json : "");
}

/* --- calls --- */

/* True: the call runs again for another page, for which it needs no second check of the key. */
static bool filter_page(struct pl_exchange *x)
{
    struct pl_api_call *call = &x->call;
    struct pl_bytes next;
    int rc = pl_dynamo_listing_add(x->listing, &call->dynamo.body, &next);

    if (rc != 0)
        pl_dynamo_fail(&call->dynamo, rc, NULL);
    if (rc != 0 || next.len == 0)
        return false;
    call->asked.body = next;
    call->http_head = NULL;
    call->dynamo.access.key = NULL;
    if (call->loop->role != NULL)
        pl_rpc_client_hurry(&call->loop->meta->rpc_client);
    pl_api_call_run(call);
    return true;
}

static void answer_from_cache(struct pl_exchange *x)
{
    struct pl_bytes body =
        x->call.cached_body.len > 0 ? x->call.cached_body : pl_buf_view(&x->call.dynamo.body);

    pl_buf_append_bytes(&x->more, pl_str("X-Perilune-Cache: "));
    pl_buf_append_bytes(&x->more, pl_str(x->call.cache_result != NULL ? x->call.cache_result : "pass"));
    pl_buf_append_bytes(&x->more, pl_str("\r\n"));
    if (pl_buf_status(&x->more) != 0)
        pl_buf_clear(&x->more);
    x->call.cache_result = NULL;
    x->call.cached_body.len = 0;
    answer(x, x->call.dynamo.status, x->reply.content_type, body);
}

static void conclude(struct pl_exchange *x)
{
    if (x->listing != NULL) {
        if (x->call.dynamo.status == 200 && filter_page(x))
            return;
        pl_dynamo_listing_free(x->listing);
        x->listing = NULL;
    }
    if (loop_of(x)->options.backend != NULL)
        answer_from_cache(x);
    else
        answer(x, x->call.dynamo.status, x->reply.content_type, pl_buf_view(&x->call.dynamo.body));
}

static void fail(struct pl_exchange *x, int rc, const struct pl_reason *why)
{
    if (x->began_ns != 0) /* while the call still has its names */
        pl_http_metrics_count_call(x, rc);
    pl_dynamo_request_reset(&x->call.dynamo);
    pl_dynamo_fail(&x->call.dynamo, rc, why);
    /* Behind a name of several nodes the next connection may meet one that is not cut off. */
    if (rc == PL_ENOTLEADER)
        x->keep_alive = false;
    conclude(x);
}

static void forwarded(struct pl_forward *forward, int rc, const struct pl_reason *why)
{
    struct pl_exchange *x = pl_container_of(forward, struct pl_exchange, forward);

    x->call.dynamo.status = forward->status;
    if (rc == 0)
        conclude(x);
    else
        fail(x, rc, why);
}

static void done(struct pl_api_call *call)
{
    struct pl_exchange *x = pl_container_of(call, struct pl_exchange, call);

    if (call->dynamo.needs_filter && x->listing == NULL) {
        x->listing = pl_dynamo_listing_new(&call->dynamo, x->keys);
        if (x->listing == NULL) {
            fail(x, PL_ENOMEM, NULL);
            return;
        }
    }
    if (call->outcome != PL_OUTCOME_REFUSED) {
        conclude(x);
        return;
    }
    x->forward = (struct pl_forward){ .request = call->asked,
                                      .kind = pl_api_call_kind(call),
                                      .keys = pl_api_call_keys(call),
                                      .client = &x->client->link,
                                      .reply = &call->dynamo.body,
                                      .done = forwarded };
    pl_rpc_client_add(&call->loop->meta->rpc_client, NULL, &x->forward);
}

/* If the other node has other tables, the call goes to the leader whole, which parses it again. */
static void operation_returned(struct pl_forward *forward, int rc, const struct pl_reason *why)
{
    struct pl_exchange *x = pl_container_of(forward, struct pl_exchange, forward);
    struct pl_operation *op = &x->call.dynamo.op;

    if (rc == 0 && forward->status == PL_RPC_STALE)
        pl_operation_fail(op, PL_ENOTLEADER, NULL);
    else if (rc == 0)
        pl_remote_operation_complete(forward, loop_of(x), x->rpc_tables, op);
    pl_tables_unref(x->rpc_tables);
    x->rpc_tables = NULL;
    if (rc == 0)
        pl_api_call_resume(&x->call);
    else
        fail(x, rc, why);
}

static void send_operation(struct pl_api_call *call)
{
    struct pl_exchange *x = pl_container_of(call, struct pl_exchange, call);
    struct pl_tables *tables = (struct pl_tables *)pl_router_tables(call->loop->router);

    x->forward =
        (struct pl_forward){ .client = &x->client->link, .reply = &x->rpc_reply, .done = operation_returned };
    if (pl_forward_operation(call->loop, NULL, &x->forward, &call->dynamo.op, tables, &x->rpc_request) == 0)
        x->rpc_tables = pl_tables_ref(tables);
    else
        fail(x, PL_ENOMEM, NULL);
}

/* In a cluster or a cache any call may be sent on later, when the head is gone. */
static bool keep_head(struct pl_api_call *call)
{
    call->asked.head = pl_arena_copy(&call->dynamo.arena, call->asked.head);
    call->asked.host = pl_arena_copy(&call->dynamo.arena, call->asked.host);
    if (call->asked.invocation_id.len > 0)
        call->asked.invocation_id = pl_arena_copy(&call->dynamo.arena, call->asked.invocation_id);
    return call->asked.head.data != NULL && call->asked.host.data != NULL &&
           (call->asked.invocation_id.len == 0 || call->asked.invocation_id.data != NULL);
}

/* This tells a cache which database has answered, and that the node knows what a fill is. */
static void write_database(struct pl_exchange *x)
{
    char id[PL_NODE_DATABASE_ID_LEN + 1], instance[PL_INSTANCE_TEXT_BYTES];

    pl_node_instance(loop_of(x)->options.node, instance);
    pl_node_database_id(loop_of(x)->options.node, id);
    pl_buf_append_format(&x->more, "X-Perilune-Database: %s\r\n", id);
    if (instance[0] != '\0')
        pl_buf_append_format(&x->more, "X-Perilune-Instance: %s\r\n", instance);
}

static void run(struct pl_exchange *x, struct pl_bytes target, struct pl_bytes body)
{
    const struct pl_http_options *options = shared(x)->options;
    struct pl_api_call *call = &x->call;

    call->loop = loop_of(x);
    call->asked = (struct pl_rpc_request){ .protocol = PL_RPC_HTTP,
                                           .head = target,
                                           .body = body,
                                           .host = pl_http_value(&x->head, PL_HTTP_HOST),
                                           .region = options->region,
                                           .account = options->settings.account,
                                           .is_fill = pl_http_has(&x->head, PL_HTTP_X_PERILUNE_FILL),
                                           .table_delay_ms = (uint32_t)options->settings.table_delay_ms };
    if (pl_dynamo_uses_invocation_id(target))
        call->asked.invocation_id = pl_http_find(&x->head, pl_str("amz-sdk-invocation-id"));
    call->http_head = &x->head;
    if (call->asked.is_fill && call->loop->options.node != NULL)
        write_database(x);
    call->clock = options->clock;
    call->deferrable = true;
    call->done = done;
    call->send = send_operation;
    call->client = &x->client->link;
    if ((call->loop->role == NULL && call->loop->options.backend == NULL) || keep_head(call))
        pl_api_call_run(call);
    else
        fail(x, PL_ENOMEM, NULL);
}

/* A cache that asks a cache could get old data for a fill, or its own request. */
static bool is_from_cache(const struct pl_http_head *head)
{
    return pl_http_find(head, pl_str("x-perilune-cache")).data != NULL;
}

/* A cache names its origin if it could not check the connection first. */
static bool refuses_other_database(struct pl_exchange *x)
{
    static const struct pl_reason is_other = { "the request is for another database" };
    struct pl_bytes wanted = pl_http_find(&x->head, pl_str("x-perilune-database"));
    char id[PL_NODE_DATABASE_ID_LEN + 1], instance[PL_INSTANCE_TEXT_BYTES];

    if (wanted.len == 0 || loop_of(x)->options.node == NULL)
        return false;
    pl_node_database_id(loop_of(x)->options.node, id);
    pl_node_instance(loop_of(x)->options.node, instance);
    if (pl_bytes_equal(wanted, pl_str(id)) &&
        !pl_instances_differ(pl_http_find(&x->head, pl_str("x-perilune-instance")), pl_str(instance)))
        return false;
    write_database(x);
    fail(x, PL_ECLOSED, &is_other);
    return true;
}

static void call(struct pl_exchange *x, struct pl_bytes body)
{
    static const struct pl_reason is_cache = { "this is a cache, and cannot be the origin of a cache" };
    struct pl_bytes target = pl_http_value(&x->head, PL_HTTP_X_AMZ_TARGET);
    struct pl_sigv4_refusal refusal;

    if (loop_of(x)->options.meter != NULL) {
        x->began_ns = pl_client_read_ns(x->client);
        x->call_index = pl_dynamo_call_index(target);
    }
    if (loop_of(x)->options.backend != NULL && is_from_cache(&x->head)) {
        fail(x, PL_ECLOSED, &is_cache);
        return;
    }
    if (pl_exchange_verify(x, &refusal)) {
        if (loop_of(x)->options.local != NULL && !pl_local_endpoint_route(x, body))
            return;
        if (x->keys != loop_of(x)->keys) {
            pl_key_set_unref(x->keys);
            x->keys = pl_key_set_ref(loop_of(x)->keys);
        }
        if (!refuses_other_database(x))
            run(x, target, body);
        return;
    }
    pl_dynamo_refuse(&x->call.dynamo, target, body, refusal.type, refusal.sentence);
    conclude(x);
}

void pl_endpoint_serve(struct pl_exchange *x, struct pl_bytes body)
{
    bool root = pl_bytes_equal(pl_http_text(&x->head, x->head.path), pl_str("/"));

    if (!root && pl_console_is_for(x)) {
        pl_console_serve(x, body);
        return;
    }
    write_cors(x);
    if (pl_buf_status(&x->more) != 0) {
        pl_endpoint_refuse(x, 503);
    } else if (x->head.method == PL_HTTP_OPTIONS && pl_http_has(&x->head, PL_HTTP_ORIGIN)) {
        answer(x, 200, pl_bytes(NULL, 0), pl_bytes(NULL, 0));
    } else if (!root && pl_procedure_endpoint_is_for(x)) {
        pl_procedure_endpoint_serve(x, body);
    } else if (root && x->head.method == PL_HTTP_GET && is_for_browser_window(x)) {
        redirect_to_console(x);
    } else if (loop_of(x)->options.local != NULL && pl_local_endpoint_serve(x, body)) {
        return;
    } else if (root && (x->head.method == PL_HTTP_GET || x->head.method == PL_HTTP_HEAD)) {
        answer_health(x);
    } else {
        x->reply.content_type = root ? type_of_answer(x, body) : pl_bytes(NULL, 0);
        if (x->reply.content_type.len > 0)
            call(x, body);
        else
            answer_not_found(x);
    }
}

void pl_endpoint_run(struct pl_exchange *x, struct pl_bytes target, struct pl_bytes body)
{
    memset(x->head.known, 0, sizeof x->head.known);
    x->head.text = pl_str("");
    run(x, target, body);
}

void pl_endpoint_refuse(struct pl_exchange *x, unsigned status)
{
    static const struct pl_reason broken = { "The request's body could not be unpacked" };

    pl_http_metrics_count_status(x->client, x, status);
    if (status != 500) {
        answer(x, status, pl_bytes(NULL, 0), pl_bytes(NULL, 0));
        return;
    }
    pl_dynamo_fail(&x->call.dynamo, PL_EIO, &broken);
    answer(x, 500, pl_str(amz_json), pl_buf_view(&x->call.dynamo.body));
}

void pl_endpoint_write_unavailable(struct pl_buf *out, int rc, const struct pl_reason *why)
{
    struct pl_dynamo_request request;

    pl_dynamo_request_init(&request);
    pl_dynamo_fail(&request, rc, why);
    pl_buf_append_bytes(out, pl_buf_view(&request.body));
    pl_dynamo_request_deinit(&request);
}
