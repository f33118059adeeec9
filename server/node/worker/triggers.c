/* SPDX-License-Identifier: MIT */
#include "node/worker/triggers.h"

#include "base/timed_wait.h"
#include "node/stream/feed.h"
#include "node/worker/extra_workers.h"
#include "node/worker/letter_request.h"
#include "node/worker/worker_relay.h"

#include <stdio.h>
#include <stdlib.h>

/*
 * What a worker does (work(), or pl_triggers_turn() without threads), until the triggers are stopped:
 *
 *     sleep_until   records are applied, a pause is over, or somebody asks for dead letters
 *     do_next       learn the newest tables and owners; take a request for dead letters, or the lane that is due
 *     step_lane     one step of that lane (node/stream/trigger.h), without the lock; then it is given back
 *
 * A step's reads and writes go through the worker's executor (worker.h). A commit across groups takes several round trips, so a
 * step may leave it to the worker, which takes other lanes meanwhile. The lane is given back when the commit has its reply.
 */

enum { LEARN_PAUSE_NS = 200 * 1000 * 1000, ROUND_NS = 10 * 1000 * 1000 };
enum { SAVE_MS = 1000, LAST_SAVE_MS_MAX = 5000 };
enum { OPEN_STEPS_MAX = 16 }; /* of a worker. Beyond that, a step waits for its commit */

/* A step whose commit is under way. */
struct open_step {
    struct pl_trigger_commit commit;
    struct pl_schedule_task task;
    uint64_t term;
    enum { UNUSED, SUBMITTED, ANSWERED } state;
};

struct worker {
    struct pl_triggers *triggers;
    struct pl_worker *base; /* in the pool */
    struct pl_watch watch;
    uint64_t round_ns; /* when it last began to look for work after a pause */
    struct pl_trigger_context context;
    struct open_step *open_steps; /* OPEN_STEPS_MAX of them, allocated when first needed */
    uint32_t open_count;
    uint64_t
        end_ns; /* an extra worker ends then, unless it is needed again. A permanent one has UINT64_MAX */

    /* Under the lock. */
    bool woken;
};

struct pl_triggers {
    struct pl_workers pool;
    uint64_t database_id;
    atomic_bool are_defined, awaits_modules;
    struct worker workers[PL_WORKERS_MAX];
    bool turning; /* without threads: pl_triggers_turn() is running */

    pthread_mutex_t lock;  /* of everything below */
    pthread_cond_t wake;   /* there is something to do */
    pthread_cond_t urgent; /* the same, but for work that must not wait for the next round */
    pthread_cond_t has_slot;
    struct pl_run_slots slots;
    struct pl_schedule *schedule;
    struct pl_snapshot *snapshot; /* for what the group owns; NULL on a single server */
    struct pl_tables *known;      /* the tables that the schedule has learned; NULL: none yet */
    uint64_t term;                /* in which this node led then */
    struct pl_operation_queue requests;
    bool request_runs; /* only one worker at a time handles dead letters */
};

static const char THREAD_NAME[] = "pl-trigger";

static void finish_all(struct worker *worker);
static void slot_lent(struct pl_run_slots *slots);

/* ---- new and free ----------------------------------------------------------------------------------- */

int pl_triggers_new(const struct pl_workers_options *options, struct pl_triggers **out)
{
    struct pl_triggers *triggers = calloc(1, sizeof *triggers);

    if (triggers == NULL)
        return PL_ENOMEM;
    pl_workers_init(&triggers->pool, options, (uint32_t)options->settings->trigger_threads, &triggers->slots);
    pthread_mutex_init(&triggers->lock, NULL);
    pl_run_slots_init(&triggers->slots, triggers->pool.count, &triggers->lock, slot_lent);
    pl_timed_wait_cond_init(&triggers->has_slot);
    pl_timed_wait_cond_init(&triggers->wake);
    pl_timed_wait_cond_init(&triggers->urgent);
    *out = triggers;
    return 0;
}

