/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LOOP_REQUEST_METRICS_H
#define PL_DAEMON_LOOP_REQUEST_METRICS_H

#include "base/error.h"
#include "daemon/loop/request_log.h"

/**
 * Counts clients' requests by operation and outcome, with histograms of their durations, and by table, procedure and
 * access key (tally_meter.h). It passes slow and rejected ones to the log (request_log.h). The node that has the
 * client's connection counts a request, also if another node executes it.
 *
 * Each I/O thread has a meter that only it writes, so counting takes no lock. A loop without one counts nothing.
 */
struct pl_request_metrics;
struct pl_request_meter;

struct cJSON;
struct pl_loop;
struct pl_operation;
struct pl_table;

/** With `meter_count` meters. `logger` is lent until it is freed. NULL: no memory. */
struct pl_request_metrics *pl_request_metrics_new(uint32_t meter_count, const struct pl_logger *logger);
/** NULL is allowed. */
void pl_request_metrics_free(struct pl_request_metrics *metrics);

struct pl_request_meter *pl_request_metrics_meter(struct pl_request_metrics *metrics, uint32_t index);
struct pl_request_log *pl_request_metrics_log(struct pl_request_metrics *metrics);

/** Add the sums of all meters to an object, without the requests that wait on purpose. Any thread. */
void pl_request_metrics_report(const struct pl_request_metrics *metrics, struct cJSON *to);

/** Append the sums of all meters in the text format of Prometheus. Any thread. Failures show in pl_buf_status(). */
void pl_request_metrics_write(const struct pl_request_metrics *metrics, struct pl_buf *out);

/** Add all meters' counts for one kind of name to `sum`. Any thread. PL_ENOMEM. */
int pl_request_metrics_sum_tallies(struct pl_request_metrics *metrics, enum pl_tally_kind kind,
                                   struct pl_tally *sum);

/* --- on the meter's thread --- */

/** A request that has its reply. */
struct pl_metered_request {
    struct pl_client *client;
    enum { PL_METERED_LINE, PL_METERED_HTTP, PL_METERED_DAX } protocol;
    uint32_t index;             /* in pl_verbs or pl_dynamo_calls. The length of that list means "unknown" */
    struct pl_bytes error_code; /* as the client sees it, and other text may follow. Empty: success */
    uint64_t duration_ns;
    bool is_untimed;         /* it has waited on purpose, and nobody knows for how long it has worked */
    uint32_t remote_read_id; /* of a call (struct pl_reply_call) */

    enum pl_tally_kind kind;
    struct pl_bytes name; /* of its procedure or first table, as the client has sent it; may be empty */
    const struct pl_table *table; /* that table, if it was looked up; else NULL */
    bool needs_names;             /* it can succeed only if its tables or its procedure exist */
};

void pl_request_meter_count(struct pl_request_meter *meter, const struct pl_metered_request *request);

/** Count the request that was just counted for another name of its `kind`. Naming one again does no harm. */
void pl_request_meter_count_table(struct pl_request_meter *meter, const struct pl_metered_request *request,
                                  struct pl_bytes name);

/** The same for the tables of a batch's or a transaction's members. */
void pl_request_meter_count_children(struct pl_request_meter *meter, const struct pl_metered_request *request,
                                     const struct pl_operation *op);

/**
 * Count a GET or PUT of the line protocol that has succeeded, with fewer instructions. `verb` is its enum pl_verb_name.
 *
 * Such requests end in bursts, a microsecond apart. So unless slow requests are logged, up to 16 of them share one
 * reading of the clock.
 */
void pl_request_meter_count_plain(struct pl_request_meter *meter, struct pl_client *client, uint32_t verb,
                                  const struct pl_table *table, uint64_t began_ns);

/** A burst is over, because the thread will sleep or do other work. `meter` may be NULL. */
void pl_request_meter_end_burst(struct pl_request_meter *meter);

/** Call this once a second. `meter` may be NULL. */
void pl_request_meter_tick(struct pl_request_meter *meter, struct pl_loop *loop);

/** The loop has adopted other access keys. `meter` may be NULL. */
void pl_request_meter_renew_keys(struct pl_request_meter *meter, struct pl_loop *loop);

#endif
