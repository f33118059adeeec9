/* SPDX-License-Identifier: MIT */
#include "protocol/peer/handshaker.h"

#include "protocol/net/link.h"

static void push(struct pl_handshake_queue *queue, struct pl_handshake_job *job)
{
    job->next = NULL;
    *queue->end = job;
    queue->end = &job->next;
}

/* NULL: it is empty. */
static struct pl_handshake_job *pop(struct pl_handshaker *handshaker, struct pl_handshake_queue *queue)
{
    struct pl_handshake_job *job;

    pthread_mutex_lock(&handshaker->lock);
    job = queue->first;
    if (job != NULL)
        queue->first = job->next;
    if (queue->first == NULL)
        queue->end = &queue->first;
    pthread_mutex_unlock(&handshaker->lock);
    return job;
}

static void run(struct pl_handshaker *handshaker, struct pl_handshake_job *job)
{
    job->run(job);
    pthread_mutex_lock(&handshaker->lock);
    push(&handshaker->done, job);
    pthread_mutex_unlock(&handshaker->lock);
    uv_async_send(&handshaker->finished);
}

/* False: the thread must end. */
static bool await_job(struct pl_handshaker *handshaker)
{
    bool must_stop;

    pthread_mutex_lock(&handshaker->lock);
    while (handshaker->waiting.first == NULL && !handshaker->must_stop)
        pthread_cond_wait(&handshaker->wake, &handshaker->lock);
    must_stop = handshaker->must_stop;
    pthread_mutex_unlock(&handshaker->lock);
    return !must_stop;
}

static void *work(void *arg)
{
    struct pl_handshaker *handshaker = arg;

    pthread_setname_np(pthread_self(), "pl-handshake");
    while (await_job(handshaker))
        run(handshaker, pop(handshaker, &handshaker->waiting));
    return NULL;
}

static void finish_all(struct pl_handshaker *handshaker, struct pl_handshake_queue *queue)
{
    for (struct pl_handshake_job *job; (job = pop(handshaker, queue)) != NULL;)
        job->done(job);
}

static void finished(uv_async_t *async)
{
    struct pl_handshaker *handshaker = pl_container_of(async, struct pl_handshaker, finished);

    finish_all(handshaker, &handshaker->done);
}

void pl_handshaker_open(struct pl_handshaker *handshaker, uv_loop_t *loop)
{
    *handshaker = (struct pl_handshaker){ .waiting.end = &handshaker->waiting.first,
                                          .done.end = &handshaker->done.first };
    pthread_mutex_init(&handshaker->lock, NULL);
    pthread_cond_init(&handshaker->wake, NULL);
    PL_ASSERT(uv_async_init(loop, &handshaker->finished, finished) == 0);
}

void pl_handshaker_add(struct pl_handshaker *handshaker, struct pl_handshake_job *job)
{
    if (!handshaker->has_thread)
        handshaker->has_thread = pthread_create(&handshaker->thread, NULL, work, handshaker) == 0;
    if (!handshaker->has_thread) {
        run(handshaker, job);
        return;
    }
    pthread_mutex_lock(&handshaker->lock);
    push(&handshaker->waiting, job);
    pthread_mutex_unlock(&handshaker->lock);
    pthread_cond_signal(&handshaker->wake);
}

void pl_handshaker_close(struct pl_handshaker *handshaker)
{
    pthread_mutex_lock(&handshaker->lock);
    handshaker->must_stop = true;
    pthread_mutex_unlock(&handshaker->lock);
    pthread_cond_signal(&handshaker->wake);
    if (handshaker->has_thread)
        pthread_join(handshaker->thread, NULL);
    finish_all(handshaker, &handshaker->done);
    finish_all(handshaker, &handshaker->waiting);
    pthread_cond_destroy(&handshaker->wake);
    pthread_mutex_destroy(&handshaker->lock);
    uv_close((uv_handle_t *)&handshaker->finished, NULL);
}
