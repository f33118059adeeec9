/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_COPY_PROGRESS_FILE_H
#define PL_CLI_COPY_PROGRESS_FILE_H

#include "cli/copy/copy.h"

/**
 * The file of --progress: JSON with a position for each target table. It is replaced atomically, and FILE.lock keeps a second
 * command out. The positions of tables that the command does not name are kept.
 */

/** Lock and read the file, which need not exist. Close it after a failure too. */
int pl_copy_progress_open(struct pl_copy *copy, struct pl_reason *why);
void pl_copy_progress_close(struct pl_copy *copy);

/**
 * Give a described table its saved position. PL_ENOTFOUND: its copy starts from the beginning, because it has none, or because
 * --repair replaces one that cannot be resumed. PL_ETRIMMED: an earlier run has found a gap.
 */
int pl_copy_progress_resume(struct pl_copy_table *table, struct pl_reason *why);

/** Save the positions of all tables. Everything before them must have been written to the target. */
int pl_copy_progress_save(struct pl_copy *copy, struct pl_reason *why);

#endif