void pl_triggers_free(struct pl_triggers *triggers)
{
    if (triggers == NULL)
        return;
    pl_workers_deinit(&triggers->pool);
    pl_schedule_free(triggers->schedule);
    pl_tables_unref(triggers->known);
    pthread_mutex_destroy(&triggers->lock);
    pthread_cond_destroy(&triggers->wake);
    pthread_cond_destroy(&triggers->urgent);
    pthread_cond_destroy(&triggers->has_slot);
    pl_run_slots_deinit(&triggers->slots);
    free(triggers);
}

/* Under the lock. */
static void wake_at_once(struct pl_triggers *triggers)
{
    pthread_cond_broadcast(&triggers->wake);
    pthread_cond_broadcast(&triggers->urgent);
}

/* ---- the modules ------------------------------------------------------------------------------------ */

static bool has_triggers(const struct pl_script *script)
{
    for (uint32_t i = 0; i < pl_script_table_count(script); i++)
        if (pl_script_definition((struct pl_script *)script, i)->trigger_count > 0)
            return true;
    return false;
}

int pl_triggers_load(struct pl_triggers *triggers, const struct pl_script *script,
                     struct pl_worker_scripts *out, struct pl_reason *why)
{
    return triggers == NULL || !has_triggers(script) ? 0 : pl_workers_load(&triggers->pool, script, out, why);
}

static void wake_all(struct pl_triggers *triggers)
{
    pthread_mutex_lock(&triggers->lock);
    for (uint32_t i = 0; i < triggers->pool.capacity; i++)
        triggers->workers[i].woken = true;
    wake_at_once(triggers);
    pthread_mutex_unlock(&triggers->lock);
}

void pl_triggers_switch(struct pl_triggers *triggers, struct pl_worker_scripts *scripts)
{
    if (triggers == NULL)
        return;
    atomic_store(&triggers->are_defined, scripts->all[0] != NULL);
    pl_workers_switch(&triggers->pool, scripts);
    wake_all(triggers);
}

bool pl_triggers_are_defined(const struct pl_triggers *triggers)
{
    return atomic_load(&triggers->are_defined);
}

void pl_triggers_await_modules(struct pl_triggers *triggers, bool awaits)
{
    if (atomic_exchange(&triggers->awaits_modules, awaits) && !awaits)
        wake_all(triggers);
}

/* ---- callbacks of a step ---------------------------------------------------------------------------- */

static void wake_worker(void *state)
{
    struct worker *worker = state;

    pthread_mutex_lock(&worker->triggers->lock);
    worker->woken = true;
    pthread_cond_broadcast(&worker->triggers->wake);
    pthread_mutex_unlock(&worker->triggers->lock);
}

/* The worker finds new records itself, by the partitions' sequence numbers. */
static void notified(struct pl_watch *watch)
{
    (void)watch;
}

static bool is_ending(void *state)
{
    struct pl_workers *pool = state;

    return atomic_load(&pool->stopping);
}

int pl_triggers_init_context(struct pl_worker *worker, struct pl_trigger_context *context)
{
    const struct pl_workers_options *options = &worker->pool->options;
    struct pl_feed_source source;
    int rc = pl_attachment_feed_source(worker->attachment, &source);

    if (rc == 0)
        *context = (struct pl_trigger_context){ .snapshot = source.snapshot,
                                                .partition_count = source.partition_count,
                                                .is_member = source.is_member,
                                                .group = source.group,
                                                .runner.executor = &worker->executor,
                                                .is_ending = is_ending,
                                                .state = worker->pool,
                                                .clock = options->clock,
                                                .trust = options->trust,
                                                .random = options->random,
                                                .logger = options->logger,
                                                .script_log = options->script_log };
    return rc;
}

/* ---- choosing the next task ------------------------------------------------------------------------- */

/* In a cluster the node that leads runs the triggers. */
static bool leads(const struct pl_triggers *triggers)
{
    const struct pl_lead *lead = triggers->pool.options.attachments->replica->lead;

    return lead == NULL || pl_lead_term(lead) != 0;
}

int pl_triggers_confirm_lead(const struct pl_triggers *triggers)
{
    return pl_replica_confirm_lead(triggers->pool.options.attachments->replica);
}

