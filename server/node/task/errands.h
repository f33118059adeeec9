/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_TASK_ERRANDS_H
#define PL_NODE_TASK_ERRANDS_H

#include "base/settings.h"
#include "node/task/password_limits.h"
#include "node/task/providers.h"

#include <stdatomic.h>

/**
 * Does the errands (model/errand.h) of one node. Each *lane* has its own queue and threads, which start on demand. So a provider that
 * hangs delays neither passwords nor the tokens whose keys are known:
 *
 *     passwords    half of the cores, up to four
 *     tokens       one thread. It passes an errand on if its provider must be asked
 *     providers    eight threads
 *
 * Any thread may use this.
 */
struct pl_errands;

/** What these point to outlives the errands. */
struct pl_errands_options {
    const struct pl_engine_settings *settings;
    const struct pl_http_sender *http; /* NULL: the network */
    struct pl_clock clock;
    struct pl_script_log *log;
};

/** PL_ENOMEM. */
[[nodiscard]] int pl_errands_new(const struct pl_errands_options *options, struct pl_errands **out);

/** No job may be under way. NULL is allowed. */
void pl_errands_free(struct pl_errands *errands);

/** Answer the errand on this thread, without limits. A request to a provider ends when `is_cancelled`, which may be NULL, says so. */
void pl_errands_run(struct pl_errands *errands, struct pl_errand *errand, bool (*is_cancelled)(void *state),
                    void *state);

struct pl_errand_job {
    struct pl_errand *errand;
    struct pl_password_client client;
    const atomic_bool *is_stopping;          /* of its owner: see pl_errands_drain() */
    void (*done)(struct pl_errand_job *job); /* it may free the job */

    /* Private. */
    struct pl_list link;
    uint64_t queued_ns;
};

/**
 * Answer the job's errand, and call `done` exactly once: now, or later on another thread. Beyond a limit, or after ten seconds in the
 * queue, the answer is PL_EOVERLOAD.
 */
void pl_errands_submit(struct pl_errands *errands, struct pl_errand_job *job);

/** `*is_stopping` has become true. Wait until all jobs that have it are done, which takes at most about a second. */
void pl_errands_drain(struct pl_errands *errands, const atomic_bool *is_stopping);

#endif
