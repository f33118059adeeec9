/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_CLUSTER_NODES_H
#define PL_CLI_CLUSTER_NODES_H

#include "cli/client/secret.h"

#include <stdio.h>

/**
 * `perilune node list [--json] | lead NAME | remove NAME | wait [--timeout S] [--connect HOST:PORT,...] [--user ID]`
 *
 * The nodes of a cluster, as the first that answers knows them; or NODE LEAD or NODE REMOVE. Returns the exit code: 1 when nobody
 * answers, it is refused or the wait times out, 2 for wrong arguments.
 */
int pl_nodes_main(int arg_count, char **args, pl_shell_secret_fn configured);

void pl_nodes_print_flags(FILE *out);

#endif
