/* SPDX-License-Identifier: MIT */
#include "engine/script/db/call_options.h"

#include "base/feature.h"
#include "engine/script/db/call.h"
#include "engine/script/db/call_mistakes.h"
#include "engine/script/diagnostics/rules.h"
#include "engine/script/sandbox/globals.h"
#include "engine/script/sandbox/library_proxy.h"
#include "engine/script/values/bind_contents.h"
#include "engine/script/values/bind_item.h"
#include "model/blind_write.h"
#include "model/call_wait.h"
#include "model/text/request.h"

#include <lauxlib.h>
#include <stdio.h>

enum { SEGMENTS_MAX = 1000000, PLACEHOLDER_BYTES_MAX = 2 << 20 };

/* ---- placeholders ----------------------------------------------------------------------------------- */

/* Add a placeholder at the end. When the list is full, it is copied to one with twice the room. */
static struct pl_expr_placeholder *append(struct pl_arena *arena, struct pl_expr_placeholder **list,
                                          uint32_t *count)
{
    uint32_t n = *count;

    if (n == 0 || (n >= 8 && (n & (n - 1)) == 0)) {
        struct pl_expr_placeholder *larger =
            pl_arena_zalloc(arena, n < 8 ? 8 : (size_t)n * 2, sizeof *larger);

        if (larger == NULL)
            return NULL;
        if (n > 0)
            memcpy(larger, *list, n * sizeof *larger);
        *list = larger;
    }
    return &(*list)[(*count)++];
}

int pl_options_add_name(struct pl_call *call, struct pl_bytes name, struct pl_bytes attribute)
{
    struct pl_expr_params *params = &call->op->asked.params;
    struct pl_expr_placeholder *at = append(&call->op->arena, &params->names, &params->name_count);

    if (at == NULL)
        return PL_ENOMEM;
    at->name = name;
    at->attribute = attribute;
    return 0;
}

int pl_options_add_value(struct pl_call *call, struct pl_bytes name, struct pl_value value)
{
    struct pl_expr_params *params = &call->op->asked.params;
    struct pl_expr_placeholder *at = append(&call->op->arena, &params->values, &params->value_count);

    if (at == NULL)
        return PL_ENOMEM;
    at->name = name;
    at->value = value;
    return 0;
}

/* The key at `index`, with its sign before it when it has none. */
static int take_placeholder(lua_State *L, int index, struct pl_call *call, char sign, const char *list,
                            struct pl_bytes *out)
{
    struct pl_bytes given;
    char *text;

    if (lua_type(L, index) != LUA_TSTRING)
        luaL_error(L, "%s: expected strings as keys, got a %s", sign == '#' ? "names" : "values",
                   luaL_typename(L, index));
    given.data = lua_tolstring(L, index, &given.len);
    pl_call_count_copy(L, call, given.len);
    text = pl_arena_alloc(&call->op->arena, given.len + 1);
    if (text == NULL)
        return PL_ENOMEM;
    text[0] = sign;
    if (given.len > 0 && given.data[0] == sign)
        given = pl_bytes(given.data + 1, given.len - 1);
    memcpy(text + 1, given.data, given.len);
    *out = pl_bytes(text, given.len + 1);
    /*
     * Only UTF-8 is checked here. Whether it is a valid placeholder is checked later, for all protocols, with
     * a sentence that quotes it.
     */
    if (!pl_bytes_is_utf8(*out))
        return pl_operation_refuse(call->op, PL_EINVALID,
                                   "%s contains invalid key: Syntax error; key: \"%c\"", list, sign);
    return 0;
}

static bool is_given(const struct pl_expr_placeholder *list, uint32_t count, struct pl_bytes name)
{
    for (uint32_t i = 0; i < count; i++)
        if (pl_bytes_equal(list[i].name, name))
            return true;
    return false;
}

