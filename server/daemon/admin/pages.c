/* SPDX-License-Identifier: MIT */
#include "daemon/admin/pages.h"

#include "base/machine.h"
#include "base/prometheus.h"
#include "daemon/cache/cache.h"
#include "daemon/gateway/gateway.h"
#include "daemon/http/endpoint.h"
#include "daemon/loop/tally_report.h"
#include "daemon/membership/cluster.h"
#include "daemon/membership/waiting.h"
#include "node/exposition.h"

#include <time.h>

static int check_cache(const struct pl_admin_subject *subject, struct pl_reason *why)
{
    return subject->loops[0]->options.backend->check_health(subject->loops[0], why);
}

static bool is_ready(const struct pl_admin_subject *subject)
{
    struct pl_reason why;

    if (subject->cache != NULL)
        return check_cache(subject, &why) == 0;
    return subject->node != NULL && pl_node_failed(subject->node) == 0 &&
           pl_endpoint_is_healthy(subject->loops[0]);
}

/* Its value is ignored, because some probes rewrite `name` as `name=`. */
static bool has_parameter(struct pl_bytes query, struct pl_bytes name)
{
    for (size_t at = 0, end = name.len; end <= query.len; at++, end++)
        if ((at == 0 || query.data[at - 1] == '&') && memcmp(query.data + at, name.data, name.len) == 0 &&
            (end == query.len || query.data[end] == '&' || query.data[end] == '='))
            return true;
    return false;
}

static unsigned write_readiness(const struct pl_admin_subject *subject, struct pl_bytes query,
                                struct pl_buf *out)
{
    struct pl_reason why = { "the server is starting or stopping" };
    bool needs_all = has_parameter(query, pl_str("replicas")),
         needs_own = has_parameter(query, pl_str("own-replicas"));
    bool lacks_replicas = (needs_all || needs_own) && subject->cluster != NULL &&
                          !pl_cluster_has_ready_replicas(subject->cluster, !needs_all, &why);

    if (!lacks_replicas && is_ready(subject)) {
        pl_buf_append_bytes(out, pl_str("ready\n"));
        return 200;
    }
    if (subject->cache != NULL)
        (void)check_cache(subject, &why);
    else if (!lacks_replicas && subject->node != NULL && pl_node_failed(subject->node) == 0)
        pl_node_tell_leader(subject->node, &why);
    else if (needs_own)
        pl_waiting_describe(&why);
    pl_buf_append_format(out, "not ready: %s\n", why.text);
    return 503;
}

static void write_single(struct pl_buf *out, const char *name, const char *type, const char *help,
                         double value)
{
    pl_prometheus_write_head(out, name, type, help);
    pl_prometheus_write_sample(out, name, NULL, value);
}

static void write_process(struct pl_buf *out)
{
    struct pl_machine_usage memory = pl_machine_usage();
    struct timespec cpu = { 0 };

    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &cpu);
    write_single(out, "process_cpu_seconds_total", "counter", "CPU time of all threads.",
                 (double)cpu.tv_sec + (double)cpu.tv_nsec / 1e9);
    if (memory.resident_bytes == 0)
        return;
    write_single(out, "process_resident_memory_bytes", "gauge",
                 "Resident memory, with the mapped pages of the store.", (double)memory.resident_bytes);
    write_single(out, "perilune_memory_bytes", "gauge", "Resident memory that no file backs.",
                 (double)memory.anonymous_bytes);
}

static void write_info(const struct pl_admin_subject *subject, struct pl_buf *out)
{
    struct pl_buf labels = { 0 };

    pl_prometheus_add_label(&labels, "version", pl_str(PL_VERSION));
    if (subject->node != NULL && pl_node_facts(subject->node)->node != 0)
        pl_prometheus_add_label(&labels, "node", pl_str(pl_node_facts(subject->node)->name));
    pl_prometheus_write_head(out, "perilune_info", "gauge",
                             "The release, and the node's name in its cluster.");
    pl_prometheus_write_sample(out, "perilune_info", &labels, 1);
    pl_buf_deinit(&labels);
}

static void write_database(const struct pl_admin_subject *subject, struct pl_buf *out)
{
    char id[PL_NODE_DATABASE_ID_LEN + 1];
    struct pl_buf labels = { 0 };

    pl_node_database_id(subject->node, id);
    pl_prometheus_add_label(&labels, "database", pl_str(id));
    pl_prometheus_write_head(out, "perilune_database_info", "gauge",
                             "The ID of the database that this node serves.");
    pl_prometheus_write_sample(out, "perilune_database_info", &labels, 1);
    pl_buf_deinit(&labels);
    if (subject->cluster != NULL)
        write_single(out, "perilune_modules_differ", "gauge",
                     "1 if the files of --scripts are not the modules that the cluster runs.",
                     pl_cluster_has_other_modules(subject->cluster));
}

