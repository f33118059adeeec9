/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_CONFIG_H
#define PL_DAEMON_CONFIG_H

#include "base/settings.h"
#include "daemon/gateway/address.h"
#include "daemon/http/http_shared.h"
#include "daemon/local/local.h"
#include "daemon/loop/loop.h"
#include "daemon/membership/cluster.h"
#include "daemon/proxy/proxy.h"
#include "protocol/net/address.h"

#include <stdio.h>

/**
 * Settings of `perilune serve` and `perilune cache`. base/settings.h lists them all. The value of each setting is taken
 * from the first of these that has it:
 *
 *     flag          --max-connections 100     or --max-connections=100
 *     environment   PERILUNE_MAX_CONNECTIONS=100
 *     file          max-connections = 100     in --config FILE, else ./perilune.conf when there is one
 *     default
 *
 * An unknown name is refused everywhere: a setting that is ignored because of a typing error is worse than a
 * server that does not start. Only the environment may also have the settings of the other command, and a cache
 * skips a server's settings in the file that the environment names, as the container image does. A cache's
 * default file is ./perilune-cache.conf.
 */
enum pl_config_origin { PL_CONFIG_DEFAULT, PL_CONFIG_FILE, PL_CONFIG_ENVIRONMENT, PL_CONFIG_FLAG };

struct pl_server_settings {
    PL_SERVER_SETTINGS(PL_SETTING_FIELD)
};

#define PL_CONFIG_ONE(...) +1
enum {
    PL_CONFIG_SERVE_COUNT =
        PL_SETTINGS(PL_CONFIG_ONE, PL_CONFIG_ONE, PL_CONFIG_ONE, PL_CONFIG_ONE, PL_CONFIG_ONE),
    PL_CONFIG_COUNT = PL_CONFIG_SERVE_COUNT PL_CACHE_SETTINGS(PL_CONFIG_ONE, PL_CONFIG_ONE)
};

struct pl_config {
    bool is_cache;
    char *texts[PL_CONFIG_COUNT]; /* as written, in the order of the lists; owned */
    enum pl_config_origin origins[PL_CONFIG_COUNT];
    unsigned lines[PL_CONFIG_COUNT];  /* of the file, for the settings that it has */
    bool is_skipped[PL_CONFIG_COUNT]; /* it was set for the other command */
    char *file;                       /* the file that was read, or NULL; owned */
    bool is_file_shared;              /* the environment names it, for all commands */
    bool file_has_keys;               /* access keys, even if another source overrides them */
    bool print;                       /* --print-config: show the settings and exit */

    /* The values of the texts, in a struct for each part. They have views of the texts. */
    struct pl_engine_settings engine;
    struct pl_client_settings clients;
    struct pl_http_settings http;
    struct pl_cluster_settings cluster;
    struct pl_server_settings server;
    struct pl_proxy_settings cache;
    struct pl_proxies proxies; /* of --gateway-proxies */

    struct pl_local_mode local; /* zeroes, except in `perilune local` */
    pl_seed_read_fn read_seed;  /* the caller sets it before it runs a server with --seed */
};

/**
 * Read all sources. `args` are the flags after `serve`, `environment` ends with NULL. PL_EINVALID: the
 * command line is wrong (exit 2). PL_ECONFIG: a value or key is wrong (exit 78). Always call
 * pl_config_deinit() afterwards.
 */
int pl_config_read(struct pl_config *config, int arg_count, char *const *args, char *const *environment,
                   struct pl_reason *why);

/** The same for `perilune cache`. Settings that it lacks have their defaults. */
int pl_config_read_cache(struct pl_config *config, int arg_count, char *const *args, char *const *environment,
                         struct pl_reason *why);

/**
 * The same for `perilune local`, which has some other defaults. It reads only the file that --config names. From the environment
 * it takes neither the line protocol's address nor the data directory, because the container image sets those for a server.
 */
int pl_config_read_local(struct pl_config *config, struct pl_local_mode mode, int arg_count,
                         char *const *args, char *const *environment, struct pl_reason *why);

/** PL_ECONFIG: a flag or variable for keys, TLS or the cluster secret is empty, as when a script lacks its secret. */
int pl_config_check_empty(const struct pl_config *config, struct pl_reason *why);

/** PL_ECONFIG: all users may read or write the file that has access keys, the key of TLS, or the settings of scripts. */
[[nodiscard]] int pl_config_check_secrets(const struct pl_config *config, struct pl_reason *why);

/**
 * Log the settings that were made, but have no effect in this mode. `cluster` may be NULL. False: call it again later, because
 * a node that is still joining does not know whether its cluster has a ring.
 */
bool pl_config_log_unused(const struct pl_config *config, struct pl_cluster *cluster,
                          const struct pl_logger *logger);

/**
 * Print every setting, its value and its source, as a file that can be read back. For access keys only the
 * ids are printed, as a comment. A value that looks like a misplaced secret is left out in the same way.
 */
void pl_config_print(const struct pl_config *config, FILE *out);

/** The flags, for `perilune help serve` and `perilune help cache`. */
void pl_config_print_flags(FILE *out);
void pl_config_print_cache_flags(FILE *out);

void pl_config_deinit(struct pl_config *config);

#endif