/* What the lanes know is from before another node led: they end, and begin where their triggers have come meanwhile. */
static void forget_last_lead(struct pl_triggers *triggers)
{
    static const struct pl_tables none;
    const struct pl_lead *lead = triggers->pool.options.attachments->replica->lead;
    uint64_t term = lead == NULL ? 0 : pl_lead_term(lead);

    if (term == triggers->term)
        return;
    triggers->term = term;
    pl_schedule_learn(triggers->schedule, &none);
    pl_tables_unref(triggers->known);
    triggers->known = NULL;
}

static int learn_ownership(struct pl_triggers *triggers)
{
    const struct pl_replica *replica = triggers->pool.options.attachments->replica;
    struct pl_ownership ownership;
    int rc;

    if (triggers->snapshot == NULL)
        return 0;
    rc = pl_snapshot_renew(triggers->snapshot);
    if (rc == 0)
        rc = pl_ownership_read(triggers->snapshot, replica->group, &ownership);
    if (rc == 0)
        pl_schedule_own(triggers->schedule, &ownership);
    pl_snapshot_reset(triggers->snapshot);
    return rc;
}

/* False: not all is learned, because memory was missing or this node does not lead. Under the lock. */
static bool learn(struct pl_triggers *triggers)
{
    const struct pl_attachment_source *attachments = triggers->pool.options.attachments;
    struct pl_tables *now;
    bool learned;

    forget_last_lead(triggers);
    if (!leads(triggers) || learn_ownership(triggers) != 0)
        return false;
    now = pl_replica_tables(attachments->replica);
    learned = now == triggers->known || pl_schedule_learn(triggers->schedule, now) == 0;
    if (learned && now != triggers->known) {
        pl_tables_unref(triggers->known);
        triggers->known = pl_tables_ref(now);
    }
    pl_tables_unref(now);
    return learned;
}

/* Under the lock. */
static bool request_waits(const struct pl_triggers *triggers)
{
    return triggers->requests.first != NULL && !triggers->request_runs;
}

static struct pl_operation *take_request(struct pl_triggers *triggers)
{
    if (!request_waits(triggers))
        return NULL;
    triggers->request_runs = true;
    return pl_operation_queue_pop(&triggers->requests);
}

int pl_triggers_hold(struct pl_triggers *triggers, uint32_t trigger_id,
                     const struct pl_trigger_source **source, struct pl_schedule_entry **out)
{
    if (atomic_load(&triggers->awaits_modules))
        return PL_EMOVED;
    pthread_mutex_lock(&triggers->lock);
    learn(triggers);
    *out = pl_schedule_hold(triggers->schedule, trigger_id, source);
    pthread_mutex_unlock(&triggers->lock);
    return *out != NULL ? 0 : leads(triggers) ? PL_EINUSE : PL_ENOTLEADER;
}

void pl_triggers_release(struct pl_triggers *triggers, struct pl_schedule_entry *entry)
{
    pthread_mutex_lock(&triggers->lock);
    pl_schedule_release(triggers->schedule, entry);
    pthread_mutex_unlock(&triggers->lock);
}

static void renew_own_script(struct pl_trigger_context *context)
{
    context->script = pl_worker_script(pl_container_of(context, struct worker, context)->base);
}

static void do_request(struct worker *worker, struct pl_operation *op)
{
    struct pl_triggers *triggers = worker->triggers;

    finish_all(worker); /* a replay may take long, and their lanes would wait for it */
    worker->base->term = 0;
    pl_letter_request_serve(triggers, &worker->context, renew_own_script, op);
    pthread_mutex_lock(&triggers->lock);
    triggers->request_runs = false;
    pthread_mutex_unlock(&triggers->lock);
    pl_attachment_return(op, op);
}

/* Other workers sleep until a time that they computed earlier. Now something may be due before it. Under the lock. */
static void notify_others(struct pl_triggers *triggers)
{
    for (uint32_t i = 0; i < triggers->pool.capacity; i++)
        triggers->workers[i].woken = true;
    pthread_cond_broadcast(&triggers->wake);
}

static void give_back(struct pl_triggers *triggers, const struct pl_schedule_task *task, int rc,
                      enum pl_lane_step step)
{
    bool pauses = (step == PL_LANE_WAIT || rc != 0) && !task->source->trigger.deliver;

