/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_TRANSFER_COMMANDS_H
#define PL_CLI_TRANSFER_COMMANDS_H

#include "cli/client/secret.h"

#include <stdio.h>

/**
 * `perilune export`, `import`, `backup` and `restore`; `command` is one of these words. Returns the exit code: 0 when
 * all was done, 2 for wrong arguments, else 1. `configured` finds secrets in the server's configuration.
 */
int pl_transfer_main(const char *command, int arg_count, char **args, pl_shell_secret_fn configured);

/** Prints nothing for other commands. */
void pl_transfer_print_flags(const char *command, FILE *out);

#endif
