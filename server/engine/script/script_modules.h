/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_SCRIPT_MODULES_H
#define PL_ENGINE_SCRIPT_SCRIPT_MODULES_H

#include "engine/script/modules/module.h"
#include "engine/script/script.h"

/** A view of one module of a script, for code that examines it. It is good until the script's next call. */
struct pl_script_module {
    const struct pl_module *module;
    const struct pl_lua_file *file;
    const struct pl_lua_files *files; /* of the whole script */
    struct pl_sandbox *sandbox;       /* has its functions. NULL after the script has run out of memory */
};

/** The module of top-level file `i`. False after the last. */
bool pl_script_module(const struct pl_script *script, uint32_t i, struct pl_script_module *out);

#endif
