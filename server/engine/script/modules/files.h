/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_MODULES_FILES_H
#define PL_ENGINE_SCRIPT_MODULES_FILES_H

#include "base/arena.h"
#include "base/error.h"
#include "engine/script/modules/imports.h"

/** A Lua file as it was read. `name` is relative to the scripts directory: "messages.lua", "lib/mail.lua". */
struct pl_script_file {
    struct pl_bytes name;
    struct pl_bytes text;
};

enum { PL_SCRIPT_TEXT_MAX = 256 * 1024 };

/** Where `luarocks --tree lua_modules` installs. A file below it is part of a *rock*, and all others are *own* files. */
#define PL_ROCKS_FOLDER "lua_modules/share/lua/5.4"

/** A Lua file, prepared for running. */
struct pl_lua_file {
    const char *name;
    struct pl_bytes text;
    const char *problem; /* why it cannot run, or NULL. That is an error only when the file is used. */
    struct pl_imports imports;
    struct pl_bytes required_names; /* those that it requires as literals, each followed by a newline */
    bool is_rock;
    bool is_top_level;  /* a module, unless it only serves other files */
    bool is_required;   /* a module may require it, directly or not */
    bool is_repaired;   /* see diagnostics/repairs.h */
    bool may_use_terms; /* it names perilune.terms, or a file that it may require does */
    uint64_t text_hash;
    uint64_t
        code_hash; /* of a top-level file, with all that it may require; `text_hash` if that is nothing */
    uint64_t additions_hash; /* of the modules that it follows (foreign_additions.h); 0: there are none */
};

/** The files of one scripts directory. Zeroed memory is an empty set. */
struct pl_lua_files {
    struct pl_arena arena;
    struct pl_lua_file *all;
    uint32_t count;
    bool has_rocks;
};

/** Fill the empty set `files` with copies of `from`. It must be deinitialized after PL_ENOMEM too. */
int pl_lua_files_init(struct pl_lua_files *files, const struct pl_script_file *from, uint32_t count);
/** The same for files that are already prepared, which is much faster. */
int pl_lua_files_copy(struct pl_lua_files *files, const struct pl_lua_files *from);
void pl_lua_files_deinit(struct pl_lua_files *files);

/**
 * The file that require(name) means: "lib.mail" is lib/mail.lua, or else lib/mail/init.lua, or else one of these in
 * PL_ROCKS_FOLDER. NULL: there is none.
 *
 * `rock` is the file that asks, or NULL for an own file. It finds an own file only if its text has that name as a literal.
 * Otherwise a module that uses a library such as Penlight would depend on every file.
 */
const struct pl_lua_file *pl_lua_files_find(const struct pl_lua_files *files, const struct pl_lua_file *rock,
                                            struct pl_bytes name);

/** `marks` has an element for each file. Make it true for `module` and the files that it may require, and else false. PL_ENOMEM. */
int pl_lua_files_mark_required(const struct pl_lua_files *files, const struct pl_lua_file *module,
                               bool *marks);

/** Take the first name from a copy of `required_names`. False at its end. */
bool pl_lua_file_take_name(struct pl_bytes *names, struct pl_bytes *out);

/** Refuse a text that would crash or hang Lua itself, with PL_ECONFIG. Reads only `name` and `text`. */
int pl_lua_file_check(const struct pl_lua_file *file, struct pl_reason *why);

#endif
