/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_ARCHIVE_COMMANDS_H
#define PL_CLI_ARCHIVE_COMMANDS_H

#include "cli/client/secret.h"

#include <stdio.h>

/**
 * `perilune archive`, and `perilune restore` from an archive. They return the exit code: 0 when all was done, 2 for wrong
 * arguments, else 1. `configured` finds secrets in the server's configuration.
 */
int pl_archive_main(int count, char **args, pl_shell_secret_fn configured);
int pl_archive_restore_main(int count, char **args, pl_shell_secret_fn configured);

/** True if these arguments of `perilune restore` name an archive, or have a flag that only applies to one. */
bool pl_archive_is_meant(int count, char **args);

void pl_archive_print_flags(FILE *out);

/** Only those that the restore of a backup does not have. */
void pl_archive_print_restore_flags(FILE *out);

#endif
