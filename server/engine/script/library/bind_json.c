/* SPDX-License-Identifier: MIT */
#include "engine/script/library/bind_json.h"

#include "engine/script/sandbox/sandbox.h"
#include "engine/script/values/bind_binary.h"
#include "engine/script/values/bind_contents.h"
#include "engine/script/values/bind_item.h"
#include "engine/script/values/bind_number.h"
#include "engine/script/values/bind_stored.h"
#include "engine/script/values/bind_value.h"
#include "model/json/json.h"

#include <lauxlib.h>

enum {
    VALUE_CHARGE_BYTES = 256, /* what the sandbox is charged for each value */
    SLICE_BYTES =
        48 * 1024, /* of a long string, between two checks of the limits; divisible by 3 for base64 */
    NAME_SHOWN_MAX = 40,
    PATH_SHOWN_MAX = 8,
    STACK_SLOTS = 8, /* that one level of nesting needs */
};

/* One conversion. Its memory is freed by convert(), so any step may raise an error. */
struct conversion {
    lua_State *L;
    const char *function; /* for error messages */
    struct pl_arena arena;
    struct pl_buf scratch;
    struct pl_reason why;
    int depth;

    struct pl_json_reader reader;
    bool is_report;

    struct pl_buf out;
    size_t out_bytes_max;
    struct step {
        struct pl_bytes name;
        lua_Integer index; /* 0: a member of an object */
    } path[PL_LUA_JSON_DEPTH_MAX];
    int path_len;
};

/* An object is a marker if its only member has one of these names, with this type of value. */
static const struct marker {
    const char *name;
    enum pl_json_kind kind;
    enum pl_type type;
} markers[] = {
    { "$set", PL_JSON_ARRAY, PL_TYPE_L },
    { "$binary", PL_JSON_STRING, PL_TYPE_S },
    { "$number", PL_JSON_STRING, PL_TYPE_S },
    { "$map", PL_JSON_OBJECT, PL_TYPE_M },
};

static const struct marker *find_marker(struct pl_bytes name)
{
    for (size_t i = 0; i < sizeof markers / sizeof markers[0]; i++)
        if (pl_bytes_equal(name, pl_str(markers[i].name)))
            return &markers[i];
    return NULL;
}

/* Raises "orders.lua:3: json.encode: Lines[2].Price: message". */
static void fail(struct conversion *c, const char *message)
{
    luaL_Buffer text;

    luaL_buffinit(c->L, &text);
    luaL_where(c->L, 2); /* level 1 is the C function that called convert() */
    luaL_addvalue(&text);
    luaL_addstring(&text, c->function);
    for (int i = 0; i < c->path_len && i < PATH_SHOWN_MAX; i++) {
        const struct step *step = &c->path[i];

        luaL_addstring(&text, i == 0 ? ": " : step->index == 0 ? "." : "");
        if (step->index == 0)
            lua_pushlstring(c->L, step->name.data, pl_bytes_shortened(step->name, NAME_SHOWN_MAX).len);
        else
            lua_pushfstring(c->L, "[%I]", (LUAI_UACINT)step->index);
        luaL_addvalue(&text);
    }
    luaL_addstring(&text, c->path_len > PATH_SHOWN_MAX ? "...: " : ": ");
    luaL_addstring(&text, message);
    luaL_pushresult(&text);
    lua_error(c->L);
}

static void check(struct conversion *c, int rc)
{
    if (rc == PL_ENOMEM)
        pl_sandbox_fail_memory(c->L);
    if (rc != 0)
        fail(c, pl_reason_text(&c->why, rc));
}

static void descend(struct conversion *c)
{
    if (++c->depth > PL_LUA_JSON_DEPTH_MAX)
        fail(c, lua_pushfstring(c->L, "nested deeper than %d levels%s", (int)PL_LUA_JSON_DEPTH_MAX,
                                c->path_len > 0 ? ", or a table contains itself" : ""));
    luaL_checkstack(c->L, STACK_SLOTS, NULL);
}

