/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_SCRIPTS_COMMAND_H
#define PL_CLI_SCRIPTS_COMMAND_H

#include "engine/script/script.h"

#include <stdio.h>

/** What the commands share that load a folder of Lua modules without a server: `--scripts DIR [--script-settings FILE]`. */

void pl_scripts_command_print_flags(FILE *out);

enum { PL_SCRIPTS_COMMAND_USAGE = 1 };

/**
 * Load the modules that `args` name, and return the result of `use`, which runs on a thread with the stack that Lua needs.
 * PL_SCRIPTS_COMMAND_USAGE: `args` are wrong. PL_ECONFIG: the modules cannot be loaded. PL_ENOMEM.
 */
int pl_scripts_command_run(int count, char **args,
                           int (*use)(const struct pl_script *script, struct pl_reason *why),
                           struct pl_reason *why);

#endif
