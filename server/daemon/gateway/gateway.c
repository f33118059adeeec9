/* SPDX-License-Identifier: MIT */
#include "daemon/gateway/gateway.h"

#include "base/prometheus.h"
#include "daemon/gateway/files.h"
#include "daemon/gateway/limits.h"
#include "daemon/gateway/request.h"

#include <stdlib.h>

enum { HEAD_TIMEOUT_MS = 10'000, BODY_RATE_MIN = 1024 };

int pl_gateway_open(const struct pl_gateway_options *options, struct pl_gateway **out, struct pl_reason *why)
{
    struct pl_gateway *gateway = calloc(1, sizeof *gateway);
    int rc;

    if (gateway == NULL)
        return PL_ENOMEM;
    gateway->options = *options;
    gateway->http = (struct pl_http_options){ .body_bytes_max = options->body_bytes_max,
                                              .head_timeout_ms = HEAD_TIMEOUT_MS,
                                              .body_rate_min = BODY_RATE_MIN,
                                              .service = &pl_gateway_service,
                                              .clock = pl_clock_system(),
                                              .random = pl_random_system() };
    pl_gateway_limit_connections(gateway, options->connections_max);
    pthread_mutex_init(&gateway->reloading, NULL);
    pthread_mutex_init(&gateway->lock, NULL);
    gateway->limits = pl_limits_new(options->rate, pl_random_next(&gateway->http.random));
    rc = gateway->limits == NULL ? PL_ENOMEM : pl_gateway_reload(gateway, why);
    if (rc != 0) {
        pl_gateway_close(gateway);
        return rc;
    }
    *out = gateway;
    return 0;
}

void pl_gateway_close(struct pl_gateway *gateway)
{
    if (gateway == NULL)
        return;
    pl_public_files_unref(gateway->files);
    pl_limits_free(gateway->limits);
    pthread_mutex_destroy(&gateway->lock);
    pthread_mutex_destroy(&gateway->reloading);
    free(gateway);
}

void pl_gateway_limit_connections(struct pl_gateway *gateway, uint32_t count)
{
    uint32_t share =
        (gateway->options.connections_max + PL_GATEWAY_ADDRESS_SHARE - 1) / PL_GATEWAY_ADDRESS_SHARE;

    gateway->address_connections_max = share < count - count / 4 ? share : count - count / 4;
}

/* No limit of the private ports applies. A line is longer than its request, because of base64 and of escaped markers. */
void pl_gateway_adapt_loop(struct pl_gateway *gateway, struct pl_loop_options *options)
{
    options->settings = (struct pl_client_settings){
        .eval = PL_EVAL_OFF,
        .io_uring = options->settings.io_uring,
        .line_bytes_max = 4 * (gateway->options.body_bytes_max + PL_HTTP_HEAD_MAX),
        .in_flight_max = PL_GATEWAY_SOCKET_CALLS_MAX + 1, /* so that one more is read, and refused */
        .stall_timeout_ms = PL_GATEWAY_SILENCE_MS_MAX,
        .drain_timeout_ms = options->settings.drain_timeout_ms,
    };
    options->keyring = NULL;
    options->dax = NULL;
    options->http = &gateway->http;
}

/* --- files --- */

int pl_gateway_reload(struct pl_gateway *gateway, struct pl_reason *why)
{
    struct pl_public_files *files, *old = NULL;
    int rc;

    pthread_mutex_lock(&gateway->reloading);
    rc = pl_public_files_read(gateway->options.folder, &files, why);
    if (rc == 0) {
        pthread_mutex_lock(&gateway->lock);
        old = gateway->files;
        gateway->files = files;
        pthread_mutex_unlock(&gateway->lock);
    }
    pthread_mutex_unlock(&gateway->reloading);
    pl_public_files_unref(old);
    return rc;
}

struct pl_public_files *pl_gateway_files(struct pl_gateway *gateway)
{
    struct pl_public_files *files;

    pthread_mutex_lock(&gateway->lock);
    files = pl_public_files_ref(gateway->files);
    pthread_mutex_unlock(&gateway->lock);
    return files;
}

/* --- metrics --- */

static void write_gauge(struct pl_buf *out, const char *name, const char *help, unsigned value)
{
    pl_prometheus_write_head(out, name, "gauge", help);
    pl_prometheus_write_sample(out, name, NULL, value);
}

void pl_gateway_write_metrics(const struct pl_gateway *gateway, struct pl_buf *out)
{
#define REFUSAL_LABEL(name, label) label,
    static const char *const reasons[] = { PL_GATEWAY_REFUSAL_MAP(REFUSAL_LABEL) };
#undef REFUSAL_LABEL
    static const char name[] = "perilune_gateway_refusals_total";
    struct pl_buf labels = { 0 };

    write_gauge(out, "perilune_gateway_connections", "Open connections of the gateway.",
                gateway->connections);
    write_gauge(out, "perilune_gateway_sockets", "Those of them that are WebSockets.", gateway->sockets);
    write_gauge(out, "perilune_gateway_running_calls", "Public calls under way, without those that may wait.",
                gateway->running_calls);
    pl_prometheus_write_head(out, name, "counter", "What the gateway has refused before any procedure ran.");
    for (int i = 0; i < PL_REFUSED_TOTAL; i++, labels.len = 0) {
        pl_prometheus_add_label(&labels, "reason", pl_str(reasons[i]));
        pl_prometheus_write_sample(out, name, &labels, (double)gateway->refusals[i]);
    }
    pl_buf_deinit(&labels);
}
