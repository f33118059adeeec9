/* SPDX-License-Identifier: MIT */
#include "node/task/errands.h"

#include "base/machine.h"
#include "base/timed_wait.h"
#include "model/password.h"

#include <stdlib.h>

enum lane_name { PASSWORDS, TOKENS, PROVIDERS, LANE_COUNT };
enum { THREADS_MAX = 8, PASSWORD_THREADS_MAX = 4, QUEUED_MAX = 4096, QUEUE_WAIT_MS = 10000 };

struct thread {
    struct lane *lane;
    pthread_t id;
    const atomic_bool *serves; /* `is_stopping` of its job; NULL: it has none */
};

struct lane {
    struct pl_errands *errands;
    struct pl_list queue;
    uint32_t queued_count, idle_count, thread_count, threads_max;
    pthread_cond_t wake;
    struct thread threads[THREADS_MAX];
};

struct pl_errands {
    struct pl_errands_options options;
    struct pl_providers providers;

    pthread_mutex_t lock; /* protects the rest */
    pthread_cond_t finished;
    struct pl_password_limits *limits; /* NULL until the first password */
    bool is_closing;
    struct lane lanes[LANE_COUNT];
};

int pl_errands_new(const struct pl_errands_options *options, struct pl_errands **out)
{
    struct pl_errands *errands = calloc(1, sizeof *errands);
    uint32_t half = (pl_machine_core_count() + 1) / 2;

    if (errands == NULL)
        return PL_ENOMEM;
    errands->options = *options;
    pl_providers_init(&errands->providers, options->clock, options->log);
    pthread_mutex_init(&errands->lock, NULL);
    pthread_cond_init(&errands->finished, NULL);
    for (struct lane *lane = errands->lanes; lane < errands->lanes + LANE_COUNT; lane++) {
        lane->errands = errands;
        pl_list_init(&lane->queue);
        pthread_cond_init(&lane->wake, NULL);
    }
    errands->lanes[PASSWORDS].threads_max = half < PASSWORD_THREADS_MAX ? half : PASSWORD_THREADS_MAX;
    errands->lanes[TOKENS].threads_max = 1;
    errands->lanes[PROVIDERS].threads_max = THREADS_MAX;
    *out = errands;
    return 0;
}

void pl_errands_free(struct pl_errands *errands)
{
    if (errands == NULL)
        return;
    pthread_mutex_lock(&errands->lock);
    errands->is_closing = true;
    pthread_mutex_unlock(&errands->lock);
    for (struct lane *lane = errands->lanes; lane < errands->lanes + LANE_COUNT; lane++) {
        pthread_cond_broadcast(&lane->wake);
        for (uint32_t i = 0; i < lane->thread_count; i++)
            pthread_join(lane->threads[i].id, NULL);
        pthread_cond_destroy(&lane->wake);
    }
    pthread_cond_destroy(&errands->finished);
    pthread_mutex_destroy(&errands->lock);
    pl_providers_deinit(&errands->providers);
    free(errands->limits);
    free(errands);
}

/* ---- the work --------------------------------------------------------------------------------------- */

static bool never(void *state)
{
    (void)state;
    return false;
}

void pl_errands_run(struct pl_errands *errands, struct pl_errand *errand, bool (*is_cancelled)(void *state),
                    void *state)
{
    const struct pl_engine_settings *settings = errands->options.settings;
    struct pl_http_client client = { .hosts = settings->script_hosts,
                                     .ca_file = settings->script_ca,
                                     .proxy = settings->script_proxy,
                                     .sender = errands->options.http,
                                     .is_cancelled = is_cancelled != NULL ? is_cancelled : never,
                                     .state = state };

    if (errand->kind == PL_ERRAND_CHECK_JWT)
        pl_providers_check(&errands->providers, errand, &client);
    else
        pl_password_run(errand);
    pl_http_client_deinit(&client);
}

static uint64_t now_ns(const struct pl_errands *errands)
{
    return pl_clock_monotonic_ns(&errands->options.clock);
}

static bool has_lost_owner(void *job)
{
    return atomic_load(((struct pl_errand_job *)job)->is_stopping);
}

static void check_password(struct pl_errands *errands, struct pl_errand_job *job)
{
    bool may_guess;

    pthread_mutex_lock(&errands->lock);
    may_guess = pl_password_limits_guess(errands->limits, &job->client, now_ns(errands));
    pthread_mutex_unlock(&errands->lock);
    if (!may_guess) {
        pl_errand_fail(job->errand, PL_EOVERLOAD, "too many wrong passwords were tried");
        return;
    }
    pl_password_run(job->errand);
    pthread_mutex_lock(&errands->lock);
    if (job->errand->rc != PL_EREJECTED)
        pl_password_limits_forgive(errands->limits, &job->client);
    pthread_mutex_unlock(&errands->lock);
}

