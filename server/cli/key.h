/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_KEY_H
#define PL_CLI_KEY_H

#include <stdio.h>

/** `perilune key`, with the arguments after its name. Returns the exit code. */
int pl_key_main(int count, char **args);

void pl_key_print_flags(FILE *out);

#endif
