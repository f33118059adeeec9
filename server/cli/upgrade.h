/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_UPGRADE_H
#define PL_CLI_UPGRADE_H

#include "cli/client/connector.h"

#include <stdio.h>

/** `perilune upgrade`: send UPGRADE to a server, a cluster or a closed data directory. Returns the exit code. */
int pl_upgrade_main(int arg_count, char **args, pl_shell_secret_fn configured);

void pl_upgrade_print_flags(FILE *out);

#endif