/* Replace the value on top of the stack by the result of body(c, value). */
static void convert(struct conversion *c, lua_CFunction body)
{
    int status;

    luaL_checkstack(c->L, 2, NULL);
    lua_pushcfunction(c->L, body);
    lua_pushlightuserdata(c->L, c);
    lua_rotate(c->L, -3, 2);
    status = lua_pcall(c->L, 2, 1, 0);
    pl_arena_deinit(&c->arena);
    pl_buf_deinit(&c->scratch);
    pl_buf_deinit(&c->out);
    if (status == LUA_ERRMEM)
        pl_sandbox_fail_memory(c->L);
    pl_sandbox_check(c->L);
    if (status != LUA_OK)
        lua_error(c->L);
}

/* The stored form of the value on top of the stack, valid until the next use of `scratch`. */
static struct pl_value build(struct conversion *c)
{
    struct pl_builder builder;
    struct pl_value value = { 0 };

    pl_buf_clear(&c->scratch);
    pl_arena_reset(&c->arena);
    pl_builder_init(&builder, &c->scratch, &c->arena);
    pl_value_build(c->L, -1, &builder);
    check(c, pl_builder_finish_value(&builder, &value, &c->why));
    return value;
}

/* ---- encoding: each function writes the value on top of the stack ------------------------------------ */

static void write_value(struct conversion *c);

static void write_text(struct conversion *c, const char *text)
{
    pl_buf_append_bytes(&c->out, pl_str(text));
}

static void check_limits(struct conversion *c, size_t work_bytes)
{
    check(c, pl_buf_status(&c->out));
    if (c->out.len > c->out_bytes_max)
        fail(c, "the text is too large for the script's memory limit");
    pl_sandbox_charge(c->L, work_bytes);
}

static void write_string(struct conversion *c, struct pl_bytes text)
{
    if (!pl_bytes_is_utf8(text))
        fail(c, pl_binary_explain_text(text));
    write_text(c, "\"");
    while (text.len > 0) {
        struct pl_bytes slice = pl_bytes_shortened(text, SLICE_BYTES);

        pl_buf_clear(&c->scratch);
        pl_json_write_string(&c->scratch, slice);
        check(c, pl_buf_status(&c->scratch));
        pl_buf_append(&c->out, c->scratch.data + 1, c->scratch.len - 2); /* without the quotes */
        check_limits(c, c->scratch.len);
        text = pl_bytes(text.data + slice.len, text.len - slice.len);
    }
    write_text(c, "\"");
}

static void write_binary(struct conversion *c, struct pl_bytes bytes)
{
    write_text(c, "{\"$binary\":\"");
    for (size_t at = 0; at < bytes.len; at += SLICE_BYTES) {
        size_t len = bytes.len - at < SLICE_BYTES ? bytes.len - at : SLICE_BYTES;

        pl_base64_write(&c->out, pl_bytes(bytes.data + at, len));
        check_limits(c, len);
    }
    write_text(c, "\"}");
}

static size_t count_keys(struct conversion *c, int key_type)
{
    size_t count = 0;

    for (lua_pushnil(c->L); lua_next(c->L, -2) != 0; lua_pop(c->L, 1)) {
        if (lua_type(c->L, -2) != key_type)
            fail(c, "a table's keys must be all strings, or 1, 2, 3 and so on");
        pl_sandbox_charge(c->L, VALUE_CHARGE_BYTES);
        count++;
    }
    return count;
}

/* Also pops the value. */
static void write_child(struct conversion *c, struct step step)
{
    c->path[c->path_len++] = step;
    write_value(c);
    c->path_len--;
    lua_pop(c->L, 1);
}

