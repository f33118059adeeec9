/* SPDX-License-Identifier: MIT */
#include "node/replica/driver.h"

#include "base/crash.h"
#include "base/sleeper.h"
#include "base/timed_wait.h"
#include "engine/shard/calls/parked_calls.h"
#include "engine/shard/confirmation.h"
#include "engine/shard/leadership.h"
#include "engine/shard/pipeline.h"
#include "engine/shard/ring/cross_group.h"
#include "node/replica/lag.h"
#include "node/replica/utilization.h"

#include <semaphore.h>
#include <stdlib.h>
#include <time.h>

enum {
    LUA_STACK_BYTES = 16 << 20,
    REST_TICK_MS = 250, /* while nothing happens */
    HEARD_TICK_MS = 30, /* an idle member that has just heard another has no timer about to run out */
    QUIET_TICK_MS = 80, /* the longest sleep of a quiet member. A follower's heartbeat comes sooner */
    QUIET_AFTER_MS = 1000,
    PACED_TICK_MS = 1,
    INLINE_STUCK_TURNS_MAX = 3,
    LEAVE_MS_MAX = 1000, /* to hand over the lead */
    LEAVE_STEP_MS = 2,
    DEFERRED_MAX = 64, /* operations that wait for the shard's thread without waking it */
};

/* A worker does one kind of task for the shard, and says when one is done. */
struct worker {
    struct pl_driver *driver;
    enum pl_disk_task task;
    pthread_t thread;
    struct pl_sleeper sleeper;
    bool started, has_task, done;
    struct pl_histogram times; /* of its tasks since the start */
};

struct pl_driver {
    struct pl_shard *shard;
    struct pl_round round;
    bool threads;
    bool member;       /* of a cluster */
    uint64_t grown_ms; /* when a member's log last changed */
    pthread_t thread;

    pthread_mutex_t lock;      /* of everything below */
    struct pl_sleeper sleeper; /* the shard's thread */
    struct pl_operation_queue inbox;
    uint32_t
        deferrable; /* this many more operations may wait for a commit or a pause, whose end wakes the shard */
    struct pl_driver_job *jobs_first, *jobs_last;
    struct pl_operation_queue unconfirmed;
    bool awaits_round; /* its answer wakes the shard, and `unconfirmed` could not be asked for any sooner */
    struct pl_group_message *messages, **messages_end; /* of other members */
    struct pl_round_commit commit;
    bool has_new_commit; /* that the shard's thread has not seen */
    bool leaves;         /* it hands the lead to others, whenever it has it */
    bool has_left;       /* or there is nobody to take it */
    bool stop;           /* for the shard's thread: end when everything is finished */
    bool workers_stop;   /* after it */
    struct worker workers[PL_DISK_TASKS];
    struct pl_shard_stats stats;       /* with threads: as of the last turn */
    struct pl_lag lag;                 /* a member's */
    struct pl_utilization utilization; /* of the shard's thread */
    uint64_t log_entries;              /* see struct pl_driver_times */
    uint64_t raft_messages;            /* likewise */
    uint64_t paced_ns;                 /* until the last round */
    uint64_t paced_since_ns;           /* 0: writes were not paced in that round */
};

struct thread_start {
    void *(*body)(void *);
    void *arg;
};

static void *start_thread(void *arg)
{
    struct thread_start start = *(struct thread_start *)arg;

    free(arg);
    return pl_crash_run_with_signal_stack(start.body, start.arg);
}

int pl_driver_thread(pthread_t *thread, const char *name, void *(*body)(void *), void *arg)
{
    struct thread_start *start;
    pthread_attr_t attributes;
    int rc;

    if (pthread_attr_init(&attributes) != 0)
        return PL_ENOMEM;
    start = malloc(sizeof *start);
    rc = start == NULL ? PL_ENOMEM : pthread_attr_setstacksize(&attributes, LUA_STACK_BYTES);
    if (rc == 0) {
        *start = (struct thread_start){ body, arg };
        rc = pthread_create(thread, &attributes, start_thread, start);
    }
    if (rc == 0)
        pthread_setname_np(*thread, name);
    else
        free(start);
    pthread_attr_destroy(&attributes);
    return rc == 0 ? 0 : PL_ENOMEM;
}

