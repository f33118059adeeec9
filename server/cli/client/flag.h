/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_CLIENT_FLAG_H
#define PL_CLI_CLIENT_FLAG_H

#include <stdbool.h>

/** True if `arg` is `name`, or `name=VALUE`. Only for flags that take a value. */
bool pl_flag_is(const char *arg, const char *name);

/** The value of the flag `args[*at]`, or NULL if it is missing. Advances `*at` if the value is the next argument. */
const char *pl_flag_take_value(int count, char **args, int *at);

#endif