static int add_given_name(lua_State *L, struct pl_call *call, struct pl_bytes name)
{
    struct pl_bytes attribute;
    int rc;

    if (lua_type(L, -1) != LUA_TSTRING)
        luaL_error(L, "names: expected attributes' names as strings, got a %s", luaL_typename(L, -1));
    rc = pl_call_text(L, -1, call, "attribute's name in names", &attribute);
    return rc != 0 ? rc : pl_options_add_name(call, name, attribute);
}

static int add_given_value(lua_State *L, struct pl_call *call, struct pl_bytes name)
{
    struct pl_reason said;
    struct pl_value value;
    int rc = pl_call_value(L, lua_gettop(L), call, NULL, &value);

    if (rc == 0)
        return pl_options_add_value(call, name, value);
    pl_reason_set(&said, rc, "%s", pl_reason_text(call->op->reply.why, rc));
    return pl_operation_refuse(call->op, rc,
                               "ExpressionAttributeValues contains invalid value: %s for key %.*s", said.text,
                               (int)name.len, name.data);
}

/* During lua_next() over the table at `index`: does the key lack its sign, and does the table have `name` too? */
static bool is_also_signed(lua_State *L, int index, struct pl_bytes name)
{
    bool is_there;

    if (lua_rawlen(L, -2) == name.len)
        return false;
    lua_pushlstring(L, name.data, name.len);
    is_there = lua_rawget(L, index) != LUA_TNIL;
    lua_pop(L, 1);
    return is_there;
}

static size_t size_of_last(const struct pl_expr_params *params, char sign)
{
    const struct pl_expr_placeholder *last =
        sign == '#' ? &params->names[params->name_count - 1] : &params->values[params->value_count - 1];

    return last->name.len + (sign == '#' ? last->attribute.len : pl_value_size_bytes(last->value));
}

/* A table that names one long string many times is small in Lua, so the copies are counted as they are made. */
static int read_placeholders(lua_State *L, struct pl_call *call, char sign)
{
    const char *list = sign == '#' ? "ExpressionAttributeNames" : "ExpressionAttributeValues";
    struct pl_expr_params *params = &call->op->asked.params;
    struct pl_bytes name;
    uint32_t earlier_count = sign == '#' ? params->name_count : params->value_count;
    size_t size_bytes = 0;
    bool any = false;
    int rc = 0, top = lua_gettop(L);

    pl_contents_check(L, top, sign == '#' ? "names" : "values");
    if (!lua_istable(L, top))
        luaL_error(L, "%s: expected a table, got a %s", sign == '#' ? "names" : "values",
                   luaL_typename(L, top));
    for (lua_pushnil(L); rc == 0 && lua_next(L, top) != 0; lua_pop(L, 1)) {
        any = true;
        rc = take_placeholder(L, -2, call, sign, list, &name);
        if (rc == 0 && (is_also_signed(L, top, name) ||
                        is_given(sign == '#' ? params->names : params->values, earlier_count, name)))
            luaL_error(L, "%s: '%s' is given with and without its sign", sign == '#' ? "names" : "values",
                       lua_tostring(L, -2));
        if (rc == 0)
            rc = sign == '#' ? add_given_name(L, call, name) : add_given_value(L, call, name);
        size_bytes += rc == 0 ? size_of_last(params, sign) : 0;
        if (size_bytes > PLACEHOLDER_BYTES_MAX)
            rc = pl_operation_refuse(call->op, PL_EINVALID,
                                     "%s has exceeded the maximum allowed size of %d bytes", list,
                                     PLACEHOLDER_BYTES_MAX);
    }
    lua_settop(L, top);
    if (rc == 0 && !any)
        return pl_operation_refuse(call->op, PL_EINVALID, "%s must not be empty", list);
    return rc;
}

/* ---- plain options ---------------------------------------------------------------------------------- */