    pthread_mutex_lock(&triggers->lock);
    if (pl_schedule_give_back(triggers->schedule, task, rc, step,
                              pl_clock_monotonic_ns(&triggers->pool.options.clock)) ||
        pauses)
        notify_others(triggers);
    pthread_mutex_unlock(&triggers->lock);
}

/* A `deliver` step handles one record. Quick ones, such as filtered records, follow each other without a handover. */
static enum pl_lane_step step_lane(struct pl_trigger_context *context, const struct pl_schedule_task *task)
{
    bool deliver = task->source->trigger.deliver;
    uint64_t end_ns = deliver ? pl_clock_monotonic_ns(&context->clock) + ROUND_NS : 0;
    enum pl_lane_step step;

    do
        step = pl_trigger_step(context, task->source, task->lane, task->applied);
    while (deliver && step == PL_LANE_RUN && pl_clock_monotonic_ns(&context->clock) < end_ns);
    return step;
}

void pl_triggers_run_step(struct pl_triggers *triggers, struct pl_trigger_context *context,
                          const struct pl_schedule_task *task)
{
    if (task->lanes != NULL)
        give_back(triggers, task, pl_trigger_load(context, task->source, task->partition, task->lanes),
                  PL_LANE_READ);
    else
        give_back(triggers, task, 0, step_lane(context, task));
}

void pl_triggers_cancel_step(struct pl_triggers *triggers, const struct pl_schedule_task *task)
{
    give_back(triggers, task, PL_ENOMEM, PL_LANE_READ);
}

/* Under the lock. */
static bool take_step(struct pl_triggers *triggers, bool deliver, const struct pl_wait_limit *limit,
                      uint64_t now_ns, struct pl_schedule_task *task, uint64_t *due_ns)
{
    bool learned = learn(triggers), may_run = !atomic_load(&triggers->awaits_modules);

    *due_ns = UINT64_MAX;
    if (may_run && pl_schedule_take(triggers->schedule, deliver, limit, now_ns, task, due_ns))
        return true;
    if ((!learned || !may_run) && *due_ns > now_ns + LEARN_PAUSE_NS)
        *due_ns = now_ns + LEARN_PAUSE_NS;
    return false;
}

bool pl_triggers_take_delivery(struct pl_triggers *triggers, const struct pl_wait_limit *limit,
                               uint64_t now_ns, struct pl_schedule_task *task, uint64_t *due_ns)
{
    bool taken;

    pthread_mutex_lock(&triggers->lock);
    taken = take_step(triggers, true, limit, now_ns, task, due_ns);
    pthread_mutex_unlock(&triggers->lock);
    return taken;
}

/* ---- commits that are under way --------------------------------------------------------------------- */

/* NULL: the step must wait for its commit. */
static struct open_step *find_unused(struct worker *worker)
{
    if (!worker->triggers->pool.options.threads || !pl_worker_is_spread(worker->base))
        return NULL;
    if (worker->open_steps == NULL)
        worker->open_steps = calloc(OPEN_STEPS_MAX, sizeof *worker->open_steps);
    for (int i = 0; worker->open_steps != NULL && i < OPEN_STEPS_MAX; i++)
        if (worker->open_steps[i].state == UNUSED)
            return &worker->open_steps[i];
    return NULL;
}

/* This may be in the middle of another step, so the rest is done later. */
static void answered(struct pl_operation *op)
{
    pl_container_of(op, struct open_step, commit.op)->state = ANSWERED;
}

static void submit_commit(struct worker *worker, struct open_step *open)
{
    open->state = SUBMITTED;
    open->commit.op.done = answered;
    worker->open_count++;
    if (pl_worker_run_here(worker->base, &open->commit.op))
        open->state = ANSWERED;
    pl_attachment_flush(worker->base->attachment);
    worker->base->executor.wait(&worker->base->executor); /* releases the snapshot */
}

