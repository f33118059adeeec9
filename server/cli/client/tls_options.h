/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_CLIENT_TLS_OPTIONS_H
#define PL_CLI_CLIENT_TLS_OPTIONS_H

#include "protocol/net/tls.h"

#define PL_TLS_HELP    "connect with TLS, and verify the server's certificate and name"
#define PL_TLS_CA_HELP "trust these certificate authorities instead of the system's; implies --tls"

/** --tls and --tls-ca, which every command that connects to a server has. */
struct pl_tls_options {
    bool is_on;
    const char *authorities_path; /* NULL: not given */
};

/**
 * Take `args[*at]` if it is one of the two flags, and advance `*at` past its value. Returns 1 if it is, 0 if it is not,
 * and PL_EINVALID if the value is missing.
 */
int pl_tls_options_take(struct pl_tls_options *options, int count, char **args, int *at,
                        struct pl_reason *why);

/** Without TLS, `*keys` stays unchanged. Otherwise the caller frees it. Fails like pl_tls_keys_new_client(). */
int pl_tls_options_load(const struct pl_tls_options *options, struct pl_tls_keys **keys,
                        struct pl_reason *why);

#endif
