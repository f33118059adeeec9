/* SPDX-License-Identifier: MIT */
#include "protocol/dynamo/dynamo.h"

#include "protocol/dynamo/authorize.h"
#include "protocol/dynamo/call.h"
#include "protocol/dynamo/constraint.h"
#include "protocol/dynamo/failure.h"
#include "protocol/dynamo/rules.h"

/*
 * A request's checks, in DynamoDB's order:
 *
 *     JSON at all ─▸ a known target ─▸ (the signature) ─▸ JSON types ─▸ constraints ─▸ the call's own checks
 *
 * JSON and its types are read in one pass. Only when that fails, a second pass finds out which mistake comes
 * first in this order.
 */
enum { KEPT_BYTES_MAX = 64 * 1024, FORGOTTEN_AT = offsetof(struct pl_dynamo_request, status) };

void pl_dynamo_request_init(struct pl_dynamo_request *request)
{
    *request = (struct pl_dynamo_request){ 0 };
    pl_operation_init(&request->op, PL_OP_GET);
}

static void keep_small(struct pl_buf *buf)
{
    if (buf->capacity > KEPT_BYTES_MAX)
        pl_buf_deinit(buf);
    pl_buf_clear(buf);
}

void pl_dynamo_request_reset(struct pl_dynamo_request *request)
{
    keep_small(&request->body);
    keep_small(&request->bytes);
    keep_small(&request->op.bytes);
    keep_small(&request->op.reply_bytes);
    pl_operation_reset(&request->op, PL_OP_GET);
    pl_arena_reset(&request->arena);
    memset((char *)request + FORGOTTEN_AT, 0, sizeof *request - FORGOTTEN_AT);
}

void pl_dynamo_request_deinit(struct pl_dynamo_request *request)
{
    pl_operation_deinit(&request->op);
    pl_buf_deinit(&request->body);
    pl_buf_deinit(&request->bytes);
    pl_arena_deinit(&request->arena);
    *request = (struct pl_dynamo_request){ 0 };
}

/* ---- answers ---------------------------------------------------------------------------------------- */

static enum pl_dynamo_step answer(struct pl_dynamo_request *request, int rc)
{
    if (rc == PL_DYNAMO_GO_ON) {
        request->step++;
        return request->command.len > 0 ? PL_DYNAMO_COMMAND : PL_DYNAMO_RUN;
    }
    if (rc == 0)
        rc = pl_buf_status(&request->body);
    if (rc == 0)
        request->status = 200;
    else
        pl_dynamo_failure_write(request, rc);
    return PL_DYNAMO_ANSWERED;
}

void pl_dynamo_fail(struct pl_dynamo_request *request, int rc, const struct pl_reason *why)
{
    request->op.reply.why = NULL;
    pl_operation_fail(&request->op, rc, why);
    request->error_type = NULL;
    request->op.reply.has_item = false;
    pl_dynamo_failure_write(request, rc);
}

/* ---- reading ---------------------------------------------------------------------------------------- */

/*
 * The table of another account is denied before all other mistakes, except in calls for items. Their operations run with the
 * ARN as the table's name. So they fail for the mistakes that need no table, or else for the lack of it.
 */
static bool is_denied_first(const struct pl_dynamo_request *request)
{
    return request->names_other_account && !pl_dynamo_rules_of(request->call)->is_for_items;
}

static int deny(struct pl_dynamo_request *request)
{
    request->sentence = pl_bytes(NULL, 0);
    return pl_dynamo_error(request, "AccessDeniedException", "Access is denied");
}

static int check_constraints(struct pl_dynamo_request *request)
{
    int rc = pl_dynamo_constraint_check(request);

    return rc == PL_EINVALID && is_denied_first(request) ? deny(request) : rc;
}

/* DynamoDB gives no message for a target that it does not know. */
static int refuse_target(struct pl_dynamo_request *request, struct pl_bytes target)
{
    const char *message = pl_dynamo_unsupported_message(target);

    if (message != NULL)
        request->sentence = pl_str(message);
    request->untold = message == NULL;
    return PL_EUNKNOWN;
}

static int check_call(struct pl_dynamo_request *request, struct pl_bytes target, struct pl_bytes body)
{
    struct pl_reason why;
    int rc;

    request->call_index = pl_dynamo_call_index(target);
    request->call = request->call_index < PL_DYNAMO_CALL_TOTAL ? pl_dynamo_calls[request->call_index] : NULL;
    if (request->call == NULL) {
        request->untold = true;
        return body.len > 0 && !pl_dynamo_input_is_json(body) ? PL_ESYNTAX : refuse_target(request, target);
    }
    why.text[0] = '\0';
    rc = pl_dynamo_input_read(request->call->input, body, &request->arena, &request->bytes, &request->input,
                              &why);
    if (rc != 0) {
        request->untold = rc == PL_ESYNTAX && why.text[0] == '\0';
        return pl_operation_fail(&request->op, rc, &why);
    }
    rc = check_constraints(request);
    if (rc == 0 && request->access.key != NULL)
        rc = pl_dynamo_authorize(request);
    return rc;
}

bool pl_dynamo_check(struct pl_dynamo_request *request, struct pl_bytes target, struct pl_bytes body,
                     const struct pl_dynamo_context *context)
{
    int rc;

    request->context = context;
    rc = check_call(request, target, body);
    if (rc != 0)
        pl_dynamo_failure_write(request, rc);
    request->context = NULL;
    return rc == 0;
}

enum pl_dynamo_step pl_dynamo_begin(struct pl_dynamo_request *request,
                                    const struct pl_dynamo_context *context)
{
    enum pl_dynamo_step step;

    request->context = context;
    request->step = 0; /* a filtered list reads its next page without a reset */
    step = answer(request, is_denied_first(request) ? deny(request) : request->call->begin(request));
    request->context = NULL;
    return step;
}

enum pl_dynamo_step pl_dynamo_read(struct pl_dynamo_request *request, struct pl_bytes target,
                                   struct pl_bytes body, const struct pl_dynamo_context *context)
{
    return pl_dynamo_check(request, target, body, context) ? pl_dynamo_begin(request, context)
                                                           : PL_DYNAMO_ANSWERED;
}

enum pl_dynamo_step pl_dynamo_advance(struct pl_dynamo_request *request,
                                      const struct pl_dynamo_context *context)
{
    enum pl_dynamo_step step;
    int rc = request->op.reply.rc;

    request->context = context;
    request->command.len = 0;
    if (rc == 0)
        rc = request->call->finish(request);
    else if (request->call->failed != NULL)
        rc = request->call->failed(request);
    if (rc == PL_ENOTABLE && request->names_other_account)
        rc = deny(request);
    step = answer(request, rc);
    request->context = NULL;
    return step;
}

const char *pl_dynamo_call_name(const struct pl_dynamo_request *request)
{
    return request->call->name;
}

void pl_dynamo_refuse(struct pl_dynamo_request *request, struct pl_bytes target, struct pl_bytes body,
                      const char *type, const char *sentence)
{
    bool is_json = body.len == 0 || pl_dynamo_input_is_json(body);

    if (!is_json || pl_dynamo_call_index(target) == PL_DYNAMO_CALL_TOTAL) {
        request->untold = true;
        pl_dynamo_failure_write(request, is_json ? refuse_target(request, target) : PL_ESYNTAX);
        return;
    }
    request->sentence = pl_str(sentence);
    request->error_type = type;
    pl_dynamo_failure_write(request, PL_EINVALID);
}
