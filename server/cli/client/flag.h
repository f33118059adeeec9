/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_CLIENT_FLAG_H
#define PL_CLI_CLIENT_FLAG_H

#include "base/error.h"

#include <stdio.h>

/** A row of a command's table of flags. A row without a name ends the table. */
struct pl_flag {
    const char *name;
    const char *argument; /* what its value is called in the help. Empty: it is a switch */
    const char *help;     /* NULL: the help leaves it out */
    unsigned only;        /* a bit for each command or action that has it. 0: all have it */
};

/** The values of the flags that all commands have which connect to a server. NULL: not given. */
struct pl_connect_options {
    const char *addresses, *user, *authorities_path;
    bool uses_tls;
};

#define PL_CONNECT_ADDRESS "127.0.0.1:7890"

/** The first rows in the table of such a command. Its own rows begin at PL_FLAG_OWN. */
enum { PL_FLAG_CONNECT, PL_FLAG_USER, PL_FLAG_TLS, PL_FLAG_TLS_CA, PL_FLAG_OWN };

/* clang-format off */
#define PL_CONNECT_FLAGS(connect_help, more_user_help)                                                       \
    { "--connect", "HOST:PORT,...", connect_help " [" PL_CONNECT_ADDRESS "]", 0 },                           \
    { "--user", "ID", "authenticate with this access key" more_user_help, 0 },                               \
    { "--tls", "", "connect with TLS, and verify the server's certificate and name", 0 },                    \
    { "--tls-ca", "FILE", "trust these certificate authorities instead of the system's; implies --tls", 0 }
/* clang-format on */

/** Reads the flags of one command line. All pointers are lent. */
struct pl_flag_reader {
    const struct pl_flag *flags;
    unsigned command;                   /* its bit in `only` */
    struct pl_connect_options *connect; /* gets the values of PL_CONNECT_FLAGS. NULL: the table lacks them */
    int count;
    char **args;

    /* The last result. */
    int row;           /* -1: no flag has that name */
    const char *value; /* empty for a switch, and after a failure */
};

/**
 * Read `args[*at]` as `NAME`, `NAME VALUE` or `NAME=VALUE`, and advance `*at` if the value is the next argument.
 * PL_EINVALID, with a message: the value is missing. PL_ENOTFOUND, for which each command has its own message: there
 * is no such flag, or a switch has a value.
 */
int pl_flag_read(struct pl_flag_reader *reader, int *at, struct pl_reason *why);

/** A line of help for each flag of `command`. A flag with its argument is padded to `width`. */
void pl_flag_print(const struct pl_flag *flags, unsigned command, int width, FILE *out);

#endif
