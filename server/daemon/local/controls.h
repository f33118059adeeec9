/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LOCAL_CONTROLS_H
#define PL_DAEMON_LOCAL_CONTROLS_H

#include "daemon/local/faults.h"

/**
 * Reads the JSON bodies of POST /fail, /settle and /advance, which docs/reference/local.md describes. PL_EINVALID names the wrong field, and
 * leaves `out` undefined.
 */

/** It also refuses a rule that could never match, so that no test passes because of a misspelling. */
int pl_controls_read_fault(struct pl_bytes body, const struct pl_tables *tables, struct pl_fault_rule *out,
                           struct pl_reason *why);

struct pl_settle_options {
    uint32_t timeout_ms;
    bool waits_for_retries;
};

int pl_controls_read_settle(struct pl_bytes body, struct pl_settle_options *out, struct pl_reason *why);

struct pl_advance_options {
    int64_t time_ms;
    uint32_t timeout_ms;
};

int pl_controls_read_advance(struct pl_bytes body, struct pl_advance_options *out, struct pl_reason *why);

#endif