static uint64_t now_ns(void)
{
    struct timespec at;

    clock_gettime(CLOCK_MONOTONIC, &at);
    return (uint64_t)at.tv_sec * 1000000000 + (uint64_t)at.tv_nsec;
}

static uint64_t now_ms(void)
{
    return now_ns() / 1000000;
}

/* ---- workers ---------------------------------------------------------------------------------------- */

/* Returns how long it has taken. */
static uint64_t run_task(struct worker *worker)
{
    uint64_t began_ns = now_ns();

    pl_round_run_task(&worker->driver->round, worker->task);
    return now_ns() - began_ns;
}

static void *work(void *arg)
{
    struct worker *worker = arg;
    struct pl_driver *driver = worker->driver;
    uint64_t took_ns;

    pthread_mutex_lock(&driver->lock);
    for (;;) {
        while (!worker->has_task && !driver->workers_stop)
            pl_sleeper_sleep(&worker->sleeper, &driver->lock, NULL);
        if (!worker->has_task)
            break; /* told to stop, with nothing to do */
        pthread_mutex_unlock(&driver->lock);
        took_ns = run_task(worker);
        pthread_mutex_lock(&driver->lock);
        pl_histogram_add(&worker->times, took_ns);
        worker->has_task = false;
        worker->done = true;
        pl_sleeper_unlock_and_wake(&driver->sleeper, &driver->lock);
        pthread_mutex_lock(&driver->lock);
    }
    pthread_mutex_unlock(&driver->lock);
    return NULL;
}

static int start_worker(struct worker *worker, const char *name)
{
    if (pthread_create(&worker->thread, NULL, work, worker) != 0)
        return PL_ENOMEM;
    pthread_setname_np(worker->thread, name);
    worker->started = true;
    return 0;
}

/* The syncs of a journal in memory have no thread, and are done at once. */
static bool start_task(void *state, enum pl_disk_task task)
{
    struct pl_driver *driver = state;
    struct worker *worker = &driver->workers[task];

    if (!worker->started) {
        uint64_t took_ns = run_task(worker);

        pthread_mutex_lock(&driver->lock);
        pl_histogram_add(&worker->times, took_ns);
        pthread_mutex_unlock(&driver->lock);
        return true;
    }
    pthread_mutex_lock(&driver->lock);
    worker->has_task = true;
    pl_sleeper_unlock_and_wake(&worker->sleeper, &driver->lock);
    return false;
}

static bool collect_task(void *state, enum pl_disk_task task)
{
    struct pl_driver *driver = state;
    bool done;

    pthread_mutex_lock(&driver->lock);
    done = driver->workers[task].done;
    driver->workers[task].done = false;
    pthread_mutex_unlock(&driver->lock);
    return done;
}

/* ---- the shard's thread ----------------------------------------------------------------------------- */

static uint64_t round_now_ms(void *state)
{
    (void)state;
    return now_ms();
}

/* Under the lock. */
static bool work_waits(const struct pl_driver *driver)
{
    return (driver->inbox.first != NULL && driver->deferrable == 0) || driver->jobs_first != NULL ||
           driver->workers[PL_DISK_SYNC].done || driver->workers[PL_DISK_CHECKPOINT].done ||
           driver->workers[PL_DISK_PREPARE].done ||
           (driver->unconfirmed.first != NULL && !driver->awaits_round);
}

/* Under the lock. */
static void count_deferred(struct pl_driver *driver, const struct pl_operation *op)
{
    for (; op != NULL && driver->deferrable > 0; op = op->next)
        driver->deferrable--;
}

