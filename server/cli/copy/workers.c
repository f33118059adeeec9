/* SPDX-License-Identifier: MIT */
#include "cli/copy/workers.h"

#include "cli/format/cancel.h"

#include <pthread.h>
#include <stdlib.h>

struct step {
    struct pl_copy_workers *workers;
    pl_copy_job_fn job;
    void *state;
    size_t job_count;
    atomic_size_t next_job, next_worker;
    int rc; /* written, like `why`, only by the thread that sets `is_stopping` */
    struct pl_reason *why;
};

int pl_copy_workers_init(struct pl_copy_workers *workers, size_t count,
                         struct pl_copy_endpoint endpoints[PL_COPY_ENDPOINT_COUNT])
{
    count = count < PL_COPY_WORKERS_MAX ? count : PL_COPY_WORKERS_MAX;
    workers->all = calloc(count, sizeof *workers->all);
    if (workers->all == NULL)
        return PL_ENOMEM;
    workers->count = count;
    for (size_t i = 0; i < count; i++)
        for (int side = 0; side < PL_COPY_ENDPOINT_COUNT; side++)
            pl_copy_client_init(&workers->all[i].clients[side], &endpoints[side], &workers->is_stopping);
    return 0;
}

void pl_copy_workers_deinit(struct pl_copy_workers *workers)
{
    for (size_t i = 0; i < workers->count; i++) {
        for (int side = 0; side < PL_COPY_ENDPOINT_COUNT; side++)
            pl_copy_client_deinit(&workers->all[i].clients[side]);
        for (int side = 0; side < PL_COPY_SIDE_COUNT; side++)
            pl_arena_deinit(&workers->all[i].items[side]);
    }
    free(workers->all);
}

static void *work(void *state)
{
    struct step *step = state;
    struct pl_copy_worker *worker = &step->workers->all[step->next_worker++];

    for (size_t i = step->next_job++; i < step->job_count && !step->workers->is_stopping;
         i = step->next_job++) {
        struct pl_reason why = { { 0 } };
        int rc = pl_cancel_was_requested() ? PL_ECANCELLED : step->job(step->state, i, worker, &why);

        if (rc != 0 && !atomic_exchange(&step->workers->is_stopping, true)) {
            step->rc = rc;
            *step->why = why;
        }
    }
    return NULL;
}

/* The calling thread works too, so the step is completed even if no thread can be started. */
int pl_copy_workers_run(struct pl_copy_workers *workers, size_t width, size_t job_count, pl_copy_job_fn job,
                        void *state, struct pl_reason *why)
{
    struct step step = { .workers = workers, .job = job, .state = state, .job_count = job_count, .why = why };
    pthread_t threads[PL_COPY_WORKERS_MAX];
    size_t count = 1;

    while (count < width && count < workers->count && count < job_count &&
           pthread_create(&threads[count], NULL, work, &step) == 0)
        count++;
    work(&step);
    while (--count > 0)
        pthread_join(threads[count], NULL);
    workers->is_stopping = false;
    return step.rc;
}
