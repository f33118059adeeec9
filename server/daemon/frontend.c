/* SPDX-License-Identifier: MIT */
#include "daemon/frontend.h"

#include "base/descriptors.h"
#include "base/folder.h"
#include "base/machine.h"
#include "base/process.h"
#include "daemon/admin/port.h"
#include "daemon/http/console.h"
#include "daemon/http/dax_connection.h"
#include "daemon/http/dax_shared.h"
#include "daemon/http/http_connection.h"
#include "daemon/io_thread.h"
#include "daemon/line/connection.h"
#include "storage/disk/datadir.h"

#include <signal.h>
#include <stdlib.h>

static int failed(struct pl_frontend *f, const char *what, int rc, const struct pl_reason *why)
{
    pl_log(f->logger, PL_LOG_ERROR, what, "%s", pl_reason_text(why, rc));
    return rc;
}

void pl_frontend_open_handles(struct pl_frontend *f, uv_loop_t *uv)
{
    f->uv = uv;
    uv_signal_init(uv, &f->terminate);
    uv_signal_init(uv, &f->interrupt);
    uv_signal_init(uv, &f->hangup);
    uv_timer_init(uv, &f->watch);
    uv_timer_init(uv, &f->balance_soon);
    f->balance_soon.data = f;
    if (f->config->server.watches_secrets) {
        pl_file_watch_init(&f->certificate_watch, f->tls->chain_path, f->tls->key_path);
        pl_file_watch_init(&f->keys_watch, f->config->server.keys_file, NULL);
    }
}

bool pl_frontend_watch(struct pl_frontend *f, uv_signal_cb stop, uv_signal_cb reload, uv_timer_cb tick,
                       void *data)
{
    f->terminate.data = f->interrupt.data = f->hangup.data = f->watch.data = data;
    return uv_signal_start(&f->terminate, stop, SIGTERM) == 0 &&
           uv_signal_start(&f->interrupt, stop, SIGINT) == 0 &&
           uv_signal_start(&f->hangup, reload, SIGHUP) == 0 &&
           uv_timer_start(&f->watch, tick, PL_FRONTEND_TICK_MS, PL_FRONTEND_TICK_MS) == 0;
}

void pl_frontend_close_handles(struct pl_frontend *f)
{
    uv_close((uv_handle_t *)&f->terminate, NULL);
    uv_close((uv_handle_t *)&f->interrupt, NULL);
    uv_close((uv_handle_t *)&f->hangup, NULL);
    uv_close((uv_handle_t *)&f->watch, NULL);
    uv_close((uv_handle_t *)&f->balance_soon, NULL);
    pl_process_end_on_signals();
}

void pl_frontend_reload_keys(struct pl_frontend *f)
{
    if (f->keyring != NULL)
        pl_keyring_reload(f->keyring, f->config->server.keys_file, &f->config->clients.access_keys, f->loops,
                          f->loop_count, f->logger);
}

const struct pl_access_keys *pl_frontend_keys(const struct pl_frontend *f)
{
    return f->keyring != NULL ? pl_key_set_keys(f->keyring->set) : &f->config->clients.access_keys;
}

uint32_t pl_frontend_loop_count(const struct pl_config *config)
{
    static uint32_t core_count; /* read once, because arrays have this size, and a CPU limit can change */

    if (core_count == 0)
        core_count = pl_machine_core_count();
    return config->server.io_threads > 0 ? (uint32_t)config->server.io_threads : core_count;
}

uint32_t pl_frontend_gateway_loop_count(const struct pl_config *config)
{
    return config->server.gateway.host[0] == '\0' ? 0 : (pl_frontend_loop_count(config) + 1) / 2;
}

static uint32_t total_loop_count(const struct pl_config *config)
{
    return pl_frontend_loop_count(config) + pl_frontend_gateway_loop_count(config);
}

static size_t budget_bytes(const struct pl_config *config)
{
    return pl_budget_limit_bytes(config->clients.memory_bytes, pl_machine_memory_bytes(),
                                 total_loop_count(config));
}

static bool speaks_lines(const struct pl_config *config)
{
    return config->server.listen.host[0] != '\0';
}

static bool speaks_http(const struct pl_config *config)
{
    return config->server.http.host[0] != '\0';
}