static int take_expression(lua_State *L, const char *option, struct pl_call *call, struct pl_bytes *out)
{
    if (lua_type(L, -1) != LUA_TSTRING)
        luaL_error(L, "%s: expected a string, got a %s", option, luaL_typename(L, -1));
    return pl_call_text(L, -1, call, option, out);
}

static bool take_flag(lua_State *L, const char *option)
{
    if (!lua_isboolean(L, -1))
        luaL_error(L, "%s: expected true or false, got a %s", option, luaL_typename(L, -1));
    return lua_toboolean(L, -1);
}

static uint32_t take_count(lua_State *L, const char *option, lua_Integer least, lua_Integer most)
{
    int is_integer;
    lua_Integer value = lua_tointegerx(L, -1, &is_integer);

    if (!is_integer || lua_type(L, -1) != LUA_TNUMBER || value < least || value > most)
        luaL_error(L, "%s: expected an integer from %I to %I, got %s", option, (LUAI_UACINT)least,
                   (LUAI_UACINT)most, luaL_tolstring(L, -1, NULL));
    return (uint32_t)value;
}

/* A search's limit of more than PL_HITS_MAX is refused when it is prepared. An error here must name that range too. */
static uint32_t take_limit(lua_State *L, const struct pl_operation *op)
{
    lua_Integer value = lua_type(L, -1) == LUA_TNUMBER ? lua_tointeger(L, -1) : 0;

    return take_count(L, "limit", 1,
                      op->name == PL_OP_SEARCH && (value < 1 || value > INT32_MAX) ? PL_HITS_MAX : INT32_MAX);
}

/* One of `words`: returns its place among them. */
static uint32_t take_choice(lua_State *L, const char *option, const char *const *words)
{
    luaL_Buffer list;
    uint32_t i;

    if (lua_type(L, -1) == LUA_TSTRING)
        for (i = 0; words[i] != NULL; i++)
            if (strcmp(lua_tostring(L, -1), words[i]) == 0)
                return i;
    luaL_tolstring(L, -1, NULL);
    luaL_buffinit(L, &list);
    for (i = 0; words[i] != NULL; i++) {
        luaL_addstring(&list, i > 0 ? ", " : "");
        luaL_addstring(&list, words[i]);
    }
    luaL_pushresult(&list);
    luaL_error(L, "%s: expected one of %s; got %s", option, lua_tostring(L, -1), lua_tostring(L, -2));
    return 0;
}

/* A list of names: each is one attribute, even if it has dots or other signs. */
static int take_name_list(lua_State *L, struct pl_call *call)
{
    struct pl_bytes placeholder, attribute;
    struct pl_buf *text = call->rows;
    int rc = 0, list = lua_gettop(L);
    lua_Integer count = (lua_Integer)lua_rawlen(L, list);

    pl_buf_clear(text);
    for (lua_Integer i = 1; rc == 0 && i <= count; i++) {
        char name[40];

        if (lua_rawgeti(L, list, i) != LUA_TSTRING)
            luaL_error(L, "project: expected attributes' names, got a %s", luaL_typename(L, -1));
        placeholder = pl_arena_copy(
            &call->op->arena,
            pl_bytes(name, (size_t)snprintf(name, sizeof name, "#perilune_project_%lld", (long long)i)));
        rc = placeholder.data == NULL ? PL_ENOMEM
                                      : pl_call_text(L, -1, call, "attribute's name in project", &attribute);
        if (rc == 0 && pl_name_looks_like_path(attribute))
            pl_call_report_path(L, "project", attribute, "", "");
        if (rc == 0)
            rc = pl_options_add_name(call, placeholder, attribute);
        if (i > 1)
            pl_buf_append_byte(text, ',');
        pl_buf_append_bytes(text, placeholder);
        lua_pop(L, 1);
    }
    if (rc == 0)
        rc = pl_buf_status(text);
    if (rc == 0) {
        call->op->asked.projection_text = pl_arena_copy(&call->op->arena, pl_buf_view(text));
        rc = call->op->asked.projection_text.data == NULL ? PL_ENOMEM : 0;
    }
    pl_buf_clear(text);
    return rc;
}

