/* SPDX-License-Identifier: MIT */
#include "daemon/loop/request_metrics.h"

#include "base/histogram.h"
#include "base/prometheus.h"
#include "daemon/loop/client.h"
#include "daemon/loop/tally_meter.h"
#include "model/json/tree.h"
#include "protocol/dynamo/call.h"
#include "protocol/line/verbs.h"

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

enum { MS = 1000 * 1000, BUCKET_TOTAL = PL_HISTOGRAM_BUCKETS };

/* The counters of one operation. */
enum {
    FIRST_OUTCOME = 0,
    DURATION_NS = PL_REPLY_CLASS_TOTAL,
    FIRST_BUCKET,
    COUNTER_TOTAL = FIRST_BUCKET + BUCKET_TOTAL
};

enum { BURST_MAX = 16, PRUNE_TICKS = 5 };

struct pl_request_meter {
    struct pl_request_log *log;
    uint64_t burst_ns;   /* the last reading of the clock by pl_request_meter_count_plain() */
    uint32_t burst_left; /* how many more requests may use it */
    uint32_t tick_count;
    uint64_t last_ns;   /* the duration of the last such request, which the next one often shares */
    size_t last_bucket; /* the bucket of that duration */
    struct pl_tally_meter tally;
    _Atomic uint64_t counters[OPERATION_TOTAL][COUNTER_TOTAL];
};

struct pl_request_metrics {
    struct pl_request_log log;
    uint32_t meter_count;
    struct pl_request_meter meters[];
};

struct pl_request_metrics *pl_request_metrics_new(uint32_t meter_count, const struct pl_logger *logger)
{
    struct pl_request_metrics *metrics = calloc(1, sizeof *metrics + meter_count * sizeof metrics->meters[0]);

    if (metrics == NULL)
        return NULL;
    pl_request_log_init(&metrics->log, logger);
    metrics->meter_count = meter_count;
    for (uint32_t i = 0; i < meter_count; i++) {
        metrics->meters[i].log = &metrics->log;
        pl_tally_meter_init(&metrics->meters[i].tally);
    }
    return metrics;
}

void pl_request_metrics_free(struct pl_request_metrics *metrics)
{
    if (metrics == NULL)
        return;
    for (uint32_t i = 0; i < metrics->meter_count; i++)
        pl_tally_meter_deinit(&metrics->meters[i].tally);
    pl_request_log_deinit(&metrics->log);
    free(metrics);
}

struct pl_request_meter *pl_request_metrics_meter(struct pl_request_metrics *metrics, uint32_t index)
{
    return &metrics->meters[index];
}

struct pl_request_log *pl_request_metrics_log(struct pl_request_metrics *metrics)
{
    return &metrics->log;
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
static enum pl_reply_class outcome_of_code(struct pl_bytes code)
{
    static const struct {
        const char *prefix;
        enum pl_reply_class outcome;
    } codes[] = {
        { "ConditionalCheckFailed", PL_CLASS_REJECTED },
        { "TransactionCanceled", PL_CLASS_REJECTED },
        { "TransactionConflict", PL_CLASS_REJECTED },
        { "TransactionInProgress", PL_CLASS_REJECTED },
        { "DeadlineExceeded", PL_CLASS_REJECTED },
        { "DuplicateItem", PL_CLASS_REJECTED },
        { "WriteRejected", PL_CLASS_REJECTED },
        { "ProvisionedThroughputExceeded", PL_CLASS_THROTTLED },
        { "RequestLimitExceeded", PL_CLASS_THROTTLED },
        { "Throttling", PL_CLASS_THROTTLED },
        { "AccessDenied", PL_CLASS_DENIED },
        { "UnrecognizedClient", PL_CLASS_DENIED },
        { "MissingAuthenticationToken", PL_CLASS_DENIED },
        { "IncompleteSignature", PL_CLASS_DENIED },
        { "InvalidSignature", PL_CLASS_DENIED },
        { "ServiceUnavailable", PL_CLASS_UNAVAILABLE },
        { "NotLeader", PL_CLASS_UNAVAILABLE },
        { "InternalServerError", PL_CLASS_FAILED },
        { "StorageFull", PL_CLASS_FAILED },
        { "ScriptError", PL_CLASS_FAILED },
    };