bool pl_frontend_has_keys(const struct pl_frontend *f)
{
    return f->config->clients.access_keys.count > 0 || f->keyring != NULL;
}

static bool is_public(const struct pl_address *address)
{
    return address->host[0] != '\0' && !pl_address_is_loopback(address);
}

static const char *find_public_api_port(const struct pl_config *config)
{
    return is_public(&config->server.http) ? "--http" : is_public(&config->server.dax) ? "--dax" : NULL;
}

const char *pl_frontend_find_open_port(const struct pl_frontend *f)
{
    const struct pl_config *config = f->config;
    bool has_keys = pl_frontend_has_keys(f);

    if ((!has_keys || config->clients.line_access == PL_LINE_ACCESS_OPEN) &&
        is_public(&config->server.listen))
        return "--listen";
    return has_keys ? NULL : find_public_api_port(config);
}

const char *pl_frontend_find_exposed_port(const struct pl_frontend *f)
{
    const struct pl_config *config = f->config;

    if (pl_frontend_has_keys(f) || config->server.is_open)
        return NULL;
    return config->clients.line_access == PL_LINE_ACCESS_OPEN ? find_public_api_port(config)
                                                              : pl_frontend_find_open_port(f);
}

int pl_frontend_check_access(struct pl_frontend *f)
{
    const char *port = f->config->local.imitates_local ? NULL : pl_frontend_find_exposed_port(f);
    struct pl_reason why;

    if (port == NULL)
        return 0;
    pl_reason_set(&why, 0,
                  "other machines reach %s without an access key, and could read and write everything: set "
                  "--keys-file or --access-keys. If the network protects this port, set --access open, or "
                  "PERILUNE_ACCESS=open in a container",
                  port);
    return failed(f, "cannot start", PL_ECONFIG, &why);
}

int pl_frontend_load_keys(struct pl_frontend *f)
{
    const struct pl_config *config = f->config;
    struct pl_reason why = { { 0 } };
    int rc = 0;

    if (f->keyring != NULL && f->keyring->set == NULL)
        rc = pl_keyring_load(f->keyring, config->server.keys_file, &config->clients.access_keys, &why);
    return rc == 0 ? 0 : failed(f, "cannot start", rc, &why);
}

enum {
    HTTP_BODY_BYTES_MAX = 16 << 20, /* DynamoDB's own limit */
    HTTP_HEAD_TIMEOUT_MS = 10000,
    HTTP_BODY_RATE_MIN = 4096,
};

/* The console runs lines, so a port that was open only to DynamoDB's API must not get it by an upgrade. */
static void decide_on_console(struct pl_frontend *f)
{
    const struct pl_config *config = f->config;
    bool is_loopback = pl_address_is_loopback(&config->server.http);

    f->http.has_console = config->http.console == PL_CONSOLE_AUTO ? is_loopback || pl_frontend_has_keys(f)
                                                                  : config->http.console == PL_CONSOLE_ON;
    f->http.has_console &= pl_console_is_built();
    f->http.console_eval =
        config->clients.eval == PL_EVAL_AUTO && is_loopback ? PL_EVAL_ON : config->clients.eval;
}

static const struct pl_http_options *http_options(struct pl_frontend *f, bool is_server)
{
    const struct pl_config *config = f->config;

    f->http = (struct pl_http_options){
        .body_bytes_max = HTTP_BODY_BYTES_MAX,
        .head_timeout_ms = HTTP_HEAD_TIMEOUT_MS,
        .body_rate_min = HTTP_BODY_RATE_MIN,
        .settings = config->http,
        .region = config->engine.region,
        .clock = f->clock != NULL ? *f->clock : pl_clock_system(),
        .random = pl_random_system(),
    };
    if (speaks_http(config) && is_server)
        decide_on_console(f);
    return speaks_http(config) || f->dax != NULL ? &f->http : NULL;
}

static int open_dax(struct pl_frontend *f)
{
    const struct pl_config *config = f->config;
    struct pl_reason why = { { 0 } };
    char path[PATH_MAX];
    int rc;

    if (config->server.dax.host[0] == '\0')
        return 0;
    if (config->cache.dax_names != NULL && config->cache.dax_names[0] != '\0')
        rc = pl_path_format(path, &why, "%s", config->cache.dax_names);
    else
        rc = pl_path_format(path, &why, "%s/" PL_DATADIR_DAX_NAMES, config->engine.path);
    if (rc == 0)
        rc = pl_dax_shared_open(config->server.in_memory ? NULL : path, &config->server.advertise_dax,
                                &f->dax, &why);
    return rc == 0 ? 0 : failed(f, "cannot start", rc, &why);
}

