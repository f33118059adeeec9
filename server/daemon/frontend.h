/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_FRONTEND_H
#define PL_DAEMON_FRONTEND_H

#include "daemon/config.h"
#include "daemon/file_watch.h"
#include "daemon/keyring.h"
#include "daemon/loop/balance.h"
#include "daemon/loop/client_tls.h"
#include "daemon/loop/listener.h"
#include "daemon/public_port.h"

/**
 * What a server and a cache have in common: the I/O threads, the listeners, their keys and limits, and the signals. Only the
 * main thread calls these functions. They log their failures.
 */
struct pl_frontend {
    /* The owner sets these, and zeroes the rest. */
    const struct pl_config *config;
    const struct pl_logger *logger;
    struct pl_client_tls *tls;
    struct pl_keyring *keyring; /* NULL: there is no keys file */
    bool has_admin;
    const struct pl_clock *clock; /* for the times of signatures; NULL: the machine's */

    uv_loop_t *uv;
    uv_signal_t terminate, interrupt, hangup;
    uv_timer_t watch;
    struct pl_file_watch certificate_watch,
        keys_watch; /* the owner polls them. Without --watch-secrets they have no files */
    struct pl_request_metrics *requests;
    _Atomic(enum pl_log_level) log_level;
    struct pl_loop **loops; /* those of the private ports, and then the gateway's */
    uint32_t loop_count;    /* of both kinds */
    struct pl_public_port public_port;
    struct pl_balance balance; /* of the loops; does nothing when their number is a setting */
    uv_timer_t balance_soon;   /* while it runs, pl_frontend_tick() leaves the balance to it */
    struct pl_listener listener, http_listener, dax_listener, gateway_listener;
    bool listening, http_listening, dax_listening, gateway_listening;
    struct pl_dax_shared *dax; /* NULL: --dax is off */
    uint32_t connections_max, gateway_connections_max;
    uint64_t descriptors_left; /* for connections, when it began to listen */
    struct pl_http_options http;
};

struct pl_logger pl_frontend_logger(const struct pl_config *config);

/** Let CONFIG SET change the level of `logger`, and of the copies that are made from now on. */
void pl_frontend_share_log_level(struct pl_frontend *f, struct pl_logger *logger);

/** By default one for each core. The last of them is the reserve of daemon/loop/balance.h. */
uint32_t pl_frontend_loop_count(const struct pl_config *config);
/** Half as many more for the gateway, or 0 if it is off. */
uint32_t pl_frontend_gateway_loop_count(const struct pl_config *config);

void pl_frontend_open_handles(struct pl_frontend *f, uv_loop_t *uv);
void pl_frontend_close_handles(struct pl_frontend *f);

/** The flag of a client port that other machines reach and that asks for no access key; NULL: there is none. */
const char *pl_frontend_find_open_port(const struct pl_frontend *f);

/** The same, but only a port that neither --access nor --line-access permits. */
const char *pl_frontend_find_exposed_port(const struct pl_frontend *f);

/** PL_ECONFIG if there is such a port. `perilune local` may have one, like DynamoDB Local. */
int pl_frontend_check_access(struct pl_frontend *f);

/** Read the keys file, unless it was read before. */
int pl_frontend_load_keys(struct pl_frontend *f);
void pl_frontend_reload_keys(struct pl_frontend *f);
bool pl_frontend_has_keys(const struct pl_frontend *f);
/** Good until the next reload. */
const struct pl_access_keys *pl_frontend_keys(const struct pl_frontend *f);

/** Before the loops start. The owner closes `public_port.gateway`, after its node. */
int pl_frontend_open_gateway(struct pl_frontend *f);

/** The caller adds what stands behind the loops: a node or a backend. */
struct pl_loop_options pl_frontend_loop_options(struct pl_frontend *f);
int pl_frontend_start_loops(struct pl_frontend *f, struct pl_loop_options options);

/** Call this when everything else is open. `descriptors` are those that the owner may open later. */
int pl_frontend_listen(struct pl_frontend *f, uint64_t descriptors);
/** The owner now needs `more` descriptors than it said then. Connections that are open stay open. */
void pl_frontend_reserve_descriptors(struct pl_frontend *f, uint64_t more);
/** As pl_listener_refuse_waiting(), for a server that is not ready yet. */
void pl_frontend_refuse_waiting(struct pl_frontend *f, const struct pl_reason *why);
void pl_frontend_close_listeners(struct pl_frontend *f);
/** Write the ports that the system has chosen into `settings`, so that they stay the same for the life of the process. */
void pl_frontend_keep_ports(const struct pl_frontend *f, struct pl_server_settings *settings);

/**
 * Call `stop` on SIGTERM and SIGINT, `reload` on SIGHUP, and `tick` every PL_FRONTEND_TICK_MS, until the handles are closed.
 * Each finds `data` in its handle. False: the signals cannot be watched, which the caller logs.
 */
bool pl_frontend_watch(struct pl_frontend *f, uv_signal_cb stop, uv_signal_cb reload, uv_timer_cb tick,
                       void *data);

/** Call this every PL_FRONTEND_TICK_MS. */
enum { PL_FRONTEND_TICK_MS = 250 };
void pl_frontend_tick(struct pl_frontend *f);

/** Also after a start that has failed. */
void pl_frontend_stop_loops(struct pl_frontend *f);
void pl_frontend_join_loops(struct pl_frontend *f);

#endif
