/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_COPY_ADVICE_H
#define PL_CLI_COPY_ADVICE_H

#include "cli/copy/copy.h"

/** Prints the command that a message advises, on a line of its own, ready to be pasted into a shell. */

/** Append a space and `word`, in quotes if a shell needs them. */
void pl_copy_append_word(struct pl_buf *command, const char *word);

/**
 * Repair `table`, or all tables if it is NULL. While a source has a stream, the command of --follow goes on following
 * all of them. `keeps_progress`: the progress file is still valid.
 */
void pl_copy_advise_repair(const struct pl_copy *copy, const struct pl_copy_table *table,
                           bool keeps_progress);

void pl_copy_advise_verify(const struct pl_copy_table *table);

#endif
