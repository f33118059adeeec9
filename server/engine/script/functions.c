/* SPDX-License-Identifier: MIT */
#include "engine/script/functions.h"

#include "base/fields.h"
#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/diagnostics/rules.h"
#include "engine/script/diagnostics/sentence.h"
#include "engine/script/diagnostics/spelling.h"
#include "engine/script/library/bind_route.h"
#include "engine/script/library/run_context.h"
#include "engine/script/program.h"
#include "engine/script/sandbox/sandbox.h"
#include "engine/script/values/bind_contents.h"
#include "engine/script/values/bind_item.h"
#include "engine/script/values/bind_record.h"
#include "engine/script/values/bind_refusal.h"
#include "engine/script/values/bind_stored.h"
#include "engine/script/values/bind_value.h"
#include "model/signature.h"

#include <lauxlib.h>
#include <stdio.h>

/*
 * One call: its arguments and results. It lives on the C stack outside of the protected call, so a Lua error
 * leaves nothing behind.
 */
struct call {
    const struct pl_functions *functions;
    const char *what; /* "before_write", for sentences */
    int function;
    const struct pl_item *old;
    const struct pl_item *new;
    const struct pl_value *args;
    const char *writer;        /* of before_write */
    bool allows_list, is_list; /* of a projection */
    uint32_t index;            /* its position in the table */

    struct pl_script_batch *batch; /* of a trigger */
    int filter;                    /* its filter, or LUA_NOREF */

    struct pl_routine_call *routine;
    const struct pl_route_pattern *route; /* NULL: the routine is none */
    struct pl_declared_types declared_args;
    const struct pl_signature *signature; /* NULL: the routine has none */
    struct pl_signature_check check;      /* for that signature */
    struct pl_db *db;                     /* a routine's first argument */

    struct pl_arena *arena;
    struct pl_buf *buf;
    struct pl_item item;
    bool same; /* `new` as it was, or for a projection: no item */
    bool holds;
    int rc;
    struct pl_reason *why;
};

static int run_closure(struct call *call, lua_CFunction body)
{
    const struct pl_db *db = call->batch != NULL ? call->batch->db : call->db;
    const struct pl_program_definition *definition = call->functions->definition;
    struct pl_program *program = definition->program;
    struct pl_rules outer_rules = program->rules;
    const char *outer_writer = program->writer;
    int rc;

    program->rules = (struct pl_rules){ .module = &definition->file };
    program->writer = call->writer;
    program->log = call->functions->log;
    rc = pl_program_call(program, body, call, db != NULL ? db->callbacks : NULL, call->why);
    if (rc == PL_ESCRIPT && program->rules.has_raised)
        pl_rules_flag_error(call->why);
    program->writer = outer_writer;
    program->rules = outer_rules;
    if (call->batch != NULL && db->callbacks->aborted != NULL && *db->callbacks->aborted)
        pl_script_log_once(program->log, "a closure was interrupted", pl_str(call->what),
                           "a trigger of db:define may run again with what its interrupted run has left in "
                           "the program's variables: assign a cache only when it is complete");
    if (rc == PL_ESCRIPT)
        pl_diagnostics_log_traceback(program->log, call->what, &program->traceback, call->why);
    return rc != 0 ? rc : call->rc;
}

/* Lua gives no line for a lack of memory, so name the line at which the function begins. */
static void name_function(const struct call *call)
{
    lua_State *L = pl_sandbox_state(call->functions->sandbox);
    char position[LUA_IDSIZE + 16];
    lua_Debug function;

    lua_rawgeti(L, LUA_REGISTRYINDEX, call->function);
    lua_getinfo(L, ">S", &function);
    snprintf(position, sizeof position, "%s:%d", function.short_src, function.linedefined);
    if (function.linedefined > 0)
        pl_sentence_name_file(call->why, position);
}

static void explain_failure(const struct call *call)
{
    const struct pl_functions *f = call->functions;

    if (call->routine != NULL && call->routine->budget != NULL && call->routine->budget->is_abandoned)
        return;
    if (call->routine != NULL || call->batch != NULL)
        name_function(call);
    pl_sentence_name_file(call->why, f->file);
    pl_diagnostics_log_traceback(f->log, call->what, pl_sandbox_traceback(f->sandbox), call->why);
}

