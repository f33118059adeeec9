/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_REPORT_H
#define PL_DAEMON_MEMBERSHIP_REPORT_H

#include "daemon/membership/roster.h"

/* A roster, as people and clients are told of it. Each appends to `out`; failures show in pl_buf_status(). */

/** "n1, n3 are missing", or nothing. */
void pl_report_missing(const struct pl_roster *roster, struct pl_buf *out);

/** What this node is doing: "follows n1; n3 is missing". */
void pl_report_part(const struct pl_roster *roster, struct pl_buf *out);

/** If a step of the planner waits for a copy or a move, add how far that has come. */
void pl_report_progress(const struct pl_roster *roster, struct pl_reason *step);

/** The answer to NODES: a JSON array that begins with this node. */
void pl_report_nodes(const struct pl_roster *roster, struct pl_buf *out);

/** The answer to RING. `view` is the planner's, which only the meta group's leader has; NULL: the answer is unconfirmed. */
void pl_report_ring(const struct pl_roster *roster, const struct pl_planner_view *view, struct pl_buf *out);

/** The answer to RING WHERE. */
void pl_report_where(const struct pl_roster *roster, uint16_t partition, struct pl_buf *out);

#endif