/* False: it must go on to the lane of the providers. */
static bool answer(struct lane *lane, struct pl_errand_job *job)
{
    struct pl_errands *errands = lane->errands;

    if (pl_timed_wait_passed(now_ns(errands), job->queued_ns, QUEUE_WAIT_MS))
        pl_errand_fail(job->errand, PL_EOVERLOAD, "too many passwords or tokens are waiting for their check");
    else if (lane == &errands->lanes[TOKENS])
        return pl_providers_check(&errands->providers, job->errand, NULL);
    else if (job->errand->kind == PL_ERRAND_CHECK_PASSWORD)
        check_password(errands, job);
    else
        pl_errands_run(errands, job->errand, has_lost_owner, job);
    return true;
}

/* ---- the lanes -------------------------------------------------------------------------------------- */

static void *work(void *arg);

/* Under the lock. */
static void start_thread(struct lane *lane)
{
    struct thread *thread = &lane->threads[lane->thread_count];

    thread->lane = lane;
    if (pthread_create(&thread->id, NULL, work, thread) != 0)
        return;
    pthread_setname_np(thread->id, "pl-errand");
    lane->thread_count++;
}

/* False: the errand has its answer instead. Under the lock. */
static bool enqueue(struct lane *lane, struct pl_errand_job *job)
{
    if (lane->queued_count >= lane->idle_count && lane->thread_count < lane->threads_max)
        start_thread(lane);
    if (has_lost_owner(job) || lane->thread_count == 0 || lane->queued_count == QUEUED_MAX) {
        pl_errand_fail(job->errand, PL_EOVERLOAD, "no thread is free to check a password or token");
        return false;
    }
    pl_list_append(&lane->queue, &job->link);
    lane->queued_count++;
    pthread_cond_signal(&lane->wake);
    return true;
}

/* NULL: the thread should end. Under the lock. */
static struct pl_errand_job *await_job(struct lane *lane)
{
    struct pl_list *first;

    lane->idle_count++;
    while (pl_list_is_empty(&lane->queue) && !lane->errands->is_closing)
        pthread_cond_wait(&lane->wake, &lane->errands->lock);
    lane->idle_count--;
    if (pl_list_is_empty(&lane->queue))
        return NULL;
    first = lane->queue.next;
    pl_list_remove(first);
    lane->queued_count--;
    return pl_container_of(first, struct pl_errand_job, link);
}

/* `done` is called under the lock, so that pl_errands_drain() misses no job. */
static void *work(void *arg)
{
    struct thread *thread = arg;
    struct pl_errands *errands = thread->lane->errands;
    struct pl_errand_job *job;

    pthread_mutex_lock(&errands->lock);
    while ((job = await_job(thread->lane)) != NULL) {
        bool is_answered;

        thread->serves = job->is_stopping;
        pthread_mutex_unlock(&errands->lock);
        is_answered = answer(thread->lane, job);
        pthread_mutex_lock(&errands->lock);
        if (is_answered || !enqueue(&errands->lanes[PROVIDERS], job))
            job->done(job);
        thread->serves = NULL;
        pthread_cond_broadcast(&errands->finished);
    }
    pthread_mutex_unlock(&errands->lock);
    return NULL;
}

/* Returns as enqueue(). */
static bool enqueue_password(struct pl_errands *errands, struct pl_errand_job *job)
{
    struct pl_random random = pl_random_system();

    if (errands->limits == NULL)
        errands->limits = pl_password_limits_new(pl_random_next(&random));
    if (errands->limits == NULL)
        pl_errand_fail(job->errand, PL_ENOMEM, pl_error_sentence(PL_ENOMEM));
    else if (!pl_password_limits_admit(errands->limits, &job->client, job->queued_ns))
        pl_errand_fail(job->errand, PL_EOVERLOAD, "this address has sent too many passwords");
    else
        return enqueue(&errands->lanes[PASSWORDS], job);
    return false;
}

void pl_errands_submit(struct pl_errands *errands, struct pl_errand_job *job)
{
    bool is_queued;

    pthread_mutex_lock(&errands->lock);
    job->queued_ns = now_ns(errands);
    is_queued = job->errand->kind == PL_ERRAND_CHECK_JWT ? enqueue(&errands->lanes[TOKENS], job)
                                                         : enqueue_password(errands, job);
    pthread_mutex_unlock(&errands->lock);
    if (!is_queued)
        job->done(job);
}

/* End its queued jobs. True if a thread still has one. Under the lock. */
static bool drain_lane(struct lane *lane, const atomic_bool *owner)
{
    PL_LIST_EACH (at, &lane->queue) {
        struct pl_errand_job *job = pl_container_of(at, struct pl_errand_job, link);

        if (job->is_stopping != owner)
            continue;
        pl_list_remove(at);
        lane->queued_count--;
        pl_errand_fail(job->errand, PL_ECLOSED, "the server is stopping");
        job->done(job);
    }
    for (uint32_t i = 0; i < lane->thread_count; i++)
        if (lane->threads[i].serves == owner)
            return true;
    return false;
}

void pl_errands_drain(struct pl_errands *errands, const atomic_bool *is_stopping)
{
    pthread_mutex_lock(&errands->lock);
    for (struct lane *lane = errands->lanes; lane < errands->lanes + LANE_COUNT; lane++)
        while (drain_lane(lane, is_stopping))
            pthread_cond_wait(&errands->finished, &errands->lock);
    pthread_mutex_unlock(&errands->lock);
}