static void begin_step(struct worker *worker, const struct pl_schedule_task *task)
{
    struct open_step *open = task->lanes == NULL ? find_unused(worker) : NULL;
    enum pl_lane_step step;

    if (open == NULL) {
        pl_triggers_run_step(worker->triggers, &worker->context, task);
        return;
    }
    *open = (struct open_step){ .task = *task, .term = worker->base->term };
    pl_operation_init(&open->commit.op, PL_OP_UPDATE_PROGRESS);
    worker->context.commit = &open->commit;
    step = step_lane(&worker->context, task);
    worker->context.commit = NULL;
    if (open->commit.is_ready) {
        submit_commit(worker, open);
        return;
    }
    pl_operation_deinit(&open->commit.op);
    give_back(worker->triggers, task, 0, step);
}

static void finish_step(struct worker *worker, struct open_step *open)
{
    worker->base->term = open->term;
    pl_trigger_finish_step(&worker->context, open->task.source, open->task.lane, &open->commit);
    pl_operation_deinit(&open->commit.op);
    open->state = UNUSED;
    worker->open_count--;
    give_back(worker->triggers, &open->task, 0, PL_LANE_RUN);
}

/* Finishing one may deliver the reply of another, so none is left answered. */
static void finish_answered(struct worker *worker)
{
    if (worker->open_count > 0)
        pl_attachment_deliver(worker->base->attachment);
    for (int i = 0; worker->open_count > 0 && i < OPEN_STEPS_MAX; i++)
        if (worker->open_steps[i].state == ANSWERED) {
            finish_step(worker, &worker->open_steps[i]);
            i = -1;
        }
}

/* The shard answers every operation, also when it stops. */
static void finish_all(struct worker *worker)
{
    struct pl_triggers *triggers = worker->triggers;

    for (finish_answered(worker); worker->open_count > 0; finish_answered(worker)) {
        pthread_mutex_lock(&triggers->lock);
        while (!worker->woken)
            pthread_cond_wait(&triggers->wake, &triggers->lock);
        worker->woken = false;
        pthread_mutex_unlock(&triggers->lock);
    }
}

/* ---- the next task ---------------------------------------------------------------------------------- */

/* Only with extra workers can all slots be taken. Under the lock, which it releases while it waits. */
static bool await_slot(struct worker *worker)
{
    struct pl_triggers *triggers = worker->triggers;
    struct timespec until;

    if (triggers->pool.slots == NULL || pl_run_slots_free(&triggers->slots, PL_SLOT_ORDINARY) > 0)
        return true;
    until = pl_timed_wait_end(ROUND_NS);
    (void)pthread_cond_timedwait(&triggers->has_slot, &triggers->lock, &until);
    return false;
}

/* Under the lock. */
static void take_slot(struct worker *worker, uint64_t now_ns)
{
    struct pl_run_slots *slots = &worker->triggers->slots;

    if (pl_worker_is_extra(worker->base) && pl_run_slots_waiting(slots) > 0)
        worker->end_ns = now_ns + PL_EXTRA_IDLE_MS * PL_MS_NS;
    worker->base->runner = &worker->context.runner;
    pl_run_slots_take(slots, PL_SLOT_ORDINARY);
}

static void release_slot(struct worker *worker)
{
    worker->base->runner = NULL;
    pthread_mutex_lock(&worker->triggers->lock);
    pl_run_slots_release(&worker->triggers->slots, PL_SLOT_ORDINARY);
    pthread_mutex_unlock(&worker->triggers->lock);
}

/* Do the next task, of any kind. False: nothing is due before `*due_ns`. */
static bool do_next(struct worker *worker, uint64_t *due_ns)
{
    struct pl_triggers *triggers = worker->triggers;
    struct pl_schedule_task task;
    struct pl_operation *request;
    uint64_t now_ns;
    bool taken;

    finish_answered(worker);
    now_ns = pl_clock_monotonic_ns(&triggers->pool.options.clock);
    pthread_mutex_lock(&triggers->lock);
    if (!await_slot(worker)) {
        pthread_mutex_unlock(&triggers->lock);
        return true;
    }
    request = take_request(triggers);
    taken = request == NULL && take_step(triggers, false, NULL, now_ns, &task, due_ns);
    worker->base->term = taken ? triggers->term : 0;
    if (request != NULL || taken)
        take_slot(worker, now_ns);
    pthread_mutex_unlock(&triggers->lock);
    /* Only now: a node gets its modules just before it begins to lead. */
    worker->context.script = pl_worker_script(worker->base);
    if (request != NULL)
        do_request(worker, request);
    else if (taken)
        begin_step(worker, &task);
    else
        return false;
    release_slot(worker);
    return true;
}

