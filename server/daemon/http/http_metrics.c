/* SPDX-License-Identifier: MIT */
#include "daemon/http/http_metrics.h"

#include "daemon/http/procedure_endpoint.h"
#include "daemon/loop/client.h"
#include "protocol/dynamo/call.h"
#include "protocol/dynamo/subjects.h"

/* --- calls --- */

/* The body of a failure begins with {"__type":"prefix#Code", unless there was no memory for it. */
static struct pl_bytes error_code_of(const struct pl_dynamo_request *call)
{
    const char *hash;

    if (call->status == 200)
        return pl_str("");
    hash = call->body.len == 0 ? NULL : memchr(call->body.data, '#', call->body.len);
    return hash == NULL ? pl_str(pl_error_code(PL_ENOMEM))
                        : pl_bytes(hash + 1, call->body.len - (size_t)(hash + 1 - call->body.data));
}

struct counting {
    struct pl_dynamo_subject_visitor visitor;
    struct pl_request_meter *meter;
    struct pl_metered_request *request;
};

static void count_subject(struct pl_dynamo_subject_visitor *visitor, struct pl_bytes name, bool is_procedure)
{
    struct counting *counting = pl_container_of(visitor, struct counting, visitor);
    struct pl_metered_request *request = counting->request;
    bool is_first = request->name.len == 0;

    request->kind = is_procedure ? PL_TALLY_PROCEDURE : PL_TALLY_TABLE;
    request->name = name;
    if (is_first)
        pl_request_meter_count(counting->meter, request);
    else
        pl_request_meter_count_table(counting->meter, request, name);
}

static void count_by_input(struct pl_request_meter *meter, struct pl_metered_request *request,
                           struct pl_dynamo_request *call)
{
    struct counting counting = { .visitor.visit = count_subject, .meter = meter, .request = request };

    request->needs_names = pl_dynamo_subjects_are_needed(call);
    pl_dynamo_subjects_visit(call, &counting.visitor);
    if (request->name.len == 0)
        pl_request_meter_count(meter, request);
}

/* Gets, puts and the like need no second look at their input. */
static bool is_named_by_operation(const struct pl_dynamo_request *call)
{
    return call->op.name <= PL_OP_SEARCH && call->op.asked.table_name.len > 0 && call->first_named == NULL;
}

void pl_http_metrics_count_call(struct pl_exchange *x, int rc)
{
    struct pl_request_meter *meter = x->client->loop->options.meter;
    struct pl_dynamo_request *call = &x->call.dynamo;
    struct pl_metered_request request = { .client = x->client,
                                          .protocol = PL_METERED_HTTP,
                                          .index = x->call_index,
                                          .error_code =
                                              rc == 0 ? error_code_of(call) : pl_str(pl_error_code(rc)),
                                          .duration_ns = uv_hrtime() - x->began_ns,
                                          .remote_read_id = call->op.reply.call.remote_read_id,
                                          .needs_names = true };

    x->began_ns = 0;
    if (!is_named_by_operation(call)) {
        count_by_input(meter, &request, call);
        return;
    }
    request.table = call->op.plan.table;
    request.name = call->op.asked.table_name;
    pl_request_meter_count(meter, &request);
}

/* --- refusals --- */

void pl_http_metrics_count_refusal(struct pl_client *client, const struct pl_exchange *x,
                                   const char *error_code)
{
    struct pl_metered_request request = { .client = client,
                                          .protocol = PL_METERED_HTTP,
                                          .index = PL_DYNAMO_CALL_TOTAL,
                                          .error_code = pl_str(error_code) };

    pl_client_set_key(client, NULL);
    if (x != NULL && pl_procedure_endpoint_is_for(x)) {
        pl_procedure_endpoint_count_refusal(x, error_code);
        return;
    }
    if (x != NULL)
        request.index = pl_dynamo_call_index(pl_http_value(&x->head, PL_HTTP_X_AMZ_TARGET));
    if (client->loop->options.meter != NULL)
        pl_request_meter_count(client->loop->options.meter, &request);
}

/* Only 503 is not the client's mistake. Even 500 only means that its body could not be unpacked. */
void pl_http_metrics_count_status(struct pl_client *client, const struct pl_exchange *x, unsigned status)
{
    char code[16];

    snprintf(code, sizeof code, "Http%u", status);
    pl_http_metrics_count_refusal(client, x, status == 503 ? pl_error_code(PL_ECLOSED) : code);
}
