/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_COPY_COMMAND_H
#define PL_CLI_COPY_COMMAND_H

#include <stdio.h>

/** `perilune copy`, with the arguments after its name. Returns the exit code. */
int pl_copy_main(int count, char **args);

void pl_copy_print_flags(FILE *out);

#endif