/* Under the lock. */
static void publish_stats(struct pl_driver *driver)
{
    struct pl_shard_stats stats = pl_shard_stats(driver->shard);

    if (stats.leads && stats.term == driver->stats.term)
        driver->log_entries += stats.last_entry - driver->stats.last_entry;
    if (stats.last_entry != driver->stats.last_entry)
        driver->grown_ms = now_ms();
    driver->raft_messages = driver->round.sent_messages;
    driver->stats = stats;
}

/* Under the lock. */
static void measure_pacing(struct pl_driver *driver, bool is_paced)
{
    uint64_t now = is_paced || driver->paced_since_ns != 0 ? now_ns() : 0;

    if (driver->paced_since_ns != 0)
        driver->paced_ns += now - driver->paced_since_ns;
    driver->paced_since_ns = is_paced ? now : 0;
}

static bool is_quiet(const struct pl_driver *driver)
{
    return driver->stats.whole && pl_shard_is_idle(driver->shard) &&
           now_ms() - driver->grown_ms >= QUIET_AFTER_MS && !pl_shard_has_waiting(driver->shard) &&
           !pl_shard_has_background_work(driver->shard);
}

static uint64_t tick_ms(const struct pl_driver *driver)
{
    uint64_t due_ms = driver->member && is_quiet(driver) ? pl_shard_group_due_in_ms(driver->shard) : 0;

    if (due_ms > PL_ROUND_MEMBER_TICK_MS)
        return due_ms < QUIET_TICK_MS ? due_ms : QUIET_TICK_MS;
    if (driver->member)
        return driver->round.has_heard && driver->stats.whole && pl_shard_is_idle(driver->shard) &&
                       !pl_shard_is_confirming(driver->shard)
                   ? HEARD_TICK_MS
                   : PL_ROUND_MEMBER_TICK_MS;
    return pl_shard_is_idle(driver->shard) ? REST_TICK_MS : PL_ROUND_TICK_MS;
}

/* A commit may need the entries that the next tick sends to the lazy follower, so other events must not put that tick off. */
static uint64_t sleep_ms(const struct pl_driver *driver)
{
    uint64_t passed_ms;

    if (pl_shard_awaits_readers(driver->shard))
        return PACED_TICK_MS;
    if (!pl_shard_awaits_commit(driver->shard))
        return tick_ms(driver);
    passed_ms = now_ms() - driver->round.ticked_ms;
    return passed_ms < PL_ROUND_MEMBER_TICK_MS ? PL_ROUND_MEMBER_TICK_MS - passed_ms : 0;
}

static uint64_t sleep_ns(const struct pl_driver *driver, bool is_paced, struct pl_shard_pause pause)
{
    uint64_t own_ms = is_paced ? PACED_TICK_MS : sleep_ms(driver);
    uint64_t parked_ms = pl_shard_parked_due_in_ms(driver->shard);
    uint64_t ns = (parked_ms < own_ms ? parked_ms : own_ms) * PL_MS_NS;

    return pause.is_pausing && pause.left_ns < ns ? pause.left_ns : ns;
}

static uint32_t deferrable_count(const struct pl_driver *driver, struct pl_shard_pause pause)
{
    if (pl_shard_awaits_commit(driver->shard) || pause.missing_writes > DEFERRED_MAX)
        return DEFERRED_MAX;
    return (uint32_t)pause.missing_writes;
}

/* Under the lock. A member that stops may have to wait for others, and one that does not for its own workers alone. */
static bool may_sleep(const struct pl_driver *driver)
{
    if (work_waits(driver) || driver->messages != NULL || driver->has_new_commit)
        return false;
    return !driver->stop || driver->member || pl_round_has_busy_task(&driver->round);
}

/* Take the new operations, and return the new jobs. Sleep first when there are none and nothing else is to be done. */
static struct pl_driver_job *take_inbox(struct pl_driver *driver, bool sleep, struct pl_round_inbox *out)
{
    bool is_paced = pl_shard_is_paced(driver->shard);
    struct pl_shard_pause pause = pl_shard_pause(driver->shard);
    struct timespec until = pl_timed_wait_end(sleep_ns(driver, is_paced, pause));
    struct pl_operation_queue unconfirmed;
    struct pl_driver_job *jobs;
    bool timed_out = false;

