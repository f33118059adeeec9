/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_COPY_WORKERS_H
#define PL_CLI_COPY_WORKERS_H

#include "cli/copy/endpoint.h"

/** Runs the requests of one step in parallel. Threads last for one step, but their connections stay open. */

/** The first two are the sides of a copy. */
enum pl_copy_side { PL_COPY_SOURCE, PL_COPY_TARGET, PL_COPY_STREAMS, PL_COPY_ENDPOINT_COUNT };
enum { PL_COPY_SIDE_COUNT = 2, PL_COPY_WORKERS_MAX = 64 };

struct pl_copy_worker {
    struct pl_copy_client clients[PL_COPY_ENDPOINT_COUNT];
    struct pl_arena items[PL_COPY_SIDE_COUNT]; /* what its last lookups have found */
};

struct pl_copy_workers {
    struct pl_copy_worker *all; /* between steps, the main thread uses the first */
    size_t count;
    atomic_bool is_stopping;
};

/** `endpoints` must outlive the workers. PL_ENOMEM. Zeroed memory can be deinitialized too. */
int pl_copy_workers_init(struct pl_copy_workers *workers, size_t count,
                         struct pl_copy_endpoint endpoints[PL_COPY_ENDPOINT_COUNT]);
void pl_copy_workers_deinit(struct pl_copy_workers *workers);

typedef int (*pl_copy_job_fn)(void *state, size_t index, struct pl_copy_worker *worker,
                              struct pl_reason *why);

/** Run `job` for each index below `job_count`, at most `width` at a time, and wait. The first failure stops the others. */
int pl_copy_workers_run(struct pl_copy_workers *workers, size_t width, size_t job_count, pl_copy_job_fn job,
                        void *state, struct pl_reason *why);

#endif
