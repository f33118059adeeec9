/* SPDX-License-Identifier: MIT */
#include "engine/script/values/bind_number.h"

#include "engine/script/sandbox/sandbox.h"
#include "engine/script/sandbox/stack_home.h"
#include "engine/script/values/decimal.h"
#include "engine/script/values/decimal_format.h"

#include <lauxlib.h>
#include <string.h>

#define DECIMAL_TYPE "perilune.decimal"

/* Lua aligns userdata to 8 bytes, but a pl_number needs 16. So numbers are copied in and out. */
static void push_decimal(lua_State *L, const struct pl_number *number)
{
    memcpy(lua_newuserdatauv(L, sizeof *number, 0), number, sizeof *number);
    luaL_setmetatable(L, DECIMAL_TYPE);
}

/* It differs from other decimals by one more byte. */
static void push_stored(lua_State *L, const struct pl_number *number)
{
    char *box = lua_newuserdatauv(L, sizeof *number + 1, 0);

    memcpy(box, number, sizeof *number);
    box[sizeof *number] = 0;
    luaL_setmetatable(L, DECIMAL_TYPE);
}

static bool is_stored(lua_State *L, int index)
{
    return lua_type(L, index) == LUA_TUSERDATA && lua_rawlen(L, index) == sizeof(struct pl_number) + 1 &&
           luaL_testudata(L, index, DECIMAL_TYPE) != NULL;
}

static bool test_decimal(lua_State *L, int index, struct pl_number *out)
{
    const void *box = luaL_testudata(L, index, DECIMAL_TYPE);

    if (box == NULL)
        return false;
    memcpy(out, box, sizeof *out);
    return true;
}

void pl_number_push(lua_State *L, const struct pl_number *number)
{
    int64_t integer;
    double real;
    bool exact;

    if (pl_number_to_int64(number, &integer)) {
        lua_pushinteger(L, integer);
        return;
    }
    if (!pl_sandbox_spend(L, PL_WORK_OF_FLOAT))
        pl_sandbox_check(L);
    real = pl_number_to_double(number, &exact);
    if (exact)
        lua_pushnumber(L, real);
    else
        push_stored(L, number);
}

bool pl_number_round_stored(lua_State *L, int index)
{
    struct pl_number number;
    bool exact;

    if (!is_stored(L, index) || !test_decimal(L, index, &number))
        return false;
    index = lua_absindex(L, index);
    lua_pushnumber(L, pl_number_to_double(&number, &exact));
    lua_replace(L, index);
    return true;
}

void pl_number_round_any(lua_State *L, int index)
{
    struct pl_number number;

    if (pl_number_round_stored(L, index) || !test_decimal(L, index, &number))
        return;
    index = lua_absindex(L, index);
    pl_number_push(L, &number);
    pl_number_round_stored(L, -1);
    lua_replace(L, index);
}

bool pl_number_is(lua_State *L, int index)
{
    return lua_type(L, index) == LUA_TNUMBER || luaL_testudata(L, index, DECIMAL_TYPE) != NULL;
}

int pl_number_read(lua_State *L, int index, struct pl_number *out, struct pl_reason *why)
{
    double real;

    if (lua_type(L, index) != LUA_TNUMBER && test_decimal(L, index, out))
        return 0;
    if (lua_isinteger(L, index)) {
        pl_number_from_int64(lua_tointeger(L, index), out);
        return 0;
    }
    real = lua_tonumber(L, index);
    if (real != real)
        return pl_reason_set(why, PL_EINVALID, "NaN is not a number that can be stored");
    if (real - real != 0)
        return pl_reason_set(why, PL_EINVALID, "an infinite number cannot be stored");
    (void)pl_sandbox_spend(L, PL_WORK_OF_FLOAT);
    return pl_number_from_double(real, out, why);
}

bool pl_number_same(lua_State *L, int first, int second)
{
    struct pl_number a, b;

    /* Finding a float's digits is slow, and equal numbers round to the same float. */
    if (lua_type(L, first) == LUA_TNUMBER && lua_type(L, second) == LUA_TNUMBER &&
        lua_tonumber(L, first) != lua_tonumber(L, second))
        return false;
    return pl_number_is(L, first) && pl_number_is(L, second) && pl_number_read(L, first, &a, NULL) == 0 &&
           pl_number_read(L, second, &b, NULL) == 0 && pl_number_compare(&a, &b) == 0;
}

