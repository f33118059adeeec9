/* SPDX-License-Identifier: MIT */
#include "daemon/line/line_metrics.h"

static struct pl_bytes after(struct pl_bytes text, size_t len)
{
    return len < text.len ? pl_bytes(text.data + len, text.len - len) : pl_str("");
}

/* The last line of a reply is `[#tag] ERR Code sentence` if it has failed. */
static struct pl_bytes error_code_of_lines(struct pl_bytes reply, struct pl_bytes tag)
{
    const char *newline = reply.len == 0 ? NULL : memrchr(reply.data, '\n', reply.len - 1);
    struct pl_bytes last = after(reply, newline == NULL ? 0 : (size_t)(newline + 1 - reply.data));

    last = after(last, tag.len > 0 ? tag.len + 1 : 0);
    return pl_bytes_has_prefix(last, pl_str("ERR ")) ? after(last, 4) : pl_str("");
}

static struct pl_bytes error_code_of(const struct pl_request *request)
{
    if (request->written)
        return error_code_of_lines(pl_buf_view(&request->reply), request->line.tag);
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