/* ---- with threads ----------------------------------------------------------------------------------- */

static void sleep_until(struct worker *worker, uint64_t due_ns)
{
    struct pl_triggers *triggers = worker->triggers;
    uint64_t now_ns = pl_clock_monotonic_ns(&triggers->pool.options.clock);
    struct timespec until = pl_timed_wait_end(due_ns > now_ns && due_ns != UINT64_MAX ? due_ns - now_ns : 0);
    bool timed_out = due_ns <= now_ns;

    pthread_mutex_lock(&triggers->lock);
    while (!worker->woken && !timed_out && !atomic_load(&triggers->pool.stopping) &&
           !request_waits(triggers)) {
        if (due_ns == UINT64_MAX)
            pthread_cond_wait(&triggers->wake, &triggers->lock);
        else
            timed_out = pthread_cond_timedwait(&triggers->wake, &triggers->lock, &until) != 0;
    }
    worker->woken = false;
    pthread_mutex_unlock(&triggers->lock);
    pl_attachment_deliver(worker->base->attachment);
}

/*
 * Under load single records are applied all the time. A step for each of them would cost more than the work
 * of the triggers. So rounds are some milliseconds apart, but after a longer pause a round begins at once.
 * Dead letters, new modules and the end of the server do not wait for a round either.
 */
static void keep_apart(struct worker *worker)
{
    struct pl_triggers *triggers = worker->triggers;
    uint64_t now_ns = pl_clock_monotonic_ns(&triggers->pool.options.clock),
             next_ns = worker->round_ns + ROUND_NS;
    bool over = now_ns >= next_ns || next_ns - now_ns > ROUND_NS;
    struct timespec until = pl_timed_wait_end(over ? 0 : next_ns - now_ns);

    pthread_mutex_lock(&triggers->lock);
    while (!over && !atomic_load(&worker->base->has_next_script) && !atomic_load(&triggers->pool.stopping) &&
           !request_waits(triggers))
        over = pthread_cond_timedwait(&triggers->urgent, &triggers->lock, &until) != 0;
    pthread_mutex_unlock(&triggers->lock);
    worker->round_ns = pl_clock_monotonic_ns(&triggers->pool.options.clock);
}

static bool is_over(const struct worker *worker)
{
    const struct pl_workers *pool = &worker->triggers->pool;

    return atomic_load(&pool->stopping) ||
           (worker->end_ns != UINT64_MAX && pl_clock_monotonic_ns(&pool->options.clock) >= worker->end_ns);
}

static void *work(void *arg)
{
    struct worker *worker = arg;
    uint64_t due_ns;

    while (!is_over(worker))
        if (!do_next(worker, &due_ns)) {
            sleep_until(worker, due_ns < worker->end_ns ? due_ns : worker->end_ns);
            if (worker->open_count == 0)
                keep_apart(worker);
        }
    finish_all(worker);
    free(worker->open_steps);
    worker->open_steps = NULL;
    return NULL;
}

/* ---- without ---------------------------------------------------------------------------------------- */

uint64_t pl_triggers_turn(struct pl_triggers *triggers, uint32_t time_ms)
{
    uint64_t start_ns = pl_clock_monotonic_ns(&triggers->pool.options.clock), now_ns = start_ns, due_ns = 0;
    bool more = true;

    if (triggers->turning || triggers->pool.options.threads)
        return UINT64_MAX;
    triggers->turning = true;
    while (more && now_ns - start_ns < time_ms * UINT64_C(1000000)) {
        more = do_next(&triggers->workers[0], &due_ns);
        now_ns = pl_clock_monotonic_ns(&triggers->pool.options.clock);
    }
    triggers->turning = false;
    if (more || due_ns == UINT64_MAX)
        return more ? 0 : UINT64_MAX;
    return due_ns > now_ns ? (due_ns - now_ns) / 1000000 + 1 : 0;
}