static int run(struct call *call, lua_CFunction body)
{
    const struct pl_functions *f = call->functions;
    int rc;

    if (call->function == LUA_NOREF)
        return pl_reason_set(call->why, PL_ESCRIPT, "%s: there is no function %s", f->file, call->what);
    if (f->definition != NULL)
        return run_closure(call, body);
    f->loan->writer = call->writer;
    if (call->routine != NULL)
        pl_sandbox_swap_draws(pl_sandbox_state(f->sandbox), 0);
    rc = pl_sandbox_call(f->sandbox, pl_sandbox_limits(f->sandbox)->time_ms, body, call, call->why);
    if (call->routine != NULL) {
        call->routine->work = pl_sandbox_work(f->sandbox);
        call->routine->draws = pl_sandbox_swap_draws(pl_sandbox_state(f->sandbox), 0);
    }
    if (rc == PL_ESCRIPT)
        explain_failure(call);
    if (rc == PL_ESCRIPT && pl_sandbox_rules(f->sandbox)->has_raised)
        pl_rules_flag_error(call->why);
    return rc != 0 ? rc : call->rc;
}

static void push_function(lua_State *L, const struct call *call, int reference)
{
    if (call->functions->definition != NULL)
        pl_program_push_function(call->functions->definition, L, reference);
    else
        lua_rawgeti(L, LUA_REGISTRYINDEX, reference);
}

static void push_db(lua_State *L, const struct call *call, struct pl_db *db)
{
    pl_rules_of_run(L)->db = db;
    if (call->functions->definition != NULL)
        pl_program_push_db(call->functions->definition->program, L);
    else
        pl_db_push(L, call->functions->loan, db);
}

static void push_http(lua_State *L, const struct call *call, const struct pl_script_http *http)
{
    http->push(L, call->functions->loan, http->state);
    if (call->functions->definition == NULL)
        return;
    lua_getfield(L, -1, "request"); /* a closure may keep it until after the database is closed */
    pl_program_lend(call->functions->definition->program, L);
}

static void push_item(lua_State *L, const struct call *call, const struct pl_item *item)
{
    const struct pl_table *table = call->functions->module->table;

    if (item == NULL) {
        lua_pushnil(L);
    } else if (call->functions->definition != NULL) {
        pl_item_push_copy(L, *item);
        pl_stored_adapt(L, table, *item, call->functions->sandbox);
    } else {
        pl_item_push(L, call->functions->loan, table, item);
    }
}

/* The function has returned, so only the line at which it begins is known. */
static const char *push_position(lua_State *L, const struct call *call)
{
    lua_Debug function;

    push_function(L, call, call->function);
    lua_getinfo(L, ">S", &function);
    return function.linedefined > 0 ? lua_pushfstring(L, "%s:%d", function.short_src, function.linedefined)
                                    : lua_pushstring(L, call->functions->file);
}

static void nonsense(lua_State *L, struct call *call, const char *sentence)
{
    call->rc =
        pl_reason_set(call->why, PL_ESCRIPT, "%s: %s: %s", push_position(L, call), call->what, sentence);
}

/* The view of `item` itself, not of something in it. */
static bool is_view_of(lua_State *L, int index, const struct pl_item *item)
{
    const struct pl_item_view *view = pl_item_view_test(L, index);

    return view != NULL && item != NULL && !pl_item_view_is_over(view) && view->value.type == PL_TYPE_M &&
           view->value.whole.len == 0 && view->value.payload.data == item->bytes.data &&
           view->value.payload.len == item->bytes.len;
}

static void take_item(lua_State *L, struct call *call, int index)
{
    struct pl_builder builder;
    struct pl_reason why = { 0 };
    int rc;

    pl_builder_init(&builder, call->buf, call->arena);
    pl_item_build(L, index, &builder);
    rc = pl_builder_finish_item(&builder, &call->item, &why);
    if (rc == PL_ENOMEM)
        call->rc = pl_reason_set(call->why, rc, "%s", pl_error_sentence(rc));
    else if (rc != 0)
        nonsense(L, call, pl_reason_text(&why, rc));
}

