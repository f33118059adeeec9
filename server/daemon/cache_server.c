/* SPDX-License-Identifier: MIT */
#include "daemon/cache_server.h"

#include "base/descriptors.h"
#include "base/process.h"
#include "daemon/admin/port.h"
#include "daemon/frontend.h"
#include "daemon/proxy/credentials.h"
#include "daemon/proxy/health.h"
#include "daemon/server.h"

enum { FIRST_PROBE_MS = 500, LINE_CONNECTIONS_RESERVED = 64 };

struct server {
    struct pl_config config;
    struct pl_logger logger;
    struct pl_log_quota log_quota;
    struct pl_client_tls tls;
    struct pl_keyring keyring;
    struct pl_frontend front;
    struct pl_admin_port *admin; /* NULL: --admin is off */
    struct pl_proxy *proxy;

    uv_loop_t uv;
    int exit_code;
};

static int failed(struct server *server, int rc, const struct pl_reason *why)
{
    pl_log(&server->logger, PL_LOG_ERROR, "cannot start", "%s", pl_reason_text(why, rc));
    return rc;
}

/* --- opening --- */

static int open_proxy(struct server *server, char *const *environment)
{
    const struct pl_config *config = &server->config;
    struct pl_proxy_options options = { .settings = config->cache,
                                        .region = config->engine.region,
                                        .keys = pl_frontend_keys(&server->front),
                                        .environment = environment,
                                        .loop_count = pl_frontend_loop_count(config),
                                        .logger = &server->logger };
    const char *port = pl_frontend_find_open_port(&server->front);
    struct pl_reason why = { { 0 } };
    int rc = pl_proxy_open(&options, &server->proxy, &why);

    if (rc == 0 && config->server.dax.host[0] != '\0' && config->cache.dax_names == NULL)
        rc =
            pl_reason_set(&why, PL_ECONFIG,
                          "--dax needs a file for the clients' attribute names, as in --dax-names dax.names");
    if (rc == 0 && port != NULL && server->proxy->credentials != NULL)
        rc = pl_reason_set(
            &why, PL_ECONFIG,
            "other machines reach %s without an access key, and would use the cache's key at the origin: "
            "require keys with --keys-file or --access-keys, or listen on 127.0.0.1",
            port);
    return rc == 0 ? pl_frontend_check_access(&server->front) : failed(server, rc, &why);
}

static int open_admin_port(struct server *server)
{
    struct pl_address *address = &server->config.server.admin;
    struct pl_reason why = { { 0 } };
    int rc = server->front.has_admin
                 ? pl_admin_port_open(address, server->config.http.origins, &server->admin, &why)
                 : 0;

    if (rc != 0)
        pl_log(&server->logger, PL_LOG_ERROR, "cannot listen", "admin: %s", pl_reason_text(&why, rc));
    return rc;
}

static void show_at_admin_port(struct server *server)
{
    struct pl_admin_subject subject = {
        .cache = server->proxy->cache,
        .loops = server->front.loops,
        .loop_count = server->front.loop_count,
        .requests = server->front.requests,
        .certificate_expiry = server->tls.keys != NULL ? pl_tls_keys_expiry(server->tls.keys) : 0,
    };

    pl_admin_port_show(server->admin, &subject);
}

static int start_loops(struct server *server)
{
    struct pl_loop_options options = pl_frontend_loop_options(&server->front);

    options.backend = &server->proxy->backend;
    return pl_frontend_start_loops(&server->front, options);
}

/* An origin that is near has answered by the time the addresses are printed, so the first health check succeeds. */
static void await_first_probe(struct server *server)
{
    for (int i = 0; i < FIRST_PROBE_MS && server->proxy->health == PL_EINPROGRESS; i++)
        uv_sleep(1);
}

static void print_address(const char *before, const struct pl_address *address, FILE *out)
{
    char text[PL_ADDRESS_TEXT_MAX];

    pl_address_format(address, text);
    fprintf(out, "%s%s", before, text);
}

static void print_start(const struct server *server, FILE *out)
{
    const struct pl_proxy_settings *settings = &server->config.cache;
    uint64_t ttl_ms =
        settings->item_ttl_ms > settings->query_ttl_ms ? settings->item_ttl_ms : settings->query_ttl_ms;
    bool is_watching = pl_proxy_is_watching(server->proxy);

    fprintf(out, "cache of %s, %llu MB: ", settings->origin,
            (unsigned long long)settings->memory_bytes >> 20);
    if (server->proxy->passes_reads)
        fputs("all reads are passed on, because --origin-line is missing\n", out);
    else
        fprintf(out, "writes %s are seen within %.10g s\n", is_watching ? "there" : "that bypass it",
                (double)(is_watching ? settings->max_stale_ms : ttl_ms) / 1000);
    if (server->front.http_listening)
        print_address("DynamoDB's API at ", &server->front.http_listener.address, out);
    print_address(server->front.http_listening ? ", line protocol at " : "line protocol at ",
                  &server->front.listener.address, out);
    if (server->front.dax_listening)
        print_address(server->tls.keys != NULL ? ", DAX at daxs://" : ", DAX at dax://",
                      &server->front.dax_listener.address, out);
    if (server->admin != NULL) {
        print_address(", metrics at http://", &server->config.server.admin, out);
        fputs("/metrics", out);
    }
    fputc('\n', out);
    fflush(out);
}