/* ---- the interface ---------------------------------------------------------------------------------- */

/* In a cluster another node can do it. */
static void refuse_request(const struct pl_triggers *triggers, struct pl_operation *op)
{
    pl_operation_fail(
        op, triggers->pool.options.attachments->replica->lead != NULL ? PL_ENOTLEADER : PL_ECLOSED, NULL);
    pl_attachment_return(op, op);
}

void pl_triggers_run_dead_letters(struct pl_triggers *triggers, struct pl_operation *op)
{
    uint64_t due_ns;
    bool ending;

    pthread_mutex_lock(&triggers->lock);
    ending = atomic_load(&triggers->pool.stopping);
    if (!ending)
        pl_operation_queue_push(&triggers->requests, op);
    wake_at_once(triggers);
    pthread_mutex_unlock(&triggers->lock);
    if (ending)
        refuse_request(triggers, op);
    else if (!triggers->pool.options.threads)
        do_next(&triggers->workers[0], &due_ns);
}

static int attach(struct pl_triggers *triggers, struct worker *worker)
{
    int rc;

    if (worker->watch.notified != NULL)
        return 0;
    worker->triggers = triggers;
    worker->base = &triggers->pool.all[worker - triggers->workers];
    rc = worker->base->attachment != NULL ? 0 : pl_worker_attach(worker->base, wake_worker, worker);
    if (rc == 0)
        rc = pl_triggers_init_context(worker->base, &worker->context);
    if (rc != 0)
        return rc;
    worker->context.database_id = triggers->database_id;
    worker->end_ns = UINT64_MAX;
    worker->watch.notified = notified;
    pl_attachment_watch(worker->base->attachment, &worker->watch);
    return 0;
}

int pl_triggers_open(struct pl_triggers *triggers)
{
    const struct pl_workers_options *pool = &triggers->pool.options;
    const struct pl_replica *replica = pool->attachments->replica;
    struct pl_schedule_options options = { .partition_count = pool->attachments->partition_count,
                                           .sequences = replica->sequences,
                                           .settings = pool->settings,
                                           .deliveries_max = (uint32_t)pool->settings->task_threads,
                                           .rest_ns = pool->threads ? ROUND_NS : 0,
                                           .save_ns = pool->threads ? SAVE_MS * PL_MS_NS : 0 };
    int rc;

    /* The shard's thread runs already, and may call pl_triggers_find_positions(). */
    pthread_mutex_lock(&triggers->lock);
    rc = pl_schedule_new(&options, &triggers->schedule);
    pthread_mutex_unlock(&triggers->lock);
    return rc != 0 || replica->lead == NULL ? rc : pl_snapshot_open(replica->state, &triggers->snapshot);
}

int pl_triggers_start(struct pl_triggers *triggers, uint64_t database_id)
{
    int rc = 0;

    if (!triggers->pool.all[0].has_thread) /* threads read it without the lock */
        triggers->database_id = database_id;
    for (uint32_t i = 0; rc == 0 && i < triggers->pool.count; i++)
        rc = attach(triggers, &triggers->workers[i]);
    for (uint32_t i = 0; rc == 0 && i < triggers->pool.count && triggers->pool.options.threads; i++)
        if (!triggers->pool.all[i].has_thread)
            rc = pl_worker_start(&triggers->pool.all[i], THREAD_NAME, work, &triggers->workers[i]);
    return rc;
}

/* Requests for dead letters that were not served get a failure. */
static void refuse_requests(struct pl_triggers *triggers)
{
    struct pl_operation *op;

    pthread_mutex_lock(&triggers->lock);
    op = pl_operation_queue_take_all(&triggers->requests);
    pthread_mutex_unlock(&triggers->lock);
    while (op != NULL) {
        struct pl_operation *next = op->next;

        refuse_request(triggers, op);
        op = next;
    }
}

static void detach(struct worker *worker)
{
    if (worker->watch.notified == NULL)
        return;
    pl_attachment_unwatch(worker->base->attachment, &worker->watch);
    worker->watch.notified = NULL;
    pl_trigger_context_deinit(&worker->context);
}