static void write_array(struct conversion *c)
{
    lua_Integer count = (lua_Integer)count_keys(c, LUA_TNUMBER);

    descend(c);
    write_text(c, "[");
    for (lua_Integer i = 1; i <= count; i++) {
        if (lua_rawgeti(c->L, -1, i) == LUA_TNIL)
            fail(c, i > 1 ? "the list has holes: use perilune.null for a missing element"
                          : "a map's keys must be strings, so use tostring(key). In a list, fill holes with "
                            "perilune.null");
        write_text(c, i > 1 ? "," : "");
        write_child(c, (struct step){ .index = i });
    }
    write_text(c, "]");
    c->depth--;
}

static bool precedes(lua_State *L, struct pl_bytes a, struct pl_bytes b)
{
    pl_sandbox_charge(L, VALUE_CHARGE_BYTES + a.len);
    return pl_bytes_compare(a, b) < 0;
}

/* A merge sort, because the time limit could not interrupt qsort(). `spare` holds count / 2 names. */
static void sort_names(lua_State *L, struct pl_bytes *names, size_t count, struct pl_bytes *spare)
{
    size_t half = count / 2, left = 0, right = half;

    if (count < 2)
        return;
    sort_names(L, names, half, spare);
    sort_names(L, names + half, count - half, spare);
    memcpy(spare, names, half * sizeof *names);
    for (size_t to = 0; left < half; to++)
        names[to] = right < count && precedes(L, names[right], spare[left]) ? names[right++] : spare[left++];
}

/* Push a userdata with the table's names in byte order. It keeps the strings alive, whatever a finalizer does. */
static const struct pl_bytes *push_names(struct conversion *c, size_t *count)
{
    lua_State *L = c->L;
    size_t capacity = count_keys(c, LUA_TSTRING);
    int table = lua_gettop(L);
    struct pl_bytes *names = lua_newuserdatauv(L, (capacity + capacity / 2) * sizeof *names, 1);

    lua_createtable(L, (int)capacity, 0);
    lua_pushnil(L);
    for (*count = 0; *count < capacity && lua_next(L, table) != 0; ++*count) {
        lua_copy(L, -2, -1);
        names[*count].data = luaL_checklstring(L, -1, &names[*count].len);
        lua_rawseti(L, table + 2, (lua_Integer)*count + 1);
    }
    lua_settop(L, table + 2);
    lua_setiuservalue(L, -2, 1);
    sort_names(L, names, *count, names + capacity);
    return names;
}

/* Would an object with only this member be decoded as a marker? Sets and binaries are objects in JSON too. */
static bool resembles_marker(struct pl_bytes name, enum pl_type type)
{
    const struct marker *marker = find_marker(name);

    if (type == PL_TYPE_B || type == PL_TYPE_SS || type == PL_TYPE_NS || type == PL_TYPE_BS)
        type = PL_TYPE_M;
    return marker != NULL && marker->type == type;
}

static void write_object(struct conversion *c)
{
    size_t count;
    const struct pl_bytes *names = push_names(c, &count);
    bool wrapped = false;

    descend(c);
    write_text(c, "{");
    for (size_t i = 0; i < count; i++) {
        lua_pushlstring(c->L, names[i].data, names[i].len);
        lua_rawget(c->L, -3);
        wrapped = count == 1 && resembles_marker(names[i], pl_value_type_of(c->L, -1));
        write_text(c, wrapped ? "\"$map\":{" : i > 0 ? "," : "");
        write_string(c, names[i]);
        write_text(c, ":");
        write_child(c, (struct step){ .name = names[i] });
    }
    write_text(c, wrapped ? "}}" : "}");
    lua_pop(c->L, 1);
    c->depth--;
}

