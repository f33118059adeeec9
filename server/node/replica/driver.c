/* SPDX-License-Identifier: MIT */
#include "node/replica/driver.h"

#include "base/crash.h"
#include "base/deadline.h"
#include "base/sleeper.h"
#include "engine/shard/cross_group.h"
#include "engine/shard/leadership.h"
#include "engine/shard/parked_calls.h"
#include "engine/shard/pipeline.h"
#include "node/replica/lag.h"
#include "node/replica/utilization.h"

#include <semaphore.h>
#include <stdlib.h>
#include <time.h>

enum {
    LUA_STACK_BYTES = 16 << 20,
    TICK_MS = 50,        /* while anything happens */
    REST_TICK_MS = 250,  /* while nothing does */
    MEMBER_TICK_MS = 10, /* in a cluster, where others wait for signs of life */
    HEARD_TICK_MS = 30,  /* an idle member that has just heard another has no timer about to run out */
    QUIET_TICK_MS = 80,  /* the longest sleep of a quiet member. A follower's heartbeat comes sooner */
    QUIET_AFTER_MS = 1000,
    PACED_TICK_MS = 1,
    STUCK_MS_MAX = 5000, /* a durable write waits so long for memory */
    SYNC_TIMEOUTS = 5,   /* a leader hands over when a sync takes this many election time-outs */
    INLINE_STUCK_TURNS_MAX = 3,
    LEAVE_MS_MAX = 1000, /* to hand over the lead */
    LEAVE_STEP_MS = 2,
    DEFERRED_MAX = 64, /* operations that wait for the shard's thread without waking it */
};

/* A worker does one task at a time for the shard, and says when it is done. */
struct worker {
    struct pl_driver *driver;
    pthread_t thread;
    struct pl_sleeper sleeper;
    bool started, busy, done;
    struct pl_histogram times; /* of its tasks since the start */
    int rc;
    struct pl_reason why;
    int (*body)(struct pl_shard *shard, struct pl_reason *why);
};

/* What a reply of the leader has said. */
struct commit {
    uint64_t term, entry;
    bool unseen; /* by the shard's thread */
};

struct pl_driver {
    struct pl_shard *shard;
    struct pl_driver_callbacks callbacks;
    bool threads;
    bool member; /* of a cluster */
    bool told_failed;
    bool has_heard;         /* another member, in the last round */
    uint64_t stuck_ms;      /* since when a durable batch finds no memory to be applied; 0: none does */
    bool hands_over;        /* others may still take the lead: see pl_shard_leave() */
    struct pl_buf request;  /* scratch */
    uint64_t applied_entry; /* as last published */
    uint64_t ticked_ms;     /* when the last tick was */
    uint64_t grown_ms;      /* when a member's log last changed */
    uint64_t sent_messages; /* since the last round */
    pthread_t thread;