/* The value at 2 was returned in place of a refusal's message. */
static void report_wrong_message(lua_State *L, struct call *call, const char *problem)
{
    lua_pushliteral(L, "code");
    if (pl_refusal_read(L, 2, NULL) || (lua_istable(L, 2) && lua_rawget(L, 2) != LUA_TNIL))
        problem =
            lua_pushfstring(L, "%s: pass this value to perilune.refuse instead of returning it", problem);
    nonsense(L, call, problem);
}

/* nil or false was returned, and perhaps a reason at 2. */
static void take_refusal(lua_State *L, struct call *call)
{
    struct pl_reason *why = call->why;

    if (lua_type(L, 2) == LUA_TSTRING) {
        call->rc = pl_sentence_set(why, PL_EREJECTED, pl_bytes(lua_tostring(L, 2), lua_rawlen(L, 2)));
    } else if (!lua_isnil(L, 2)) {
        report_wrong_message(L, call, "the reason of a refusal is a string");
    } else if (lua_isboolean(L, 1)) {
        call->rc = pl_reason_set(why, PL_EREJECTED, "%s", pl_error_sentence(PL_EREJECTED));
    } else if (call->new == NULL) {
        call->same = true; /* `return new` of a delete */
    } else {
        nonsense(L, call, "it returned nothing: return the item to store, or nil and a reason");
    }
}

static int before_write_body(lua_State *L)
{
    struct call *call = lua_touserdata(L, 1);

    lua_settop(L, 0);
    push_function(L, call, call->function);
    push_item(L, call, call->old);
    push_item(L, call, call->new);
    lua_pushvalue(L, -1);
    lua_insert(L, 1);
    lua_call(L, 2, 2);
    lua_rotate(L, 1, -1);
    if (!lua_toboolean(L, 1))
        take_refusal(L, call);
    else if (lua_isboolean(L, 1) && lua_istable(L, 3))
        take_item(L, call, 3); /* a closure has a table as `new`, and may have changed it */
    else if (lua_isboolean(L, 1) || is_view_of(L, 1, call->new))
        call->same = true;
    else if (call->new != NULL && lua_type(L, 1) == LUA_TSTRING)
        nonsense(L, call,
                 "an item is a table of names and values: to refuse the write, return nil and the message");
    else if (call->new == NULL)
        nonsense(L, call, "for a delete it returns true, or nil and a reason");
    else if (is_view_of(L, 1, call->old))
        call->item = *call->old;
    else
        take_item(L, call, 1);
    return 0;
}

int pl_functions_before_write(const struct pl_functions *functions, struct pl_write_context *context,
                              const struct pl_item *old, const struct pl_item *new, struct pl_arena *arena,
                              struct pl_buf *buf, struct pl_item *out, bool *unchanged, struct pl_reason *why)
{
    struct call call = { .functions = functions,
                         .what = "before_write",
                         .function = functions->before_write,
                         .writer = context->writer,
                         .old = old,
                         .new = new,
                         .arena = arena,
                         .buf = buf,
                         .why = why };
    int rc = run(&call, before_write_body);

    context->has_called_refuse = rc == PL_EREJECTED && call.rc == 0;
    if (rc != 0)
        return rc;
    *unchanged = call.same || (new != NULL && pl_bytes_equal(call.item.bytes, new->bytes));
    if (new != NULL)
        *out = *unchanged ? *new : call.item;
    return 0;
}

static int condition_body(lua_State *L)
{
    struct call *call = lua_touserdata(L, 1);
    struct pl_item none = { 0 };

    lua_settop(L, 0);
    push_function(L, call, call->function);
    push_item(L, call, call->old);
    push_item(L, call, call->new);
    if (call->args != NULL && call->functions->definition != NULL)
        pl_value_push_copy(L, *call->args);
    else if (call->args != NULL)
        pl_value_push(L, call->functions->loan, *call->args);
    else
        push_item(L, call, &none); /* so that args.user is nil, not an error */
    lua_call(L, 3, 1);
    call->holds = lua_toboolean(L, 1);
    return 0;
}

int pl_functions_condition(const struct pl_functions *functions, uint32_t i, const struct pl_item *old,
                           const struct pl_item *new, const struct pl_value *args, bool *holds,
                           struct pl_reason *why)
{
    struct call call = { .functions = functions,
                         .what = "conditions",
                         .function = i < functions->condition_count ? functions->conditions[i] : LUA_NOREF,
                         .old = old,
                         .new = new,
                         .args = args,
                         .why = why };
    int rc = run(&call, condition_body);

