/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_SHELL_HINT_H
#define PL_CLI_SHELL_HINT_H

#include "cli/client/client.h"

#include <stdio.h>

/** Some of DynamoDB's error messages do not name their cause. They cannot change, so the shell prints a hint after them. */
struct pl_hint {
    const char *words; /* part of the message */
    const char *text;
    bool lists_index_keys; /* of the statement's table */
};

/** NULL: the message needs none. */
const struct pl_hint *pl_hint_find(struct pl_bytes message);

/** Print the hint as one line. With a `client`, which must have no reply outstanding, it asks for the index keys of `table`. */
void pl_hint_print(const struct pl_hint *hint, struct pl_shell_client *client, const char *table, FILE *out);

#endif