    pthread_mutex_t lock;      /* of everything below */
    struct pl_sleeper sleeper; /* the shard's thread */
    struct pl_operation_queue inbox;
    uint32_t deferrable; /* this many more operations may wait for a commit, which wakes the shard anyway */
    struct pl_driver_job *jobs_first, *jobs_last;
    struct pl_group_message *messages, **messages_end; /* of other members */
    struct commit commit;
    bool leaves;       /* it hands the lead to others, whenever it has it */
    bool has_left;     /* or there is nobody to take it */
    bool stop;         /* for the shard's thread: end when everything is finished */
    bool workers_stop; /* after it */
    struct worker sync, checkpointer, preparer;
    uint64_t sync_ms;            /* when the last sync began */
    uint64_t follower_sync_ms;   /* how long the last sync took that ended before this node was elected */
    struct pl_shard_stats stats; /* with threads: as of the last turn */
    struct pl_lag lag;           /* a member's */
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

/* ---- workers ---------------------------------------------------------------------------------------- */

static void *work(void *arg)
{
    struct worker *worker = arg;
    struct pl_driver *driver = worker->driver;
    uint64_t began_ns;

    pthread_mutex_lock(&driver->lock);
    for (;;) {
        while (!(worker->busy && !worker->done) && !driver->workers_stop)
            pl_sleeper_sleep(&worker->sleeper, &driver->lock, NULL);
        if (!worker->busy || worker->done)
            break; /* told to stop, with nothing to do */
        pthread_mutex_unlock(&driver->lock);
        worker->why.text[0] = '\0';
        began_ns = now_ns();
        worker->rc = worker->body(driver->shard, &worker->why);
        pthread_mutex_lock(&driver->lock);
        pl_histogram_add(&worker->times, now_ns() - began_ns);
        worker->done = true;
        pl_sleeper_unlock_and_wake(&driver->sleeper, &driver->lock);
        pthread_mutex_lock(&driver->lock);
    }
    pthread_mutex_unlock(&driver->lock);
    return NULL;
}

static int start_worker(struct pl_driver *driver, struct worker *worker, const char *name)
{
    worker->driver = driver;
    if (pthread_create(&worker->thread, NULL, work, worker) != 0)
        return PL_ENOMEM;
    pthread_setname_np(worker->thread, name);
    worker->started = true;
    return 0;
}

static void give(struct pl_driver *driver, struct worker *worker,
                 int (*body)(struct pl_shard *, struct pl_reason *))
{
    pthread_mutex_lock(&driver->lock);
    worker->body = body;
    worker->done = false;
    worker->busy = true;
    pl_sleeper_unlock_and_wake(&worker->sleeper, &driver->lock);
}

/* True when the worker has finished; it is then free for more. */
static bool collect(struct pl_driver *driver, struct worker *worker)
{
    bool done;

    pthread_mutex_lock(&driver->lock);
    done = worker->done;
    if (done)
        worker->busy = worker->done = false;
    pthread_mutex_unlock(&driver->lock);
    return done;
}

/* ---- the shard's thread ----------------------------------------------------------------------------- */

static uint64_t now_ms(void)
{
    return now_ns() / 1000000;
}

/* If a node won its election with a slow disk, the other disks are no faster, and handing over would never end. */
static bool disk_hangs(const struct pl_driver *driver)
{
    return driver->member && driver->sync.busy &&
           now_ms() - driver->sync_ms >=
               SYNC_TIMEOUTS * pl_shard_election_timeout_ms(driver->shard) + 2 * driver->follower_sync_ms;
}

static void publish_role(struct pl_driver *driver)
{
    struct pl_shard_role role = pl_shard_role(driver->shard);

    driver->applied_entry = role.applied_entry;
    role.disk_hangs = disk_hangs(driver);
    driver->callbacks.role(driver->callbacks.state, &role);
}

static void hand_out(struct pl_driver *driver)
{
    struct pl_tables *tables = pl_shard_take_tables(driver->shard);
    struct pl_operation *finished;
    const char *sentence;
    int rc = pl_shard_failed(driver->shard, &sentence);

    if (tables != NULL)
        driver->callbacks.tables(driver->callbacks.state, tables);
    if (driver->member)
        publish_role(driver);
    /* Call this before any client gets a reply that shows the failure. */
    if (rc != 0 && !driver->told_failed) {
        driver->told_failed = true;
        driver->callbacks.failed(driver->callbacks.state, rc, sentence);
    }
    if (pl_shard_take_streamed(driver->shard))
        driver->callbacks.streamed(driver->callbacks.state);
    if (pl_shard_take_invalidated(driver->shard))
        driver->callbacks.invalidated(driver->callbacks.state);
    finished = pl_shard_take(driver->shard);
    if (finished != NULL)
        driver->callbacks.finished(driver->callbacks.state, finished);
}

/* Messages to other members leave as early as they can: beside a sync, and before anything is applied. */
static void send_messages(struct pl_driver *driver)
{
    struct pl_group_message *first = driver->member ? pl_shard_take_messages(driver->shard) : NULL;

    for (const struct pl_group_message *message = first; message != NULL; message = message->next)
        driver->sent_messages++;
    if (first != NULL)
        driver->callbacks.messages(driver->callbacks.state, first);
}

/* A journal in memory has no worker. */
static void sync_here(struct pl_driver *driver)
{
    struct worker *sync = &driver->sync;

    while (pl_shard_wants_sync(driver->shard)) {
        uint64_t began_ns = now_ns();

        sync->why.text[0] = '\0';
        sync->rc = pl_shard_run_sync(driver->shard, &sync->why);
        pthread_mutex_lock(&driver->lock);
        pl_histogram_add(&sync->times, now_ns() - began_ns);
        pthread_mutex_unlock(&driver->lock);
        pl_shard_end_sync(driver->shard, sync->rc, &sync->why);
    }
}

static void run_syncer(struct pl_driver *driver)
{
    if (!driver->sync.started)
        sync_here(driver);
    if (driver->sync.busy && collect(driver, &driver->sync)) {
        if (driver->member && !pl_shard_is_elected(driver->shard))
            driver->follower_sync_ms = now_ms() - driver->sync_ms;
        pl_shard_end_sync(driver->shard, driver->sync.rc, &driver->sync.why);
    }
    if (!driver->sync.busy && pl_shard_wants_sync(driver->shard)) {
        driver->sync_ms = now_ms();
        give(driver, &driver->sync, pl_shard_run_sync);
    }
    send_messages(driver);
}

static void ask_copy(struct pl_driver *driver)
{
    uint16_t from;

    if (!driver->member)
        return;
    pl_buf_clear(&driver->request);
    from = pl_shard_ask_copy(driver->shard, &driver->request);
    if (from != 0 && pl_buf_status(&driver->request) == 0)
        driver->callbacks.ask_copy(driver->callbacks.state, from, pl_buf_view(&driver->request));
}

static void run_checkpointer(struct pl_driver *driver)
{
    struct worker *checkpointer = &driver->checkpointer;

    if (checkpointer->busy && collect(driver, checkpointer))
        pl_shard_end_checkpoint(driver->shard, checkpointer->rc, &checkpointer->why);
    if (!checkpointer->busy && pl_shard_wants_checkpoint(driver->shard))
        give(driver, checkpointer, pl_shard_run_checkpoint);
}

/* Beside a checkpoint, which may take long: writes wait when there is no segment to go on in. */
static void run_preparer(struct pl_driver *driver)
{
    struct worker *preparer = &driver->preparer;

    if (preparer->busy)
        (void)collect(driver, preparer);
    if (!preparer->busy && pl_shard_wants_prepare(driver->shard))
        give(driver, preparer, pl_shard_run_prepare);
}

static bool has_busy_worker(const struct pl_driver *driver)
{
    return driver->sync.busy || driver->checkpointer.busy || driver->preparer.busy;
}

/* Under the lock. */
static bool work_waits(const struct pl_driver *driver)
{
    return (driver->inbox.first != NULL && driver->deferrable == 0) || driver->jobs_first != NULL ||
           driver->sync.done || driver->checkpointer.done || driver->preparer.done;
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
    driver->raft_messages += driver->sent_messages;
    driver->sent_messages = 0;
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

    if (due_ms > MEMBER_TICK_MS)
        return due_ms < QUIET_TICK_MS ? due_ms : QUIET_TICK_MS;
    if (driver->member)
        return driver->has_heard && driver->stats.whole && pl_shard_is_idle(driver->shard) ? HEARD_TICK_MS
                                                                                           : MEMBER_TICK_MS;
    return pl_shard_is_idle(driver->shard) ? REST_TICK_MS : TICK_MS;
}

/* A commit may need the entries that the next tick sends to the lazy follower, so other events must not put that tick off. */
static uint64_t sleep_ms(const struct pl_driver *driver)
{
    uint64_t passed_ms;

    if (pl_shard_awaits_readers(driver->shard))
        return PACED_TICK_MS;
    if (!pl_shard_awaits_commit(driver->shard))
        return tick_ms(driver);
    passed_ms = now_ms() - driver->ticked_ms;
    return passed_ms < MEMBER_TICK_MS ? MEMBER_TICK_MS - passed_ms : 0;
}

/* Under the lock. A member that stops may have to wait for others, and one that does not for its own workers alone. */
static bool may_sleep(const struct pl_driver *driver)
{
    if (work_waits(driver) || driver->messages != NULL || driver->commit.unseen)
        return false;
    return !driver->stop || driver->member || has_busy_worker(driver);
}

/* What has come since the last round. */
struct inbox {
    struct pl_driver_job *jobs;
    struct pl_group_message *messages;
    struct commit commit;
    bool leaves, stop;
};

/* Take the new operations. Sleep first when there are none and nothing else is to be done. */
static void take_inbox(struct pl_driver *driver, bool sleep, struct inbox *out)
{
    bool is_paced = pl_shard_is_paced(driver->shard);
    uint64_t own_ms = is_paced ? PACED_TICK_MS : sleep_ms(driver);
    uint64_t parked_ms = pl_shard_parked_due_in_ms(driver->shard);
    struct timespec until = pl_deadline_in((parked_ms < own_ms ? parked_ms : own_ms) * PL_MS_NS);
    bool timed_out = false;

    pthread_mutex_lock(&driver->lock);
    publish_stats(driver);
    measure_pacing(driver, is_paced);
    if (driver->member)
        pl_lag_note(&driver->lag, driver->stats.last_entry, driver->stats.applied_entry, now_ms());
    driver->has_left = !driver->hands_over;
    driver->deferrable = pl_shard_awaits_commit(driver->shard) ? DEFERRED_MAX : 0;
    count_deferred(driver, driver->inbox.first);
    while (sleep && !timed_out && may_sleep(driver))
        timed_out = !pl_sleeper_sleep(&driver->sleeper, &driver->lock, &until);
    driver->deferrable = 0;
    if (driver->stop)
        pl_shard_stop_background_work(driver->shard);
    pl_shard_submit(driver->shard, pl_operation_queue_take_all(&driver->inbox));
    *out = (struct inbox){ .jobs = driver->jobs_first,
                           .messages = driver->messages,
                           .commit = driver->commit,
                           .leaves = driver->leaves,
                           .stop = driver->stop };
    driver->jobs_first = driver->jobs_last = NULL;
    driver->commit.unseen = false;
    driver->messages = NULL;
    driver->messages_end = &driver->messages;
    pthread_mutex_unlock(&driver->lock);
}

/*
 * Before the tick: a timer must not run out on news that is already there. A follower that stops does not listen any more,
 * or a busy leader would keep it for ever.
 */
static void receive(struct pl_driver *driver, const struct inbox *inbox)
{
    struct pl_group_message *message = inbox->messages;
    bool listens = !inbox->stop || pl_shard_stats(driver->shard).leads;

    driver->has_heard = message != NULL;
    while (message != NULL) {
        struct pl_group_message *next = message->next;

        driver->callbacks.received(driver->callbacks.state, message,
                                   listens ? pl_shard_receive(driver->shard, message) : 0);
        message = next;
    }
    if (listens && inbox->commit.entry > driver->applied_entry)
        pl_shard_learn_commit(driver->shard, inbox->commit.term, inbox->commit.entry);
}

static void run_jobs(struct pl_driver *driver, struct pl_driver_job *job)
{
    while (job != NULL) {
        struct pl_driver_job *next = job->next;

        job->body(driver->shard, job); /* `job` may be freed now */
        job = next;
    }
}

static bool is_stuck_for_long(const struct pl_driver *driver)
{
    return driver->stuck_ms != 0 && now_ms() - driver->stuck_ms >= STUCK_MS_MAX;
}

static bool must_go_on(struct pl_driver *driver)
{
    bool stop;

    pthread_mutex_lock(&driver->lock);
    stop = driver->stop && !work_waits(driver);
    pthread_mutex_unlock(&driver->lock);
    if (!stop)
        return true;
    if (has_busy_worker(driver) || pl_shard_has_waiting(driver->shard))
        return true;
    /* A lack of memory must not prevent the end: the next start finds what is durable. */
    return pl_shard_failed(driver->shard, NULL) == 0 && !pl_shard_is_idle(driver->shard) &&
           !is_stuck_for_long(driver);
}

/*
 * One round. The next sync starts before the batch that has just become durable is
 * applied, so that disk and processor work at the same time.
 */
static bool turn(struct pl_driver *driver, struct pl_driver_job *jobs)
{
    bool more;

    run_syncer(driver);
    run_jobs(driver, jobs);
    pl_shard_apply(driver->shard);
    hand_out(driver);
    more = pl_shard_turn(driver->shard);
    run_syncer(driver);
    run_checkpointer(driver);
    run_preparer(driver);
    hand_out(driver);
    return more || pl_shard_wants_apply(driver->shard);
}

/* Timed work follows the clock, however busy the shard is. */
static void tick(struct pl_driver *driver)
{
    uint64_t now = now_ms();

    if (now - driver->ticked_ms < (driver->member ? MEMBER_TICK_MS : TICK_MS))
        return;
    driver->ticked_ms = now;
    pl_shard_tick(driver->shard);
}

/* Applying may have to wait for memory. When that takes too long, those who wait for it are told. */
static bool note_stuck(struct pl_driver *driver)
{
    if (!pl_shard_is_stuck(driver->shard)) {
        driver->stuck_ms = 0;
        return false;
    }
    if (driver->stuck_ms == 0)
        driver->stuck_ms = now_ms();
    if (is_stuck_for_long(driver)) {
        pl_shard_fail_waiting(driver->shard);
        hand_out(driver);
    }
    return true;
}

static void *drive(void *arg)
{
    struct pl_driver *driver = arg;
    struct inbox inbox;
    bool more = false;

    while (must_go_on(driver)) {
        take_inbox(driver, !more, &inbox);
        receive(driver, &inbox);
        tick(driver);
        if (inbox.leaves)
            driver->hands_over = pl_shard_leave_for_good(driver->shard);
        else if (disk_hangs(driver))
            pl_shard_leave(driver->shard);
        if (driver->member)
            driver->callbacks.beat(driver->callbacks.state, pl_shard_beat(driver->shard));
        more = turn(driver, inbox.jobs);
        ask_copy(driver);
        if (driver->member)
            driver->callbacks.turned(driver->callbacks.state, driver->shard);
        if (note_stuck(driver))
            more = false; /* the next turn need not come at once */
    }
    /* Or the links would go on with its last heartbeats, and nobody would take over. */
    if (driver->member)
        driver->callbacks.beat(driver->callbacks.state, 0);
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
    hand_out(driver);
    pl_shard_tick(shard);
    if (pl_shard_wants_checkpoint(shard))
        pl_shard_end_checkpoint(shard, pl_shard_run_checkpoint(shard, &why), &why);
    if (pl_shard_wants_prepare(shard))
        (void)pl_shard_run_prepare(shard, &why); /* it is tried again, and the failure is logged */
    more = pl_shard_turn(shard);
    while (pl_shard_wants_sync(shard))
        pl_shard_end_sync(shard, pl_shard_run_sync(shard, &why), &why);
    pl_shard_apply(shard);
    hand_out(driver);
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
            hand_out(driver);
            more = pl_shard_has_waiting(shard);
        }
    } while (more);
}