    if (rc != 0)
        return rc;
    *holds = call.holds;
    return 0;
}

/* The index checks its own limits, after it has dropped repeated keys. These only bound the work until then. */
enum { LIST_ELEMENTS_MAX = 100000, LIST_BYTES_MAX = 16 << 20 };

/* The length of the table at 1, or -1 if it has a key that a loop up to that length would miss. */
static lua_Integer measure_list(lua_State *L)
{
    lua_Integer length = (lua_Integer)lua_rawlen(L, 1);

    for (lua_pushnil(L); lua_next(L, 1) != 0; lua_pop(L, 1))
        if (!lua_isinteger(L, -2) || lua_tointeger(L, -2) < 1 || lua_tointeger(L, -2) > length)
            return -1;
    return length;
}

/* The list is at 1. */
static void take_list(lua_State *L, struct call *call)
{
    size_t start = call->buf->len;
    lua_Integer length;

    pl_value_unview(L, 1);
    length = measure_list(L);
    if (length < 0)
        nonsense(L, call, "a list of entries cannot have holes or names");
    for (lua_Integer i = 1; i <= length && call->rc == 0; i++) {
        size_t begun = pl_fields_begin_sized(call->buf);

        lua_rawgeti(L, 1, i);
        take_item(L, call, 2);
        lua_settop(L, 1);
        pl_fields_end_sized(call->buf, begun);
        pl_sandbox_charge(L, call->item.bytes.len);
        if (length > LIST_ELEMENTS_MAX || call->buf->len > start + LIST_BYTES_MAX)
            call->rc = PL_EINVALID;
    }
    call->is_list = true;
    call->same = length == 0;
    if (call->rc == 0 && length > 0)
        call->item = (struct pl_item){ .bytes = pl_bytes(call->buf->data + start, call->buf->len - start) };
}

/* Most results are plain tables of names, which the first two tests rule out cheaply. */
static bool is_list(lua_State *L, int index)
{
    if (lua_rawlen(L, index) == 0) {
        if (!lua_getmetatable(L, index))
            return false;
        lua_pop(L, 1);
    }
    return pl_value_type_of(L, index) == PL_TYPE_L;
}

static int project_body(lua_State *L)
{
    struct call *call = lua_touserdata(L, 1);
    const struct pl_table *table = call->functions->module->table;

    if (table->indexes[call->index].input_count > 0) {
        pl_rules_of_run(L)->table = table;
        pl_rules_of_run(L)->index = &table->indexes[call->index];
    }
    lua_settop(L, 0);
    push_function(L, call, call->function);
    push_item(L, call, call->new);
    lua_call(L, 1, 1);
    if (!lua_toboolean(L, 1))
        call->same = true;
    else if (is_view_of(L, 1, call->new))
        call->item = *call->new;
    else if (call->allows_list && is_list(L, 1))
        take_list(L, call);
    else
        take_item(L, call, 1);
    return 0;
}

int pl_functions_project(const struct pl_functions *functions, uint32_t i, bool allows_list,
                         const struct pl_item *item, struct pl_arena *arena, struct pl_buf *buf,
                         struct pl_item *out, enum pl_projected *kind, struct pl_reason *why)
{
    struct call call = { .functions = functions,
                         .what = "project",
                         .allows_list = allows_list,
                         .index = i,
                         .function = i < functions->project_count ? functions->projects[i] : LUA_NOREF,
                         .new = item,
                         .arena = arena,
                         .buf = buf,
                         .why = why };
    int rc = run(&call, project_body);

    if (rc != 0)
        return rc;
    *kind = call.same ? PL_PROJECTED_NOTHING : call.is_list ? PL_PROJECTED_LIST : PL_PROJECTED_ITEM;
    if (!call.same)
        *out = call.item;
    return 0;
}

