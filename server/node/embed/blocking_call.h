/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_EMBED_BLOCKING_CALL_H
#define PL_NODE_EMBED_BLOCKING_CALL_H

#include "model/call_wait.h"
#include "node/embed/perilune.h"
#include "node/node.h"

/** An embedding program's CALL with `wait_ms`. No thread could wake it, so the program sleeps, and runs it again after any write. */
struct pl_blocking_call {
    struct pl_perilune_call *call;
    struct pl_attachment *attachment;
    struct pl_clock clock;
    bool has_given_clock;
    int (*run_once)(struct pl_perilune_call *call);
    void (*do_timed_work)(struct pl_perilune *db);
};

/** As pl_perilune_run(). */
int pl_blocking_call_run(const struct pl_blocking_call *blocking);

#endif