    for (size_t i = 0; i < sizeof codes / sizeof codes[0]; i++)
        if (pl_bytes_has_prefix(code, pl_str(codes[i].prefix)))
            return codes[i].outcome;
    return PL_CLASS_INVALID;
}

/* --- counting --- */

/* A binary search. As a loop it would take twice the instructions. */
static inline size_t bucket_of(uint64_t duration_ns)
{
    size_t bucket = duration_ns > pl_histogram_ends_ns[7] ? 8 : 0;

    bucket += duration_ns > pl_histogram_ends_ns[bucket + 3] ? 4 : 0;
    bucket += duration_ns > pl_histogram_ends_ns[bucket + 1] ? 2 : 0;
    bucket += duration_ns > pl_histogram_ends_ns[bucket];
    return bucket + (duration_ns > pl_histogram_ends_ns[bucket]);
}

static uint32_t operation_of(const struct pl_metered_request *request)
{
    static const uint32_t first[] = { [PL_METERED_LINE] = 0,
                                      [PL_METERED_HTTP] = FIRST_CALL,
                                      [PL_METERED_DAX] = FIRST_DAX_CALL };

    return first[request->protocol] + request->index;
}

static enum pl_reply_class outcome_of(const struct pl_metered_request *request)
{
    return request->error_code.len == 0 ? PL_CLASS_OK : outcome_of_code(request->error_code);
}

static bool waits_on_purpose(uint32_t operation)
{
    return operation < PL_VERB_TOTAL && (pl_verbs[operation].flags & PL_VERB_LONG_POLL) != 0;
}

static inline void count_operation(struct pl_request_meter *meter, uint32_t operation,
                                   enum pl_reply_class outcome, uint64_t duration_ns, size_t bucket)
{
    _Atomic uint64_t *counters = meter->counters[operation];

