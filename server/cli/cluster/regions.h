/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_CLUSTER_REGIONS_H
#define PL_CLI_CLUSTER_REGIONS_H

#include "cli/client/secret.h"

#include <stdio.h>

/**
 * `perilune region ACTION ...`: the REGION requests for operators (engine/region/regions.h), repeated until they are done.
 *
 * Returns the exit code: 1 after a failure or a time-out, and if verify finds a difference; 2 for wrong arguments.
 */
int pl_regions_main(int arg_count, char **args, pl_shell_secret_fn configured);

void pl_regions_print_flags(FILE *out);

#endif
