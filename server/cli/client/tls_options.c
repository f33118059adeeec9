/* SPDX-License-Identifier: MIT */
#include "cli/client/tls_options.h"

#include "cli/client/flag.h"

int pl_tls_options_take(struct pl_tls_options *options, int count, char **args, int *at,
                        struct pl_reason *why)
{
    if (strcmp(args[*at], "--tls") == 0) {
        options->is_on = true;
        return 1;
    }
    if (!pl_flag_is(args[*at], "--tls-ca"))
        return 0;
    options->authorities_path = pl_flag_take_value(count, args, at);
    return options->authorities_path != NULL
               ? 1
               : pl_reason_set(why, PL_EINVALID, "a value is missing after --tls-ca");
}

int pl_tls_options_load(const struct pl_tls_options *options, struct pl_tls_keys **keys,
                        struct pl_reason *why)
{
    if (!options->is_on && options->authorities_path == NULL)
        return 0;
    return pl_tls_keys_new_client(options->authorities_path, keys, why);
}
