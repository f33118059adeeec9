/* SPDX-License-Identifier: MIT */
#include "engine/execute/commit.h"

#include "model/refusal.h"

#include <stdio.h>

void pl_request_set_actor(struct pl_operation *request, enum pl_actor actor, uint8_t cascade_depth)
{
    request->asked.actor = actor;
    request->asked.cascade_depth = cascade_depth;
    for (uint32_t i = 0; i < request->child_count; i++)
        pl_request_set_actor(&request->children[i], actor, cascade_depth);
}

void pl_commit_discard(struct pl_operation *call)
{
    struct pl_commit *commit = call->plan.commit;

    for (; call->child_count > 0; call->child_count--)
        pl_operation_deinit(&call->children[call->child_count - 1]);
    call->reply = (struct pl_reply){ 0 };
    *commit = (struct pl_commit){ .reads = pl_str(""),
                                  .failure = PL_ECONFLICT,
                                  .message = "",
                                  .direct = commit->direct,
                                  .wait = commit->wait,
                                  .is_discarded = true,
                                  .remote = commit->remote,
                                  .history = commit->history };
}

const struct pl_operation *pl_commit_find_refused(const struct pl_operation *op, int rc)
{
    for (uint32_t i = 0; i < op->child_count; i++)
        if (op->children[i].reply.rc != 0 || (rc == PL_ENOTABLE && op->children[i].plan.table == NULL))
            return &op->children[i];
    return op;
}

int pl_commit_report_failure(struct pl_operation *op, const struct pl_commit *commit)
{
    pl_operation_refuse(op, commit->failure, "%s", commit->message);
    pl_reason_set_details(op->reply.why, commit->details);
    return commit->failure;
}

static const char *action_of(enum pl_operation_name name)
{
    switch (name) {
    case PL_OP_PUT:
        return "put to ";
    case PL_OP_UPDATE:
        return "update of ";
    case PL_OP_DELETE:
        return "delete from ";
    case PL_OP_GET:
        return "get from ";
    case PL_OP_QUERY:
        return "query of ";
    case PL_OP_SCAN:
        return "scan of ";
    case PL_OP_SEARCH:
        return "search of ";
    default:
        return "";
    }
}

int pl_commit_explain(const struct pl_operation *request, struct pl_call_site site, int rc,
                      struct pl_reason *why)
{
    struct pl_bytes table =
        request->plan.table != NULL ? request->plan.table->name : request->asked.table_name;
    char at[PL_REASON_MAX] = "";

    if (request->reply.is_verbatim)
        return pl_reason_copy(why, rc, request->reply.why);
    if (site.line > 0)
        snprintf(at, sizeof at, "%.*s:%u: ", (int)site.file.len, site.file.data, site.line);
    return pl_reason_set(why, rc, "%s%s%.*s%s%s", at, action_of(request->name), (int)table.len,
                         table.len > 0 ? table.data : "", table.len > 0 ? ": " : "",
                         pl_reason_text(request->reply.why, rc));
}

static const char *skip_site(const char *message)
{
    const char *end = strstr(message, ": "), *line = end;

    while (line != NULL && line > message && line[-1] >= '0' && line[-1] <= '9')
        line--;
    return line != end && line > message && line[-1] == ':' ? end + 2 : message;
}

const char *pl_commit_skip_place(const char *message)
{
    const char *rest = skip_site(message), *end;

    for (enum pl_operation_name name = 0; name < PL_OP_COUNT; name++)
        if (action_of(name)[0] != '\0' && pl_bytes_has_prefix(pl_str(rest), pl_str(action_of(name))))
            rest += strlen(action_of(name));
    end = rest == message ? NULL : strstr(rest, ": ");
    return end != NULL && pl_table_name_is_valid(pl_bytes(rest, (size_t)(end - rest))) ? end + 2 : rest;
}