static int take_condition(lua_State *L, struct pl_call *call)
{
    struct pl_bytes text;
    int rc = take_expression(L, "condition", call, &text);

    if (rc != 0)
        return rc;
    if (text.len > 1 && text.data[0] == '@') {
        call->op->asked.condition_name = pl_bytes(text.data + 1, text.len - 1);
        return 0;
    }
    call->op->asked.condition_text = text;
    return pl_call_check_condition(L, call, "condition", text);
}

static int take_filter(lua_State *L, struct pl_call *call)
{
    int rc = take_expression(L, "filter", call, &call->op->asked.filter_text);

    return rc != 0 ? rc : pl_call_check_condition(L, call, "filter", call->op->asked.filter_text);
}

static int take_after(lua_State *L, struct pl_call *call)
{
    struct pl_value value;
    int rc;

    if (!lua_istable(L, -1) && pl_item_view_test(L, -1) == NULL)
        luaL_error(L, "after: expected a page's last_key, got a %s", luaL_typename(L, -1));
    rc = pl_call_value(L, lua_gettop(L), call, "after", &value);
    if (rc != 0)
        return rc;
    call->op->asked.walk.has_start_key = true;
    call->op->asked.walk.start_key =
        (struct pl_item){ .bytes = value.type == PL_TYPE_M ? value.payload : pl_bytes(NULL, 0) };
    return 0;
}

static int take_cursor(lua_State *L, struct pl_call *call)
{
    if (lua_type(L, -1) != LUA_TSTRING)
        luaL_error(L, "after: expected the cursor of the page before, got a %s", luaL_typename(L, -1));
    return pl_call_text(L, -1, call, "cursor in after", &call->op->asked.text->after);
}

static int take_snippets(lua_State *L, struct pl_call *call)
{
    int rc = 0, list = lua_gettop(L);
    struct pl_bytes name;

    pl_contents_check(L, list, "snippets");
    if (!lua_istable(L, list))
        luaL_error(L, "snippets: expected a list of attributes' names, got a %s", luaL_typename(L, list));
    for (lua_pushnil(L); rc == 0 && lua_next(L, list) != 0; lua_pop(L, 1)) {
        if (!lua_isinteger(L, -2) || lua_type(L, -1) != LUA_TSTRING)
            luaL_error(L, "snippets: expected a list of attributes' names, such as { \"Body\" }");
        rc = pl_call_text(L, -1, call, "attribute's name in snippets", &name);
        if (rc == 0)
            rc = pl_text_request_add_snippet(call->op, name);
    }
    lua_settop(L, list);
    return rc;
}

static int take_args(lua_State *L, struct pl_call *call)
{
    struct pl_value *args = pl_arena_alloc(&call->op->arena, sizeof *args);
    int rc = args == NULL ? PL_ENOMEM : pl_call_value(L, lua_gettop(L), call, "args", args);

    if (rc == 0)
        call->op->asked.condition_args = args;
    return rc;
}

static enum pl_return_values take_returns(lua_State *L)
{
    static const char *const words[] = { "NONE", "ALL_OLD", "UPDATED_OLD", "ALL_NEW", "UPDATED_NEW", NULL };

    return (enum pl_return_values)take_choice(L, "returns", words);
}

static enum pl_select take_select(lua_State *L)
{
    static const char *const words[] = { "ALL_ATTRIBUTES", "ALL_PROJECTED_ATTRIBUTES", "SPECIFIC_ATTRIBUTES",
                                         "COUNT", NULL };

    return (enum pl_select)(PL_SELECT_ALL + take_choice(L, "select", words));
}

