/* SPDX-License-Identifier: MIT */
#include "daemon/line/line_metrics.h"

#include "daemon/line/tail.h"
#include "model/attempt_deadline.h"
#include "protocol/line/line_reply.h"

/* --- what a request names --- */

static enum pl_tally_kind kind_of(const struct pl_verb *verb)
{
    return verb->kind == PL_VERB_OPERATION && verb->operation == PL_OP_CALL ? PL_TALLY_PROCEDURE
                                                                            : PL_TALLY_TABLE;
}

static bool ends_name(char c)
{
    return c == ' ' || c == '\t' || c == '/' || c == '{' || c == '(';
}

/* A line that is forwarded may never be parsed here, so the name is taken from its text. */
static struct pl_bytes name_in_line(const struct pl_line *line)
{
    enum pl_argument first = line->verb->arguments[0];
    const char *at = line->rest.data, *end = at + line->rest.len, *name;

    if (first == PL_ARGUMENT_EVAL)
        return pl_str(PL_EVAL_PROCEDURE);
    if (first != PL_ARGUMENT_TABLE && first != PL_ARGUMENT_SOURCE && first != PL_ARGUMENT_CALL)
        return pl_str("");
    while (at < end && (*at == ' ' || *at == '\t'))
        at++;
    for (name = at; at < end && !ends_name(*at);)
        at++;
    return pl_bytes(name, (size_t)(at - name));
}

void pl_line_describe_request(const struct pl_request *request, struct pl_client_activity *out)
{
    const struct pl_verb *verb = request->line.verb;

    out->state = pl_line_waits_on_purpose(request) ? PL_CLIENT_WAITS : PL_CLIENT_RUNS;
    out->operation = verb->word;
    out->kind = kind_of(verb);
    out->began_ns = request->began_ns;
    if (request->kept && !request->complete)
        out->name = name_in_line(&request->line);
}

void pl_line_describe_tail(const struct pl_tail *tail, struct pl_client_activity *out)
{
    out->state = PL_CLIENT_STREAMS;
    out->operation = pl_verbs[PL_VERB_TAIL].word;
    out->name = pl_buf_view(&tail->table);
}

/* --- counting --- */

static struct pl_bytes error_code_of(const struct pl_request *request)
{
    const struct pl_buf *reply = &request->reply;

    if (request->is_given_up) /* that is how every subscription ends */
        return pl_str("");
    if (!request->written)
        return request->op.reply.rc == 0 ? pl_str("") : pl_str(pl_error_code(request->op.reply.rc));
    if (reply->len > 0 && reply->data[0] == 'O') /* OK is always the only line */
        return pl_str("");
    return pl_reply_line_read_last(pl_buf_view(reply)).code;
}

/* The input is gone if the reply has had to wait, unless the line was copied. */
static bool has_line(const struct pl_request *request)
{
    return request->op.reply.rc != PL_ENOMEM && (request->kept || !request->complete);
}

/* Every healthy client does that. It is no failure, and the call follows with a real deadline. */
static bool has_only_asked_for_time(const struct pl_request *request, struct pl_bytes error_code)
{
    struct pl_bytes text = request->line.rest;

    return error_code.len > 0 && pl_bytes_has_prefix(error_code, pl_str(pl_error_code(PL_EDEADLINE))) &&
           (has_line(request) ? pl_line_cut_deadline(&text) : pl_attempt_deadline_ms(&request->op)) ==
               PL_DEADLINE_ONLY_ASKS;
}

static struct pl_client *client_of(const struct pl_request *request)
{
    return pl_container_of(request->link, struct pl_client, link);
}

__attribute__((noinline)) static void count(struct pl_request_meter *meter, const struct pl_request *request)
{
    const struct pl_verb *verb = request->line.verb;
    const struct pl_operation *op = &request->op;
    struct pl_metered_request metered = { .client = client_of(request),
                                          .protocol = PL_METERED_LINE,
                                          .index = (uint32_t)(verb - pl_verbs),
                                          .error_code = error_code_of(request),
                                          .duration_ns = uv_hrtime() - request->began_ns,
                                          .is_untimed =
                                              request->is_untimed || (verb->flags & PL_VERB_LONG_POLL) != 0,
                                          .remote_read_id = op->reply.call.remote_read_id,
                                          .kind = kind_of(verb),
                                          .needs_names =
                                              verb->kind == PL_VERB_OPERATION && !request->is_given_up };
    bool has_children = op->child_count > 0 && has_line(request);

    if (has_only_asked_for_time(request, metered.error_code))
        return;
    if (verb->kind == PL_VERB_OPERATION && verb->operation <= PL_OP_SEARCH)
        metered.table = op->plan.table;
    if (metered.table == NULL && has_line(request))
        metered.name = name_in_line(&request->line);
    if (metered.name.len == 0 && has_children)
        metered.name = op->children[0].asked.table_name;
    pl_request_meter_count(meter, &metered);
    if (has_children)
        pl_request_meter_count_children(meter, &metered, op);
}

void pl_request_meter_end_line(struct pl_request_meter *meter, const struct pl_request *request)
{
    const struct pl_verb *verb = request->line.verb;
    const struct pl_table *table = request->op.plan.table;
    bool is_get = verb == &pl_verbs[PL_VERB_GET];

    if ((is_get || verb == &pl_verbs[PL_VERB_PUT]) && request->op.reply.rc == 0 && !request->written &&
        table != NULL)
        pl_request_meter_count_plain(meter, client_of(request), is_get ? PL_VERB_GET : PL_VERB_PUT, table,
                                     request->began_ns);
    else
        count(meter, request);
}

void pl_request_meter_refuse_line(struct pl_client *client, const struct pl_verb *verb, int rc)
{
    struct pl_metered_request metered = { .client = client,
                                          .protocol = PL_METERED_LINE,
                                          .index = verb == NULL ? PL_VERB_TOTAL : (uint32_t)(verb - pl_verbs),
                                          .error_code = pl_str(pl_error_code(rc)) };

    if (client->loop->options.meter != NULL)
        pl_request_meter_count(client->loop->options.meter, &metered);
}