    pthread_mutex_lock(&driver->lock);
    publish_stats(driver);
    measure_pacing(driver, is_paced);
    if (driver->member)
        pl_lag_note(&driver->lag, driver->stats.last_entry, driver->stats.applied_entry, now_ms());
    driver->has_left = !driver->round.hands_over;
    driver->deferrable = deferrable_count(driver, pause);
    count_deferred(driver, driver->inbox.first);
    driver->awaits_round = pl_shard_is_confirming(driver->shard);
    while (sleep && !timed_out && may_sleep(driver))
        timed_out = !pl_sleeper_sleep(&driver->sleeper, &driver->lock, &until);
    driver->deferrable = 0;
    if (driver->stop)
        pl_shard_stop_background_work(driver->shard);
    pl_shard_submit(driver->shard, pl_operation_queue_take_all(&driver->inbox));
    *out = (struct pl_round_inbox){ .messages = driver->messages,
                                    .commit = driver->commit,
                                    .leaves = driver->leaves,
                                    .stops = driver->stop };
    jobs = driver->jobs_first;
    driver->jobs_first = driver->jobs_last = NULL;
    driver->has_new_commit = false;
    driver->messages = NULL;
    driver->messages_end = &driver->messages;
    unconfirmed = driver->unconfirmed;
    driver->unconfirmed = (struct pl_operation_queue){ 0 };
    driver->awaits_round = false;
    pthread_mutex_unlock(&driver->lock);
    pl_shard_confirm_operations(driver->shard, unconfirmed);
    return jobs;
}

static void run_jobs(struct pl_driver *driver, struct pl_driver_job *job)
{
    while (job != NULL) {
        struct pl_driver_job *next = job->next;

        job->body(driver->shard, job); /* `job` may be freed now */
        job = next;
    }
}

static bool must_go_on(struct pl_driver *driver)
{
    bool stop;

    pthread_mutex_lock(&driver->lock);
    stop = driver->stop && !work_waits(driver);
    pthread_mutex_unlock(&driver->lock);
    if (!stop)
        return true;
    if (pl_round_has_busy_task(&driver->round) || pl_shard_has_waiting(driver->shard))
        return true;
    /* A lack of memory must not prevent the end: the next start finds what is durable. */
    return pl_shard_failed(driver->shard, NULL) == 0 && !pl_shard_is_idle(driver->shard) &&
           !pl_round_is_stuck_for_long(&driver->round);
}

static void *drive(void *arg)
{
    struct pl_driver *driver = arg;
    struct pl_round_inbox inbox;
    bool more = false;

    while (must_go_on(driver)) {
        struct pl_driver_job *jobs = take_inbox(driver, !more, &inbox);

        pl_round_begin(&driver->round, &inbox);
        run_jobs(driver, jobs);
        more = pl_round_end(&driver->round);
    }
    /* Or the links would go on with its last heartbeats, and nobody would take over. */
    if (driver->member)
        driver->round.callbacks.beat(driver->round.callbacks.state, 0);
    return NULL;
}

/* ---- without threads -------------------------------------------------------------------------------- */

static bool is_at_rest(const struct pl_driver *driver)
{
    return driver->member && !driver->threads;
}

/* Do here what the workers do otherwise. True when there is more to do at once. */
static bool turn_inline(struct pl_driver *driver)
{
    struct pl_shard *shard = driver->shard;
    struct pl_reason why;
    bool more;

    why.text[0] = '\0'; /* all of it would be a kilobyte in every write */
    /* Apply first: a batch that found no memory or room earlier must not hold up the rest. */
    pl_shard_apply(shard);
    pl_round_hand_out(&driver->round);
    pl_shard_tick(shard);
    if (pl_shard_wants_checkpoint(shard))
        pl_shard_end_checkpoint(shard, pl_shard_run_checkpoint(shard, &why), &why);
    if (pl_shard_wants_prepare(shard))
        (void)pl_shard_run_prepare(shard, &why); /* it is tried again, and the failure is logged */
    more = pl_shard_turn(shard);
    while (pl_shard_wants_sync(shard))
        pl_shard_end_sync(shard, pl_shard_run_sync(shard, &why), &why);
    pl_shard_apply(shard);
    pl_round_hand_out(&driver->round);
    return more;
}

