/* SPDX-License-Identifier: MIT */
#include "protocol/dynamo/call.h"

#include <stdarg.h>
#include <stdio.h>

const struct pl_dynamo_call *const pl_dynamo_calls[PL_DYNAMO_CALL_TOTAL] = {
#define PL_DYNAMO_ADDRESS(call, ...) &pl_dynamo_##call,
    PL_DYNAMO_CALLS(PL_DYNAMO_ADDRESS)
#undef PL_DYNAMO_ADDRESS
};

static bool take_prefix(struct pl_bytes *text, const char *prefix)
{
    size_t len = strlen(prefix);

    if (text->len < len || memcmp(text->data, prefix, len) != 0)
        return false;
    text->data += len;
    text->len -= len;
    return true;
}

static bool is_named(const struct pl_dynamo_call *call, struct pl_bytes name)
{
    size_t i = 0;

    while (i < name.len && call->name[i] != '\0' && call->name[i] == name.data[i])
        i++;
    return i == name.len && call->name[i] == '\0';
}

uint32_t pl_dynamo_call_index(struct pl_bytes target)
{
    bool streams = take_prefix(&target, "DynamoDBStreams_20120810.");

    if (!streams && !take_prefix(&target, "DynamoDB_20120810."))
        return PL_DYNAMO_CALL_TOTAL;
    for (uint32_t i = 0; i < PL_DYNAMO_CALL_TOTAL; i++)
        if (is_named(pl_dynamo_calls[i], target) && pl_dynamo_calls[i]->streams == streams)
            return i;
    return PL_DYNAMO_CALL_TOTAL;
}

enum pl_dynamo_effect pl_dynamo_effect_of(const struct pl_dynamo_request *request)
{
#define PL_DYNAMO_EFFECT(call, tables, permission, effect) PL_DYNAMO_##effect,
    static const enum pl_dynamo_effect effects[] = { PL_DYNAMO_CALLS(PL_DYNAMO_EFFECT) };
#undef PL_DYNAMO_EFFECT

    return effects[request->call_index];
}

bool pl_dynamo_only_reads(const struct pl_dynamo_request *request)
{
    return pl_dynamo_effect_of(request) <= PL_DYNAMO_OTHER_READ;
}

int pl_dynamo_check_each(struct pl_dynamo_request *request, const pl_dynamo_check_fn *checks)
{
    int rc = 0;

    for (; rc == 0 && *checks != NULL; checks++)
        rc = (*checks)(request);
    return rc;
}

int pl_dynamo_invalid(struct pl_dynamo_request *request, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    pl_reason_vset(pl_operation_why(&request->op), PL_EINVALID, format, args);
    va_end(args);
    return PL_EINVALID;
}

int pl_dynamo_error(struct pl_dynamo_request *request, const char *type, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    pl_reason_vset(pl_operation_why(&request->op), PL_EINVALID, format, args);
    va_end(args);
    request->error_type = type;
    return PL_EINVALID;
}

void pl_dynamo_operation(struct pl_dynamo_request *request, enum pl_operation_name name)
{
    pl_done_fn done = request->op.done;
    void *owner = request->op.owner;

    pl_operation_reset(&request->op, name);
    request->op.done = done;
    request->op.owner = owner;
    request->op.asked.shows_duplicate = name == PL_OP_PUT || name == PL_OP_UPDATE;
}

struct pl_dynamo_request *pl_dynamo_request_of(struct pl_operation *op)
{
    return pl_container_of(op->parent != NULL ? op->parent : op, struct pl_dynamo_request, op);
}

int pl_dynamo_check_absent(struct pl_dynamo_request *request, const char *const *members)
{
    for (; *members != NULL; members++)
        if (pl_dynamo_get(request->input, *members) != NULL)
            return pl_dynamo_invalid(
                request, "One or more parameter values were invalid: %s is not available here", *members);
    return 0;
}
