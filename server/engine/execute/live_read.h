/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_LIVE_READ_H
#define PL_ENGINE_EXECUTE_LIVE_READ_H

#include "engine/execute/commit.h"
#include "model/live_read.h"

/**
 * The read of the call's last run in whose group it should wait: its first query, or else its first get. The gets before a
 * query mostly look up what seldom changes, such as a room or a user. False: it has made no validated read.
 */
static inline bool pl_live_read_find_anchor(const struct pl_operation *call, struct pl_read *out)
{
    struct pl_bytes reads = pl_commit_own_reads(call->plan.commit);

    for (struct pl_bytes rest = reads; pl_read_set_take(&rest, out);)
        if (out->is_range)
            return true;
    return pl_read_set_take(&reads, out);
}

#endif
