/* SPDX-License-Identifier: MIT */
#include "engine/script/modules/closure_hash.h"

#include "engine/script/modules/compile.h"
#include "engine/script/sandbox/sandbox.h"
#include "engine/script/values/bind_number.h"
#include "engine/script/values/bind_value.h"

#include <dlfcn.h>
#include <lauxlib.h>
#include <xxhash.h>

enum { DEPTH_MAX = 16, ENTRY_CHARGE_BYTES = 256 };

/*
 * The order of a table's fields differs between runs. So a hash must not depend on what was visited before: cycles
 * end at DEPTH_MAX, and a table for each depth remembers the hashes of that depth, by address.
 */
struct walk {
    int ignored; /* stack index of a table whose keys are the values that do not count */
    int known;   /* stack index of the table for depth 0. The others follow, up to DEPTH_MAX */
    bool is_complete;
    bool is_of_logic; /* see pl_closure_hash_logic() */
};

static uint64_t hash_value(lua_State *L, struct walk *walk, int depth);

static uint64_t mix(uint64_t hash, uint64_t more)
{
    return XXH3_64bits_withSeed(&more, sizeof more, hash);
}

static int hash_code(lua_State *L, const void *bytes, size_t len, void *state)
{
    uint64_t *hash = state;

    (void)L;
    *hash = XXH3_64bits_withSeed(bytes, len, *hash);
    return 0;
}

/* ---- bytecode without its place in the file: the format is that of ldump.c in Lua 5.4 --------------- */

enum { DUMP_HEADER_BYTES = 32, DUMP_DEBUG_SIZES = 4, UPVALUE_BYTES = 3, INSTRUCTION_BYTES = 4 };

static size_t take_size(struct pl_bytes *in)
{
    size_t size = 0;

    for (bool is_last = false; !is_last && in->len > 0; *in = pl_bytes(in->data + 1, in->len - 1)) {
        is_last = (in->data[0] & 0x80) != 0;
        size = size << 7 | (size_t)(in->data[0] & 0x7F);
    }
    return size;
}

static struct pl_bytes take_bytes(struct pl_bytes *in, size_t len)
{
    len = len < in->len ? len : in->len;
    *in = pl_bytes(in->data + len, in->len - len);
    return pl_bytes(in->data - len, len);
}

static uint64_t take_hashed(struct pl_bytes *in, size_t len, uint64_t hash)
{
    struct pl_bytes taken = take_bytes(in, len);

    return XXH3_64bits_withSeed(taken.data, taken.len, hash);
}

static uint64_t take_prototype(struct pl_bytes *in, uint64_t hash)
{
    for (int i = 0; i < 3; i++)
        take_size(in); /* the absent source, and the first and last line */
    hash = take_hashed(in, 3, hash);
    hash = take_hashed(in, take_size(in) * INSTRUCTION_BYTES, hash);
    for (size_t constants = take_size(in); constants > 0 && in->len > 0; constants--) {
        int type = in->data[0] & 0x0F;

        hash = take_hashed(in, 1, hash);
        if (type == LUA_TNUMBER || type == LUA_TSTRING)
            hash = take_hashed(in, type == LUA_TNUMBER ? sizeof(lua_Number) : take_size(in) - 1, hash);
    }
    take_hashed(in, take_size(in) * UPVALUE_BYTES, 0); /* their places among the variables around it */
    for (size_t inner = take_size(in); inner > 0 && in->len > 0; inner--)
        hash = take_prototype(in, hash);
    for (int i = 0; i < DUMP_DEBUG_SIZES; i++)
        take_size(in);
    return hash;
}

static int keep_code(lua_State *L, const void *bytes, size_t len, void *dump)
{
    (void)L;
    pl_buf_append_bytes(dump, pl_bytes(bytes, len));
    return 0;
}

static uint64_t hash_logic(lua_State *L, struct walk *walk, int depth)
{
    struct pl_buf dump = { 0 };
    uint64_t hash = 0;
    const char *name;
    size_t len;
    int rc;

    if (lua_iscfunction(L, -1))
        return 0;
    lua_dump(L, keep_code, &dump, true);
    pl_compile_undo_repairs(&dump);
    len = dump.len;
    rc = pl_buf_status(&dump);
    if (rc == 0) {
        struct pl_bytes in = pl_bytes(dump.data + DUMP_HEADER_BYTES, len - DUMP_HEADER_BYTES);

        hash = take_prototype(&in, 0);
    }
    pl_buf_deinit(&dump);
    if (rc != 0)
        luaL_error(L, "%s", pl_error_sentence(rc));
    pl_sandbox_charge(L, len);
    for (int i = 1; (name = lua_getupvalue(L, -1, i)) != NULL; i++) {
        if (strcmp(name, "_ENV") == 0)
            lua_pop(L, 1);
        else
            hash = mix(hash, hash_value(L, walk, depth + 1));
    }
    return hash;
}