static void write_cache(struct pl_cache *cache, struct pl_buf *out)
{
    struct pl_clock clock = pl_clock_system();
    struct pl_cache_metrics metrics;

    pl_cache_measure(cache, pl_clock_monotonic_ns(&clock), &metrics);
#define PL_CACHE_SERIES(name, grows, description)                                                            \
    write_single(out, (grows) ? "perilune_cache_" #name "_total" : "perilune_cache_" #name,                  \
                 (grows) ? "counter" : "gauge", description ".", (double)metrics.name);
    PL_CACHE_METRIC_MAP(PL_CACHE_SERIES)
#undef PL_CACHE_SERIES
}

static void write_client_memory(const struct pl_admin_subject *subject, struct pl_buf *out)
{
    static const char name[] = "perilune_client_memory_bytes";
    static const char *const parts[PL_BUDGET_PART_TOTAL] = { "unfinished", "running", "unsent", "held",
                                                             "forwarded" };
    struct pl_buf labels = { 0 };
    size_t largest_bytes = 0;

    pl_prometheus_write_head(out, name, "gauge", "Memory for the requests and replies of clients.");
    for (int part = 0; part < PL_BUDGET_PART_TOTAL; part++, labels.len = 0) {
        size_t bytes = 0;

        for (uint32_t i = 0; i < subject->loop_count; i++)
            bytes += atomic_load_explicit(&subject->loops[i]->budget.bytes[part], memory_order_relaxed);
        pl_prometheus_add_label(&labels, "part", pl_str(parts[part]));
        pl_prometheus_write_sample(out, name, &labels, (double)bytes);
    }
    pl_buf_deinit(&labels);
    write_single(out, "perilune_client_memory_limit_bytes", "gauge", "The limit of that memory.",
                 (double)subject->loops[0]->options.budget_bytes * subject->loop_count);
    for (uint32_t i = 0; i < subject->loop_count; i++)
        largest_bytes +=
            atomic_load_explicit(&subject->loops[i]->budget.largest_request_bytes, memory_order_relaxed);
    write_single(out, "perilune_largest_requests_bytes", "gauge",
                 "The largest request that each I/O thread has parsed, summed over the threads.",
                 (double)largest_bytes);
}

static void write_last_backup(const struct pl_admin_subject *subject, struct pl_buf *out)
{
    int64_t newest_s = 0;

    for (uint32_t i = 0; i < subject->loop_count; i++) {
        int64_t sent_s = atomic_load(&subject->loops[i]->backup_sent_s);

        newest_s = sent_s > newest_s ? sent_s : newest_s;
    }
    write_single(out, "perilune_last_backup_timestamp_seconds", "gauge",
                 "When this node last sent a complete backup, or 0 if it has sent none since its start.",
                 (double)newest_s);
}

static void write_metrics(const struct pl_admin_subject *subject, struct pl_buf *out)
{
    uint64_t connections = 0;

    write_info(subject, out);
    write_single(out, "perilune_ready", "gauge", "1 if /readyz answers with 200.", is_ready(subject));
    write_process(out);
    if (subject->node == NULL && subject->cache == NULL)
        return;
    for (uint32_t i = 0; i < subject->loop_count; i++)
        connections += pl_loop_connection_count(subject->loops[i]);
    write_single(out, "perilune_connections", "gauge", "Open connections of clients.", (double)connections);
    write_client_memory(subject, out);
    if (subject->gateway != NULL)
        pl_gateway_write_metrics(subject->gateway, out);
    if (subject->certificate_expiry != 0)
        write_single(out, "perilune_tls_expiry_timestamp_seconds", "gauge",
                     "When the certificate of the client ports expires.",
                     (double)subject->certificate_expiry);
    if (subject->node != NULL) {
        write_database(subject, out);
        write_last_backup(subject, out);
    }
    pl_request_metrics_write(subject->requests, out);
    if (pl_tally_report_series(subject->requests, out) != 0)
        out->failed = true;
    if (subject->cache != NULL)
        write_cache(subject->cache, out);
    else
        pl_exposition_write(subject->node, out);
}

unsigned pl_admin_write_page(const struct pl_admin_subject *subject, struct pl_bytes path,
                             struct pl_bytes query, struct pl_buf *out)
{
    if (pl_bytes_equal(path, pl_str("/readyz")))
        return write_readiness(subject, query, out);
    if (pl_bytes_equal(path, pl_str("/livez"))) {
        pl_buf_append_bytes(out, pl_str("alive\n"));
        return 200;
    }
    if (pl_bytes_equal(path, pl_str("/metrics"))) {
        write_metrics(subject, out);
        return 200;
    }
    pl_buf_append_bytes(out, pl_str("not found: this port has /livez, /readyz and /metrics\n"));
    return 404;
}
