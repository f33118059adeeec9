/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_CACHE_SERVER_H
#define PL_DAEMON_CACHE_SERVER_H

#include "daemon/config.h"

/**
 * `perilune cache`: serve until SIGTERM or SIGINT. Once it listens, it prints the addresses to `out`. `environment` may have
 * the origin's credentials. Returns the process's exit code.
 */
int pl_cache_server_run(const struct pl_config *config, char *const *environment, FILE *out);

#endif