    pl_counter_add(&counters[FIRST_OUTCOME + outcome], 1);
    pl_counter_add(&counters[DURATION_NS], duration_ns);
    pl_counter_add(&counters[FIRST_BUCKET + bucket], 1);
}

/* `entry` is NULL for a name that is not counted. */
static inline void count_name(struct pl_request_meter *meter, struct pl_tally_entry *entry,
                              enum pl_reply_class outcome, const struct pl_metered_request *request)
{
    if (entry == NULL || entry->request_number == meter->tally.request_number)
        return;
    entry->request_number = meter->tally.request_number;
    if (request->is_untimed) {
        pl_counter_add(&entry->calls, 1);
        pl_counter_add(&entry->untimed, 1);
    } else {
        pl_tally_count_call(entry, request->duration_ns);
    }
    if (request->remote_read_id != 0) {
        pl_counter_add(&entry->remote_read_calls, 1);
        entry->remote_read_id = request->remote_read_id;
    }
    if (outcome == PL_CLASS_OK)
        return;
    pl_counter_add(&entry->errors, 1);
    pl_counter_add(&entry->rejected, outcome == PL_CLASS_REJECTED);
}

/* Only a table or a procedure that exists can evaluate a condition, or run Lua. */
static bool proves_names(const struct pl_metered_request *request)
{
    struct pl_bytes code = request->error_code;

    return request->needs_names &&
           (code.len == 0 || pl_bytes_has_prefix(code, pl_str(pl_error_code(PL_EREJECTED))) ||
            pl_bytes_has_prefix(code, pl_str(pl_error_code(PL_ECONDITION))) ||
            pl_bytes_has_prefix(code, pl_str(pl_error_code(PL_ESCRIPT))));
}

static struct pl_tally_entry *entry_of(struct pl_request_meter *meter,
                                       const struct pl_metered_request *request, struct pl_bytes name)
{
    if (name.len == 0)
        return NULL;
    return pl_tally_meter_named(&meter->tally, request->client->loop, request->kind, name,
                                proves_names(request));
}

__attribute__((noinline)) static void log_request(struct pl_request_log *log,
                                                  const struct pl_metered_request *request, bool is_slow)
{
    struct pl_logged_request logged = { .client = request->client,
                                        .operation = operation_name(operation_of(request)),
                                        .kind = request->kind,
                                        .name = request->table != NULL ? request->table->name : request->name,
                                        .outcome = outcome_of(request),
                                        .error_code = request->error_code,
                                        .duration_ns = request->duration_ns,
                                        .remote_table = pl_tally_remote_table(request->client->loop,
                                                                              request->remote_read_id) };

    if (is_slow)
        pl_request_log_slow(log, &logged);
    if (logged.outcome != PL_CLASS_OK && atomic_load(&log->logs_rejected))
        pl_request_log_rejected(log, &logged);
}

void pl_request_meter_count(struct pl_request_meter *meter, const struct pl_metered_request *request)
{
    const struct pl_access_key *key = request->client->key;
    uint32_t operation = operation_of(request);
    enum pl_reply_class outcome = outcome_of(request);
    bool is_slow = pl_request_log_is_slow(meter->log, request->duration_ns) && !request->is_untimed;

    meter->burst_left = 0;
    meter->tally.request_number++;
    request->client->request_count++;
    count_operation(meter, operation, outcome, request->duration_ns, bucket_of(request->duration_ns));
    count_name(meter,
               request->table != NULL ? pl_tally_meter_table(&meter->tally, request->table)
                                      : entry_of(meter, request, request->name),
               outcome, request);
    if (key != NULL)
        count_name(meter, pl_tally_meter_key(&meter->tally, key), outcome, request);
    if (is_slow || outcome != PL_CLASS_OK)
        log_request(meter->log, request, is_slow);
}

void pl_request_meter_count_table(struct pl_request_meter *meter, const struct pl_metered_request *request,
                                  struct pl_bytes name)
{
    count_name(meter, entry_of(meter, request, name), outcome_of(request), request);
}

void pl_request_meter_count_children(struct pl_request_meter *meter, const struct pl_metered_request *request,
                                     const struct pl_operation *op)
{
    struct pl_bytes last = request->name;

    for (uint32_t i = 0; i < op->child_count && request->kind == PL_TALLY_TABLE; i++) {
        struct pl_bytes name = op->children[i].asked.table_name;

        if (name.data != last.data && !pl_bytes_equal(name, last))
            pl_request_meter_count_table(meter, request, name);
        last = name;
    }
}

/* --- gets and puts --- */

__attribute__((noinline)) static void begin_burst(struct pl_request_meter *meter, struct pl_client *client,
                                                  uint32_t verb, const struct pl_table *table,
                                                  uint64_t began_ns)
{
    meter->burst_ns = uv_hrtime();
    meter->burst_left =
        atomic_load_explicit(&meter->log->slow_ms, memory_order_relaxed) == 0 ? BURST_MAX - 1 : 0;
    if (pl_request_log_is_slow(meter->log, meter->burst_ns - began_ns))
        log_request(
            meter->log,
            &(struct pl_metered_request){
                .client = client, .index = verb, .duration_ns = meter->burst_ns - began_ns, .table = table },
            true);
}

void pl_request_meter_count_plain(struct pl_request_meter *meter, struct pl_client *client, uint32_t verb,
                                  const struct pl_table *table, uint64_t began_ns)
{
    struct pl_tally_entry *entry;
    uint64_t duration_ns;

    if (meter->burst_left == 0 || meter->burst_ns < began_ns)
        begin_burst(meter, client, verb, table, began_ns);
    else
        meter->burst_left--;
    duration_ns = meter->burst_ns - began_ns;
    client->request_count++;
    if (duration_ns != meter->last_ns) {
        meter->last_ns = duration_ns;
        meter->last_bucket = bucket_of(duration_ns);
    }
    count_operation(meter, verb, PL_CLASS_OK, duration_ns, meter->last_bucket);
    if ((entry = pl_tally_meter_table(&meter->tally, table)) != NULL)
        pl_tally_count_call(entry, duration_ns);
    if (client->key != NULL && (entry = pl_tally_meter_key(&meter->tally, client->key)) != NULL)
        pl_tally_count_call(entry, duration_ns);
}

void pl_request_meter_end_burst(struct pl_request_meter *meter)
{
    if (meter != NULL)
        meter->burst_left = 0;
}

/* --- the names that are counted --- */

void pl_request_meter_tick(struct pl_request_meter *meter, struct pl_loop *loop)
{
    if (meter == NULL || ++meter->tick_count % PRUNE_TICKS != 0)
        return;
    for (enum pl_tally_kind kind = 0; kind < PL_TALLY_KIND_TOTAL; kind++)
        pl_tally_meter_prune(&meter->tally, loop, kind);
}

void pl_request_meter_renew_keys(struct pl_request_meter *meter, struct pl_loop *loop)
{
    if (meter != NULL)
        pl_tally_meter_prune(&meter->tally, loop, PL_TALLY_KEY);
}

int pl_request_metrics_sum_tallies(struct pl_request_metrics *metrics, enum pl_tally_kind kind,
                                   struct pl_tally *sum)
{
    int rc = 0;

