/* SPDX-License-Identifier: MIT */
#include "node/replica/search_pool.h"

#include "base/timed_wait.h"
#include "node/replica/attachment.h"

#include <sched.h>

#define SLICE_NS (2 * PL_MS_NS)
#define BRIEF_NS (PL_MS_NS / 4)

/* In the operation's arena. */
struct pl_search_job {
    struct pl_search_job *next;
    struct pl_operation *op;
    struct pl_search_source source;
    struct pl_text_copies *copies;
    struct pl_search *search; /* one of these two, from its first slice on */
    struct pl_text_search *text_search;
    bool was_parked;
    size_t held_bytes;   /* after its last slice */
    uint32_t generation; /* of the blocks, when the router admitted it */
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

static void end_job(struct pl_search_job *job, int rc)
{
    pl_search_free(job->search);
    pl_text_search_free(job->text_search);
    pl_replica_set_put(job->set, job->replica);
    job->op->reply.rc = rc;
}

static void refuse(struct pl_search_job *job, int rc)
{
    if (rc == PL_EOVERLOAD)
        pl_operation_refuse(job->op, rc, "too many searches are already waiting: try again later");
    else if (rc == PL_ECLOSED)
        pl_operation_refuse(job->op, rc, "the server is stopping, so the search was not run");
    end_job(job, rc);
}

static int search_vectors(struct pl_search_job *job)
{
    int rc = job->search == NULL ? pl_search_new(&job->source, job->op, &job->search) : 0;

    if (rc == 0)
        rc = pl_search_run(job->search, SLICE_NS);
    return rc > 0 ? PL_TEXT_MORE : rc;
}

static int search_texts(struct pl_search_job *job, struct pl_cold_alert *alert)
{
    int rc = job->text_search == NULL ? pl_text_search_new(job->copies, job->op, &job->text_search) : 0;

    return rc != 0 ? rc : pl_text_search_run(job->text_search, alert != NULL ? BRIEF_NS : SLICE_NS, alert);
}

/* PL_TEXT_DONE: the reply is complete, and may be a failure. A slice with an `alert` is brief. */
static enum pl_text_progress run_slice(struct pl_search_job *job, struct pl_cold_alert *alert)
{
    int rc = job->op->is_abandoned != NULL && atomic_load(job->op->is_abandoned) ? PL_ECLOSED : 0;