static void check_number(lua_State *L, int arg, struct pl_number *out)
{
    struct pl_reason why = { 0 };

    if (!pl_number_is(L, arg))
        luaL_typeerror(L, arg, "number");
    if (pl_number_read(L, arg, out, &why) != 0)
        luaL_argerror(L, arg, lua_pushstring(L, why.text));
}

static void check_number_or_text(lua_State *L, int arg, struct pl_number *out)
{
    struct pl_reason why = { 0 };
    struct pl_bytes text;

    if (lua_type(L, arg) != LUA_TSTRING) {
        check_number(L, arg, out);
        return;
    }
    text.data = lua_tolstring(L, arg, &text.len);
    if (pl_number_parse(text, out, &why) != 0)
        luaL_argerror(L, arg, lua_pushstring(L, why.text));
}

static int number_decimal(lua_State *L)
{
    struct pl_number number;

    check_number_or_text(L, 1, &number);
    push_decimal(L, &number);
    return 1;
}

/* All operations have the same form: two operands of any kind give a decimal or an error. */
typedef int (*operation_fn)(const struct pl_number *a, const struct pl_number *b, struct pl_number *out,
                            struct pl_reason *why);

static bool may_be_float(lua_State *L, int arg)
{
    return lua_type(L, arg) == LUA_TNUMBER || is_stored(L, arg);
}

static int operate_on_floats(lua_State *L, int lua_operator)
{
    lua_settop(L, 2);
    pl_number_round_stored(L, 1);
    pl_number_round_stored(L, 2);
    lua_arith(L, lua_operator);
    return 1;
}

static int operate(lua_State *L, operation_fn operation, int lua_operator)
{
    struct pl_reason why = { 0 };
    struct pl_number a, b, result;

    if (may_be_float(L, 1) && may_be_float(L, 2)) {
        if (pl_number_read(L, 1, &a, &why) != 0 || pl_number_read(L, 2, &b, &why) != 0 ||
            operation(&a, &b, &result, &why) != 0)
            return operate_on_floats(L, lua_operator);
        push_stored(L, &result);
        return 1;
    }
    check_number(L, 1, &a);
    check_number(L, 2, &b);
    if (operation(&a, &b, &result, &why) != 0)
        return luaL_error(L, "%s", why.text);
    push_decimal(L, &result);
    return 1;
}

static int decimal_add(lua_State *L)
{
    return operate(L, pl_number_add, LUA_OPADD);
}

static int decimal_sub(lua_State *L)
{
    return operate(L, pl_number_subtract, LUA_OPSUB);
}

static int decimal_mul(lua_State *L)
{
    return operate(L, pl_decimal_multiply, LUA_OPMUL);
}

static int decimal_div(lua_State *L)
{
    return operate(L, pl_decimal_divide, LUA_OPDIV);
}

static int decimal_idiv(lua_State *L)
{
    return operate(L, pl_decimal_floor_divide, LUA_OPIDIV);
}

static int decimal_mod(lua_State *L)
{
    return operate(L, pl_decimal_modulo, LUA_OPMOD);
}

static int decimal_pow(lua_State *L)
{
    if (!may_be_float(L, 1) || !may_be_float(L, 2))
        return luaL_error(L, "attempt to perform arithmetic on a decimal: ^ is not exact");
    return operate_on_floats(L, LUA_OPPOW);
}

static int push_rounded_quotient(lua_State *L, const struct pl_number *divisor, int places_arg)
{
    lua_Integer places = luaL_optinteger(L, places_arg, 0);
    struct pl_reason why = { 0 };
    struct pl_number number, result;

    check_number(L, 1, &number);
    luaL_argcheck(L, places >= -PL_DECIMAL_PLACES_MAX && places <= PL_DECIMAL_PLACES_MAX, places_arg,
                  "number of places out of range");
    if (pl_decimal_divide_rounded(&number, divisor, (int)places, &result, &why) != 0)
        return luaL_error(L, "%s", why.text);
    push_decimal(L, &result);
    return 1;
}

static int decimal_divide_rounded(lua_State *L)
{
    struct pl_number divisor;

    check_number_or_text(L, 2, &divisor);
    luaL_argcheck(L, !lua_isnoneornil(L, 3), 3, "number of places expected");
    return push_rounded_quotient(L, &divisor, 3);
}

static int decimal_round(lua_State *L)
{
    return push_rounded_quotient(L, &(struct pl_number){ .coefficient = 1 }, 2);
}

