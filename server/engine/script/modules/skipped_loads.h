/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_MODULES_SKIPPED_LOADS_H
#define PL_ENGINE_SCRIPT_MODULES_SKIPPED_LOADS_H

#include <stdbool.h>
#include <stddef.h>

/**
 * Lua before 5.4.5 compiles `1 | (a or b)` wrongly in a function with more than 255 constants, and so it does with & and ~.
 * It loads the 1 in the middle of the right operand, where the jump of `or` skips it. The repair loads it last:
 *
 *     TESTSET a, JMP +2, LOADI 1, MOVE b, BOR    ─▸    TESTSET a, JMP +1, MOVE b, LOADI 1, BOR
 */

/** The code of one function, in the output of lua_dump(). */
struct pl_dumped_code {
    char *instructions; /* they are not aligned */
    size_t count;
    size_t (*count_locals)(const void *locals,
                           size_t at); /* the variables that are in scope at an instruction */
    const void *locals;
};

/** Returns true if it has changed the code. Correct code stays as it is. */
bool pl_skipped_loads_repair(const struct pl_dumped_code *code);

#endif