    if (rc == 0)
        rc = job->op->asked.text != NULL ? search_texts(job, alert) : search_vectors(job);
    if (rc > 0)
        return rc;
    /* A state transfer has begun, so the search may have read an incomplete store. */
    end_job(job, pl_vector_blocks_generation(job->source.blocks) != job->generation ? PL_ENOTLEADER : rc);
    return PL_TEXT_DONE;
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

static void admit_waiting(struct pl_search_pool *pool)
{
    for (; pool->waiting.first != NULL && pool->running_count < PL_SEARCHES_RUNNING_MAX;
         pool->running_count++)
        push(&pool->ready, pop(&pool->waiting));
}

static void unpark_all(struct pl_search_pool *pool)
{
    while (pool->parked.first != NULL)
        push(&pool->waiting, pop(&pool->parked));
}

/* The keeper's next slice unparks it, even if that finds nothing to do. So it cannot miss the end of the work that it waits for. */
static int park(struct pl_search_pool *pool, struct pl_search_job *job)
{
    if (pool->refuses_waiting)
        return PL_ECLOSED;
    if (!job->was_parked && pool->patient_count == PL_SEARCHES_WAITING_MAX)
        return PL_EOVERLOAD;
    pool->patient_count += !job->was_parked;
    job->was_parked = pool->keeper_has_work = true;
    push(&pool->parked, job);
    return 0;
}

static void count_out(struct pl_search_pool *pool, const struct pl_search_job *job)
{
    pool->count--;
    pool->patient_count -= job->was_parked;
}

/* These two are called with the lock, and release it while they work. True: the search was only parked. */
static bool serve_search(struct pl_search_pool *pool)
{
    enum pl_text_progress progress;
    struct pl_search_job *job;
    size_t held_bytes = 0;
    int refusal;

    if (is_over_limit(pool))
        move_largest_first(&pool->ready);
    job = pop(&pool->ready);
    pool->busy_count++;
    pthread_mutex_unlock(&pool->lock);
    progress = run_slice(job, NULL);
    if (progress == PL_TEXT_MORE)
        held_bytes =
            job->search != NULL ? pl_search_bytes(job->search) : pl_text_search_bytes(job->text_search);

    pthread_mutex_lock(&pool->lock);
    if (is_over_limit(pool) && held_bytes < job->held_bytes)
        pthread_cond_broadcast(&pool->wake);
    pool->held_bytes = pool->held_bytes - job->held_bytes + held_bytes;
    job->held_bytes = held_bytes;
    pool->busy_count--;
    if (progress == PL_TEXT_MORE) {
        push(&pool->ready, job);
        return false;
    }
    pool->running_count--;
    admit_waiting(pool);
    refusal = progress == PL_TEXT_DONE ? 0 : park(pool, job);
    if (progress != PL_TEXT_DONE && refusal == 0)
        return true;
    count_out(pool, job);
    pthread_mutex_unlock(&pool->lock);
    if (refusal != 0)
        refuse(job, refusal);
    pl_attachment_return(job->op, job->op);
    pthread_mutex_lock(&pool->lock);
    return false;
}

static void serve_keeper(struct pl_search_pool *pool)
{
    bool has_more;

    pool->keeper_has_work = false;
    pool->keeper_runs = true;
    pthread_mutex_unlock(&pool->lock);
    has_more = pl_text_keeper_work(pool->keeper, SLICE_NS);
    pthread_mutex_lock(&pool->lock);
    pool->keeper_runs = false;
    pool->keeper_has_work |= has_more;
    unpark_all(pool);
    admit_waiting(pool);
    if (pool->ready.first != NULL)
        pthread_cond_broadcast(&pool->wake);
}

static bool has_search(const struct pl_search_pool *pool)
{
    return pool->ready.first != NULL && !(is_over_limit(pool) && pool->busy_count > 0);
}

static bool has_upkeep(const struct pl_search_pool *pool)
{
    return pool->keeper_has_work && !pool->keeper_runs;
}

static void *serve(void *arg)
{
    struct pl_search_pool *pool = arg;

    pthread_mutex_lock(&pool->lock);
    while (!pool->stops) {
        if (!has_search(pool) && !has_upkeep(pool))
            pthread_cond_wait(&pool->wake, &pool->lock);
        /* With a slice of the keeper after each search that is parked again, others would queue for all those slices. */
        while (has_search(pool) && serve_search(pool))
            continue;
        if (has_upkeep(pool))
            serve_keeper(pool);
    }
    pthread_mutex_unlock(&pool->lock);
    return NULL;
}

static void add_thread_if_busy(struct pl_search_pool *pool)
{
    if (pool->running_count + pool->keeper_runs >= pool->thread_count &&
        pool->thread_count < pool->threads_max)
        pool->thread_count +=
            pl_driver_thread(&pool->threads[pool->thread_count], "pl-search", serve, pool) == 0;
}

static int submit(struct pl_search_pool *pool, struct pl_search_job *job)
{
    int rc = 0;

    pthread_mutex_lock(&pool->lock);
    add_thread_if_busy(pool);
    if (pool->thread_count == 0)
        rc = PL_ENOMEM;
    else if (pool->running_count == PL_SEARCHES_RUNNING_MAX && pool->refuses_waiting)
        rc = PL_ECLOSED;
    else if (pool->count - pool->patient_count == PL_SEARCHES_RUNNING_MAX + PL_SEARCHES_WAITING_MAX)
        rc = PL_EOVERLOAD;
    if (rc == 0) {
        pool->count++;
        push(&pool->waiting, job);
        admit_waiting(pool);
    }
    pthread_mutex_unlock(&pool->lock);
    pthread_cond_signal(&pool->wake);
    return rc;
}

void pl_search_pool_wake(void *state)
{
    struct pl_search_pool *pool = state;

    pthread_mutex_lock(&pool->lock);
    if (!pool->keeper_runs)
        add_thread_if_busy(pool);
    pool->keeper_has_work = true;
    pthread_mutex_unlock(&pool->lock);
    pthread_cond_signal(&pool->wake);
}

/* ---- the interface ---------------------------------------------------------------------------------- */

void pl_search_pool_init(struct pl_search_pool *pool, struct pl_text_keeper *keeper)
{
    cpu_set_t cores;
    uint32_t half = sched_getaffinity(0, sizeof cores, &cores) == 0 ? (uint32_t)CPU_COUNT(&cores) / 2
                                                                    : PL_SEARCH_THREADS_MAX;

    *pool = (struct pl_search_pool){ .keeper = keeper,
                                     .threads_max = half == 0                      ? 1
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

void pl_search_pool_refuse_waiting(struct pl_search_pool *pool)
{
    struct pl_search_queue waiting;

    pthread_mutex_lock(&pool->lock);
    pool->refuses_waiting = true;
    unpark_all(pool);
    waiting = pool->waiting;
    pool->waiting.first = NULL;
    for (const struct pl_search_job *job = waiting.first; job != NULL; job = job->next)
        count_out(pool, job);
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

/* True: it is complete. A search that has to queue must not hold memory yet, so it does not begin. */
static bool begin_here(const struct pl_search_pool *pool, struct pl_search_job *job,
                       struct pl_cold_alert *alert)
{
    pl_cold_alert_poll();
    return pool->running_count < PL_SEARCHES_RUNNING_MAX && run_slice(job, alert) == PL_TEXT_DONE;
}

bool pl_search_pool_run(const struct pl_attachment_source *source, struct pl_replica *replica,
                        struct pl_cold_alert *alert, struct pl_operation *op)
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
        .copies = replica->text_copies,
        .generation = pl_vector_blocks_generation(replica->vector_blocks),
        .set = source->replicas,
    };
    if (!source->threads) {
        while (run_slice(job, NULL) != PL_TEXT_DONE)
            continue;
        return true;
    }
    if (op->asked.text != NULL && begin_here(source->search_pool, job, alert))
        return true;
    rc = hand_over(source, replica, job);
    if (rc != 0)
        refuse(job, rc);
    return rc != 0;
}