/* ---- global variables: the instructions are those of lopcodes.h in Lua 5.4 -------------------------- */

enum { OPCODE_MASK = 0x7F, OP_GETTABUP = 11, OPERAND_C_SHIFT = 24, OPERAND_C_MAX = 255, LONG_STRING = 0x14 };

/* These would tie the hash to one build of Lua or of this library. */
static bool is_standard(struct pl_bytes name)
{
    static const char *const names[] = {
        "_G",       "_VERSION",     "assert",   "collectgarbage", "coroutine", "debug",    "dofile",
        "error",    "getmetatable", "io",       "ipairs",         "load",      "loadfile", "math",
        "next",     "os",           "package",  "pairs",          "pcall",     "perilune", "print",
        "rawequal", "rawget",       "rawlen",   "rawset",         "require",   "select",   "setmetatable",
        "string",   "table",        "tonumber", "tostring",       "type",      "utf8",     "warn",
        "xpcall"
    };

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (pl_bytes_equal(name, pl_str(names[i])))
            return true;
    return false;
}

/* A variable that is nil leaves the hash as it is. */
static uint64_t hash_global(lua_State *L, struct walk *walk, int depth, struct pl_bytes name, uint64_t hash)
{
    int top = lua_gettop(L);

    lua_pushglobaltable(L);
    lua_pushlstring(L, name.data, name.len);
    if (!is_standard(name) && lua_rawget(L, -2) != LUA_TNIL)
        hash = XXH3_64bits_withSeed(name.data, name.len, mix(hash, hash_value(L, walk, depth + 1)));
    lua_settop(L, top);
    return hash;
}

/* Whether an instruction uses the constant as a key of an upvalue, such as _ENV. */
static bool is_looked_up(struct pl_bytes code, size_t constant)
{
    for (size_t at = 0; at + INSTRUCTION_BYTES <= code.len; at += INSTRUCTION_BYTES) {
        uint32_t instruction;

        memcpy(&instruction, code.data + at, sizeof instruction);
        if ((instruction & OPCODE_MASK) == OP_GETTABUP && instruction >> OPERAND_C_SHIFT == constant)
            return true;
    }
    return false;
}

/* Any string may name a global if it does not fit into an instruction, or follows a use of _G. */
static uint64_t take_globals(lua_State *L, struct walk *walk, int depth, struct pl_bytes *in, uint64_t hash)
{
    bool uses_table = false;
    struct pl_bytes code;

    for (int i = 0; i < 3; i++)
        take_size(in);
    take_bytes(in, 3);
    code = take_bytes(in, take_size(in) * INSTRUCTION_BYTES);
    for (size_t i = 0, count = take_size(in); i < count && in->len > 0; i++) {
        uint8_t tag = (uint8_t)take_bytes(in, 1).data[0];
        struct pl_bytes name;

        if ((tag & 0x0F) == LUA_TNUMBER)
            take_bytes(in, sizeof(lua_Number));
        if ((tag & 0x0F) != LUA_TSTRING)
            continue;
        name = take_bytes(in, take_size(in) - 1);
        if (uses_table || i > OPERAND_C_MAX || tag == LONG_STRING || is_looked_up(code, i))
            hash = hash_global(L, walk, depth, name, hash);
        uses_table = uses_table || pl_bytes_equal(name, pl_str("_G"));
    }
    take_bytes(in, take_size(in) * UPVALUE_BYTES);
    for (size_t inner = take_size(in); inner > 0 && in->len > 0; inner--)
        hash = take_globals(L, walk, depth, in, hash);
    for (int i = 0; i < DUMP_DEBUG_SIZES; i++)
        take_size(in);
    return hash;
}

struct dump {
    char *bytes; /* NULL: it is only measured */
    size_t len;
};

