/* SPDX-License-Identifier: MIT */
#include "node/procedure/callers.h"

#include "engine/execute/expiry.h"
#include "model/refusal.h"
#include "node/procedure/call.h"

#define REFUSED "the call was refused"

/* ---- the procedure ---------------------------------------------------------------------------------- */

static const struct pl_routine *find_route(const struct pl_operation *call, const struct pl_script *script,
                                           struct pl_route_request *out)
{
    struct pl_value encoded;

    if (!pl_call_is_public(call) || call->asked.call.is_live ||
        !pl_item_find(call->asked.item, pl_str(PL_ROUTE_ARGUMENT), &encoded) ||
        !pl_route_request_decode(encoded.payload, out))
        return NULL;
    return pl_script_find_route(script, out);
}

int pl_callers_find_routine(const struct pl_operation *call, const struct pl_script *script,
                            struct pl_routine_call *arguments, const struct pl_routine **out,
                            struct pl_reason *why)
{
    struct pl_bytes name = pl_bytes_shortened(call->asked.procedure, PL_TABLE_NAME_MAX);
    bool is_request = pl_bytes_equal(name, pl_str(PL_ROUTE_PROCEDURE));
    const struct pl_routine *routine = NULL;

    if (script != NULL)
        routine = is_request ? find_route(call, script, &arguments->request)
                             : pl_script_find_routine(script, PL_ROUTINE_PROCEDURE, name);
    if (pl_call_is_public(call) && (routine == NULL || routine->callers == PL_CALLERS_TRUSTED ||
                                    pl_routine_is_route(routine) != is_request))
        return pl_reason_set(why, PL_ENOTFOUND, PL_PUBLIC_NOT_FOUND);
    if (routine == NULL)
        return pl_reason_set(why, PL_ENOTFOUND, "no module defines a procedure named %.*s", (int)name.len,
                             name.data);
    if (pl_routine_is_route(routine) && !is_request) {
        arguments->has_wrong_args = true;
        return pl_reason_set(why, PL_EINVALID, "%s is a route: request its path from the gateway",
                             routine->name);
    }
    *out = routine;
    return 0;
}

/* ---- the session ------------------------------------------------------------------------------------ */

/* The tables may change during the request, so it has a copy of the name. */
static int ask_for_session(struct pl_operation *get, const struct pl_table *table,
                           const struct pl_caller *caller)
{
    struct pl_builder key;

    get->asked.table_name = pl_arena_copy(&get->arena, table->name);
    pl_builder_init(&key, &get->bytes, &get->arena);
    pl_builder_begin_item(&key);
    pl_builder_name(&key, pl_str(PL_SESSION_CALLER));
    pl_builder_string(&key, caller->id);
    pl_builder_name(&key, pl_str(PL_SESSION_KEY));
    pl_builder_string(&key, caller->session);
    pl_builder_end(&key);
    return get->asked.table_name.data == NULL ? PL_ENOMEM
                                              : pl_builder_finish_item(&key, &get->asked.item, NULL);
}

/* Like any item without a time to live, one without an end stays. An end that is no time has passed. */
static void check_end(const struct pl_table *table, struct pl_item session, struct pl_session_check *check)
{
    struct pl_value ends;
    uint64_t second;

    check->is_valid = !pl_item_find(session, pl_str(PL_SESSION_ENDS), &ends);
    if (check->is_valid || !pl_expiry_second(table, session, &second) || second > INT64_MAX / 1000)
        return;
    check->is_valid = check->now_ms < (int64_t)second * 1000;
    check->ends_ms = check->is_valid ? (int64_t)second * 1000 : 0;
}

int pl_callers_check_session(const struct pl_caller *caller, struct pl_session_check *check)
{
    struct pl_table *table = (struct pl_table *)check->tables->sessions;
    struct pl_operation get;
    int rc;

    check->is_valid = caller->id.len > 0 && caller->session.len == 0;
    check->ends_ms = 0;
    if (caller->session.len == 0 || table == NULL)
        return 0;
    pl_table_ref(table);
    pl_operation_init(&get, PL_OP_GET);
    rc = ask_for_session(&get, table, caller);
    if (rc == 0)
        rc = check->db->run(check->db->state, &get, (struct pl_call_site){ .file = pl_str("") });
    if (rc == 0 && get.reply.has_item)
        check_end(table, get.reply.item, check);
    pl_operation_deinit(&get);
    pl_table_unref(table);
    return rc;
}

/* ---- failures --------------------------------------------------------------------------------------- */

void pl_callers_clean_own_refusal(struct pl_reason *why)
{
    struct pl_item details;

    if (strstr(why->text, PL_WORDS_RETURNED_FALSE) != NULL && !pl_reason_details(why, PL_EREJECTED, &details))
        pl_reason_set(why, PL_EREJECTED, REFUSED);
}

/* A table's before_write or a unique index has refused one of the procedure's writes. */
static void clean_write_refusal(struct pl_operation *call)
{
    struct pl_reason said = { .text = "" };
    const char *message;

    pl_reason_copy(&said, PL_EREJECTED, call->reply.why);
    message = pl_commit_skip_place(said.text);
    if (pl_bytes_has_prefix(pl_str(message), pl_str(PL_DUPLICATE_REFUSAL)))
        pl_operation_refuse(call, PL_EREJECTED, REFUSED);
    else if (message != said.text)
        pl_operation_refuse(call, PL_EREJECTED, "%s", message);
}

void pl_callers_clean_failure(struct pl_operation *call)
{
    const struct pl_procedure_call *state = call->plan.commit == NULL ? NULL : pl_procedure_call_of(call);
    int rc = call->reply.rc;

    call->reply.has_item = false;
    call->reply.duplicate = NULL;
    for (uint32_t i = 0; i < call->child_count; i++)
        call->children[i].reply.duplicate = NULL;
    if (state == NULL || !state->has_begun || state->has_wrong_args)
        return;
    if (rc == PL_EREJECTED && !state->has_refused)
        clean_write_refusal(call);
    else if (rc == PL_EINVALID || rc == PL_ESYNTAX || rc == PL_ENOTABLE || rc == PL_ENOTFOUND)
        call->reply.rc = PL_ESCRIPT;
}
