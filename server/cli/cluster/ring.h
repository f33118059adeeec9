/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_CLUSTER_RING_H
#define PL_CLI_CLUSTER_RING_H

#include "cli/client/secret.h"

#include <stdio.h>

/** `perilune ring` and its actions, with the arguments after `ring`. Returns the exit code. */
int pl_ring_main(int arg_count, char **args, pl_shell_secret_fn configured);

void pl_ring_print_flags(FILE *out);

#endif
