/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LOOP_TALLY_REPORT_H
#define PL_DAEMON_LOOP_TALLY_REPORT_H

#include "daemon/loop/loop.h"

/** Shows the counts by table, procedure and access key, summed over all I/O threads. */

/** Only this many tables have series, and as many procedures: those with the most time. */
enum { PL_TALLY_SERIES_NAMES_MAX = 1000 };

/** Add them and the latest slow requests to the JSON object in `stats`. On the loop's thread. PL_ENOMEM. */
int pl_tally_report_stats(struct pl_loop *loop, struct pl_buf *stats);

/** Append the series for Prometheus, which leave out access keys. Any thread. PL_ENOMEM. */
int pl_tally_report_series(struct pl_request_metrics *metrics, struct pl_buf *out);

#endif
