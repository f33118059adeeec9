/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_DIAGNOSTICS_LOAD_CHECKS_INTERNAL_H
#define PL_ENGINE_SCRIPT_DIAGNOSTICS_LOAD_CHECKS_INTERNAL_H

#include "engine/script/diagnostics/load_checks.h"
#include "engine/script/modules/source.h"

/** What the files with the checks at load share. */

enum { NAME_SHOWN_MAX = 64 };

#define NAME(bytes) (int)((bytes).len < NAME_SHOWN_MAX ? (bytes).len : NAME_SHOWN_MAX), (bytes).data

struct pl_checks {
    lua_State *L;
    const struct pl_lua_file *file;
    const struct pl_table *table; /* NULL: the module has only routines */
    struct pl_findings *findings;
    int definition; /* its stack index */
    uint64_t hash;  /* of the code that the present check depends on */
};

/** A walk over the rest of a variable's scope. */
struct pl_uses {
    const struct pl_lua_file *file;
    struct pl_source_scan scan;
    struct pl_bytes variable;
    uint32_t depth;
};

/** Add a finding at the line of `token`, which is a view into the file's text. */
void pl_checks_report_token(struct pl_checks *c, const struct pl_lua_file *file, struct pl_bytes token,
                            const char *format, ...) __attribute__((format(printf, 4, 5)));

/** Replace the value on top of the stack, which need not be a table, by its field. Returns the field's type. */
int pl_checks_descend(lua_State *L, struct pl_bytes name);

/** The scan stands at `function`. */
bool pl_checks_has_parameter(struct pl_source_scan s, struct pl_bytes name);

/** False at the end of the scope, and where the name may get another value. */
bool pl_uses_next(struct pl_uses *u);

/** Pop a value. If it is a function from an own file, begin a walk over the uses of its parameter at `place`, from 0. */
bool pl_checks_take_parameter(struct pl_checks *c, int place, struct pl_uses *out);

/** The parameters and results of the definition's functions (function_checks.c). */
void pl_check_functions(struct pl_checks *c);

/** Comparisons of a decimal with a plain number (decimal_checks.c). */
void pl_check_decimals(struct pl_checks *c);

#endif