static int copy_code(lua_State *L, const void *bytes, size_t len, void *state)
{
    struct dump *dump = state;

    (void)L;
    if (dump->bytes != NULL)
        memcpy(dump->bytes + dump->len, bytes, len);
    dump->len += len;
    return 0;
}

/* Add the globals that the Lua function on top of the stack reads. Lua owns the bytecode's memory, because hashing may raise. */
static uint64_t hash_globals(lua_State *L, struct walk *walk, int depth, uint64_t hash)
{
    struct dump dump = { 0 };
    struct pl_bytes in;

    lua_dump(L, copy_code, &dump, true);
    dump = (struct dump){ lua_newuserdatauv(L, dump.len, 0), 0 };
    lua_pushvalue(L, -2);
    lua_dump(L, copy_code, &dump, true);
    in = pl_bytes(dump.bytes + DUMP_HEADER_BYTES, dump.len - DUMP_HEADER_BYTES);
    hash = take_globals(L, walk, depth, &in, hash);
    lua_pop(L, 2);
    return hash;
}

/* ---- values ----------------------------------------------------------------------------------------- */

/* Addresses differ between runs, but the name of a library and an offset into it do not. */
static uint64_t hash_address(struct walk *walk, const void *address)
{
    const char *name;
    Dl_info place;

    if (address == NULL || walk->is_of_logic)
        return 0;
    if (dladdr(address, &place) == 0 || place.dli_fname == NULL) {
        walk->is_complete = false;
        return 0;
    }
    name = strrchr(place.dli_fname, '/');
    name = name == NULL ? place.dli_fname : name + 1;
    return XXH3_64bits_withSeed(name, strlen(name), (uintptr_t)address - (uintptr_t)place.dli_fbase);
}

static uint64_t hash_function(lua_State *L, struct walk *walk, int depth)
{
    lua_CFunction function = lua_tocfunction(L, -1);
    uint64_t hash = 0;
    void *address;

    if (walk->is_of_logic)
        return hash_logic(L, walk, depth);
    memcpy(&address, &function, sizeof address);
    if (function != NULL)
        hash = hash_address(walk, address);
    else
        lua_dump(L, hash_code, &hash, true);
    for (int i = 1; lua_getupvalue(L, -1, i) != NULL; i++)
        hash = mix(hash, hash_value(L, walk, depth + 1));
    return function != NULL ? hash : hash_globals(L, walk, depth, hash);
}

static uint64_t hash_table(lua_State *L, struct walk *walk, int depth)
{
    uint64_t sum = 0;

    for (lua_pushnil(L); lua_next(L, -2) != 0;) {
        uint64_t value;

        pl_sandbox_charge(L, ENTRY_CHARGE_BYTES);
        if (walk->is_of_logic && lua_isfunction(L, -1)) {
            lua_pop(L, 1);
            continue;
        }
        value = hash_value(L, walk, depth + 1);
        lua_pushvalue(L, -1);
        sum += mix(hash_value(L, walk, depth + 1), value);
    }
    return !walk->is_of_logic && lua_getmetatable(L, -1) ? mix(sum, hash_value(L, walk, depth + 1)) : sum;
}

static uint64_t hash_object(lua_State *L, struct walk *walk, int depth)
{
    uint64_t hash = 0;

    luaL_checkstack(L, 8, NULL);
    if (lua_rawgetp(L, walk->known + depth, lua_topointer(L, -1)) != LUA_TNIL) {
        hash = (uint64_t)lua_tointeger(L, -1);
        lua_pop(L, 1);
        return hash;
    }
    lua_pop(L, 1);
    if (depth < DEPTH_MAX)
        hash = lua_istable(L, -1) ? hash_table(L, walk, depth) : hash_function(L, walk, depth);
    lua_pushinteger(L, (lua_Integer)hash);
    lua_rawsetp(L, walk->known + depth, lua_topointer(L, -2));
    return hash;
}

/* A function can tell 1 from 1.0, for example with tostring. */
static uint64_t hash_number(lua_State *L)
{
    lua_Number number = lua_tonumber(L, -1);

    return lua_isinteger(L, -1) ? mix(1, (uint64_t)lua_tointeger(L, -1))
                                : XXH3_64bits(&number, sizeof number);
}

static bool is_ignored(lua_State *L, const struct walk *walk)
{
    bool is;

    lua_pushvalue(L, -1);
    is = lua_rawget(L, walk->ignored) != LUA_TNIL;
    lua_pop(L, 1);
    return is;
}

