/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_MODULES_IMPORTS_H
#define PL_ENGINE_SCRIPT_MODULES_IMPORTS_H

#include "base/bytes.h"

/**
 * What a Lua file takes from other files and from the library, judged by its tokens. Running the file would not
 * tell, because a function may call require() long after the file was loaded.
 */
struct pl_imports {
    bool needs_feature;     /* PL_FEATURE_LIBRARY: it uses require, or a gated part of the library */
    bool requires_files;    /* something other than "perilune" */
    bool computes_names;    /* it may require any file */
    bool uses_standard_lua; /* PL_FEATURE_STANDARD_LUA: it names _ENV, or requires a standard library */
    bool uses_library_2;    /* PL_FEATURE_LIBRARY_2 */
    bool uses_library_3;    /* PL_FEATURE_LIBRARY_3 */
    bool uses_time;         /* perilune.time, which needs PL_FEATURE_DEFINITIONS_4 */
    bool names_terms;       /* it names a field "terms", which may be perilune.terms */
};

/** Calls `found`, unless it is NULL, with each file name that `text` requires as a plain string literal. */
struct pl_imports pl_imports_scan(struct pl_bytes text, void (*found)(void *state, struct pl_bytes name),
                                  void *state);

/** True if `text` packs strings, or uses other Lua that 0.4.0 lacks. */
bool pl_imports_need_definitions_4(struct pl_bytes text);

/** True if `text` asks whether a library lacks a field, as in `math.pow or`, `not math.pow` and `math.pow == nil`. */
bool pl_imports_test_for_field(struct pl_bytes text, struct pl_bytes library, struct pl_bytes name);

/** True for the name of one of Lua's own libraries that scripts have. */
bool pl_imports_is_standard(struct pl_bytes name);

#endif
