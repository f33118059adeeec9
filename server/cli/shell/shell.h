/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_SHELL_SHELL_H
#define PL_CLI_SHELL_SHELL_H

#include "cli/client/secret.h"

#include <stdio.h>

/**
 * `perilune shell [--connect HOST:PORT,...] [--user ID] [-c COMMAND]... [--file FILE]`
 *
 * Statements come from -c, from a file, from a pipe, or from a person at a terminal. Where a
 * person looks, rows are drawn as a table; into a pipe or a file they go as one JSON object
 * a line, and errors to stderr. Returns the exit code: 1 when a statement
 * failed that no person watched, 2 for wrong arguments. `configured` finds secrets in the server's configuration.
 */
int pl_shell_main(int arg_count, char **args, pl_shell_secret_fn configured);

void pl_shell_print_flags(FILE *out);

#endif
