/* SPDX-License-Identifier: MIT */
#include "engine/script/modules/files.h"

#include "test.h"

static bool needs_feature(const char *text)
{
    return pl_imports_scan(pl_str(text), NULL, NULL).needs_feature;
}

static void modules_for_older_releases_need_no_feature(void)
{
    CHECK(!needs_feature(""));
    CHECK(!needs_feature("-- require 'x'\n--[[ perilune.id() ]] return 'we require it', [[perilune.now]]"));
    CHECK(!needs_feature("local t = { require = 1 } return t.require, t:require()"));
    CHECK(!needs_feature("local function require(x) assert(x) end require(1)"));
    CHECK(!needs_feature("local p = perilune local item = p.copy(new) return item.id, math.random(3)"));
    CHECK(!needs_feature("return ('%.2f'):format(perilune.decimal(1))"));
}

static void require_and_the_library_need_the_feature(void)
{
    CHECK(needs_feature("require'perilune'"));
    CHECK(needs_feature("return function() return 'a' .. perilune.id() end"));
    CHECK(needs_feature("local p = perilune return p . json"));
    CHECK(needs_feature("return _G.perilune['now']"));
    CHECK(needs_feature("return perilune.decimal(1):round()"));
    CHECK(needs_feature("return perilune.decimal(1):format('%f')"));
}

static bool uses_library_2(const char *text)
{
    return pl_imports_scan(pl_str(text), NULL, NULL).uses_library_2;
}

static void later_members_need_their_own_feature(void)
{
    CHECK(
        !uses_library_2("local p = require 'perilune' return p.id():lower(), string.lower(x), csv.writer()"));
    CHECK(uses_library_2("return perilune.id(), perilune.writer()"));
    CHECK(uses_library_2("local p = require 'perilune' return p.refuse"));
    CHECK(uses_library_2("local p = require('perilune') return p['lower']"));
    CHECK(uses_library_2("local words = require('perilune').words"));
}

static uint64_t code_hash(const char *module, const char *used, const char *unused)
{
    struct pl_script_file from[] = { { pl_str("a.lua"), pl_str(module) },
                                     { pl_str("lib/unused.lua"), pl_str(unused) },
                                     { pl_str("lib/used.lua"), pl_str(used) } };
    struct pl_lua_files files = { 0 };
    uint64_t hash;

    CHECK(pl_lua_files_init(&files, from, 3) == 0);
    hash = files.all[0].code_hash;
    CHECK(files.all[0].imports.requires_files || hash == files.all[0].text_hash);
    pl_lua_files_deinit(&files);
    return hash;
}

static void the_code_hash_covers_only_what_may_be_required(void)
{
    const char *literal[] = { "require 'lib.used'", "x = require(\"lib.used\").x",
                              "pcall(require, 'lib.used')" };
    const char *computed[] = { "require(name)", "require('lib.' .. name)", "local r = require" };

    for (int i = 0; i < 3; i++) {
        CHECK(code_hash(literal[i], "1", "1") != code_hash(literal[i], "2", "1"));
        CHECK(code_hash(literal[i], "1", "1") == code_hash(literal[i], "1", "2"));
        CHECK(code_hash(computed[i], "1", "1") != code_hash(computed[i], "1", "2"));
    }
    CHECK(code_hash("return {}", "1", "1") == code_hash("return {}", "2", "2"));
}

static bool waits(const char *text)
{
    return pl_imports_scan(pl_str(text), NULL, NULL).uses_library_3;
}

static void only_the_wait_of_db_needs_its_feature(void)
{
    CHECK(waits("return function(db) db:wait() end"));
    CHECK(waits("pcall(db.wait, db)"));
    CHECK(waits("return { procedures = { p = function(tx) tx:wait() end } }"));
    CHECK(!waits("limiter:wait() return args.wait -- db:wait()"));
    CHECK(!waits("function Own:wait() end return { procedures = { p = function() Own:wait() end } }"));
}

struct outcome {
    uint64_t hash;
    bool needs_feature;
};

static struct outcome with_rocks(const char *module, const char *own, const char *rock)
{
    struct pl_script_file from[] = { { pl_str("a.lua"), pl_str(module) },
                                     { pl_str("lib/own.lua"), pl_str(own) },
                                     { pl_str(PL_ROCKS_FOLDER "/pl/any.lua"), pl_str("require(name)") },
                                     { pl_str(PL_ROCKS_FOLDER "/rock.lua"), pl_str(rock) } };
    struct pl_lua_files files = { 0 };
    struct outcome outcome;

    CHECK(pl_lua_files_init(&files, from, 4) == 0);
    outcome = (struct outcome){ files.all[0].code_hash, files.needs_definitions_4 };
    pl_lua_files_deinit(&files);
    return outcome;
}

static void a_name_that_a_rock_computes_reaches_only_rocks(void)
{
    const char *any = "require 'pl.any'", *own = "require 'lib.own'";

    CHECK(with_rocks(any, "1", "1").hash == with_rocks(any, "2", "1").hash);
    CHECK(with_rocks(any, "1", "1").hash != with_rocks(any, "1", "2").hash);
    CHECK(with_rocks(any, "1", own).hash != with_rocks(any, "2", own).hash);
    CHECK(with_rocks(own, "1", "1").hash == with_rocks(own, "1", "2").hash);
}

/* These numbers are those of 0.4.0. Others would rebuild indexes after an upgrade. */
static void unused_rocks_leave_the_hashes_as_they_were(void)
{
    CHECK(with_rocks("require 'lib.own'", "1", "1").hash == 0x573EA898610BCF9Bu);
    CHECK(with_rocks("require(name)", "1", "1").hash == 0x5779F42A8F002261u);
}

static void only_what_0_4_0_cannot_run_needs_definitions_4(void)
{
    static const char *const newer[] = {
        "require 'rock'",
        "pcall(require, 'rock')",
        "require('pl.' .. name)",
        "string.pack('b', 1)",
        "('b'):unpack(s)",
        "local F = '>i4' F:pack(1)",
        "local s = require 'string' s.packsize(f)",
        "x = string['pack']",
        "os.difftime(a, b)",
        "x = { __mode = 'k' }",
        "mt['__gc'] = f",
    };
    static const char *const older[] = {
        "require(name)",
        "table.unpack(t), box:pack(), 'string.pack' -- string.pack",
        "local t = require 'table' t.pack()",
        "local table, problem = db:get(t, key) table.Guest = 1",
        "clock.difftime(a, b)",
        "return { table = 'rock' }",
    };

    CHECK(with_rocks("require 'lib.own'", "require 'rock'", "").needs_feature);
    for (size_t i = 0; i < sizeof newer / sizeof newer[0]; i++)
        CHECK(with_rocks(newer[i], "", "").needs_feature);
    for (size_t i = 0; i < sizeof older / sizeof older[0]; i++)
        CHECK(!with_rocks(older[i], "", "string.pack()").needs_feature);
}

int main(void)
{
    RUN(a_name_that_a_rock_computes_reaches_only_rocks);
    RUN(unused_rocks_leave_the_hashes_as_they_were);
    RUN(only_what_0_4_0_cannot_run_needs_definitions_4);
    RUN(only_the_wait_of_db_needs_its_feature);
    RUN(modules_for_older_releases_need_no_feature);
    RUN(require_and_the_library_need_the_feature);
    RUN(later_members_need_their_own_feature);
    RUN(the_code_hash_covers_only_what_may_be_required);
    return test_summary();
}
