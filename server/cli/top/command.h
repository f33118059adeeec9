/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_TOP_COMMAND_H
#define PL_CLI_TOP_COMMAND_H

#include "cli/client/secret.h"

#include <stdio.h>

/**
 * `perilune top` shows where the time and the disk space of a server or a cluster go.
 *
 *     nodes ═▸ probe.h, a thread for each ─▸ sections.h adds them up ─▸ sheet.h lays them out ─▸ terminal.h
 */

/** Takes the arguments after `top`, and returns the exit code. */
int pl_top_main(int arg_count, char **args, pl_shell_secret_fn configured);

void pl_top_print_flags(FILE *out);

#endif
