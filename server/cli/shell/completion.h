/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_SHELL_COMPLETION_H
#define PL_CLI_SHELL_COMPLETION_H

#include "cli/shell/lookup.h"

/**
 * Finds the words with which a statement can continue at the cursor:
 *
 *     QUE                                 verbs
 *     QUERY Mess                          tables and their indexes
 *     QUERY Messages WH                   clauses that the verb takes and the statement does not have yet
 *     QUERY Messages WHERE                attributes
 *     UPDATE Messages {"ChatID":"a","     the rest of the key
 *     UPDATE .. RETURN                    what the clause takes
 */
struct pl_completion {
    struct pl_bytes typed; /* the word's beginning, a view into the text */
    struct pl_buf common;  /* the text that all words begin with. It replaces `typed` */
    struct pl_buf words;   /* all words, a line each */
    uint32_t count;
    const char *end; /* follows a single word */
    bool exact;      /* only words in the case that was typed */
};

/** Append names, a line each. It works as pl_lookup() does. */
typedef void (*pl_completion_names)(void *state, enum pl_lookup_kind kind, struct pl_bytes source,
                                    struct pl_buf *names);

/** `text` is the statement up to the cursor. Free `out` afterwards. A lack of memory shows in its buffers. */
void pl_complete(struct pl_bytes text, pl_completion_names names, void *state, struct pl_completion *out);

void pl_completion_deinit(struct pl_completion *c);

#endif
