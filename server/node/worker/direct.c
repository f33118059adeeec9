/* SPDX-License-Identifier: MIT */
#include "node/worker/direct.h"

#include "base/machine.h"
#include "model/caller.h"
#include "node/procedure/call.h"
#include "node/procedure/migrated.h"
#include "node/procedure/profile.h"
#include "node/procedure/run_lock.h"
#include "node/worker/direct_executor.h"
#include "node/worker/worker_relay.h"

#include <stdlib.h>

enum {
    PROFILES = 1024,        /* by a hash of the name. Procedures that share one are only placed less well */
    ABANDONED_RUNS_MAX = 2, /* of one call */
    SATURATED_PERCENT = 90,
    BUSY_CORES = 4, /* a saturated shard and the threads that feed it need so many */
    CALLS_BETWEEN_SAMPLES = 1024,
    SHORT_WORK_MAX = 512 << 10, /* an eighth of the budget of a direct run */
};

/* Who may use the Lua state: the shard, any worker, or the worker that has taken it. */
enum lua_user { SHARD, NEXT_WORKER, WORKER };

struct pl_direct {
    struct pl_direct_runner base;
    struct pl_worker *owner;
    const atomic_bool *awaits_modules;
    struct pl_procedure_counts *counts;
    bool has_free_cores;

    _Atomic enum lua_user lua_user;
    bool
        wants_scout; /* the next repair must load the Lua state for scouting runs. It belongs to `lua_user` */
    atomic_uint call_count;
    atomic_bool spares_shard; /* it is saturated, and workers have cores of their own */
    struct pl_profile profiles[PROFILES];

    /* The shard's thread. */
    struct pl_direct_executor executor;
    struct pl_runner runner;
    struct pl_procedure_memory memory;
};

static struct pl_profile *profile_of(struct pl_direct *direct, const struct pl_operation *op)
{
    return &direct->profiles[pl_key_hash(op->asked.procedure) % PROFILES];
}

static bool may_run(struct pl_direct *direct, const struct pl_operation *op)
{
    return atomic_load(&direct->lua_user) == SHARD && !atomic_load(direct->awaits_modules) &&
           !atomic_load(&direct->owner->pool->stopping) &&
           pl_profile_may_fit(profile_of(direct, op), pl_procedure_call_of(op)->conflicts > 0);
}

/* ---- choosing ----------------------------------------------------------------------------------------- */

static void watch_shard(struct pl_direct *direct)
{
    struct pl_driver *driver = direct->owner->pool->options.attachments->replica->driver;

    if (direct->has_free_cores && atomic_fetch_add(&direct->call_count, 1) % CALLS_BETWEEN_SAMPLES == 0)
        atomic_store(&direct->spares_shard, pl_driver_cpu_percent(driver) >= SATURATED_PERCENT);
}

/* With several groups a worker waits for every read. It also waits while another function has the run lock to itself. */
static bool prefers_shard(struct pl_direct *direct, const struct pl_operation *op)
{
    watch_shard(direct);
    return pl_profile_take_credit(profile_of(direct, op)) ||
           pl_run_lock_is_exclusive(direct->owner->pool->options.run_lock) ||
           ((pl_worker_is_spread(direct->owner) || pl_profile_has_streak(profile_of(direct, op))) &&
            !atomic_load(&direct->spares_shard));
}

static bool wants_shard(struct pl_direct *direct, const struct pl_operation *op)
{
    const struct pl_procedure_call *call = pl_procedure_call_of(op);

    if (call->needs_worker || pl_operation_is_eval(op))
        return false;
    if (call->conflicts == 0)
        return prefers_shard(direct, op) || call->wait != NULL; /* the shard can then wake it by itself */
    pl_profile_note(profile_of(direct, op), PL_RUN_GAINS);
    return call->abandoned_runs < ABANDONED_RUNS_MAX;
}

bool pl_direct_choose(struct pl_direct *direct, struct pl_operation *op)
{
    op->plan.commit->direct = wants_shard(direct, op) && may_run(direct, op) ? &direct->base : NULL;
    pl_procedure_call_of(op)->needs_worker = false;
    return op->plan.commit->direct != NULL;
}

/* The shard must validate the session's item, so such a call goes there even if it only reads. */
static bool has_session(const struct pl_operation *op)
{
    return op->asked.caller != NULL && op->asked.caller->session.len > 0;
}

void pl_direct_note_run(struct pl_direct *direct, const struct pl_runner *runner,
                        const struct pl_operation *op)
{
    struct pl_profile *profile = profile_of(direct, op);

    if (runner->has_dry_run && !atomic_load(&direct->spares_shard))
        pl_profile_note(profile, PL_RUN_GAINS);
    if (runner->has_scan || pl_procedure_call_of(op)->work > SHORT_WORK_MAX)
        pl_profile_note(profile, PL_RUN_SUITS_WORKER);
    else if (op->child_count > 0 || has_session(op))
        pl_profile_note(profile, PL_RUN_IS_SHORT);
}

void pl_direct_forget(struct pl_direct *direct)
{
    for (uint32_t i = 0; i < PROFILES; i++)
        pl_profile_reset(&direct->profiles[i]);
}

/* ---- running ------------------------------------------------------------------------------------------ */

static int send_to_worker(struct pl_operation *op)
{
    pl_procedure_call_of(op)->needs_worker = true;
    return PL_ECONFLICT;
}