static int open_request_metrics(struct pl_frontend *f)
{
    const struct pl_config *config = f->config;
    struct pl_request_log *log;

    f->requests = pl_request_metrics_new(total_loop_count(config), f->logger);
    if (f->requests == NULL)
        return failed(f, "cannot start", PL_ENOMEM, NULL);
    log = pl_request_metrics_log(f->requests);
    log->slow_ms = config->server.slow_ms;
    log->logs_rejected = config->server.logs_rejected != 0;
    return 0;
}

int pl_frontend_open_gateway(struct pl_frontend *f)
{
    struct pl_reason why = { { 0 } };
    int rc = pl_public_port_open(&f->public_port, f->config, pl_frontend_gateway_loop_count(f->config),
                                 budget_bytes(f->config), &why);

    return rc == 0 ? 0 : failed(f, "cannot start", rc, &why);
}

struct pl_loop_options pl_frontend_loop_options(struct pl_frontend *f)
{
    struct pl_client_settings settings = f->config->clients;

    /*
     * A filter may kill the process for a call that it does not know, and there is no safe way to ask it. Trying the
     * call in a child process is none, because the filter may kill for fork() too.
     */
    if (settings.io_uring == PL_IO_URING_AUTO && pl_machine_may_filter_calls())
        settings.io_uring = PL_IO_URING_OFF;
    /* Elsewhere `auto` remains, which allows EVAL only to clients that have authenticated. */
    if (settings.eval == PL_EVAL_AUTO && speaks_lines(f->config) &&
        pl_address_is_loopback(&f->config->server.listen))
        settings.eval = PL_EVAL_ON;
    return (struct pl_loop_options){
        .logger = f->logger,
        .settings = settings,
        .keyring = f->keyring,
        .unsent_bytes_max = 1 << 20,
        .budget_bytes = budget_bytes(f->config),
        .random = pl_random_system(),
        .tls = f->tls->keys,
    };
}

static void log_system_calls(const struct pl_frontend *f, unsigned io_uring)
{
    char text[160] = "io_uring";
    uint32_t refused_count = 0;

    if (f->config->clients.io_uring == PL_IO_URING_OFF)
        snprintf(text, sizeof text, "plain system calls, because --io-uring is off");
    else if (io_uring == PL_IO_URING_OFF)
        snprintf(text, sizeof text, "plain system calls, because a seccomp filter may forbid io_uring");
    for (uint32_t i = 0; i < f->loop_count; i++)
        if (f->loops[i]->uring_errno != 0)
            snprintf(text, sizeof text,
                     "plain system calls in %u of %u I/O threads, because io_uring is refused: %s",
                     ++refused_count, f->loop_count, strerror(f->loops[i]->uring_errno));
    pl_log(f->logger, PL_LOG_INFO, "socket I/O", "%s", text);
}

int pl_frontend_start_loops(struct pl_frontend *f, struct pl_loop_options options)
{
    const struct pl_config *config = f->config;
    uint32_t count = total_loop_count(config), private_count = pl_frontend_loop_count(config);
    int rc = open_request_metrics(f);

    if (options.node != NULL) { /* the rest is for requests and replies */
        pl_node_limit_searches(options.node, options.budget_bytes * count / 2);
        pl_node_limit_fetches(options.node, options.budget_bytes * count / 4);
    }
    if (rc == 0)
        rc = open_dax(f);
    if (rc != 0)
        return rc;
    options.http = http_options(f, options.node != NULL);
    options.dax = f->dax;
    f->loops = calloc(count, sizeof *f->loops);
    if (f->loops == NULL)
        return failed(f, "cannot start", PL_ENOMEM, NULL);
    options.requests = f->requests;
    options.loops = f->loops;
    options.loop_count = count;
    f->loop_count = 0;
    while (f->loop_count < count && rc == 0) {
        if (f->loop_count == private_count)
            pl_gateway_adapt_loop(f->public_port.gateway, &options);
        options.meter = pl_request_metrics_meter(f->requests, f->loop_count);
        rc = pl_loop_start(&options, &f->loops[f->loop_count]);
        if (rc == 0)
            f->loop_count++;
    }
    if (rc == 0)
        log_system_calls(f, options.settings.io_uring);
    if (rc == 0 && config->server.io_threads == 0)
        f->balance = (struct pl_balance){ .loops = f->loops, .count = private_count };
    return rc == 0 ? 0 : failed(f, "cannot start an I/O thread", rc, NULL);
}

