/* SPDX-License-Identifier: MIT */
/* A Lua in which the sandbox cannot disable a field of metatables. */
#include "engine/script/script.h"
#include "test.h"

#include <lua.h>

static const char *unchangeable = "";

const char *__real_lua_pushstring(lua_State *L, const char *text);
const char *__wrap_lua_pushstring(lua_State *L, const char *text);

/* It hands out a copy of that name. */
const char *__wrap_lua_pushstring(lua_State *L, const char *text)
{
    static char copy[16];
    const char *pushed = __real_lua_pushstring(L, text);

    return text != NULL && strcmp(text, unchangeable) == 0 ? memcpy(copy, text, strlen(text) + 1) : pushed;
}

static void modules_are_refused_if_a_field_stays_in_effect(void)
{
    static const char *const fields[] = { "__gc", "__mode", "__close" };
    struct pl_script_file file = { .name = pl_str("m.lua"), .text = pl_str("return { procedures = {} }") };
    struct pl_script_limits limits = { .load_time_ms = 60000 };
    struct pl_script *script;
    struct pl_reason why;

    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        unchangeable = fields[i];
        CHECK(pl_script_load(&limits, pl_clock_system(), NULL, &file, 1, &script, &why) != 0);
        CHECK_MSG(strstr(why.text, "modules cannot run with this build of Lua") != NULL &&
                      strstr(why.text, fields[i]) != NULL,
                  "%s", why.text);
    }
}

int main(void)
{
    RUN(modules_are_refused_if_a_field_stays_in_effect);
    return test_summary();
}