static int migrate_body(lua_State *L)
{
    struct call *call = lua_touserdata(L, 1);

    lua_settop(L, 0);
    push_function(L, call, call->function);
    push_item(L, call, call->new);
    lua_call(L, 1, 2);
    if (!lua_toboolean(L, 1) && lua_type(L, 2) == LUA_TSTRING)
        call->rc = pl_sentence_set(call->why, PL_ESCRIPT, pl_bytes(lua_tostring(L, 2), lua_rawlen(L, 2)));
    else if (lua_isnil(L, 1) || is_view_of(L, 1, call->new))
        call->same = true;
    else if (!lua_istable(L, 1) && !lua_isuserdata(L, 1))
        nonsense(L, call, "return the new item, or nothing to keep the item. A migration cannot delete it");
    else
        take_item(L, call, 1);
    return 0;
}

int pl_functions_migrate(const struct pl_functions *functions, int function, const struct pl_item *item,
                         struct pl_arena *arena, struct pl_buf *buf, struct pl_item *out, bool *is_kept,
                         struct pl_reason *why)
{
    struct call call = { .functions = functions,
                         .what = "run",
                         .function = function,
                         .new = item,
                         .arena = arena,
                         .buf = buf,
                         .why = why };
    int rc = run(&call, migrate_body);

    if (rc != 0)
        return rc == PL_EREJECTED ? PL_ESCRIPT : rc;
    *is_kept = call.same;
    if (!call.same)
        *out = call.item;
    return 0;
}

/* ---- triggers --------------------------------------------------------------------------------------- */

/* The stack indexes of a record's field names. They are pushed once for a batch, because finding a string is costly. */
enum field { FIELD_EVENT = 1, FIELD_BY, FIELD_AT, FIELD_SEQUENCE, FIELD_KEYS, FIELD_NEW, FIELD_OLD };
enum { RECORD_METATABLE = FIELD_OLD + 1 };

static const char *const field_names[] = {
    [FIELD_EVENT] = "event", [FIELD_BY] = "by",   [FIELD_AT] = "at",   [FIELD_SEQUENCE] = "sequence",
    [FIELD_KEYS] = "keys",   [FIELD_NEW] = "new", [FIELD_OLD] = "old",
};

static void set_item(lua_State *L, const struct call *call, enum field field, const struct pl_item *item)
{
    lua_pushvalue(L, field);
    push_item(L, call, item);
    lua_rawset(L, -3);
}

static void push_record(lua_State *L, const struct call *call, const struct pl_script_record *record)
{
    lua_createtable(L, 0, 8);
    if (call->batch->http != NULL)
        pl_record_set_id(L, call->batch);
    if (record->region.len > 0) {
        lua_pushlstring(L, record->region.data, record->region.len);
        lua_setfield(L, -2, "region");
    }
    if (record->is_conflict) {
        lua_pushboolean(L, true);
        lua_setfield(L, -2, "conflict");
    }
    lua_pushvalue(L, FIELD_EVENT);
    lua_pushstring(L, record->event);
    lua_rawset(L, -3);
    lua_pushvalue(L, FIELD_BY);
    lua_pushstring(L, record->by);
    lua_rawset(L, -3);
    lua_pushvalue(L, FIELD_AT);
    lua_pushnumber(L, (lua_Number)record->at_ms / 1000); /* seconds, as os.time() counts them */
    lua_rawset(L, -3);
    lua_pushvalue(L, FIELD_SEQUENCE);
    lua_pushinteger(L, (lua_Integer)record->sequence);
    lua_rawset(L, -3);
    set_item(L, call, FIELD_KEYS, &record->keys);
    if (record->has_new)
        set_item(L, call, FIELD_NEW, &record->new);
    if (record->has_old)
        set_item(L, call, FIELD_OLD, &record->old);
    lua_pushvalue(L, RECORD_METATABLE);
    lua_setmetatable(L, -2);
}

/* The record is on top. When the result is false, it was removed. */
static bool passes(lua_State *L, const struct call *call)
{
    bool wanted;

    if (call->filter == LUA_NOREF)
        return true;
    push_function(L, call, call->filter);
    lua_pushvalue(L, -2);
    lua_call(L, 1, 1);
    pl_sandbox_clean_up(L);
    wanted = lua_toboolean(L, -1);
    lua_pop(L, wanted ? 1 : 2);
    return wanted;
}