/*
 * Descriptors that clients do not get. They are for listening sockets, journal segments (up to 8 spares may
 * be open), and files that RELOAD and CHECK open for a while. Connections that are refused with a sentence also
 * need one.
 */
enum { DESCRIPTORS_RESERVED = 32 };
enum { CONNECTIONS_MIN = 8 }; /* an operator must still get in */

#define FEW_FILES_FORMAT                                                                                     \
    "%u instead of %u: the limit of open files allows no more (ulimit -n, or LimitNOFILE= of the service)"

/* If descriptors are short, the private ports keep a quarter of them, or as many as they want. Returns the gateway's. */
static uint32_t limit_gateway(struct pl_frontend *f, uint64_t left)
{
    uint32_t wanted = (uint32_t)f->config->server.gateway_connections, before = f->gateway_connections_max;
    uint64_t private_max = f->config->clients.connections_max;
    uint64_t share = left - (left / 4 < private_max ? left / 4 : private_max);

    f->gateway_listener.connections_max = f->gateway_connections_max =
        share < wanted ? (uint32_t)share : wanted;
    pl_gateway_limit_connections(f->public_port.gateway, f->gateway_connections_max);
    if (f->gateway_connections_max < before)
        pl_log(f->logger, PL_LOG_WARN, "fewer connections than --gateway-connections", FEW_FILES_FORMAT,
               f->gateway_connections_max, wanted);
    return f->gateway_connections_max;
}

void pl_frontend_reserve_descriptors(struct pl_frontend *f, uint64_t more)
{
    uint32_t wanted = f->config->clients.connections_max, before = f->connections_max;
    uint64_t left = f->descriptors_left;

    if (left > CONNECTIONS_MIN)
        left = left - CONNECTIONS_MIN > more ? left - more : CONNECTIONS_MIN;
    if (f->public_port.gateway != NULL)
        left -= limit_gateway(f, left > CONNECTIONS_MIN ? left - CONNECTIONS_MIN : 0);
    f->connections_max = left < wanted ? (uint32_t)left : wanted;
    f->listener.connections_max = f->http_listener.connections_max = f->dax_listener.connections_max =
        f->connections_max;
    if (f->connections_max < before)
        pl_log(f->logger, PL_LOG_WARN, "fewer connections than --max-connections", FEW_FILES_FORMAT,
               f->connections_max, wanted);
}

/* The remaining descriptors are for connections. A server that uses them all up cannot write its files either. */
static int limit_connections(struct pl_frontend *f, uint64_t reserved)
{
    uint64_t left = pl_descriptors_left();
    struct pl_reason why;

    reserved += DESCRIPTORS_RESERVED;
    reserved += f->has_admin ? PL_ADMIN_CONNECTIONS_MAX : 0;
    if (left <= reserved) {
        pl_reason_set(
            &why, PL_ECONFIG,
            "the limit of open files leaves %llu for connections and new files, and %llu are needed: "
            "raise it (ulimit -n, or LimitNOFILE= of the service)",
            (unsigned long long)left, (unsigned long long)reserved + 1);
        return failed(f, "cannot start", PL_ECONFIG, &why);
    }
    f->descriptors_left = left - reserved;
    f->connections_max = f->config->clients.connections_max;
    f->gateway_connections_max = (uint32_t)f->config->server.gateway_connections;
    pl_frontend_reserve_descriptors(f, 0);
    return 0;
}

static int listen_at(struct pl_frontend *f, struct pl_address address, const struct pl_client_kind *kind,
                     struct pl_listener *listener, bool *listening)
{
    uint32_t private_count = pl_frontend_loop_count(f->config);
    struct pl_listener_options options = {
        .uv = f->uv,
        .address = address,
        .kind = kind,
        .loops = f->loops,
        .loop_count = private_count,
        .open_loop_count = private_count - (f->balance.count > 1),
        .connections_max = f->connections_max,
        .logger = f->logger,
    };
    struct pl_reason why = { { 0 } };
    int rc;

