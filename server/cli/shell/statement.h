/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_SHELL_STATEMENT_H
#define PL_CLI_SHELL_STATEMENT_H

#include "base/bytes.h"

/**
 * Puts a statement together from lines of text. It goes on until its braces and brackets are closed, and
 * becomes one line of the line protocol.
 *
 *     # a comment             nothing
 *     PUT People {            open
 *       "Name": "Ada"         open
 *     }                       whole: PUT People {   "Name": "Ada" }
 *
 * EVAL alone on a line begins Lua mode: the next lines become its source, unchanged, up to one that has only a dot.
 *
 * Unusual spaces, such as no-break ones, become plain ones, except in strings. Zeroed memory is an empty statement.
 */
struct pl_statement {
    struct pl_buf text;
    uint64_t line;  /* where it begins, counted from 1 */
    uint32_t depth; /* braces and brackets that are open */
    bool is_lua;    /* in Lua mode, where `depth` is 1 */
    bool tags;      /* a line may begin with a tag, such as #7: only "# " makes a comment */
};

enum pl_statement_state { PL_STATEMENT_NOTHING, PL_STATEMENT_OPEN, PL_STATEMENT_WHOLE };

/**
 * True when `line` begins with a verb, so that it cannot belong to the open statement. Then the open one is
 * sent as it is, and the server reports its error.
 */
bool pl_statement_ends_before(const struct pl_statement *statement, struct pl_bytes line);

/** Add a line, number `number` of its text, without its end. A lack of memory shows in pl_buf_status(). */
enum pl_statement_state pl_statement_add(struct pl_statement *statement, struct pl_bytes line,
                                         uint64_t number);

/** Write verb and clauses as the server knows them: `put People {..}` becomes `PUT People {..}`. */
void pl_statement_spell(struct pl_statement *statement);

/** Empty it for the next statement. */
void pl_statement_clear(struct pl_statement *statement);

void pl_statement_deinit(struct pl_statement *statement);

#endif