/* Only a client of a server has to ask for the duplicate. */
static void take_on_failure(lua_State *L, struct pl_call *call)
{
    enum { ALL_OLD, ANY, DUPLICATE, RETURN };
    static const char *const words[] = { "ALL_OLD", "ANY", "DUPLICATE", "RETURN", NULL };
    struct pl_operation *op = call->op;
    uint32_t first = op->name == PL_OP_GET ? RETURN : op->name == PL_OP_CALL ? DUPLICATE : ALL_OLD;
    uint32_t choice = first + take_choice(L, "on_failure", words + first);

    op->asked.return_old_on_failure = choice == ALL_OLD;
}

/* The units go into the table on top without its metamethods, which are all that protects a library or frozen globals. */
static void prepare_for_units(lua_State *L)
{
    if (pl_library_proxy_is(L, -1))
        luaL_error(L, "capacity: a library cannot be changed");
    pl_globals_reveal(L, lua_gettop(L));
}

/* The option is on top. It is checked before the request runs, so that its error does not follow a write. */
static void check_capacity(lua_State *L)
{
    if (!lua_istable(L, -1))
        luaL_error(L, "capacity: expected a table to add to, got a %s", luaL_typename(L, -1));
    prepare_for_units(L);
    lua_pushliteral(L, "indexes");
    if (lua_rawget(L, -2) == LUA_TTABLE)
        prepare_for_units(L);
    lua_pop(L, 1);
}

/* The value is on top of the stack. */
static int take_option(lua_State *L, enum pl_lua_option option, struct pl_call *call)
{
    struct pl_operation *op = call->op;

    switch (option) {
    case PL_LUA_CONDITION:
        return take_condition(L, call);
    case PL_LUA_ARGS:
        return take_args(L, call);
    case PL_LUA_NAMES:
        return read_placeholders(L, call, '#');
    case PL_LUA_VALUES:
        return read_placeholders(L, call, ':');
    case PL_LUA_RETURNS:
        op->asked.returns = take_returns(L);
        break;
    case PL_LUA_ON_FAILURE:
        take_on_failure(L, call);
        break;
    case PL_LUA_PROJECT:
        pl_contents_check(L, -1, "project");
        return lua_istable(L, -1) ? take_name_list(L, call)
                                  : take_expression(L, "project", call, &op->asked.projection_text);
    case PL_LUA_SELECT:
        op->asked.walk.select = take_select(L);
        break;
    case PL_LUA_FILTER:
        return take_filter(L, call);
    case PL_LUA_LIMIT:
        op->asked.walk.limit = take_limit(L, op);
        break;
    case PL_LUA_WHERE:     /* read after the placeholders */
    case PL_LUA_PAGE_SIZE: /* read where the pages are made */
        break;
    case PL_LUA_DESCENDING:
        op->asked.walk.descending = take_flag(L, "descending");
        break;
    case PL_LUA_FORCE:
        op->asked.is_forced = take_flag(L, "force");
        break;
    case PL_LUA_CONSISTENT:
        op->asked.consistent = take_flag(L, "consistent");
        break;
    case PL_LUA_UNVALIDATED:
        op->asked.unvalidated = take_flag(L, "unvalidated");
        if (op->asked.unvalidated && !call->is_of_program &&
            (op->name == PL_OP_GET || op->name == PL_OP_BATCH_GET))
            op->features |= PL_FEATURE_RELEASE_8; /* a leader of 0.7.0 would fail the function */
        break;
    case PL_LUA_AFTER:
        return op->asked.text != NULL ? take_cursor(L, call) : take_after(L, call);
    case PL_LUA_MATCH:
        op->asked.text->match_all = take_choice(L, "match", (const char *const[]){ "any", "all", NULL }) == 1;
        break;
    case PL_LUA_SNIPPETS:
        return take_snippets(L, call);
    case PL_LUA_SEGMENT:
        op->asked.walk.segment = take_count(L, "segment", 0, SEGMENTS_MAX);
        break;
    case PL_LUA_SEGMENTS:
        op->asked.walk.segment_count = take_count(L, "segments", 1, SEGMENTS_MAX);
        break;
    case PL_LUA_CAPACITY:
        check_capacity(L);
        op->asked.report = PL_CAPACITY_INDEXES;
        break;
    case PL_LUA_WAIT_MS:
        op->asked.call.wait_ms = take_count(L, "wait_ms", 0, PL_WAIT_MS_MAX);
        break;
    case PL_LUA_TOKEN:
        return take_expression(L, "token", call, &op->asked.token);
    case PL_LUA_EXPRESSION:
        if (lua_istable(L, -1) || pl_item_view_test(L, -1) != NULL)
            break; /* read where the transaction's items are made, after the placeholders */
        return take_expression(L, "expression", call, &op->asked.update_text);
    case PL_LUA_PUT: /* read where the transaction's items are made */
    case PL_LUA_UPDATE:
    case PL_LUA_DELETE:
    case PL_LUA_CHECK:
    case PL_LUA_GET:
    case PL_LUA_ITEM:
    case PL_LUA_KEY:
    case PL_LUA_OPTION_COUNT:
        break;
    }
    return 0;
}

