/* SPDX-License-Identifier: MIT */
#include "daemon/loop/request_metrics.h"

#include "base/prometheus.h"
#include "model/json/tree.h"
#include "protocol/dynamo/call.h"
#include "protocol/line/verbs.h"
#include "protocol/net/link.h"

#include <stdlib.h>

/* The verbs and then the API's calls. Each of the two lists ends with an entry for what is none of them. */
enum {
    UNKNOWN_VERB = PL_VERB_TOTAL,
    FIRST_CALL,
    UNKNOWN_CALL = FIRST_CALL + PL_DYNAMO_CALL_TOTAL,
    FIRST_DAX_CALL,
    UNKNOWN_DAX_CALL = FIRST_DAX_CALL + PL_DYNAMO_CALL_TOTAL,
    OPERATION_TOTAL
};

enum outcome { OK, REJECTED, INVALID, DENIED, THROTTLED, UNAVAILABLE, FAILED, OUTCOME_TOTAL };

static const char *const outcome_names[OUTCOME_TOTAL] = { "ok",        "rejected",    "invalid", "denied",
                                                          "throttled", "unavailable", "error" };

enum { US = 1000, MS = 1000 * US, BUCKET_TOTAL = 17 };

static const uint64_t bucket_ends_ns[BUCKET_TOTAL] = {
    100 * US, 250 * US, 500 * US, 1 * MS,    2500 * US,    5 * MS,       10 * MS,       25 * MS,    50 * MS,
    100 * MS, 250 * MS, 500 * MS, 1000 * MS, 2500ULL * MS, 5000ULL * MS, 10000ULL * MS, UINT64_MAX,
};

/* The counters of one operation. */
enum {
    FIRST_OUTCOME = 0,
    DURATION_NS = OUTCOME_TOTAL,
    FIRST_BUCKET,
    COUNTER_TOTAL = FIRST_BUCKET + BUCKET_TOTAL
};

struct pl_request_meter {
    uint64_t slow_ns;
    const struct pl_logger *logger;
    _Atomic uint64_t counters[OPERATION_TOTAL][COUNTER_TOTAL];
};

struct pl_request_metrics {
    bool is_always_on;
    _Atomic uint64_t on_until_ms;
    uint32_t meter_count;
    struct pl_request_meter meters[];
};

struct pl_request_metrics *pl_request_metrics_new(uint32_t meter_count, bool is_always_on, uint64_t slow_ms,
                                                  const struct pl_logger *logger)
{
    struct pl_request_metrics *metrics = calloc(1, sizeof *metrics + meter_count * sizeof metrics->meters[0]);

    if (metrics == NULL)
        return NULL;
    metrics->is_always_on = is_always_on;
    metrics->meter_count = meter_count;
    for (uint32_t i = 0; i < meter_count; i++) {
        metrics->meters[i].slow_ns = slow_ms == 0 ? UINT64_MAX : slow_ms * MS;
        metrics->meters[i].logger = logger;
    }
    return metrics;
}

void pl_request_metrics_free(struct pl_request_metrics *metrics)
{
    free(metrics);
}

struct pl_request_meter *pl_request_metrics_meter(struct pl_request_metrics *metrics, uint32_t index,
                                                  uint64_t now_ms)
{
    bool is_on = metrics != NULL && (metrics->is_always_on || now_ms < atomic_load(&metrics->on_until_ms));

    return is_on ? &metrics->meters[index] : NULL;
}

static const char *protocol_name(uint32_t operation)
{
    return operation < FIRST_CALL ? "line" : operation < FIRST_DAX_CALL ? "http" : "dax";
}

static const char *operation_name(uint32_t operation)
{
    if (operation == UNKNOWN_VERB || operation == UNKNOWN_CALL || operation == UNKNOWN_DAX_CALL)
        return "unknown";
    if (operation >= FIRST_DAX_CALL)
        return pl_dynamo_calls[operation - FIRST_DAX_CALL]->name;
    return operation < FIRST_CALL ? pl_verbs[operation].word : pl_dynamo_calls[operation - FIRST_CALL]->name;
}

/* --- outcomes --- */

