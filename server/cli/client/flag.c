/* SPDX-License-Identifier: MIT */
#include "cli/client/flag.h"

#include <string.h>

bool pl_flag_is(const char *arg, const char *name)
{
    size_t len = strlen(name);

    return strncmp(arg, name, len) == 0 && (arg[len] == '\0' || arg[len] == '=');
}

const char *pl_flag_take_value(int count, char **args, int *at)
{
    const char *equals = strchr(args[*at], '=');

    if (equals != NULL)
        return equals + 1;
    return *at + 1 < count ? args[++*at] : NULL;
}