/*
 * Turn the shard until every operation has its reply and nothing is left to do. Without threads nobody can
 * free memory meanwhile. So after some turns without enough memory the reply is PL_EUNSURE.
 */
static void drive_inline(struct pl_driver *driver)
{
    struct pl_shard *shard = driver->shard;
    uint32_t stuck_turns = 0;
    bool more;

    if (is_at_rest(driver))
        return;
    do {
        more = turn_inline(driver);
        if (pl_shard_failed(shard, NULL) != 0) {
            more = pl_shard_has_waiting(shard);
        } else if (!pl_shard_wants_apply(shard)) {
            more = more || !pl_shard_is_idle(shard) || pl_shard_has_background_work(shard) ||
                   pl_shard_has_waiting(shard);
        } else if (++stuck_turns < INLINE_STUCK_TURNS_MAX) {
            more = true;
        } else {
            pl_shard_fail_waiting(shard);
            pl_round_hand_out(&driver->round);
            more = pl_shard_has_waiting(shard);
        }
    } while (more);
}

/* ---- the interface ---------------------------------------------------------------------------------- */

static void end_threads(struct pl_driver *driver)
{
    for (struct worker *worker = driver->workers; worker < driver->workers + PL_DISK_TASKS; worker++) {
        pthread_mutex_lock(&driver->lock);
        driver->workers_stop = true;
        pl_sleeper_unlock_and_wake(&worker->sleeper, &driver->lock);
        if (worker->started)
            pthread_join(worker->thread, NULL);
    }
}

static int start_threads(struct pl_driver *driver, struct pl_reason *why)
{
    int rc =
        pl_shard_syncs_at_once(driver->shard) ? 0 : start_worker(&driver->workers[PL_DISK_SYNC], "pl-sync");

    pl_shard_start_pacing(driver->shard);
    if (rc == 0)
        rc = start_worker(&driver->workers[PL_DISK_CHECKPOINT], "pl-checkpoint");
    if (rc == 0)
        rc = start_worker(&driver->workers[PL_DISK_PREPARE], "pl-prepare");
    if (rc == 0)
        rc = pl_driver_thread(&driver->thread, "pl-shard", drive, driver);
    if (rc != 0) {
        pl_reason_set(why, rc, "the shard's threads could not be started");
        end_threads(driver);
    }
    return rc;
}

static void free_driver(struct pl_driver *driver)
{
    while (driver->messages != NULL) {
        struct pl_group_message *next = driver->messages->next;

        driver->round.callbacks.received(driver->round.callbacks.state, driver->messages, 0);
        driver->messages = next;
    }
    pthread_mutex_destroy(&driver->lock);
    pl_sleeper_deinit(&driver->sleeper);
    for (enum pl_disk_task task = 0; task < PL_DISK_TASKS; task++)
        pl_sleeper_deinit(&driver->workers[task].sleeper);
    pl_round_deinit(&driver->round);
    free(driver);
}

int pl_driver_start(struct pl_shard *shard, bool threads, const struct pl_round_callbacks *callbacks,
                    struct pl_driver **out, struct pl_reason *why)
{
    struct pl_driver *driver = calloc(1, sizeof *driver);
    struct pl_round_host host = {
        .now_ms = round_now_ms, .start = start_task, .collect = collect_task, .state = driver
    };
    int rc;