    if (listener == &f->gateway_listener) {
        options.loops += private_count;
        options.loop_count = options.open_loop_count = f->loop_count - private_count;
        options.connections_max = f->gateway_connections_max;
    }
    rc = pl_listener_open(listener, &options, &why);
    if (rc != 0)
        return failed(f, "cannot listen", rc, &why);
    *listening = true;
    return 0;
}

int pl_frontend_listen(struct pl_frontend *f, uint64_t descriptors)
{
    const struct pl_config *config = f->config;
    int rc = limit_connections(f, descriptors);

    if (rc == 0 && speaks_lines(config))
        rc = listen_at(f, config->server.listen, &pl_connection_kind, &f->listener, &f->listening);
    if (rc == 0 && speaks_http(config))
        rc = listen_at(f, config->server.http, &pl_http_connection_kind, &f->http_listener,
                       &f->http_listening);
    if (rc == 0 && f->dax != NULL)
        rc = listen_at(f, config->server.dax, &pl_dax_connection_kind, &f->dax_listener, &f->dax_listening);
    if (rc == 0 && f->public_port.gateway != NULL)
        rc = listen_at(f, config->server.gateway, &pl_gateway_connection_kind, &f->gateway_listener,
                       &f->gateway_listening);
    return rc;
}

void pl_frontend_refuse_waiting(struct pl_frontend *f, const struct pl_reason *why)
{
    pl_listener_refuse_waiting(&f->listener, why);
    if (f->http_listening)
        pl_listener_refuse_waiting(&f->http_listener, why);
    if (f->gateway_listening)
        pl_listener_refuse_waiting(&f->gateway_listener, why);
}

void pl_frontend_close_listeners(struct pl_frontend *f)
{
    if (f->listening)
        pl_listener_close(&f->listener, NULL);
    if (f->http_listening)
        pl_listener_close(&f->http_listener, NULL);
    if (f->dax_listening)
        pl_listener_close(&f->dax_listener, NULL);
    if (f->gateway_listening)
        pl_listener_close(&f->gateway_listener, NULL);
    f->listening = f->http_listening = f->dax_listening = f->gateway_listening = false;
}

static void keep_port(struct pl_address *setting, const struct pl_listener *listener)
{
    if (setting->port == 0)
        setting->port = listener->address.port;
}

void pl_frontend_keep_ports(const struct pl_frontend *f, struct pl_server_settings *settings)
{
    keep_port(&settings->listen, &f->listener);
    keep_port(&settings->http, &f->http_listener);
    keep_port(&settings->dax, &f->dax_listener);
    keep_port(&settings->gateway, &f->gateway_listener);
}

static void tick_balance(uv_timer_t *timer)
{
    struct pl_frontend *f = timer->data;

    if (pl_balance_tick(&f->balance))
        uv_timer_start(timer, tick_balance, PL_BALANCE_SOON_MS, 0);
}

struct pl_logger pl_frontend_logger(const struct pl_config *config)
{
    return (struct pl_logger){ .out = stderr,
                               .least = config->server.log_level,
                               .format = config->server.log_format };
}

void pl_frontend_share_log_level(struct pl_frontend *f, struct pl_logger *logger)
{
    f->log_level = logger->least;
    logger->live_least = &f->log_level;
}

void pl_frontend_tick(struct pl_frontend *f)
{
    if (!uv_is_active((uv_handle_t *)&f->balance_soon))
        tick_balance(&f->balance_soon);
    if (f->requests != NULL)
        pl_request_log_tick(pl_request_metrics_log(f->requests));
}

void pl_frontend_stop_loops(struct pl_frontend *f)
{
    for (uint32_t i = 0; i < f->loop_count; i++)
        pl_loop_stop(f->loops[i]);
}

void pl_frontend_join_loops(struct pl_frontend *f)
{
    pl_loop_join_all(f->loops, f->loop_count);
    free(f->loops);
    pl_dax_shared_close(f->dax);
    pl_request_metrics_free(f->requests);
    f->requests = NULL;
}