/* Pops the value. */
static uint64_t hash_value(lua_State *L, struct walk *walk, int depth)
{
    int top = lua_gettop(L), type = is_ignored(L, walk) ? LUA_TNONE : lua_type(L, top);
    uint8_t encoded[PL_NUMBER_ENCODED_MAX];
    struct pl_bytes bytes = pl_str("");
    uint64_t hash = lua_toboolean(L, top);
    struct pl_number number;

    if (type == LUA_TTABLE || type == LUA_TFUNCTION)
        hash = hash_object(L, walk, depth);
    else if (type == LUA_TSTRING)
        bytes.data = lua_tolstring(L, top, &bytes.len);
    else if (type == LUA_TNUMBER)
        hash = hash_number(L);
    else if (type == LUA_TLIGHTUSERDATA)
        hash = hash_address(walk, lua_touserdata(L, top));
    else if (pl_number_is(L, top) && pl_number_read(L, top, &number, NULL) == 0)
        bytes = pl_bytes(encoded, pl_number_encode(&number, encoded));
    else if (type == LUA_TUSERDATA && pl_binary_is(L, top, &bytes))
        hash = 0;
    else if (type == LUA_TUSERDATA || type == LUA_TTHREAD)
        walk->is_complete = false;
    hash = XXH3_64bits_withSeed(bytes.data, bytes.len, mix(hash, (uint64_t)type));
    lua_settop(L, top - 1);
    return hash;
}

/* A value at DEPTH_MAX was not read there. That loses nothing if it was also reached by a shorter path. */
static bool has_read_deepest(lua_State *L, const struct walk *walk)
{
    for (lua_pushnil(L); lua_next(L, walk->known + DEPTH_MAX) != 0; lua_pop(L, 1)) {
        const void *address = lua_touserdata(L, -2);
        bool is_read = false;

        for (int depth = 0; depth < DEPTH_MAX && !is_read; depth++) {
            is_read = lua_rawgetp(L, walk->known + depth, address) != LUA_TNIL;
            lua_pop(L, 1);
        }
        if (!is_read)
            return false;
    }
    return true;
}

/* Pops the value. */
static void ignore(lua_State *L, const struct walk *walk)
{
    lua_pushboolean(L, true);
    lua_rawset(L, walk->ignored);
}

/* The state of math.random is a userdata, so `local math = math` would make every hash incomplete. */
static void ignore_random_state(lua_State *L, const struct walk *walk)
{
    int top = lua_gettop(L);

    if (lua_getfield(L, LUA_REGISTRYINDEX, LUA_LOADED_TABLE) == LUA_TTABLE && lua_pushliteral(L, "math") &&
        lua_rawget(L, -2) == LUA_TTABLE && lua_pushliteral(L, "random") &&
        lua_rawget(L, -2) == LUA_TFUNCTION && lua_getupvalue(L, -1, 1) != NULL && lua_isuserdata(L, -1))
        ignore(L, walk);
    lua_settop(L, top);
}

static bool hash_at(lua_State *L, int index, int ignored, bool is_of_logic, uint64_t *out)
{
    int top = lua_gettop(L);
    struct walk walk = {
        .ignored = top + 1, .known = top + 2, .is_complete = true, .is_of_logic = is_of_logic
    };

    index = lua_absindex(L, index);
    ignored = lua_absindex(L, ignored);
    luaL_checkstack(L, DEPTH_MAX + 12, NULL);
    while (lua_gettop(L) < walk.known + DEPTH_MAX)
        lua_newtable(L);
    lua_pushvalue(L, ignored);
    ignore(L, &walk);
    lua_pushglobaltable(L);
    ignore(L, &walk);
    ignore_random_state(L, &walk);
    lua_pushvalue(L, index);
    *out = hash_value(L, &walk, 0);
    walk.is_complete = walk.is_complete && has_read_deepest(L, &walk);
    lua_settop(L, top);
    return walk.is_complete;
}

bool pl_closure_hash(lua_State *L, int index, int ignored, uint64_t *out)
{
    return hash_at(L, index, ignored, false, out);
}

uint32_t pl_closure_hash_logic(lua_State *L, int index, int ignored)
{
    uint64_t hash;

    hash_at(L, index, ignored, true, &hash);
    return (uint32_t)hash | 1;
}
