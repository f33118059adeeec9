/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_CLIENT_SECRET_H
#define PL_CLI_CLIENT_SECRET_H

#include "base/error.h"

/** Append the secret of the access key `id`. PL_ENOTFOUND, or why it could not be looked for. */
typedef int (*pl_shell_secret_fn)(struct pl_bytes id, struct pl_buf *out, struct pl_reason *why);

/**
 * Append the secret of the access key `id` to `out`, from the first of these that has it:
 *
 *     PERILUNE_ACCESS_KEYS    ID:SECRET,...
 *     `configured`            where a server would have it
 *     the terminal            which shows nothing of what is typed
 *
 * PL_ENOTFOUND, with a sentence: nowhere, and there is no terminal. PL_EINVALID: `id` has a colon.
 * Wipe `out` before you free it.
 */
int pl_shell_secret_find(struct pl_bytes id, pl_shell_secret_fn configured, struct pl_buf *out,
                         struct pl_reason *why);

#endif