/* ---- the interface ---------------------------------------------------------------------------------- */

static void end_worker(struct pl_driver *driver, struct worker *worker)
{
    pthread_mutex_lock(&driver->lock);
    driver->workers_stop = true;
    pl_sleeper_unlock_and_wake(&worker->sleeper, &driver->lock);
    if (worker->started)
        pthread_join(worker->thread, NULL);
}

static void end_threads(struct pl_driver *driver)
{
    end_worker(driver, &driver->sync);
    end_worker(driver, &driver->checkpointer);
    end_worker(driver, &driver->preparer);
}

static int start_threads(struct pl_driver *driver, struct pl_reason *why)
{
    int rc = pl_shard_syncs_at_once(driver->shard) ? 0 : start_worker(driver, &driver->sync, "pl-sync");

    pl_shard_start_pacing(driver->shard);
    if (rc == 0)
        rc = start_worker(driver, &driver->checkpointer, "pl-checkpoint");
    if (rc == 0)
        rc = start_worker(driver, &driver->preparer, "pl-prepare");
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

        driver->callbacks.received(driver->callbacks.state, driver->messages, 0);
        driver->messages = next;
    }
    pthread_mutex_destroy(&driver->lock);
    pl_sleeper_deinit(&driver->sleeper);
    pl_sleeper_deinit(&driver->sync.sleeper);
    pl_sleeper_deinit(&driver->checkpointer.sleeper);
    pl_sleeper_deinit(&driver->preparer.sleeper);
    pl_buf_deinit(&driver->request);
    free(driver);
}