/* By the code that the client sees, because that is all that a forwarded reply says. `code` may go on after it. */
static enum outcome outcome_of_code(struct pl_bytes code)
{
    static const struct {
        const char *prefix;
        enum outcome outcome;
    } codes[] = {
        { "ConditionalCheckFailed", REJECTED },
        { "TransactionCanceled", REJECTED },
        { "TransactionConflict", REJECTED },
        { "TransactionInProgress", REJECTED },
        { "DuplicateItem", REJECTED },
        { "WriteRejected", REJECTED },
        { "ProvisionedThroughputExceeded", THROTTLED },
        { "RequestLimitExceeded", THROTTLED },
        { "Throttling", THROTTLED },
        { "AccessDenied", DENIED },
        { "UnrecognizedClient", DENIED },
        { "MissingAuthenticationToken", DENIED },
        { "IncompleteSignature", DENIED },
        { "InvalidSignature", DENIED },
        { "ServiceUnavailable", UNAVAILABLE },
        { "NotLeader", UNAVAILABLE },
        { "InternalServerError", FAILED },
        { "StorageFull", FAILED },
        { "ScriptError", FAILED },
    };

    for (size_t i = 0; i < sizeof codes / sizeof codes[0]; i++)
        if (pl_bytes_has_prefix(code, pl_str(codes[i].prefix)))
            return codes[i].outcome;
    return INVALID;
}

/* --- counting --- */

static void add(_Atomic uint64_t *counter, uint64_t amount)
{
    atomic_store_explicit(counter, atomic_load_explicit(counter, memory_order_relaxed) + amount,
                          memory_order_relaxed);
}

/* A binary search. As a loop it would take twice the instructions. */
static size_t bucket_of(uint64_t duration_ns)
{
    size_t bucket = duration_ns > bucket_ends_ns[7] ? 8 : 0;

    bucket += duration_ns > bucket_ends_ns[bucket + 3] ? 4 : 0;
    bucket += duration_ns > bucket_ends_ns[bucket + 1] ? 2 : 0;
    bucket += duration_ns > bucket_ends_ns[bucket];
    return bucket + (duration_ns > bucket_ends_ns[bucket]);
}

static uint32_t operation_of(const struct pl_metered_request *request)
{
    static const uint32_t first[] = {
        [PL_METERED_LINE] = 0, [PL_METERED_HTTP] = FIRST_CALL, [PL_METERED_DAX] = FIRST_DAX_CALL
    };

    return first[request->protocol] + request->index;
}

static enum outcome outcome_of(const struct pl_metered_request *request)
{
    return request->error_code.len == 0 ? OK : outcome_of_code(request->error_code);
}

bool pl_request_meter_count(struct pl_request_meter *meter, const struct pl_metered_request *request)
{
    _Atomic uint64_t *counters = meter->counters[operation_of(request)];

    add(&counters[FIRST_OUTCOME + outcome_of(request)], 1);
    add(&counters[DURATION_NS], request->duration_ns);
    add(&counters[FIRST_BUCKET + bucket_of(request->duration_ns)], 1);
    return request->duration_ns >= meter->slow_ns;
}

void pl_request_meter_log_slow(const struct pl_request_meter *meter, const struct pl_metered_request *request,
                               struct pl_bytes name, const struct pl_link *link)
{
    uint32_t operation = operation_of(request);
    struct pl_remote remote;

    if (!pl_table_name_is_valid(name))
        name = pl_str("-");
    pl_link_remote(link, &remote);
    pl_log(meter->logger, PL_LOG_WARN, "slow request",
           "ms=%.1f protocol=%s operation=%s %s=%.*s outcome=%s address=%s",
           (double)request->duration_ns / MS, protocol_name(operation), operation_name(operation),
           operation == PL_VERB_CALL ? "procedure" : "table", (int)name.len, name.data,
           outcome_names[outcome_of(request)], remote.host[0] == '\0' ? "-" : remote.host);
}

struct pl_bytes pl_request_meter_table(const struct pl_operation *op)
{
    return (op->child_count > 0 ? &op->children[0] : op)->asked.table_name;
}

/* --- for Prometheus --- */

static const char requests_name[] = "perilune_requests_total";
#define DURATION_NAME "perilune_request_duration_seconds"

static void write_outcomes(const uint64_t *sums, struct pl_buf *labels, struct pl_buf *out)
{
    size_t before = labels->len;

    for (int i = 0; i < OUTCOME_TOTAL; i++, labels->len = before) {
        pl_prometheus_add_label(labels, "outcome", pl_str(outcome_names[i]));
        pl_prometheus_write_sample(out, requests_name, labels, (double)sums[FIRST_OUTCOME + i]);
    }
}

