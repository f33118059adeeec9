/* SPDX-License-Identifier: MIT */
#include "engine/script/library/bind_log.h"

#include "engine/script/library/bind_json.h"
#include "engine/script/library/bind_string.h"
#include "engine/script/sandbox/sandbox.h"
#include "engine/script/values/bind_item.h"
#include "model/json/json.h"

#include <lauxlib.h>

/* A message while it is built. What does not fit is left out. */
struct message {
    char text[PL_SCRIPT_LOG_MESSAGE_BYTES_MAX + 4]; /* and "..." */
    size_t len;
    bool cut;
    struct pl_script_settings *hidden; /* may be NULL */
};

static void add(struct message *message, struct pl_bytes more)
{
    size_t room = PL_SCRIPT_LOG_MESSAGE_BYTES_MAX - message->len;
    char redacted[sizeof message->text];

    /* Redact before cutting, which could leave the beginning of a value. */
    if (message->hidden != NULL && more.len > 0)
        more = pl_script_settings_redact(message->hidden, more, redacted, sizeof redacted);
    if (more.len > room) {
        more.len = room;
        message->cut = true;
    }
    memcpy(message->text + message->len, more.data, more.len);
    message->len += more.len;
}

/* End it after a whole character, and before a zero, which would end the text. */
static void finish(struct message *message)
{
    for (size_t i = 0; i < message->len; i++)
        if (message->text[i] == '\0')
            message->text[i] = ' ';
    while (message->cut && message->len > 0 && (message->text[message->len - 1] & 0x80) != 0 &&
           !pl_bytes_is_utf8(pl_bytes(message->text, message->len)))
        message->len--;
    memcpy(message->text + message->len, message->cut ? "..." : "", message->cut ? 4 : 1);
}

static void add_view(lua_State *L, struct message *message, const struct pl_item_view *view)
{
    struct pl_buf json = { 0 };
    size_t len;

    if (view->value.type == PL_TYPE_M && view->value.whole.len == 0)
        pl_json_write_item(&json, PL_JSON_PLAIN, (struct pl_item){ .bytes = view->value.payload });
    else
        pl_json_write_value(&json, PL_JSON_PLAIN, view->value);
    len = json.len;
    add(message, pl_buf_view(&json));
    pl_buf_deinit(&json);
    pl_sandbox_charge(L, len);
}

static int encode(lua_State *L)
{
    pl_lua_json_encode(L, 1);
    return 1;
}

/* Items from `db` are ordinary tables. Pushes nothing if the table has its own text, or is not data. */
static bool push_json(lua_State *L, int arg)
{
    if (!lua_istable(L, arg))
        return false;
    if (luaL_getmetafield(L, arg, "__tostring") == LUA_TNIL) {
        lua_pushcfunction(L, encode);
        lua_pushvalue(L, arg);
        if (lua_pcall(L, 1, 1, 0) == LUA_OK)
            return true;
        pl_sandbox_check(L);
    }
    lua_pop(L, 1);
    return false;
}

static void add_argument(lua_State *L, struct message *message, int arg)
{
    const struct pl_item_view *view = pl_item_view_test(L, arg);
    struct pl_bytes text;

    if (view != NULL && !pl_item_view_is_over(view)) {
        add_view(L, message, view);
        return;
    }
    if (!push_json(L, arg)) {
        lua_pushcfunction(L, pl_tostring);
        lua_pushvalue(L, arg);
        lua_call(L, 1, 1);
    }
    text.data = lua_tolstring(L, -1, &text.len);
    add(message, text);
    lua_pop(L, 1);
}

/*
 * Push "orders.lua:12: " for the nearest function of a module. C functions in between are skipped, as in
 * pcall(print, x).
 */
static const char *push_place(lua_State *L)
{
    lua_Debug unused;

    for (int level = 1; lua_getstack(L, level, &unused); level++) {
        luaL_where(L, level);
        if (lua_rawlen(L, -1) > 0)
            return lua_tostring(L, -1);
        lua_pop(L, 1);
    }
    return lua_pushliteral(L, "?: ");
}

static void keep(struct pl_buf *printed, struct message *message)
{
    bool is_text = pl_bytes_is_utf8(pl_str(message->text));

    if (printed->len >= PL_PRINTED_BYTES_MAX)
        return;
    for (char *c = message->text; !is_text && *c != '\0'; c++)
        if ((*c & 0x80) != 0)
            *c = '?';
    pl_buf_append_format(printed, "%s\n", message->text);
    if (printed->len >= PL_PRINTED_BYTES_MAX)
        pl_buf_append_bytes(printed, pl_str("...\n"));
}

/* Each message is its level in one byte, and its text with the final zero. */
static void hold(lua_State *L, struct pl_buf *held, enum pl_log_level level, const char *text)
{
    pl_buf_append(held, &(char){ (char)level }, 1);
    pl_buf_append(held, text, strlen(text) + 1);
    pl_sandbox_charge(L, PL_WORK_OF_REQUEST);
}

void pl_log_write_held(struct pl_script_log *log, const struct pl_buf *held)
{
    for (size_t at = 0; at < held->len && pl_buf_status(held) == 0; at += strlen(held->data + at + 1) + 2)
        pl_script_log_message(log, (enum pl_log_level)held->data[at], held->data + at + 1);
}

static int log_message(lua_State *L)
{
    const struct pl_log_outlet *outlet = lua_touserdata(L, lua_upvalueindex(1));
    enum pl_log_level level = (enum pl_log_level)lua_tointeger(L, lua_upvalueindex(2));
    struct message message = { .hidden = pl_sandbox_limits(pl_sandbox_of(L))->settings };
    struct pl_buf *printed = outlet == NULL ? NULL : outlet->printed;
    int count = lua_gettop(L);

    luaL_checkstack(L, 4, NULL);
    if (printed == NULL)
        add(&message, pl_str(push_place(L)));
    for (int arg = 1; arg <= count && !message.cut; arg++) {
        if (arg > 1)
            add(&message, pl_str("\t"));
        add_argument(L, &message, arg);
    }
    finish(&message);
    if (printed != NULL)
        keep(printed, &message);
    else if (outlet != NULL && outlet->held != NULL)
        hold(L, outlet->held, level, message.text);
    else
        pl_script_log_message(outlet == NULL ? NULL : outlet->log, level, message.text);
    pl_sandbox_charge(L, message.len);
    return 0;
}

void pl_log_function_push(lua_State *L, const struct pl_log_outlet *outlet, enum pl_log_level level)
{
    lua_pushlightuserdata(L, (void *)outlet);
    lua_pushinteger(L, level);
    lua_pushcclosure(L, log_message, 2);
}