int pl_driver_start(struct pl_shard *shard, bool threads, const struct pl_driver_callbacks *callbacks,
                    struct pl_driver **out, struct pl_reason *why)
{
    struct pl_driver *driver = calloc(1, sizeof *driver);
    int rc;

    if (driver == NULL)
        return PL_ENOMEM;
    driver->shard = shard;
    driver->callbacks = *callbacks;
    driver->threads = threads;
    driver->member = pl_shard_lease(shard) != NULL;
    driver->hands_over = true;
    driver->messages_end = &driver->messages;
    driver->stats = pl_shard_stats(shard);
    pthread_mutex_init(&driver->lock, NULL);
    pl_sleeper_init(&driver->sleeper);
    pl_sleeper_init(&driver->sync.sleeper);
    pl_sleeper_init(&driver->checkpointer.sleeper);
    pl_sleeper_init(&driver->preparer.sleeper);
    hand_out(driver);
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
    if (entry > driver->commit.entry)
        driver->commit = (struct commit){ .term = term, .entry = entry, .unseen = true };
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
    int rc;
    sem_t done;
};

static void run_call(struct pl_shard *shard, struct pl_driver_job *job)
{
    struct call *call = pl_container_of(job, struct call, job);

    call->rc = call->body(shard, call->state);
    sem_post(&call->done);
}

int pl_driver_call(struct pl_driver *driver, int (*body)(struct pl_shard *shard, void *state), void *state)
{
    struct call call = { .job.body = run_call, .body = body, .state = state };

    sem_init(&call.done, 0, 0);
    pl_driver_run(driver, &call.job);
    while (sem_wait(&call.done) != 0)
        continue; /* a signal */
    sem_destroy(&call.done);
    return call.rc;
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
    times = (struct pl_driver_times){ .syncs = driver->sync.times,
                                      .checkpoint_ns = driver->checkpointer.times.sum_ns,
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