    if (driver == NULL)
        return PL_ENOMEM;
    driver->shard = shard;
    pl_round_init(&driver->round, shard, callbacks, &host);
    driver->threads = threads;
    driver->member = driver->round.is_member;
    driver->messages_end = &driver->messages;
    driver->stats = pl_shard_stats(shard);
    pthread_mutex_init(&driver->lock, NULL);
    pl_sleeper_init(&driver->sleeper);
    for (enum pl_disk_task task = 0; task < PL_DISK_TASKS; task++) {
        driver->workers[task] = (struct worker){ .driver = driver, .task = task };
        pl_sleeper_init(&driver->workers[task].sleeper);
    }
    pl_round_hand_out(&driver->round);
    rc = threads ? start_threads(driver, why) : 0;
    if (rc != 0) {
        free_driver(driver);
        return rc;
    }
    /* An index that the modules have just added must be filled now, because no thread does it later. */
    if (!threads)
        drive_inline(driver);
    *out = driver;
    return 0;
}

static bool has_left(struct pl_driver *driver)
{
    bool left;

    pthread_mutex_lock(&driver->lock);
    left = driver->has_left;
    pthread_mutex_unlock(&driver->lock);
    return left;
}

bool pl_driver_leave(struct pl_driver *driver)
{
    uint64_t began_ms = now_ms();

    if (!driver->member)
        return true;
    pthread_mutex_lock(&driver->lock);
    driver->leaves = true;
    pthread_mutex_unlock(&driver->lock);
    while (!has_left(driver) && now_ms() - began_ms < LEAVE_MS_MAX)
        nanosleep(&(struct timespec){ .tv_nsec = LEAVE_STEP_MS * PL_MS_NS }, NULL);
    return has_left(driver);
}

int pl_driver_stop(struct pl_driver *driver, struct pl_reason *why)
{
    int rc;

    if (driver->threads) {
        pthread_mutex_lock(&driver->lock);
        driver->stop = true;
        pl_sleeper_unlock_and_wake(&driver->sleeper, &driver->lock);
        pthread_join(driver->thread, NULL);
        end_threads(driver);
    } else if (pl_shard_failed(driver->shard, NULL) == 0) {
        pl_shard_stop_background_work(driver->shard);
        drive_inline(driver);
    }
    rc = pl_shard_close(driver->shard, !is_at_rest(driver), why);
    free_driver(driver);
    return rc;
}

void pl_driver_submit(struct pl_driver *driver, struct pl_operation *first, struct pl_operation *last)
{
    if (!driver->threads) {
        PL_ASSERT(!driver->member);
        pl_shard_submit(driver->shard, first);
        drive_inline(driver);
        return;
    }
    pthread_mutex_lock(&driver->lock);
    pl_operation_queue_append(&driver->inbox, first, last);
    count_deferred(driver, first);
    if (driver->deferrable > 0)
        pthread_mutex_unlock(&driver->lock);
    else
        pl_sleeper_unlock_and_wake(&driver->sleeper, &driver->lock);
}

void pl_driver_confirm_operations(struct pl_driver *driver, struct pl_operation_queue operations)
{
    if (!driver->threads) {
        pl_shard_confirm_operations(driver->shard, operations);
        drive_inline(driver);
        return;
    }
    pthread_mutex_lock(&driver->lock);
    pl_operation_queue_append(&driver->unconfirmed, operations.first, operations.last);
    if (driver->awaits_round)
        pthread_mutex_unlock(&driver->lock);
    else
        pl_sleeper_unlock_and_wake(&driver->sleeper, &driver->lock);
}

void pl_driver_receive(struct pl_driver *driver, struct pl_group_message *message)
{
    message->next = NULL;
    pthread_mutex_lock(&driver->lock);
    *driver->messages_end = message;
    driver->messages_end = &message->next;
    pl_sleeper_unlock_and_wake(&driver->sleeper, &driver->lock);
}

void pl_driver_learn_commit(struct pl_driver *driver, uint64_t term, uint64_t entry)
{
    pthread_mutex_lock(&driver->lock);
    if (entry > driver->commit.entry) {
        driver->commit = (struct pl_round_commit){ .term = term, .entry = entry };
        driver->has_new_commit = true;
    }
    pl_sleeper_unlock_and_wake(&driver->sleeper, &driver->lock);
}