static void write_value(struct conversion *c)
{
    lua_State *L = c->L;
    const struct pl_item_view *view = pl_item_view_test(L, -1);
    enum pl_type type = pl_value_type_of(L, -1);
    size_t work_bytes = VALUE_CHARGE_BYTES;
    struct pl_bytes bytes;

    if (view != NULL) {
        if (pl_item_view_is_over(view))
            fail(c, "item used after its function returned");
        pl_value_push_copy(L, view->value);
        lua_replace(L, -2);
    } else if (type == PL_TYPE_M && pl_stored_push_with_nulls(L, -1)) {
        lua_replace(L, -2);
    }
    if (type == PL_TYPE_M) {
        if (pl_contents_are_hidden(L, -1))
            fail(c, PL_CONTENTS_HIDDEN);
        write_object(c);
    } else if (type == PL_TYPE_L) {
        write_array(c);
    } else if (type == PL_TYPE_S) {
        bytes.data = lua_tolstring(L, -1, &bytes.len);
        write_string(c, bytes);
    } else if (pl_binary_is(L, -1, &bytes)) {
        write_binary(c, bytes);
    } else if (lua_isnil(L, -1)) {
        write_text(c, "null");
    } else if (type != 0 || lua_istable(L, -1)) {
        pl_json_write_value(&c->out, PL_JSON_PLAIN, build(c));
        work_bytes *= 1 + c->scratch.len; /* a set was sorted */
    } else {
        fail(c, lua_pushfstring(L, "a %s cannot be encoded", luaL_typename(L, -1)));
    }
    check_limits(c, work_bytes);
}

static int encode_body(lua_State *L)
{
    struct conversion *c = lua_touserdata(L, 1);

    write_value(c);
    lua_pushlstring(L, c->out.data, c->out.len);
    return 1;
}

void pl_lua_json_encode(lua_State *L, int index)
{
    const struct pl_sandbox *sandbox = pl_sandbox_of(L);
    struct conversion c = { .L = L,
                            .function = "json.encode",
                            .out_bytes_max = sandbox == NULL ? SIZE_MAX : pl_sandbox_block_max(sandbox) };

    lua_pushvalue(L, index);
    convert(&c, encode_body);
}

/* ---- decoding: each function pushes the value at the reader ------------------------------------------ */

static void push_value(struct conversion *c);

static void push_map(struct conversion *c)
{
    struct pl_bytes name;
    bool more;

    descend(c);
    lua_newtable(c->L);
    check(c, pl_json_enter_object(&c->reader, &more, &c->why));
    while (more) {
        check(c, pl_json_take_name(&c->reader, &name, &c->why));
        lua_pushlstring(c->L, name.data, name.len);
        push_value(c);
        lua_rawset(c->L, -3);
        check(c, pl_json_next(&c->reader, '}', &more, &c->why));
    }
    c->depth--;
}

/* If the object at the reader is a marker, move the reader to the value inside. */
static const struct marker *enter_marker(struct conversion *c)
{
    struct pl_json_reader inside = c->reader, after;
    const struct marker *marker;
    struct pl_bytes name;
    bool more;

    check(c, pl_json_enter_object(&inside, &more, &c->why));
    if (!more)
        return NULL;
    check(c, pl_json_take_name(&inside, &name, &c->why));
    marker = find_marker(name);
    if (marker == NULL || pl_json_peek(&inside) != marker->kind)
        return NULL;
    after = inside;
    check(c, pl_json_skip_deep(&after, &c->why));
    check(c, pl_json_next(&after, '}', &more, &c->why));
    pl_sandbox_charge(c->L, (size_t)(after.at - inside.at));
    if (more)
        return NULL;
    c->reader = inside;
    return marker;
}

static void push_number(struct conversion *c, struct pl_bytes text)
{
    struct pl_number number;

    check(c, pl_number_parse(text, &number, &c->why));
    pl_number_push(c->L, &number);
}

static void push_binary(struct conversion *c, struct pl_bytes text)
{
    pl_buf_clear(&c->scratch);
    if (!pl_base64_read(text, &c->scratch)) {
        check(c, pl_buf_status(&c->scratch));
        fail(c, "$binary: expected base64 (standard alphabet, padded)");
    }
    pl_binary_push(c->L, pl_buf_view(&c->scratch));
}

