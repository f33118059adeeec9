/* SPDX-License-Identifier: MIT */
#include "daemon/loop/tally_report.h"

#include "base/prometheus.h"
#include "base/timed_wait.h"
#include "daemon/loop/tally_meter.h"
#include "model/json/writer.h"

#include <stdlib.h>

/* The sums of one kind of name. */
struct report {
    enum pl_tally_kind kind;
    struct pl_tally sum;
    const struct pl_tally_entry **sorted;
};

/* Close it after a failure too. */
static int report_open(struct report *report, struct pl_request_metrics *metrics, enum pl_tally_kind kind)
{
    report->kind = kind;
    pl_tally_init(&report->sum);
    report->sorted = pl_request_metrics_sum_tallies(metrics, kind, &report->sum) == 0
                         ? pl_tally_sorted(&report->sum)
                         : NULL;
    return report->sorted == NULL ? PL_ENOMEM : 0;
}

static void report_close(struct report *report)
{
    free(report->sorted);
    pl_tally_deinit(&report->sum);
}

/* --- for STATS --- */

static void put_ms(struct pl_json_writer *w, const char *name, uint64_t ns)
{
    pl_buf_append_format(pl_json_begin_value(w, name), "%llu.%03u", (unsigned long long)(ns / PL_MS_NS),
                         (unsigned)(ns / 1000 % 1000));
}

static void put_entry(struct pl_json_writer *w, struct pl_loop *loop, const struct pl_tally_entry *entry)
{
    struct pl_bytes remote_table = pl_tally_remote_table(loop, entry->remote_read_id);

    pl_json_put_name(w, pl_tally_name(entry));
    pl_json_begin_object(w, NULL);
    pl_json_put_uint(w, "calls", entry->calls);
    pl_json_put_uint(w, "errors", entry->errors);
    pl_json_put_uint(w, "rejected", entry->rejected);
    put_ms(w, "total_ms", entry->total_ns);
    put_ms(w, "max_ms", entry->max_ns);
    if (entry->untimed > 0)
        pl_json_put_uint(w, "untimed", entry->untimed);
    if (remote_table.len > 0) {
        pl_json_put_uint(w, "remote_read_calls", entry->remote_read_calls);
        pl_json_write_string(pl_json_begin_value(w, "remote_reads"), remote_table);
    }
    pl_json_end_object(w);
}

/* The threads free the entries of dropped tables only every few seconds, so they are left out here. */
static void put_report(struct pl_json_writer *w, struct pl_loop *loop, const struct report *report)
{
    static const char *const members[PL_TALLY_KIND_TOTAL] = { "table_requests", "procedure_requests",
                                                              "key_requests" };
    bool has_begun = false;

    for (uint32_t i = 0; i < report->sum.entries.count; i++) {
        if (pl_tally_is_gone(loop, report->kind, pl_tally_name(report->sorted[i])))
            continue;
        if (!has_begun)
            pl_json_begin_object(w, members[report->kind]);
        has_begun = true;
        put_entry(w, loop, report->sorted[i]);
    }
    if (has_begun)
        pl_json_end_object(w);
}

static void put_unless_empty(struct pl_json_writer *w, const char *name, const char *text)
{
    if (text[0] != '\0')
        pl_json_put_text(w, name, text);
}

static void put_record(struct pl_json_writer *w, const struct pl_request_record *record)
{
    pl_json_begin_object(w, NULL);
    pl_json_put_uint(w, "age_ms", (uv_hrtime() - record->ended_ns) / PL_MS_NS);
    put_ms(w, "ms", record->duration_ns);
    pl_json_put_text(w, "protocol", record->protocol);
    pl_json_put_text(w, "operation", record->operation);
    put_unless_empty(w, pl_tally_kind_name(record->kind), record->name);
    pl_json_put_text(w, "outcome", record->outcome);
    pl_json_put_text(w, "address", record->address);
    put_unless_empty(w, "key", record->key);
    pl_json_put_uint(w, "connection", record->connection);
    put_unless_empty(w, "request_id", record->request_id);
    put_unless_empty(w, "remote_reads", record->remote_table);
    pl_json_end_object(w);
}