/* --- signals --- */

/* From now on a second signal ends the process at once. */
static void stop(struct server *server)
{
    if (uv_is_closing((uv_handle_t *)&server->front.watch))
        return;
    pl_admin_port_show(server->admin, NULL);
    pl_frontend_close_listeners(&server->front);
    pl_frontend_close_handles(&server->front);
}

static void told_to_stop(uv_signal_t *handle, int number)
{
    struct server *server = handle->data;

    pl_log(&server->logger, PL_LOG_INFO, "stopping", "signal %d: finishing what was asked", number);
    stop(server);
}

static void reload_certificate(struct server *server)
{
    pl_client_tls_reload(&server->tls, &server->logger);
    show_at_admin_port(server);
}

static void reload_keys(struct server *server)
{
    pl_frontend_reload_keys(&server->front);
    pl_credentials_adopt_keys(server->proxy->credentials, pl_frontend_keys(&server->front));
}

static void told_to_reload(uv_signal_t *handle, int number)
{
    (void)number;
    reload_certificate(handle->data);
    reload_keys(handle->data);
}

static void watched(uv_timer_t *timer)
{
    struct server *server = timer->data;
    struct pl_reason why;

    pl_frontend_tick(&server->front);
    if (pl_file_watch_poll(&server->front.certificate_watch, uv_now(&server->uv)))
        reload_certificate(server);
    if (pl_file_watch_poll(&server->front.keys_watch, uv_now(&server->uv)))
        reload_keys(server);
    if (pl_proxy_failure(server->proxy, &why) == 0)
        return;
    pl_log(&server->logger, PL_LOG_ERROR, "stopping: the origin is not one database", "%s", why.text);
    server->exit_code = PL_EXIT_CONFIG;
    stop(server);
}

static int watch_signals(struct server *server)
{
    static const struct pl_reason why = { "signals cannot be watched" };

    if (!pl_frontend_watch(&server->front, told_to_stop, told_to_reload, watched, server))
        return failed(server, PL_EIO, &why);
    return 0;
}

/* --- start to end --- */

static int start(struct server *server, char *const *environment)
{
    int rc = pl_client_tls_open(&server->tls, &server->logger);

    (void)pl_config_log_unused(&server->config, NULL, &server->logger);
    if (rc == 0)
        rc = pl_frontend_load_keys(&server->front);
    if (rc == 0)
        rc = open_proxy(server, environment);
    if (rc == 0)
        rc = open_admin_port(server);
    if (rc == 0)
        rc = start_loops(server);
    if (rc == 0)
        rc = pl_frontend_listen(&server->front,
                                server->config.cache.origin_connections + LINE_CONNECTIONS_RESERVED);
    return rc == 0 ? watch_signals(server) : rc;
}

static void close_all(struct server *server)
{
    pl_frontend_stop_loops(&server->front);
    if (server->proxy != NULL)
        pl_proxy_stop(server->proxy);
    pl_frontend_join_loops(&server->front);
    pl_admin_port_close(server->admin);
    pl_proxy_close(server->proxy);
    pl_keyring_deinit(&server->keyring);
    pl_tls_keys_free(server->tls.keys);
}

int pl_cache_server_run(const struct pl_config *config, char *const *environment, FILE *out)
{
    struct server server = {
        .config = *config,
        .logger = pl_frontend_logger(config),
        .log_quota = { .lock = PTHREAD_MUTEX_INITIALIZER },
        .tls = { .chain_path = config->server.tls_cert, .key_path = config->server.tls_key },
        .keyring = { .lock = PTHREAD_MUTEX_INITIALIZER },
        .front = { .config = &server.config,
                   .logger = &server.logger,
                   .tls = &server.tls,
                   .keyring = config->server.keys_file != NULL ? &server.keyring : NULL,
                   .has_admin = config->server.admin.host[0] != '\0' },
    };
    int rc;

    server.logger.quota = &server.log_quota;
    pl_frontend_share_log_level(&server.front, &server.logger);
    pl_cache_tune_allocator();
    pl_descriptors_raise_limit();
    if (uv_loop_init(&server.uv) != 0) {
        failed(&server, PL_ENOMEM, NULL);
        return PL_EXIT_FAILURE;
    }
    pl_frontend_open_handles(&server.front, &server.uv);
    rc = start(&server, environment);
    if (rc == 0) {
        await_first_probe(&server);
        show_at_admin_port(&server);
        print_start(&server, out);
        pl_process_notify_ready("running");
    } else {
        server.exit_code = rc == PL_ECONFIG ? PL_EXIT_CONFIG : PL_EXIT_FAILURE;
        stop(&server);
    }
    uv_run(&server.uv, UV_RUN_DEFAULT);
    PL_ASSERT(uv_loop_close(&server.uv) == 0);
    close_all(&server);
    if (server.exit_code == PL_EXIT_OK)
        pl_log(&server.logger, PL_LOG_INFO, "stopped", "%s", "");
    return server.exit_code;
}
