/* SPDX-License-Identifier: MIT */
#include "daemon/line/line_metrics.h"

#include "protocol/line/line_reply.h"

static struct pl_bytes error_code_of(const struct pl_request *request)
{
    if (request->written)
        return pl_reply_line_read_last(pl_buf_view(&request->reply)).code;
    return request->op.reply.rc == 0 ? pl_str("") : pl_str(pl_error_code(request->op.reply.rc));
}

/* A line that is not kept may be gone by now, and one that was forwarded may never have been parsed. */
static struct pl_bytes name_in_request(const struct pl_request *request)
{
    enum pl_argument first = request->line.verb->arguments[0];
    struct pl_bytes rest;
    size_t len = 0;

    if (!request->kept || request->op.reply.rc == PL_ENOMEM)
        return request->op.plan.table == NULL ? pl_str("") : request->op.plan.table->name;
    if (first != PL_ARGUMENT_TABLE && first != PL_ARGUMENT_SOURCE && first != PL_ARGUMENT_CALL)
        return pl_request_meter_table(&request->op);
    rest = pl_bytes_trim(request->line.rest);
    while (len < rest.len && strchr(" \t/", rest.data[len]) == NULL)
        len++;
    return pl_bytes(rest.data, len);
}

void pl_request_meter_end_line(struct pl_request_meter *meter, const struct pl_request *request)
{
    struct pl_metered_request metered = { .protocol = PL_METERED_LINE,
                                          .index = (uint32_t)(request->line.verb - pl_verbs),
                                          .error_code = error_code_of(request),
                                          .duration_ns = uv_hrtime() - request->began_ns };

    if (pl_request_meter_count(meter, &metered) && (request->line.verb->flags & PL_VERB_LONG_POLL) == 0)
        pl_request_meter_log_slow(meter, &metered, name_in_request(request), request->link);
}

void pl_request_meter_refuse_line(struct pl_request_meter *meter, const struct pl_verb *verb, int rc)
{
    struct pl_metered_request metered = { .protocol = PL_METERED_LINE };

    if (meter == NULL)
        return;
    metered.index = verb == NULL ? PL_VERB_TOTAL : (uint32_t)(verb - pl_verbs);
    metered.error_code = pl_str(pl_error_code(rc));
    pl_request_meter_count(meter, &metered);
}
