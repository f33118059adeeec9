/* SPDX-License-Identifier: MIT */
#include "node/replica/search_pool.h"

#include "base/timed_wait.h"
#include "node/replica/attachment.h"

#include <sched.h>

#define SLICE_NS (2 * PL_MS_NS)

/* In the operation's arena. */
struct pl_search_job {
    struct pl_search_job *next;
    struct pl_operation *op;
    struct pl_search_source source;
    struct pl_search *search; /* NULL before its first slice */
    size_t held_bytes;        /* after its last slice */
    uint32_t generation;      /* of the blocks, when the router admitted it */
    struct pl_replica_set *set;
    struct pl_replica *replica; /* a reference from the set; NULL if the replica outlives the attachment */
};

static void push(struct pl_search_queue *queue, struct pl_search_job *job)
{
    job->next = NULL;
    *(queue->first == NULL ? &queue->first : &queue->last->next) = job;
    queue->last = job;
}

static struct pl_search_job *pop(struct pl_search_queue *queue)
{
    struct pl_search_job *job = queue->first;

    queue->first = job->next;
    return job;
}

/* True: the reply is complete. */
static bool run_slice(struct pl_search_job *job)
{
    int rc = job->op->is_abandoned != NULL && atomic_load(job->op->is_abandoned) ? PL_ECLOSED : 0;

    if (rc == 0 && job->search == NULL)
        rc = pl_search_new(&job->source, job->op, &job->search);
    if (rc == 0)
        rc = pl_search_run(job->search, SLICE_NS);
    if (rc > 0)
        return false;
    pl_search_free(job->search);
    /* A state transfer has begun, so the search may have read an incomplete store. */
    job->op->reply.rc =
        pl_vector_blocks_generation(job->source.blocks) != job->generation ? PL_ENOTLEADER : rc;
    pl_replica_set_put(job->set, job->replica);
    return true;
}

/* ---- the threads ------------------------------------------------------------------------------------ */

static bool is_over_limit(const struct pl_search_pool *pool)
{
    return pool->limit_bytes != 0 && pool->held_bytes > pool->limit_bytes;
}

/* Among equal ones, that which has run last goes on. */
static void move_largest_first(struct pl_search_queue *queue)
{
    const struct pl_search_job *largest = queue->first;

    for (const struct pl_search_job *job = largest; job != NULL; job = job->next)
        if (job->held_bytes > 0 && job->held_bytes >= largest->held_bytes)
            largest = job;
    while (queue->first != largest)
        push(queue, pop(queue));
}

/* Waits for a job. NULL: it is time to stop. */
static struct pl_search_job *take_job(struct pl_search_pool *pool)
{
    struct pl_search_job *job;

    pthread_mutex_lock(&pool->lock);
    while ((pool->ready.first == NULL || (is_over_limit(pool) && pool->busy_count > 0)) && !pool->stops)
        pthread_cond_wait(&pool->wake, &pool->lock);
    if (is_over_limit(pool))
        move_largest_first(&pool->ready);
    job = pool->ready.first == NULL ? NULL : pop(&pool->ready);
    pool->busy_count += job != NULL;
    pthread_mutex_unlock(&pool->lock);
    return job;
}

static void end_slice(struct pl_search_pool *pool, struct pl_search_job *job, bool is_complete)
{
    size_t held_bytes = is_complete ? 0 : pl_search_bytes(job->search);

    pthread_mutex_lock(&pool->lock);
    if (is_over_limit(pool) && held_bytes < job->held_bytes)
        pthread_cond_broadcast(&pool->wake);
    pool->held_bytes = pool->held_bytes - job->held_bytes + held_bytes;
    job->held_bytes = held_bytes;
    pool->busy_count--;
    pool->count -= is_complete;
    if (!is_complete)
        push(&pool->ready, job);
    else if (pool->waiting.first != NULL)
        push(&pool->ready, pop(&pool->waiting));
    pthread_mutex_unlock(&pool->lock);
    if (is_complete)
        pl_attachment_return(job->op, job->op);
}

static void *serve(void *arg)
{
    for (struct pl_search_job *job; (job = take_job(arg)) != NULL;)
        end_slice(arg, job, run_slice(job));
    return NULL;
}