static const char *const words[] = {
#define PL_LUA_OPTION_WORD(name, word) word,
    PL_LUA_OPTION_MAP(PL_LUA_OPTION_WORD)
#undef PL_LUA_OPTION_WORD
};

static enum pl_lua_option find_option(lua_State *L, int key, uint32_t allowed)
{
    const char *word = lua_type(L, key) == LUA_TSTRING ? lua_tostring(L, key) : luaL_tolstring(L, key, NULL);
    luaL_Buffer list;

    for (int i = 0; i < PL_LUA_OPTION_COUNT; i++)
        if ((allowed >> i & 1) != 0 && strcmp(word, words[i]) == 0)
            return (enum pl_lua_option)i;
    luaL_buffinit(L, &list);
    for (int i = 0; i < PL_LUA_OPTION_COUNT; i++)
        if ((allowed >> i & 1) != 0) {
            luaL_addchar(&list, ' ');
            luaL_addstring(&list, words[i]);
        }
    luaL_pushresult(&list);
    luaL_error(L, "there is no option '%s' here; there are:%s", word, lua_tostring(L, -1));
    return PL_LUA_OPTION_COUNT;
}

static int check_segment(lua_State *L, int index, struct pl_call *call)
{
    bool segment = lua_getfield(L, index, "segment") != LUA_TNIL;
    bool segments = lua_getfield(L, index, "segments") != LUA_TNIL;

    lua_pop(L, 2);
    call->op->asked.walk.has_segment = segment && segments;
    if (segment == segments)
        return 0;
    return pl_operation_refuse(
        call->op, PL_EINVALID, "%s",
        segment ? "The TotalSegments parameter is required but was not present in the request when "
                  "Segment parameter is present"
                : "The Segment parameter is required but was not present in the request when "
                  "parameter TotalSegments is present");
}

static void list_words(uint32_t options, const char *names[PL_LUA_OPTION_COUNT + 1])
{
    int count = 0;

    for (int i = 0; i < PL_LUA_OPTION_COUNT; i++)
        if ((options >> i & 1) != 0)
            names[count++] = words[i];
    names[count] = NULL;
}

bool pl_options_inherit(lua_State *L, int index, uint32_t allowed)
{
    const char *names[PL_LUA_OPTION_COUNT + 1];

    if (!lua_getmetatable(L, index))
        return false;
    lua_pop(L, 1);
    list_words(allowed | PL_LUA_BIT(CONDITION) | PL_LUA_BIT(FILTER), names);
    pl_contents_refuse_misspelled(L, index, names);
    list_words(allowed, names);
    return pl_contents_inherit(L, index, names);
}

