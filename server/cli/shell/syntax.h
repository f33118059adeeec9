/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_SHELL_SYNTAX_H
#define PL_CLI_SHELL_SYNTAX_H

#include "protocol/line/verbs.h"

/**
 * What can come at the end of a statement that is not complete. Only its structure is read: words, strings and
 * brackets. Words are counted outside of strings and JSON.
 *
 *     UPDATE Users {"UserID":"u_ada"} SET Likes = Likes + 1 RET
 *     verb   source has_json          clause      ▴             ▴ typed
 *                                                 wants_operand
 */
struct pl_syntax {
    const struct pl_verb *verb; /* NULL: none yet, or an unknown one */
    struct pl_bytes source;     /* the word after the verb */
    uint32_t word_count;
    bool has_json;              /* a JSON text is complete */
    enum pl_clause_name clause; /* the last one, or PL_CLAUSE_TOTAL */
    uint32_t clause_at;         /* how many words stand before it */
    uint32_t seen;              /* bit n: the statement has clause n */
    bool wants_operand;         /* the clause continues with a word or a value of its own */

    /* In JSON, which means depth > 0: */
    uint32_t depth;     /* of open brackets */
    uint64_t objects;   /* bit n: the nth bracket around the end is a brace */
    const char *object; /* where the outermost bracket is */
    bool wants_member;  /* the object continues with a name */

    bool in_string;
    struct pl_bytes typed; /* the beginning of a word or string at the end */
};

/** `out` has views into `text`. */
void pl_syntax_read(struct pl_bytes text, struct pl_syntax *out);

/** The words that can follow as the next argument, with spaces or bars between them, or "". */
const char *pl_syntax_words(const struct pl_syntax *syntax);

/**
 * Write a complete statement's clauses and their words as the protocol wants them: `limit 3` becomes `LIMIT 3`.
 * Attributes keep their case: a clause cannot stand where an expression needs an operand.
 */
void pl_syntax_spell(struct pl_buf *statement);

#endif
