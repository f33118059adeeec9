/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_SHELL_PROMPT_H
#define PL_CLI_SHELL_PROMPT_H

#include "cli/shell/completion.h"

/**
 * Reads the lines that a person types. They are edited with libedit. Tab completes verbs, tables, indexes,
 * clauses and attributes. Statements are stored in ~/.perilune_history as soon as they are complete.
 */
struct pl_prompt;

/** `names` finds names for Tab. NULL when there is no memory. */
struct pl_prompt *pl_prompt_open(pl_completion_names names, void *state);

enum pl_prompt_state {
    PL_PROMPT_LINE,
    PL_PROMPT_CANCELLED, /* by Ctrl-C: forget the line and the statement it belongs to */
    PL_PROMPT_END,
};

/** Read a line, without its end. It is good until the next call. `begun` has the statement's earlier lines. */
enum pl_prompt_state pl_prompt_read(struct pl_prompt *prompt, struct pl_bytes begun, struct pl_bytes *out);

/** Add a statement to the history, unless it has a secret. */
void pl_prompt_remember(struct pl_prompt *prompt, struct pl_bytes statement);

void pl_prompt_close(struct pl_prompt *prompt);

#endif