static int abandon(struct pl_direct *direct, struct pl_operation *op)
{
    const struct pl_direct_executor *executor = &direct->executor;

    if (executor->needs_worker)
        pl_profile_note_rollback(profile_of(direct, op), executor->budget.deferred_values);
    pl_profile_note(profile_of(direct, op), executor->budget.work_left < 0 ? PL_RUN_IS_LONG
                                            : executor->needs_worker       ? PL_RUN_NEEDS_WORKER
                                                                           : PL_RUN_IS_LATE);
    pl_procedure_call_of(op)->abandoned_runs++;
    atomic_fetch_add(&direct->counts->abandoned_runs, 1);
    return send_to_worker(op);
}

static void note_success(struct pl_direct *direct, const struct pl_operation *op)
{
    struct pl_profile *profile = profile_of(direct, op);

    pl_profile_note(profile, PL_RUN_FITS);
    if (pl_direct_executor_met_writes(&direct->executor))
        pl_profile_note(profile, PL_RUN_GAINS);
    pl_direct_note_run(direct, &direct->runner, op);
    atomic_fetch_add(&direct->counts->direct_runs, 1);
    if (direct->base.was_eager)
        atomic_fetch_add(&direct->counts->eager_runs, 1);
}

static int run_script(struct pl_direct *direct, struct pl_operation *op, struct pl_script *script,
                      const struct pl_direct_view *view)
{
    int rc;

    pl_eager_begin(&direct->executor.eager, view, &direct->runner.buffer, &op->arena);
    rc = pl_procedure_run(op, script, NULL, &direct->runner, &direct->memory);
    direct->base.was_eager = rc == 0 && pl_eager_end(&direct->executor.eager, op);
    if (!direct->executor.budget.is_abandoned)
        pl_prefetch_end(&direct->executor.prefetch, &direct->runner.reads);
    pl_runner_end(&direct->runner);
    if (direct->executor.budget.is_abandoned)
        return abandon(direct, op);
    if (rc != 0)
        return rc;
    if (pl_migrate_has_outdated(&direct->executor.executor, script,
                                atomic_load(&direct->owner->has_next_script), op))
        return send_to_worker(op);
    note_success(direct, op);
    return 0;
}

/* 0: the real run can follow at once. A scouting run has at most as much budget as that. */
static int scout(struct pl_direct *direct, struct pl_operation *op, struct pl_script *script,
                 const struct pl_direct_view *view)
{
    struct pl_run_budget budget = direct->executor.budget;
    struct pl_scout_source source = { .tables = view->tables,
                                      .snapshot = view->data->snapshot,
                                      .budget = &budget };
    bool is_due;

    pl_prefetch_prepare_scout(&direct->executor.prefetch, script);
    source.script = pl_script_scout(script, false);
    direct->wants_scout = source.script == NULL;
    if (direct->wants_scout)
        return send_to_worker(op);
    is_due = pl_prefetch_scout(&direct->executor.prefetch, &source);
    if (budget.work_left >= 0)
        return is_due ? PL_ECONFLICT : 0;
    pl_remote_reads_clear(op->plan.commit->remote);
    pl_profile_note(profile_of(direct, op), PL_RUN_IS_LONG);
    return send_to_worker(op);
}

/* The calls before this one may have shown that it would not fit. */
static int run(struct pl_direct_runner *base, struct pl_operation *op, const struct pl_direct_view *view)
{
    struct pl_direct *direct = pl_container_of(base, struct pl_direct, base);
    struct pl_script *script = may_run(direct, op) ? pl_worker_script(direct->owner) : NULL;
    int rc;

    if (script == NULL ||
        pl_direct_executor_begin(&direct->executor, &direct->owner->pool->options, view) != 0)
        return send_to_worker(op);
    rc = pl_prefetch_begin(&direct->executor.prefetch, view->epochs != NULL ? op : NULL)
             ? scout(direct, op, script, view)
             : 0;
    if (rc == 0)
        rc = run_script(direct, op, script, view);
    if (pl_script_needs_refresh(script) || direct->wants_scout)
        atomic_store(&direct->lua_user, NEXT_WORKER);
    return rc;
}

/* After a failure the next worker tries again. */
void pl_direct_repair(struct pl_direct *direct)
{
    enum lua_user user = NEXT_WORKER;
    struct pl_script *script;
    struct pl_reason why;

    if (atomic_load(&direct->lua_user) != user ||
        !atomic_compare_exchange_strong(&direct->lua_user, &user, WORKER))
        return;
    script = pl_worker_script(direct->owner);
    if (script != NULL && direct->wants_scout)
        (void)pl_script_scout(script, true);
    direct->wants_scout = false;
    atomic_store(&direct->lua_user,
                 script == NULL || pl_script_refresh(script, &why) == 0 ? SHARD : NEXT_WORKER);
}

/* ---- the beginning and the end ------------------------------------------------------------------------ */

struct pl_direct *pl_direct_new(struct pl_worker *owner, const atomic_bool *awaits_modules,
                                struct pl_procedure_counts *counts, struct pl_prefetch_scores *scores)
{
    struct pl_direct *direct = calloc(1, sizeof *direct);

    if (direct == NULL)
        return NULL;
    direct->base.run = run;
    direct->owner = owner;
    direct->awaits_modules = awaits_modules;
    direct->counts = counts;
    direct->executor.prefetch.scout.options = &owner->pool->options;
    direct->executor.prefetch.scores = scores;
    direct->executor.prefetch.counts = counts;
    direct->has_free_cores = pl_machine_core_count() > BUSY_CORES;
    direct->runner.executor = &direct->executor.executor;
    return direct;
}

void pl_direct_free(struct pl_direct *direct)
{
    if (direct == NULL)
        return;
    pl_runner_deinit(&direct->runner);
    pl_direct_executor_deinit(&direct->executor);
    pl_procedure_memory_deinit(&direct->memory);
    free(direct);
}