    for (uint32_t i = 0; i < metrics->meter_count && rc == 0; i++)
        rc = pl_tally_merge(sum, &metrics->meters[i].tally.of[kind]);
    return rc;
}

/* --- for Prometheus --- */

static const char requests_name[] = "perilune_requests_total";
#define DURATION_NAME "perilune_request_duration_seconds"

static void write_outcomes(const uint64_t *sums, struct pl_buf *labels, struct pl_buf *out)
{
    size_t before = labels->len;

    for (int i = 0; i < PL_REPLY_CLASS_TOTAL; i++, labels->len = before) {
        pl_prometheus_add_label(labels, "outcome", pl_str(pl_reply_class_name(i)));
        pl_prometheus_write_sample(out, requests_name, labels, (double)sums[FIRST_OUTCOME + i]);
    }
}

static void write_histogram(const uint64_t *sums, struct pl_buf *labels, struct pl_buf *out)
{
    struct pl_histogram histogram = { .sum_ns = sums[DURATION_NS] };

    memcpy(histogram.buckets, &sums[FIRST_BUCKET], sizeof histogram.buckets);
    pl_histogram_write(&histogram, DURATION_NAME, labels, out);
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

static void add_counters(cJSON *to, const uint64_t *sums)
{
    cJSON *outcomes = pl_json_add_object(to, "outcomes"), *buckets = pl_json_add_array(to, "buckets");

    for (int i = 0; i < PL_REPLY_CLASS_TOTAL; i++)
        pl_json_add_number(outcomes, pl_reply_class_name(i), (double)sums[FIRST_OUTCOME + i]);
    for (int i = 0; i < BUCKET_TOTAL; i++)
        pl_json_add_number(buckets, NULL, (double)sums[FIRST_BUCKET + i]);
}

void pl_request_metrics_report(const struct pl_request_metrics *metrics, cJSON *to)
{
    cJSON *ends = pl_json_add_array(to, "bucket_ends_ms"), *operations = pl_json_add_array(to, "requests");
    uint64_t sums[COUNTER_TOTAL];

    for (int i = 0; i < BUCKET_TOTAL - 1; i++)
        pl_json_add_number(ends, NULL, (double)pl_histogram_ends_ns[i] / MS);
    for (uint32_t operation = 0; operation < OPERATION_TOTAL; operation++) {
        cJSON *at;

        if (waits_on_purpose(operation) || !sum_meters(metrics, operation, sums))
            continue;
        at = pl_json_add_object(operations, NULL);
        pl_json_add_text(at, "protocol", protocol_name(operation));
        pl_json_add_text(at, "operation", operation_name(operation));
        add_counters(at, sums);
    }
}