static void put_slow_requests(struct pl_json_writer *w, struct pl_request_log *log)
{
    struct pl_request_record records[PL_RECENT_SLOW_COUNT];
    uint32_t count = pl_request_log_recent(log, records);

    if (count == 0)
        return;
    pl_json_begin_array(w, "slow_requests");
    for (uint32_t i = 0; i < count; i++)
        put_record(w, &records[i]);
    pl_json_end_array(w);
}

int pl_tally_report_stats(struct pl_loop *loop, struct pl_buf *stats)
{
    struct pl_json_writer w = { .out = stats, .needs_comma = true };
    int rc = pl_buf_status(stats);

    if (rc != 0 || loop->options.requests == NULL)
        return rc;
    stats->len--; /* the closing brace */
    for (enum pl_tally_kind kind = 0; kind < PL_TALLY_KIND_TOTAL && rc == 0; kind++) {
        struct report report;

        rc = report_open(&report, loop->options.requests, kind);
        if (rc == 0)
            put_report(&w, loop, &report);
        report_close(&report);
    }
    put_slow_requests(&w, pl_request_metrics_log(loop->options.requests));
    pl_json_end_object(&w);
    return rc != 0 ? rc : pl_buf_status(stats);
}

/* --- for Prometheus --- */

static double calls_of(const struct pl_tally_entry *entry)
{
    return (double)entry->calls;
}

static double errors_of(const struct pl_tally_entry *entry)
{
    return (double)entry->errors;
}

static double seconds_of(const struct pl_tally_entry *entry)
{
    return (double)entry->total_ns / 1e9;
}

static const struct family {
    enum pl_tally_kind kind;
    const char *name, *help;
    double (*value)(const struct pl_tally_entry *entry);
} families[] = {
    { PL_TALLY_TABLE, "perilune_table_requests_total", "Requests of this node's clients for the table.",
      calls_of },
    { PL_TALLY_TABLE, "perilune_table_request_errors_total", "Requests for the table that got an error.",
      errors_of },
    { PL_TALLY_TABLE, "perilune_table_request_seconds_total", "Time of the requests for the table.",
      seconds_of },
    { PL_TALLY_PROCEDURE, "perilune_procedure_requests_total",
      "Calls of the procedure by this node's clients.", calls_of },
    { PL_TALLY_PROCEDURE, "perilune_procedure_request_errors_total",
      "Calls of the procedure that got an error.", errors_of },
    { PL_TALLY_PROCEDURE, "perilune_procedure_request_seconds_total", "Time of the calls of the procedure.",
      seconds_of },
};

static void write_family(const struct family *family, const struct report *report, struct pl_buf *out)
{
    struct pl_buf labels = { 0 };

    pl_prometheus_write_head(out, family->name, "counter", family->help);
    for (uint32_t i = 0; i < report->sum.entries.count && i < PL_TALLY_SERIES_NAMES_MAX;
         i++, labels.len = 0) {
        pl_prometheus_add_label(&labels, pl_tally_kind_name(report->kind), pl_tally_name(report->sorted[i]));
        pl_prometheus_write_sample(out, family->name, &labels, family->value(report->sorted[i]));
    }
    pl_buf_deinit(&labels);
}

static int write_families(struct pl_request_metrics *metrics, enum pl_tally_kind kind, struct pl_buf *out)
{
    struct report report;
    int rc = report_open(&report, metrics, kind);

    for (size_t i = 0; i < sizeof families / sizeof families[0] && rc == 0; i++)
        if (families[i].kind == kind)
            write_family(&families[i], &report, out);
    report_close(&report);
    return rc;
}

int pl_tally_report_series(struct pl_request_metrics *metrics, struct pl_buf *out)
{
    int rc = write_families(metrics, PL_TALLY_TABLE, out);

    return rc != 0 ? rc : write_families(metrics, PL_TALLY_PROCEDURE, out);
}