/* The stack must be empty. Afterwards it has only the list. */
static void push_records(lua_State *L, struct call *call)
{
    struct pl_script_batch *batch = call->batch;

    for (int field = FIELD_EVENT; field <= FIELD_OLD; field++)
        lua_pushstring(L, field_names[field]);
    pl_record_push_metatable(L, batch);
    lua_createtable(L, (int)batch->count, 0);
    for (uint32_t i = 0; i < batch->count; i++) {
        push_record(L, call, &batch->records[i]);
        if (passes(L, call))
            lua_rawseti(L, -2, ++batch->handled);
        else if (batch->is_filtered != NULL)
            batch->is_filtered[i] = true;
    }
    pl_record_guard_list(L);
    lua_replace(L, 1);
    lua_settop(L, 1);
}

/* { failed = { sequence, ... } } is on the stack at `index`. */
static void take_failed(lua_State *L, struct call *call, int index)
{
    struct pl_script_batch *batch = call->batch;
    int list;

    lua_pushliteral(L, "failed");
    if (lua_rawget(L, index) != LUA_TTABLE) {
        nonsense(L, call,
                 "expected to return nothing, nil or false and a reason, or { failed = { sequence, ... } }");
        return;
    }
    list = lua_gettop(L);
    pl_contents_check(L, list, "failed");
    for (lua_Integer i = 1; lua_rawgeti(L, list, i) != LUA_TNIL; i++) {
        int is_integer;
        uint64_t sequence = (uint64_t)lua_tointegerx(L, -1, &is_integer);

        if (!is_integer || sequence < batch->records[0].sequence ||
            sequence > batch->records[batch->count - 1].sequence) {
            nonsense(L, call, "failed: expected the sequence numbers of records of this batch");
            return;
        }
        if (batch->failed_from == 0 || sequence < batch->failed_from)
            batch->failed_from = sequence;
        lua_pop(L, 1);
    }
}

/* Returning nothing is a success, because most functions end without a return. */
static void take_outcome(lua_State *L, struct call *call)
{
    if (lua_isnil(L, 1) && lua_isnil(L, 2))
        return;
    else if (lua_toboolean(L, 1))
        return;
    else if (lua_type(L, 2) == LUA_TSTRING)
        call->rc = pl_sentence_set(call->why, PL_EREJECTED, pl_bytes(lua_tostring(L, 2), lua_rawlen(L, 2)));
    else if (call->routine != NULL && !lua_isnil(L, 2))
        report_wrong_message(L, call, "the message of a refusal must be a string");
    else
        call->rc = pl_reason_set(
            call->why, PL_EREJECTED, "%s: %s" PL_WORDS_RETURNED_FALSE "%s", push_position(L, call),
            call->what,
            call->routine != NULL && call->routine->http == NULL
                ? ", which refuses the call and undoes its writes. To answer with false, put it into a "
                  "table, as in return { liked = false }"
                : "");
}

/* A task that ignores the failure of its last request, or just returns it, fails at that request's line. */
static void take_task_outcome(lua_State *L, struct call *call, const struct pl_script_http *http)
{
    const char *error = http->error.text;
    bool ignored = lua_isnil(L, 2);
    bool returned = lua_type(L, 2) == LUA_TSTRING && strstr(error, lua_tostring(L, 2)) != NULL;

    if (error[0] != '\0' && lua_isnil(L, 1) && (ignored || returned))
        call->rc = pl_reason_set(call->why, PL_EREJECTED, "%s%s", error,
                                 ignored ? " (return true to accept a failed request)" : "");
    else
        take_outcome(L, call);
}

/* Whether deliver has returned { failed = { record.sequence } }, as run would. It may return any other table. */
static bool names_record_as_failed(lua_State *L, const struct call *call)
{
    bool named = false;

    if (lua_istable(L, 1)) {
        lua_pushliteral(L, "failed");
        named = lua_rawget(L, 1) == LUA_TTABLE && lua_rawgeti(L, -1, 1) == LUA_TNUMBER &&
                (uint64_t)lua_tointeger(L, -1) == call->batch->records[0].sequence;
    }
    lua_settop(L, 2);
    return named;
}

