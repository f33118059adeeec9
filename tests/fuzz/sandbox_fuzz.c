/* SPDX-License-Identifier: MIT */
#include "engine/script/script.h"

/*
 * The input as Lua code, which a procedure runs before it is interrupted. Neither its own module nor another one may see
 * anything of that afterwards.
 */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char runner[] =
    "local box = require 'lib.box'\n"
    "local pcall, require = pcall, require\n"
    "return { procedures = {\n"
    "  run = function() pcall(require, 'lib.input') while true do end end,\n"
    "  look = function() assert(box.n == 1 and not next(box) and ('x'):own() == 1 and not math.x) end } }";
static const char box[] =
    "function string.own() return 1 end return setmetatable({}, { __index = { n = 1 } })";
static const char witness[] =
    "local function count()\n"
    "  local n = 0\n"
    "  for _, library in ipairs { string, table, math, os, utf8, perilune, log } do\n"
    "    for _ in pairs(library) do n = n + 1 end\n"
    "  end\n"
    "  return n\n"
    "end\n"
    "local loaded = count()\n"
    "return { procedures = { witness = function() assert(count() == loaded and not string.own) end } }";

static int call(struct pl_script *script, const char *name)
{
    struct pl_routine_call arguments = { .args.bytes = pl_str("") };
    struct pl_reason why;

    return pl_script_call_routine(script, pl_script_find_routine(script, PL_ROUTINE_PROCEDURE, pl_str(name)),
                                  &arguments, NULL, &why);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pl_script_limits limits = {
        .time_ms = 500, .instructions = 20000, .memory_bytes = 1 << 20, .counts_cpu_time = true
    };
    struct pl_script_file files[] = { { pl_str("runner.lua"), pl_str(runner) },
                                      { pl_str("witness.lua"), pl_str(witness) },
                                      { pl_str("lib/box.lua"), pl_str(box) },
                                      { pl_str("lib/input.lua"), pl_bytes(data, size) } };
    struct pl_script *script = NULL;
    struct pl_reason why;

    if (memmem(data, size, "witness", 7) != NULL)
        return 0; /* the two modules would share a file */
    PL_ASSERT(pl_script_load(&limits, pl_clock_system(), NULL, files, 4, &script, &why) == 0);
    for (int i = 0; i < 2; i++) { /* the first reset is a load, and the second restores a baseline */
        PL_ASSERT(call(script, "run") != 0);
        PL_ASSERT(call(script, "witness") == 0);
        PL_ASSERT(call(script, "look") == 0);
    }
    pl_script_free(script);
    return 0;
}