void pl_driver_run(struct pl_driver *driver, struct pl_driver_job *job)
{
    job->next = NULL;
    if (!driver->threads) {
        job->body(driver->shard, job);
        drive_inline(driver);
        return;
    }
    pthread_mutex_lock(&driver->lock);
    if (driver->jobs_last == NULL)
        driver->jobs_first = job;
    else
        driver->jobs_last->next = job;
    driver->jobs_last = job;
    pl_sleeper_unlock_and_wake(&driver->sleeper, &driver->lock);
}

struct call {
    struct pl_driver_job job;
    int (*body)(struct pl_shard *shard, void *state);
    void *state;
    struct pl_confirmation confirmation; /* in place of `body` */
    int rc;
    sem_t done;
};

static void run_call(struct pl_shard *shard, struct pl_driver_job *job)
{
    struct call *call = pl_container_of(job, struct call, job);

    call->rc = call->body(shard, call->state);
    sem_post(&call->done);
}

static int wait_for_call(struct pl_driver *driver, struct call *call)
{
    sem_init(&call->done, 0, 0);
    pl_driver_run(driver, &call->job);
    while (sem_wait(&call->done) != 0)
        continue; /* a signal */
    sem_destroy(&call->done);
    return call->rc;
}

int pl_driver_call(struct pl_driver *driver, int (*body)(struct pl_shard *shard, void *state), void *state)
{
    return wait_for_call(driver, &(struct call){ .job.body = run_call, .body = body, .state = state });
}

static void confirmed(struct pl_shard *shard, struct pl_confirmation *confirmation, int rc)
{
    struct call *call = pl_container_of(confirmation, struct call, confirmation);

    (void)shard;
    call->rc = rc;
    sem_post(&call->done);
}

static void confirm(struct pl_shard *shard, struct pl_driver_job *job)
{
    pl_shard_confirm(shard, &pl_container_of(job, struct call, job)->confirmation);
}

int pl_driver_confirm(struct pl_driver *driver)
{
    return wait_for_call(driver, &(struct call){ .job.body = confirm, .confirmation.done = confirmed });
}

struct pl_shard_stats pl_driver_stats(struct pl_driver *driver)
{
    struct pl_shard_stats stats;

    if (!driver->threads)
        return pl_shard_stats(driver->shard);
    pthread_mutex_lock(&driver->lock);
    stats = driver->stats;
    pthread_mutex_unlock(&driver->lock);
    return stats;
}

uint32_t pl_driver_cpu_percent(struct pl_driver *driver)
{
    struct timespec used;
    clockid_t clock;
    uint32_t percent;

    if (!driver->threads || pthread_getcpuclockid(driver->thread, &clock) != 0)
        return 0;
    pthread_mutex_lock(&driver->lock);
    percent = clock_gettime(clock, &used) != 0
                  ? 0
                  : pl_utilization_sample(&driver->utilization,
                                          (uint64_t)used.tv_sec * 1000 * PL_MS_NS + (uint64_t)used.tv_nsec,
                                          now_ns());
    pthread_mutex_unlock(&driver->lock);
    return percent;
}

struct pl_driver_times pl_driver_times(struct pl_driver *driver)
{
    struct pl_driver_times times = { 0 };

    if (!driver->threads)
        return times;
    pthread_mutex_lock(&driver->lock);
    times = (struct pl_driver_times){ .syncs = driver->workers[PL_DISK_SYNC].times,
                                      .checkpoint_ns = driver->workers[PL_DISK_CHECKPOINT].times.sum_ns,
                                      .paced_ns = driver->paced_ns,
                                      .log_entries = driver->log_entries,
                                      .raft_messages = driver->raft_messages };
    pthread_mutex_unlock(&driver->lock);
    return times;
}

uint64_t pl_driver_behind_ms(struct pl_driver *driver)
{
    uint64_t behind_ms;

    pthread_mutex_lock(&driver->lock);
    behind_ms = pl_lag_ms(&driver->lag, now_ms());
    pthread_mutex_unlock(&driver->lock);
    return behind_ms;
}
