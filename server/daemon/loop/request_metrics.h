/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LOOP_REQUEST_METRICS_H
#define PL_DAEMON_LOOP_REQUEST_METRICS_H

#include "base/error.h"
#include "base/logger.h"

/**
 * Counts clients' requests by operation and outcome, with histograms of their durations, and logs those that are slow. The
 * node that has the client's connection counts a request, also if another node executes it.
 *
 * Each I/O thread has a meter that only it writes, so counting takes no lock. A loop without a meter calls nothing here.
 */
struct pl_request_metrics;
struct pl_request_meter;

struct cJSON;
struct pl_link;
struct pl_operation;

/**
 * With `meter_count` meters. Unless `is_always_on`, they count only for a while after each pl_request_metrics_report(). `slow_ms` 0
 * logs nothing. `logger` is lent until it is freed. NULL: no memory.
 */
struct pl_request_metrics *pl_request_metrics_new(uint32_t meter_count, bool is_always_on, uint64_t slow_ms,
                                                  const struct pl_logger *logger);
/** NULL is allowed. */
void pl_request_metrics_free(struct pl_request_metrics *metrics);

/** NULL if `metrics` is, or if nobody wants requests counted at the monotonic `now_ms`. */
struct pl_request_meter *pl_request_metrics_meter(struct pl_request_metrics *metrics, uint32_t index,
                                                  uint64_t now_ms);

/** Add the sums of all meters to an object, without the requests that wait on purpose. Any thread. */
void pl_request_metrics_report(struct pl_request_metrics *metrics, uint64_t now_ms, struct cJSON *to);

/** Append the sums of all meters in the text format of Prometheus. Any thread. Failures show in pl_buf_status(). */
void pl_request_metrics_write(const struct pl_request_metrics *metrics, struct pl_buf *out);

/* --- on the meter's thread --- */

/** A request that has its reply. */
struct pl_metered_request {
    enum { PL_METERED_LINE, PL_METERED_HTTP, PL_METERED_DAX } protocol;
    uint32_t index;             /* in pl_verbs or pl_dynamo_calls. The length of that list means "unknown" */
    struct pl_bytes error_code; /* as the client sees it, and other text may follow. Empty: success */
    uint64_t duration_ns;
};

/** Returns true if the request was slow. */
bool pl_request_meter_count(struct pl_request_meter *meter, const struct pl_metered_request *request);

/** `name` is the table or procedure, as the client has sent it. Nothing else of the request is logged. */
void pl_request_meter_log_slow(const struct pl_request_meter *meter, const struct pl_metered_request *request,
                               struct pl_bytes name, const struct pl_link *link);

/** The name to log for `op`. For a batch or transaction, that is its first table. */
struct pl_bytes pl_request_meter_table(const struct pl_operation *op);

#endif
