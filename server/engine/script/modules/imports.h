/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_MODULES_IMPORTS_H
#define PL_ENGINE_SCRIPT_MODULES_IMPORTS_H

#include "base/bytes.h"

/**
 * What a Lua file takes from other files and from the library, judged by its tokens. Running the file would not
 * tell, because a function may call require() long after the file was loaded.
 */
struct pl_imports {
    bool requires_files; /* something other than "perilune" */
    bool computes_names; /* it may require any file */
    bool uses_time;      /* it names perilune.time */
    bool names_terms;    /* it names a field "terms", which may be perilune.terms */
};

/** Calls `found`, unless it is NULL, with each file name that `text` requires as a plain string literal. */
struct pl_imports pl_imports_scan(struct pl_bytes text, void (*found)(void *state, struct pl_bytes name),
                                  void *state);

/** True if `text` asks whether a library lacks a field, as in `math.pow or`, `not math.pow` and `math.pow == nil`. */
bool pl_imports_test_for_field(struct pl_bytes text, struct pl_bytes library, struct pl_bytes name);

/** True for the name of one of Lua's own libraries that scripts have. */
bool pl_imports_is_standard(struct pl_bytes name);

#endif