void pl_number_push_formatted(lua_State *L, int arg, struct pl_bytes conversion)
{
    char text[PL_DECIMAL_FORMATTED_MAX];
    struct pl_reason why = { 0 };
    struct pl_number number;

    check_number(L, arg, &number);
    if (pl_decimal_format(&number, conversion, text, &why) != 0)
        luaL_error(L, "%s", why.text);
    lua_pushstring(L, text);
}

static int decimal_format(lua_State *L)
{
    struct pl_bytes conversion;

    conversion.data = luaL_checklstring(L, 2, &conversion.len);
    pl_number_push_formatted(L, 1, conversion);
    return 1;
}

static int decimal_unm(lua_State *L)
{
    struct pl_number number;

    check_number(L, 1, &number);
    number.negative = !number.negative && number.coefficient != 0;
    (is_stored(L, 1) ? push_stored : push_decimal)(L, &number);
    return 1;
}

/* A pl_number cannot hold infinities, but they can be ordered. NaN cannot: every comparison with it is false. */
static bool compare(lua_State *L, int *order)
{
    struct pl_number a, b;

    for (int i = 1; i <= 2; i++) {
        double real = lua_type(L, i) == LUA_TNUMBER ? lua_tonumber(L, i) : 0;

        if (real != real)
            return false;
        if (real - real != 0) {
            *order = (real > 0) == (i == 1) ? 1 : -1;
            return true;
        }
    }
    check_number(L, 1, &a);
    check_number(L, 2, &b);
    *order = pl_number_compare(&a, &b);
    return true;
}

static int decimal_lt(lua_State *L)
{
    int order = 0;

    lua_pushboolean(L, compare(L, &order) && order < 0);
    return 1;
}

static int decimal_le(lua_State *L)
{
    int order = 0;

    lua_pushboolean(L, compare(L, &order) && order <= 0);
    return 1;
}

/* Lua calls this only for two userdata. A userdata of another type never equals a decimal. */
static int decimal_eq(lua_State *L)
{
    struct pl_number a, b;

    lua_pushboolean(L, test_decimal(L, 1, &a) && test_decimal(L, 2, &b) && pl_number_compare(&a, &b) == 0);
    return 1;
}

static int decimal_tostring(lua_State *L)
{
    char text[PL_NUMBER_TEXT_MAX];
    struct pl_number number;

    check_number(L, 1, &number);
    lua_pushlstring(L, text, pl_number_format(&number, text));
    return 1;
}

static int decimal_tonumber(lua_State *L)
{
    struct pl_number number;

    check_number(L, 1, &number);
    pl_number_push(L, &number);
    if (lua_isuserdata(L, -1))
        lua_pushnil(L);
    return 1;
}

static int decimal_concat(lua_State *L)
{
    pl_stack_home_warn_host(L);
    for (int i = 1; i <= 2; i++) {
        struct pl_number number;
        char text[PL_NUMBER_TEXT_MAX];

        if (test_decimal(L, i, &number)) {
            lua_pushlstring(L, text, pl_number_format(&number, text));
            lua_replace(L, i);
        }
        if (!lua_isstring(L, i))
            return luaL_error(L, "attempt to concatenate a %s value", luaL_typename(L, i));
    }
    lua_settop(L, 2);
    lua_concat(L, 2);
    return 1;
}

static const luaL_Reg metamethods[] = {
    { "__add", decimal_add },       { "__sub", decimal_sub },
    { "__mul", decimal_mul },       { "__div", decimal_div },
    { "__idiv", decimal_idiv },     { "__mod", decimal_mod },
    { "__unm", decimal_unm },       { "__lt", decimal_lt },
    { "__le", decimal_le },         { "__eq", decimal_eq },
    { "__concat", decimal_concat }, { "__tostring", decimal_tostring },
    { "__pow", decimal_pow },       { NULL, NULL },
};

static const luaL_Reg methods[] = {
    { "tonumber", decimal_tonumber },
    { "div", decimal_divide_rounded },
    { "round", decimal_round },
    { "format", decimal_format },
    { NULL, NULL },
};

void pl_bind_number_open(lua_State *L)
{
    luaL_newmetatable(L, DECIMAL_TYPE);
    luaL_setfuncs(L, metamethods, 0);
    luaL_newlib(L, methods);
    lua_setfield(L, -2, "__index");
    lua_pushboolean(L, 0);
    lua_setfield(L, -2, "__metatable");
    lua_pop(L, 1);

    lua_pushcfunction(L, number_decimal);
    lua_setfield(L, -2, "decimal");
}