static void write_histogram(const uint64_t *sums, struct pl_buf *labels, struct pl_buf *out)
{
    size_t before = labels->len;
    uint64_t so_far = 0;

    for (int i = 0; i < BUCKET_TOTAL; i++, labels->len = before) {
        char end[16] = "+Inf";

        if (i < BUCKET_TOTAL - 1)
            snprintf(end, sizeof end, "%g", (double)bucket_ends_ns[i] / 1e9);
        so_far += sums[FIRST_BUCKET + i];
        pl_prometheus_add_label(labels, "le", pl_str(end));
        pl_prometheus_write_sample(out, DURATION_NAME "_bucket", labels, (double)so_far);
    }
    pl_prometheus_write_sample(out, DURATION_NAME "_sum", labels, (double)sums[DURATION_NS] / 1e9);
    pl_prometheus_write_sample(out, DURATION_NAME "_count", labels, (double)so_far);
}

/* False: no client has used the operation. */
static bool sum_meters(const struct pl_request_metrics *metrics, uint32_t operation, uint64_t *sums)
{
    uint64_t any = 0;

    for (int i = 0; i < COUNTER_TOTAL; i++) {
        sums[i] = 0;
        for (uint32_t m = 0; m < metrics->meter_count; m++)
            sums[i] += atomic_load_explicit(&metrics->meters[m].counters[operation][i], memory_order_relaxed);
        any |= sums[i];
    }
    return any != 0;
}

static void write_family(const struct pl_request_metrics *metrics, struct pl_buf *out,
                         void (*write)(const uint64_t *sums, struct pl_buf *labels, struct pl_buf *out))
{
    uint64_t sums[COUNTER_TOTAL];
    struct pl_buf labels = { 0 };

    for (uint32_t operation = 0; operation < OPERATION_TOTAL; operation++, labels.len = 0) {
        if (!sum_meters(metrics, operation, sums))
            continue;
        pl_prometheus_add_label(&labels, "protocol", pl_str(protocol_name(operation)));
        pl_prometheus_add_label(&labels, "operation", pl_str(operation_name(operation)));
        write(sums, &labels, out);
    }
    pl_buf_deinit(&labels);
}

void pl_request_metrics_write(const struct pl_request_metrics *metrics, struct pl_buf *out)
{
    pl_prometheus_write_head(out, requests_name, "counter", "Requests of this node's clients.");
    write_family(metrics, out, write_outcomes);
    pl_prometheus_write_head(out, DURATION_NAME, "histogram",
                             "Time from reading a request to having its reply.");
    write_family(metrics, out, write_histogram);
}

/* --- for METRICS --- */

enum { ON_AFTER_REPORT_MS = 30000 };

static void add_counters(cJSON *to, const uint64_t *sums)
{
    cJSON *outcomes = pl_json_add_object(to, "outcomes"), *buckets = pl_json_add_array(to, "buckets");

    for (int i = 0; i < OUTCOME_TOTAL; i++)
        pl_json_add_number(outcomes, outcome_names[i], (double)sums[FIRST_OUTCOME + i]);
    for (int i = 0; i < BUCKET_TOTAL; i++)
        pl_json_add_number(buckets, NULL, (double)sums[FIRST_BUCKET + i]);
}

void pl_request_metrics_report(struct pl_request_metrics *metrics, uint64_t now_ms, cJSON *to)
{
    cJSON *ends = pl_json_add_array(to, "bucket_ends_ms"), *operations = pl_json_add_array(to, "requests");
    uint64_t sums[COUNTER_TOTAL];

    atomic_store(&metrics->on_until_ms, now_ms + ON_AFTER_REPORT_MS);
    for (int i = 0; i < BUCKET_TOTAL - 1; i++)
        pl_json_add_number(ends, NULL, (double)bucket_ends_ns[i] / MS);
    for (uint32_t operation = 0; operation < OPERATION_TOTAL; operation++) {
        cJSON *at;

        if ((operation < PL_VERB_TOTAL && (pl_verbs[operation].flags & PL_VERB_LONG_POLL) != 0) ||
            !sum_meters(metrics, operation, sums))
            continue;
        at = pl_json_add_object(operations, NULL);
        pl_json_add_text(at, "protocol", protocol_name(operation));
        pl_json_add_text(at, "operation", operation_name(operation));
        add_counters(at, sums);
    }
}
