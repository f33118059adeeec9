/* SPDX-License-Identifier: MIT */
/* Memory runs out at each point while a Lua state is made with its baseline, runs a call, and is rolled back. */
#include "engine/script/script.h"
#include "test.h"
#include "wrapped_allocation.h"

/* `spoil` moves the list to a smaller table, so that the rollback needs memory too. */
static const char module[] = "local list = { 1, 2, 3, 4 } math.n = 1 return { procedures = {"
                             " spoil = function() for i = 1, 4 do list[i] = nil end list.x = 1"
                             " math.n = nil string.x = tostring(list) while true do end end,"
                             " look = function() assert(#list == 4 and not list.x and math.n == 1 and not "
                             "string.x, 'it is spoilt') end } }";

static long allocations_left = -1;
static bool has_failed;

/* Lua asks again after a collection, so all later allocations fail too. */
static bool allocation_fails(void)
{
    if (allocations_left != 0) {
        allocations_left--;
        return false;
    }
    has_failed = true;
    return true;
}

static int call(struct pl_script *script, const char *name, struct pl_reason *why)
{
    struct pl_routine_call arguments = { .args.bytes = pl_str("") };

    return pl_script_call_routine(script, pl_script_find_routine(script, PL_ROUTINE_PROCEDURE, pl_str(name)),
                                  &arguments, NULL, why);
}

static void no_call_sees_what_an_interrupted_one_has_left(void)
{
    struct pl_script_limits limits = { .time_ms = 60000, .load_time_ms = 60000, .instructions = 1000 };
    struct pl_script_file file = { .name = pl_str("m.lua"), .text = pl_str(module) };
    struct pl_script *script;
    struct pl_reason why;

    has_failed = true;
    for (long n = 0; has_failed; n++) {
        CHECK(pl_script_load(&limits, pl_clock_system(), NULL, &file, 1, &script, &why) == 0);
        CHECK(call(script, "spoil", &why) == PL_ESCRIPT);
        has_failed = false;
        allocations_left = n;
        CHECK(call(script, "spoil", &why) != 0);
        allocations_left = -1;
        CHECK(has_failed || !pl_script_needs_refresh(script));
        CHECK_MSG(call(script, "look", &why) == 0, "after allocation %ld: %s", n, why.text);
        pl_script_free(script);
    }
}

int main(void)
{
    RUN(no_call_sees_what_an_interrupted_one_has_left);
    return test_summary();
}