static void *work_as_extra(void *arg)
{
    struct pl_worker *base = arg;
    struct pl_triggers *triggers = pl_container_of(base->pool, struct pl_triggers, pool);
    struct worker *worker = &triggers->workers[base - triggers->pool.all];

    worker->triggers = triggers;
    if (pl_extra_worker_prepare(base, wake_worker, worker) && attach(triggers, worker) == 0) {
        worker->end_ns = pl_clock_monotonic_ns(&triggers->pool.options.clock) + PL_EXTRA_IDLE_MS * PL_MS_NS;
        work(worker);
        detach(worker);
        wake_all(triggers); /* it may have been the only one to know when a lane is due */
    }
    pl_extra_worker_finish(base);
    return NULL;
}

/* A worker that sleeps has found nothing to do, so only those that wait for a slot are told. */
static void slot_lent(struct pl_run_slots *slots)
{
    struct pl_triggers *triggers = pl_container_of(slots, struct pl_triggers, slots);

    pthread_cond_signal(&triggers->has_slot);
    pl_extra_worker_start(&triggers->pool, triggers->pool.count, THREAD_NAME, work_as_extra);
}

/* The workers have ended, so the calling thread can use the first one's context. */
static void save_positions(struct pl_triggers *triggers)
{
    struct worker *worker = &triggers->workers[0];
    uint64_t now_ns = pl_clock_monotonic_ns(&triggers->pool.options.clock);

    if (worker->watch.notified == NULL || pl_triggers_confirm_lead(triggers) != 0 || !learn(triggers))
        return;
    worker->base->term = triggers->term;
    pl_schedule_save(triggers->schedule, &worker->context, now_ns + LAST_SAVE_MS_MAX * PL_MS_NS);
}

void pl_triggers_stop(struct pl_triggers *triggers)
{
    if (triggers == NULL)
        return;
    pthread_mutex_lock(&triggers->lock);
    atomic_store(&triggers->pool.stopping, true);
    wake_at_once(triggers);
    pthread_mutex_unlock(&triggers->lock);
    pl_workers_join(&triggers->pool);
    refuse_requests(triggers);
    save_positions(triggers);
    for (uint32_t i = 0; i < triggers->pool.count; i++)
        detach(&triggers->workers[i]);
    pl_workers_detach(&triggers->pool);
    pl_snapshot_close(triggers->snapshot);
    triggers->snapshot = NULL;
}

bool pl_triggers_skip_time(struct pl_triggers *triggers, uint64_t time_ns)
{
    bool is_idle;

    pthread_mutex_lock(&triggers->lock);
    if (time_ns > 0)
        pl_schedule_skip_time(triggers->schedule, time_ns);
    is_idle = learn(triggers) &&
              pl_schedule_is_idle(triggers->schedule, pl_clock_monotonic_ns(&triggers->pool.options.clock));
    pthread_mutex_unlock(&triggers->lock);
    if (!is_idle)
        wake_all(triggers);
    return is_idle;
}

/* ---- figures ---------------------------------------------------------------------------------------- */

int pl_triggers_find_positions(struct pl_triggers *triggers, struct pl_snapshot *snapshot,
                               const struct pl_trigger_source *source, uint16_t partition,
                               struct pl_slot_positions *positions)
{
    bool known = false;

    if (triggers != NULL) {
        pthread_mutex_lock(&triggers->lock);
        known = triggers->schedule != NULL &&
                pl_schedule_positions(triggers->schedule, source->trigger.id, partition, positions);
        pthread_mutex_unlock(&triggers->lock);
    }
    return known ? 0 : pl_slot_positions_get(snapshot, partition, source->trigger.id, positions);
}

struct pl_schedule_report pl_triggers_report(struct pl_triggers *triggers, uint32_t trigger_id)
{
    struct pl_schedule_report report = { 0 };

    pthread_mutex_lock(&triggers->lock);
    (void)pl_schedule_report(triggers->schedule, trigger_id,
                             pl_clock_monotonic_ns(&triggers->pool.options.clock), &report);
    pthread_mutex_unlock(&triggers->lock);
    return report;
}

const struct pl_workers_options *pl_triggers_options(const struct pl_triggers *triggers)
{
    return &triggers->pool.options;
}