static int submit(struct pl_search_pool *pool, struct pl_search_job *job)
{
    int rc;

    pthread_mutex_lock(&pool->lock);
    if (pool->count >= pool->thread_count && pool->thread_count < pool->threads_max)
        pool->thread_count +=
            pl_driver_thread(&pool->threads[pool->thread_count], "pl-search", serve, pool) == 0;
    rc = pool->thread_count == 0                                            ? PL_ENOMEM
         : pool->count >= PL_SEARCHES_RUNNING_MAX && pool->refuses_waiting  ? PL_ECLOSED
         : pool->count == PL_SEARCHES_RUNNING_MAX + PL_SEARCHES_WAITING_MAX ? PL_EOVERLOAD
                                                                            : 0;
    if (rc == 0)
        push(pool->count++ < PL_SEARCHES_RUNNING_MAX ? &pool->ready : &pool->waiting, job);
    pthread_mutex_unlock(&pool->lock);
    pthread_cond_signal(&pool->wake);
    return rc;
}

/* ---- the interface ---------------------------------------------------------------------------------- */

void pl_search_pool_init(struct pl_search_pool *pool)
{
    cpu_set_t cores;
    uint32_t half = sched_getaffinity(0, sizeof cores, &cores) == 0 ? (uint32_t)CPU_COUNT(&cores) / 2
                                                                    : PL_SEARCH_THREADS_MAX;

    *pool = (struct pl_search_pool){ .threads_max = half == 0                      ? 1
                                                    : half < PL_SEARCH_THREADS_MAX ? half
                                                                                   : PL_SEARCH_THREADS_MAX };
    pthread_mutex_init(&pool->lock, NULL);
    pthread_cond_init(&pool->wake, NULL);
}

void pl_search_pool_limit(struct pl_search_pool *pool, size_t bytes)
{
    pthread_mutex_lock(&pool->lock);
    pool->limit_bytes = bytes;
    pthread_mutex_unlock(&pool->lock);
}

size_t pl_search_pool_held_bytes(struct pl_search_pool *pool)
{
    size_t bytes;

    pthread_mutex_lock(&pool->lock);
    bytes = pool->held_bytes;
    pthread_mutex_unlock(&pool->lock);
    return bytes;
}

/* The job has not begun. */
static void refuse(struct pl_search_job *job, int rc)
{
    pl_replica_set_put(job->set, job->replica);
    if (rc == PL_EOVERLOAD)
        pl_operation_refuse(job->op, rc, "too many searches are already waiting: try again later");
    else if (rc == PL_ECLOSED)
        pl_operation_refuse(job->op, rc, "the server is stopping, so the search was not run");
    job->op->reply.rc = rc;
}

void pl_search_pool_refuse_waiting(struct pl_search_pool *pool)
{
    struct pl_search_queue waiting;

    pthread_mutex_lock(&pool->lock);
    pool->refuses_waiting = true;
    waiting = pool->waiting;
    pool->waiting.first = NULL;
    if (waiting.first != NULL)
        pool->count = PL_SEARCHES_RUNNING_MAX;
    pthread_mutex_unlock(&pool->lock);
    while (waiting.first != NULL) {
        struct pl_search_job *job = pop(&waiting);

        refuse(job, PL_ECLOSED);
        pl_attachment_return(job->op, job->op);
    }
}

void pl_search_pool_deinit(struct pl_search_pool *pool)
{
    pthread_mutex_lock(&pool->lock);
    pool->stops = true;
    pthread_mutex_unlock(&pool->lock);
    pthread_cond_broadcast(&pool->wake);
    for (uint32_t i = 0; i < pool->thread_count; i++)
        pthread_join(pool->threads[i], NULL);
    pthread_mutex_destroy(&pool->lock);
    pthread_cond_destroy(&pool->wake);
}

/* An I/O thread's attachment lets go of a replica that leaves the set, so the search needs a reference of its own. */
static int hand_over(const struct pl_attachment_source *source, const struct pl_replica *replica,
                     struct pl_search_job *job)
{
    if (source->replica == NULL)
        job->replica = pl_replica_set_get(job->set, replica->group);
    return source->replica == NULL && job->replica != replica ? PL_ENOTLEADER
                                                              : submit(source->search_pool, job);
}

bool pl_search_pool_run(const struct pl_attachment_source *source, struct pl_replica *replica,
                        struct pl_operation *op)
{
    struct pl_search_job *job = pl_arena_alloc(&op->arena, sizeof *job);
    int rc;

    if (job == NULL) {
        op->reply.rc = PL_ENOMEM;
        return true;
    }
    *job = (struct pl_search_job){
        .op = op,
        .source = { replica->state, replica->vector_blocks, source->partition_count, replica->group,
                    source->clock },
        .generation = pl_vector_blocks_generation(replica->vector_blocks),
        .set = source->replicas,
    };
    if (!source->threads) {
        while (!run_slice(job))
            continue;
        return true;
    }
    rc = hand_over(source, replica, job);
    if (rc != 0)
        refuse(job, rc);
    return rc != 0;
}