static int trigger_body(lua_State *L)
{
    struct call *call = lua_touserdata(L, 1);
    const struct pl_script_http *http = call->batch->http;

    lua_settop(L, 0);
    call->batch->handled = 0;
    call->batch->failed_from = 0;
    push_records(L, call);
    if (call->batch->handled == 0 || call->batch->only_filters)
        return 0;
    push_function(L, call, call->function);
    lua_insert(L, 1);
    push_db(L, call, call->batch->db);
    if (http != NULL) {
        lua_rawgeti(L, 2, 1);
        lua_replace(L, 2);
        push_http(L, call, http);
    }
    lua_call(L, lua_gettop(L) - 1, 2);
    if (http != NULL && names_record_as_failed(L, call))
        nonsense(L, call, "the function named the record as failed");
    else if (http != NULL)
        take_task_outcome(L, call, http);
    else if (lua_istable(L, 1))
        take_failed(L, call, 1);
    else
        take_outcome(L, call);
    return 0;
}

int pl_functions_trigger(const struct pl_functions *functions, uint32_t i, struct pl_script_batch *batch,
                         struct pl_reason *why)
{
    struct call call = { .functions = functions,
                         .what = batch->http != NULL ? "deliver" : "run",
                         .function = i < functions->trigger_count ? functions->runs[i] : LUA_NOREF,
                         .filter = i < functions->trigger_count ? functions->filters[i] : LUA_NOREF,
                         .batch = batch,
                         .why = why };

    if (batch->only_filters) {
        call.what = "filter";
        call.function = call.filter;
    }
    return run(&call, trigger_body);
}

/* ---- procedures and jobs ---------------------------------------------------------------------------- */

static void take_result(lua_State *L, struct call *call)
{
    struct pl_routine_call *routine = call->routine;
    struct pl_builder builder;
    struct pl_reason why;
    int rc;

    if (!lua_isnil(L, 2))
        pl_diagnostics_warn_at(
            L, push_position(L, call),
            "only the first result of a procedure is returned: put the results into one table");
    why.text[0] = '\0';
    pl_builder_init(&builder, routine->buf, routine->arena);
    pl_value_build(L, 1, &builder);
    rc = pl_builder_finish_value(&builder, &routine->result, &why);
    if (rc == 0 && pl_value_size_bytes(routine->result) > PL_ITEM_SIZE_MAX)
        rc = pl_reason_set(&why, PL_ELIMIT, "it exceeds the limit of 400 KB");
    if (rc == 0)
        return;
    call->rc = pl_reason_set(call->why, rc == PL_EINVALID ? PL_ESCRIPT : rc, "%s: the result of %s: %s",
                             push_position(L, call), call->what, pl_reason_text(&why, rc));
}

/* The arguments have been checked. */
static void push_arguments(lua_State *L, const struct call *call)
{
    struct pl_declared_types types = call->declared_args;
    struct pl_item args = call->routine->args;
    struct pl_value value;
    struct pl_bytes name;

    pl_item_push_copy(L, args);
    while (types.all != NULL && pl_attribute_take(&args.bytes, &name, &value)) {
        pl_sandbox_charge(L, types.count);
        if (pl_declared_types_find(types, name)->type == value.type)
            continue;
        lua_pushlstring(L, name.data, name.len);
        if (value.type == PL_TYPE_NULL) {
            lua_pushnil(L);
        } else {
            lua_newtable(L);
            pl_table_mark_list(L, -1);
        }
        lua_rawset(L, -3);
    }
    pl_spelling_watch_arguments(L);
}

/* The arguments are on top of the stack. */
static void watch_undeclared_reads(lua_State *L, const struct call *call)
{
    struct pl_rules *rules = pl_rules_of_run(L);

    rules->args = &call->declared_args;
    rules->args_table = lua_topointer(L, -1);
    if (call->signature != NULL && call->signature->refines_args)
        pl_spelling_watch_nested_arguments(L, &call->signature->args);
}

/* It is in the buffer that also receives the result. */
static void take_encoded_response(lua_State *L, struct call *call)
{
    struct pl_routine_call *routine = call->routine;
    struct pl_bytes encoded =
        pl_bytes(lua_pushlstring(L, routine->buf->data, routine->buf->len), routine->buf->len);
    struct pl_builder builder;

    pl_buf_clear(routine->buf);
    pl_builder_init(&builder, routine->buf, routine->arena);
    pl_builder_binary(&builder, encoded);
    call->rc = pl_builder_finish_value(&builder, &routine->result, call->why);
}

