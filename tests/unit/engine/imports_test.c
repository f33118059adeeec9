/* SPDX-License-Identifier: MIT */
#include "engine/script/modules/files.h"

#include "test.h"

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

static uint64_t with_rocks(const char *module, const char *own, const char *rock)
{
    struct pl_script_file from[] = { { pl_str("a.lua"), pl_str(module) },
                                     { pl_str("lib/own.lua"), pl_str(own) },
                                     { pl_str(PL_ROCKS_FOLDER "/pl/any.lua"), pl_str("require(name)") },
                                     { pl_str(PL_ROCKS_FOLDER "/rock.lua"), pl_str(rock) } };
    struct pl_lua_files files = { 0 };
    uint64_t hash;

    CHECK(pl_lua_files_init(&files, from, 4) == 0);
    hash = files.all[0].code_hash;
    pl_lua_files_deinit(&files);
    return hash;
}

static void a_name_that_a_rock_computes_reaches_only_rocks(void)
{
    const char *any = "require 'pl.any'", *own = "require 'lib.own'";

    CHECK(with_rocks(any, "1", "1") == with_rocks(any, "2", "1"));
    CHECK(with_rocks(any, "1", "1") != with_rocks(any, "1", "2"));
    CHECK(with_rocks(any, "1", own) != with_rocks(any, "2", own));
    CHECK(with_rocks(own, "1", "1") == with_rocks(own, "1", "2"));
}

/* These numbers are those of 0.4.0. Others would rebuild indexes after an upgrade. */
static void unused_rocks_leave_the_hashes_as_they_were(void)
{
    CHECK(with_rocks("require 'lib.own'", "1", "1") == 0x573EA898610BCF9Bu);
    CHECK(with_rocks("require(name)", "1", "1") == 0x5779F42A8F002261u);
}

int main(void)
{
    RUN(a_name_that_a_rock_computes_reaches_only_rocks);
    RUN(unused_rocks_leave_the_hashes_as_they_were);
    RUN(the_code_hash_covers_only_what_may_be_required);
    return test_summary();
}
