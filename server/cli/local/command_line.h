/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_LOCAL_COMMAND_LINE_H
#define PL_CLI_LOCAL_COMMAND_LINE_H

#include "daemon/config.h"

/** Turn DynamoDB Local's command line, mixed with flags of `perilune serve`, into settings. It fails as pl_config_read() does. */
int pl_local_command_line_read(struct pl_config *config, int count, char *const *args,
                               char *const *environment, struct pl_reason *why);

void pl_local_command_line_print_flags(FILE *out);

#endif