static void push_array(struct conversion *c)
{
    bool more;

    descend(c);
    lua_newtable(c->L);
    check(c, pl_json_enter_array(&c->reader, &more, &c->why));
    for (lua_Integer i = 1; more; i++) {
        push_value(c);
        lua_rawseti(c->L, -2, i);
        check(c, pl_json_next(&c->reader, ']', &more, &c->why));
    }
    c->depth--;
}

static void push_marked(struct conversion *c, const struct marker *marker)
{
    struct pl_bytes text;
    bool more;

    if (marker->kind == PL_JSON_OBJECT) {
        push_map(c);
    } else if (marker->kind == PL_JSON_ARRAY) {
        push_array(c);
        pl_table_mark_set(c->L, -1);
        build(c); /* refuses an empty set, mixed types and duplicates */
    } else {
        check(c, pl_json_take_string(&c->reader, &text, &c->why));
        if (strcmp(marker->name, "$number") == 0)
            push_number(c, text);
        else
            push_binary(c, text);
    }
    check(c, pl_json_next(&c->reader, '}', &more, &c->why));
}

static void push_value(struct conversion *c)
{
    enum pl_json_kind kind = pl_json_peek(&c->reader);
    const struct marker *marker;
    struct pl_bytes text;

    pl_sandbox_charge(c->L, VALUE_CHARGE_BYTES);
    pl_arena_reset(&c->arena);
    switch (kind) {
    case PL_JSON_OBJECT:
        marker = c->is_report ? NULL : enter_marker(c);
        if (marker != NULL)
            push_marked(c, marker);
        else
            push_map(c);
        break;
    case PL_JSON_ARRAY:
        push_array(c);
        if (!c->is_report)
            pl_table_mark_list(c->L, -1);
        break;
    case PL_JSON_STRING:
        check(c, pl_json_take_string(&c->reader, &text, &c->why));
        lua_pushlstring(c->L, text.data, text.len);
        break;
    case PL_JSON_NUMBER:
        check(c, pl_json_take_number_text(&c->reader, &text, &c->why));
        push_number(c, text);
        break;
    case PL_JSON_NULL:
        check(c, pl_json_take_literal(&c->reader, &c->why));
        pl_null_push(c->L);
        break;
    case PL_JSON_TRUE:
    case PL_JSON_FALSE:
        check(c, pl_json_take_literal(&c->reader, &c->why));
        lua_pushboolean(c->L, kind == PL_JSON_TRUE);
        break;
    default:
        check(c, pl_json_unexpected(&c->reader, "a value", &c->why));
    }
}

static int decode_body(lua_State *L)
{
    struct conversion *c = lua_touserdata(L, 1);

    push_value(c);
    check(c, pl_json_take_end(&c->reader, &c->why));
    return 1;
}

static void decode(lua_State *L, struct pl_bytes text, bool is_report)
{
    struct conversion c = { .L = L, .function = "json.decode", .is_report = is_report };

    pl_sandbox_charge(L, text.len);
    pl_json_reader_init(&c.reader, text, &c.arena);
    lua_pushnil(L);
    convert(&c, decode_body);
}

void pl_lua_json_decode(lua_State *L, struct pl_bytes text)
{
    decode(L, text, false);
}

int pl_lua_json_push_report(lua_State *L, struct pl_bytes text)
{
    decode(L, text, true);
    return 1;
}

/* ---- the library ------------------------------------------------------------------------------------- */

static int json_encode(lua_State *L)
{
    luaL_checkany(L, 1);
    pl_lua_json_encode(L, 1);
    return 1;
}

static int json_decode(lua_State *L)
{
    pl_lua_json_decode(L, pl_bytes_check(L, 1));
    return 1;
}

void pl_json_library_push(lua_State *L)
{
    static const luaL_Reg functions[] = { { "encode", json_encode },
                                          { "decode", json_decode },
                                          { NULL, NULL } };

    luaL_newlib(L, functions);
}
