/* SPDX-License-Identifier: MIT */
#include "node/worker/extra_workers.h"

#include "base/timed_wait.h"

enum { PAUSE_AFTER_FAILURE_MS = 1000 };

static void note_failure(struct pl_workers *pool)
{
    atomic_store(&pool->next_start_ns,
                 pl_clock_monotonic_ns(&pool->options.clock) + PAUSE_AFTER_FAILURE_MS * PL_MS_NS);
}

/* A thread that is still loading is in no run, so threads start one after the other. */
void pl_extra_worker_start(struct pl_workers *pool, uint32_t permanent_threads, const char *thread_name,
                           void *(*body)(void *worker))
{
    struct pl_worker *worker = &pool->all[pool->count];

    if (pl_run_slots_waiting(pool->slots) == 0 ||
        pl_run_slots_under_way(pool->slots) < permanent_threads + pool->extra_count ||
        pool->count + pool->extra_count == pool->capacity || atomic_load(&pool->stopping) ||
        pl_clock_monotonic_ns(&pool->options.clock) < atomic_load(&pool->next_start_ns))
        return;
    while (worker->is_serving)
        worker++;
    if (worker->has_thread) /* it has finished, and only has to return */
        pthread_join(worker->thread, NULL);
    worker->is_serving = pl_worker_start(worker, thread_name, body, worker) == 0;
    if (worker->is_serving)
        pool->extra_count++;
    else
        note_failure(pool);
}

bool pl_extra_worker_prepare(struct pl_worker *worker, void (*notify)(void *state), void *state)
{
    atomic_store(&worker->has_next_script, true);
    if (pl_worker_attach(worker, notify, state) == 0 &&
        (pl_worker_script(worker) != NULL || !worker->has_failed_to_load))
        return true;
    note_failure(worker->pool);
    return false;
}

void pl_extra_worker_finish(struct pl_worker *worker)
{
    struct pl_workers *pool = worker->pool;

    pl_attachment_close(worker->attachment);
    worker->attachment = NULL;
    pl_script_free(worker->script);
    worker->script = NULL;
    pthread_mutex_lock(pool->slots->lock);
    worker->is_serving = false;
    pool->extra_count--;
    pthread_mutex_unlock(pool->slots->lock);
}