static int route_body(lua_State *L)
{
    struct call *call = lua_touserdata(L, 1);
    struct pl_routine_call *routine = call->routine;
    const char *problem;

    lua_settop(L, 0);
    push_function(L, call, call->function);
    push_db(L, call, call->db);
    if (!pl_route_push_request(L, call->route, &routine->request, call->db->callbacks->context->address)) {
        routine->has_wrong_args = true;
        call->rc = pl_reason_set(call->why, PL_EINVALID, "the path and the query must be UTF-8 text");
        return 0;
    }
    lua_call(L, 2, 2);
    if (!lua_toboolean(L, 1))
        take_outcome(L, call);
    if (call->rc != 0)
        return 0;
    problem = pl_route_take_response(L, 1, routine->buf);
    if (problem != NULL)
        nonsense(L, call, problem);
    else if ((call->rc = pl_buf_status(routine->buf)) == 0)
        take_encoded_response(L, call);
    return 0;
}

static int routine_body(lua_State *L)
{
    struct call *call = lua_touserdata(L, 1);
    const struct pl_script_http *http = call->routine->http;

    lua_settop(L, 0);
    push_function(L, call, call->function);
    push_db(L, call, call->db);
    if (http != NULL) {
        push_http(L, call, http);
        lua_pushinteger(L, call->routine->due_s);
    } else {
        push_arguments(L, call);
        if (call->declared_args.all != NULL)
            watch_undeclared_reads(L, call);
    }
    lua_call(L, lua_gettop(L) - 1, LUA_MULTRET);
    /* A procedure that returns nil, as from a get that found nothing, has a result. */
    if (http == NULL && lua_gettop(L) > 0 && lua_isnil(L, 1) && lua_isnoneornil(L, 2)) {
        lua_settop(L, 0);
        pl_null_push(L);
    }
    lua_settop(L, 2);
    if (http != NULL)
        take_task_outcome(L, call, http);
    else if (lua_toboolean(L, 1))
        take_result(L, call);
    else
        take_outcome(L, call);
    return 0;
}

static int run_with_signature(struct call *call, const struct pl_routine *routine)
{
    const struct pl_signature *signature = routine->signature;
    struct pl_reason problem;
    int rc =
        signature->refines_args ? pl_signature_check_args(signature, &call->check, &call->routine->args) : 0;

    call->routine->has_wrong_args = rc == PL_EINVALID;
    if (rc == 0)
        rc = run(call, routine_body);
    if (rc != 0 || signature->result == NULL)
        return rc;
    call->check.why = &problem;
    rc = pl_signature_check_result(signature, &call->check, &call->routine->result);
    return rc != PL_EINVALID ? rc
                             : pl_reason_set(call->why, PL_ESCRIPT, "%s:%u: %s", routine->file, routine->line,
                                             problem.text);
}

int pl_functions_routine(struct pl_sandbox *sandbox, struct pl_script_log *log,
                         const struct pl_routine *routine, struct pl_db *db,
                         struct pl_routine_call *arguments, struct pl_reason *why)
{
    struct pl_functions functions = { .definition = routine->definition,
                                      .sandbox = sandbox,
                                      .log = log,
                                      .loan = pl_sandbox_loan(sandbox),
                                      .file = routine->file };
    struct call call = { .functions = &functions,
                         .what = routine->name,
                         .function = routine->function,
                         .routine = arguments,
                         .declared_args = routine->args,
                         .signature = routine->signature,
                         .db = db,
                         .why = why };

    if (pl_routine_is_route(routine)) {
        call.route = &routine->route;
        return run(&call, route_body);
    }
    if (routine->signature != NULL)
        call.check =
            (struct pl_signature_check){ .procedure = routine->name, .arena = arguments->arena, .why = why };
    arguments->has_wrong_args = !pl_routine_has_outline_of_args(routine, arguments->args, why);
    if (arguments->has_wrong_args)
        return PL_EINVALID;
    return pl_signature_is_detailed(routine->signature) ? run_with_signature(&call, routine)
                                                        : run(&call, routine_body);
}