int pl_options_read(lua_State *L, int index, uint32_t allowed, struct pl_call *call)
{
    int rc = 0, top = lua_gettop(L);
    bool has_on_failure = false, has_defaults;

    call->op->asked.params.arena = &call->op->arena;
    call->op->asked.params.literals = true;
    if (lua_isnoneornil(L, index))
        return 0;
    has_defaults = pl_options_inherit(L, index, allowed);
    luaL_checktype(L, index, LUA_TTABLE);
    luaL_checkstack(L, 12, NULL);
    lua_pushnil(L);
    while (rc == 0 && lua_next(L, index) != 0) {
        enum pl_lua_option option = find_option(L, -2, allowed);

        has_on_failure |= option == PL_LUA_ON_FAILURE;
        rc = take_option(L, option, call);
        lua_pop(L, 1);
    }
    lua_settop(L, top);
    if (rc != 0)
        return rc;
    if (has_defaults) /* they serve many calls, so one without effect here is no mistake */
        return check_segment(L, index, call);
    if (call->op->asked.condition_args != NULL && call->op->asked.condition_name.len == 0)
        pl_rules_raise(L, "args is ignored without a named condition", "",
                       ": add condition = \"@name\", or use values");
    if (has_on_failure && pl_write_is_blind(call->op) && !call->is_of_program)
        call->op->asked.report = PL_CAPACITY_TOTAL; /* so that the write is evaluated at once */
    return check_segment(L, index, call);
}

bool pl_options_have_on_failure(lua_State *L, int index)
{
    int top = lua_gettop(L);
    bool has = lua_istable(L, index) && lua_getfield(L, index, "on_failure") != LUA_TNIL;

    lua_settop(L, top);
    return has;
}

static bool is_refused_by_before_write(const struct pl_operation *write, int rc)
{
    return rc == PL_EREJECTED && write->reply.duplicate == NULL && !write->reply.is_of_condition;
}

bool pl_options_expect_failure(lua_State *L, int index, const struct pl_operation *write, int rc)
{
    int top = lua_gettop(L), options = lua_absindex(L, index);
    bool expects = lua_istable(L, options) && lua_getfield(L, options, "on_failure") == LUA_TSTRING &&
                   (!is_refused_by_before_write(write, rc) || strcmp(lua_tostring(L, -1), "ANY") == 0 ||
                    lua_getfield(L, options, "condition") == LUA_TNIL);

    lua_settop(L, top);
    return expects;
}

/* ---- capacity --------------------------------------------------------------------------------------- */

/* Add half units to the field of the table on top. */
static void add_units(lua_State *L, const char *name, size_t len, uint64_t halves)
{
    lua_Number sum = (lua_Number)halves / 2;

    prepare_for_units(L);
    lua_pushlstring(L, name, len);
    lua_pushvalue(L, -1);
    if (lua_rawget(L, -3) == LUA_TNUMBER)
        sum += lua_tonumber(L, -1);
    lua_pop(L, 1);
    lua_pushnumber(L, sum);
    lua_rawset(L, -3);
}

void pl_options_charge(lua_State *L, int index, const struct pl_call *call)
{
    const struct pl_capacity *capacity = &call->op->reply.capacity;

    if (call->op->asked.report == PL_CAPACITY_NONE || lua_getfield(L, index, "capacity") != LUA_TTABLE)
        return;
    add_units(L, "total", 5, pl_capacity_total(capacity));
    add_units(L, "table", 5, capacity->table_halves);
    for (uint32_t i = 0; i < capacity->index_count; i++) {
        if (lua_getfield(L, -1, "indexes") != LUA_TTABLE) {
            lua_pop(L, 1);
            lua_newtable(L);
            lua_pushvalue(L, -1);
            lua_setfield(L, -3, "indexes");
        }
        add_units(L, capacity->indexes[i].name.data, capacity->indexes[i].name.len,
                  capacity->indexes[i].halves);
        lua_pop(L, 1);
    }
    lua_pop(L, 1);
}
