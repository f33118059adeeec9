/* SPDX-License-Identifier: MIT */
#ifndef PL_FRONT_REQUEST_METRICS_H
#define PL_FRONT_REQUEST_METRICS_H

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

struct pl_exchange;
struct pl_link;
struct pl_request;
struct pl_verb;

/** With `meter_count` meters. `slow_ms` 0 logs nothing. `logger` is lent until it is freed. NULL: no memory. */
struct pl_request_metrics *pl_request_metrics_new(uint32_t meter_count, uint64_t slow_ms,
                                                  const struct pl_logger *logger);
/** NULL is allowed. */
void pl_request_metrics_free(struct pl_request_metrics *metrics);

/** NULL if `metrics` is. */
struct pl_request_meter *pl_request_metrics_meter(struct pl_request_metrics *metrics, uint32_t index);

/** Append the sums of all meters in the text format of Prometheus. Any thread. Failures show in pl_buf_status(). */
void pl_request_metrics_write(const struct pl_request_metrics *metrics, struct pl_buf *out);

/* --- on the meter's thread --- */

/** A request of the line protocol has its reply. */
void pl_request_meter_end_line(struct pl_request_meter *meter, const struct pl_request *request);

/** A line that is no `struct pl_request` was answered with `rc`. `verb` may be NULL, and so may `meter`. */
void pl_request_meter_refuse_line(struct pl_request_meter *meter, const struct pl_verb *verb, int rc);

/** A call of DynamoDB's API has arrived, with this X-Amz-Target. The second function takes it once it has its answer. */
void pl_request_meter_begin_call(struct pl_exchange *exchange, struct pl_bytes target);
void pl_request_meter_end_call(struct pl_request_meter *meter, struct pl_exchange *exchange);

/** A DAX request, which stands for the call `target`, has its reply. `code` is its error's type, or empty. */
void pl_request_meter_end_dax(struct pl_request_meter *meter, struct pl_bytes target, struct pl_bytes code,
                              uint64_t began_ns, struct pl_bytes table, const struct pl_link *link);

#endif
