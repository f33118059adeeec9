/* SPDX-License-Identifier: MIT */
#include "node/procedure/call.h"

#include "base/crash.h"
#include "base/feature.h"
#include "base/timed_wait.h"
#include "engine/execute/remote_reads.h"
#include "engine/script/library/run_context.h"
#include "engine/script/sandbox/sandbox.h"
#include "engine/script/script_modules.h"
#include "model/attempt_deadline.h"
#include "model/refusal.h"
#include "node/procedure/callers.h"
#include "node/procedure/due_item.h"
#include "node/procedure/live_read.h"

#include <xxhash.h>

/* The digest covers the request and not the writes, which may differ from run to run. */
static int prepare_token(struct pl_operation *op, uint32_t partition_count)
{
    struct pl_bytes name = op->asked.procedure, args = op->asked.item.bytes;
    struct pl_bytes source = op->asked.lua_source;
    uint64_t seed = XXH3_64bits(name.data, name.len);
    XXH128_hash_t hash;

    if (pl_operation_is_eval(op))
        seed = XXH3_64bits_withSeed(source.data, source.len, seed);
    hash = XXH3_128bits_withSeed(args.data, args.len, seed);
    op->plan.digest = (struct pl_digest){ .high = hash.high64, .low = hash.low64 };
    if (op->asked.caller != NULL)
        op->plan.digest = pl_call_digest(op);
    op->plan.partition = pl_token_partition(op, partition_count);
    return pl_transaction_check_token(op->asked.token, pl_operation_why(op));
}

int pl_procedure_prepare(struct pl_operation *op, uint32_t partition_count)
{
    struct pl_procedure_call *call = pl_arena_zalloc(&op->arena, 1, sizeof *call);

    if (call == NULL)
        return PL_ENOMEM;
    op->plan.commit = &call->commit;
    if (op->asked.item.bytes.len > PL_TRANSACTION_BYTES_MAX)
        return pl_operation_refuse(op, PL_EINVALID, "the arguments of a procedure cannot exceed 4 MB");
    if (op->asked.lua_source.len > PL_EVAL_SOURCE_BYTES_MAX)
        return pl_operation_refuse(op, PL_EINVALID, "the source of an EVAL cannot exceed 1 MB");
    return op->asked.token.data != NULL ? prepare_token(op, partition_count) : 0;
}

int pl_procedure_allow_wait(struct pl_operation *op, struct pl_clock clock, struct pl_wait_counts *counts)
{
    struct pl_wait *wait = pl_arena_alloc(&op->arena, sizeof *wait);
    uint64_t now_ns = pl_clock_monotonic_ns(&clock);

    if (wait == NULL)
        return PL_ENOMEM;
    *wait = (struct pl_wait){ .call = op,
                              .counts = counts,
                              .clock = clock,
                              .began_ns = now_ns,
                              .run_began_ns = now_ns,
                              .deadline_ns = now_ns + (uint64_t)pl_call_wait_ms(op) * PL_MS_NS,
                              .reloads = atomic_load(&counts->reloads) };
    pl_procedure_call_of(op)->wait = op->plan.commit->wait = wait;
    return 0;
}

/* What a call has waited for has changed, so its earlier runs say nothing about the next. */
static void forget_runs(struct pl_procedure_call *call)
{
    call->conflicts = call->restarts = 0;
    call->is_long = false;
}

void pl_procedure_memory_deinit(struct pl_procedure_memory *memory)
{
    pl_buf_deinit(&memory->scratch);
    pl_shared_runs_deinit(&memory->shared);
}

int pl_procedure_set_result(struct pl_operation *op, struct pl_bytes encoded)
{
    struct pl_value *result = &pl_procedure_call_of(op)->result;
    struct pl_bytes bytes = pl_arena_copy(&op->arena, encoded);

    if (bytes.data == NULL)
        return PL_ENOMEM;
    op->reply.result = pl_value_take(&bytes, result) ? result : NULL;
    return 0;
}

/* ---- one run ---------------------------------------------------------------------------------------- */

struct run {
    struct pl_operation *op;
    struct pl_script *script;
    struct pl_runner *runner;
    struct pl_shared_runs *shared;
    struct pl_db_callbacks db;
    struct pl_run_context context;
    struct pl_routine_call arguments;
    struct pl_live_run live;
    int64_t session_ends_ms; /* 0: never */
    bool is_shared;          /* it has taken the reads and the result of an earlier one */
};

static void begin_run(struct run *run, struct pl_wait *wait)
{
    if (wait->is_woken)
        forget_runs(pl_procedure_call_of(wait->call));
    wait->is_wanted = wait->is_woken = wait->must_poll = false;
    wait->until_ms = 0;
    wait->began_ms = pl_clock_latest_wall_ms(&wait->clock);
    run->live.previous_run_ns = wait->run_began_ns;
    wait->run_began_ns = pl_clock_monotonic_ns(&wait->clock);
}

static uint64_t hash_last_read(const struct run *run)
{
    struct pl_bytes rest = pl_buf_view(&run->runner->reads.entries);
    size_t session_len = run->live.reads_before.entries.len;
    struct pl_read read;
    uint64_t hash = 0;

    if (pl_buf_status(&run->runner->reads.entries) != 0 || rest.len <= session_len)
        return 0;
    while (pl_read_set_take(&rest, &read))
        hash = pl_key_hash(read.place.key);
    return hash;
}

/* A run that wants an errand ends like one that has met a conflict, so it gives up all that it holds. */
static bool run_errand(struct pl_run_context *context, struct pl_errand *errand)
{
    struct run *run = pl_container_of(context, struct run, context);
    struct pl_call_errands *errands = &pl_procedure_call_of(run->op)->errands;
    struct pl_reason why = { .text = "" };
    int rc;

    if (run->runner->failure != 0)
        return false;
    errands->last_read_hash = hash_last_read(run);
    if (!pl_call_errands_recall(errands, errand))
        rc = pl_call_errands_want(errands, errand, &run->op->arena, &why);
    else if (errand->rc == 0 || errand->rc == PL_EREJECTED)
        return true;
    else
        rc = pl_reason_set(&why, errand->rc, "%s", errand->problem);
    run->runner->failure = pl_reason_copy(&run->runner->why, rc != 0 ? rc : PL_ECONFLICT, &why);
    run->runner->aborted = true;
    return false;
}

static int identify_caller(struct run *run, const struct pl_caller *caller)
{
    struct pl_executor *executor = run->runner->executor;
    const struct pl_read_set *reads = &run->runner->reads;
    struct pl_session_check check = { .db = &run->db,
                                      .tables = executor->tables(executor),
                                      .now_ms = pl_clock_latest_wall_ms(&executor->clock) };
    int rc = pl_callers_check_session(caller, &check);

    run->live.reads_before = (struct pl_reply_reads){ .entries.len = reads->entries.len,
                                                      .item_count = reads->item_count,
                                                      .size_bytes = reads->size_bytes };
    run->session_ends_ms = check.ends_ms;
    run->context.address = caller->address;
    if (check.is_valid) {
        run->context.id = caller->id;
        run->context.session = caller->session;
    }
    return rc;
}

/* Only public procedures share runs. Others may be older than sharing, and rely on a run for each subscriber. */
static bool may_share(const struct run *run)
{
    return pl_call_is_live(run->op) && run->runner->options.wait != NULL && run->live.routine != NULL &&
           run->live.routine->callers != PL_CALLERS_TRUSTED && run->live.routine->definition == NULL;
}

/* A response that reports an error writes nothing. */
static int conclude_route(struct run *run, const struct pl_routine *route, int rc)
{
    enum { FIRST_ERROR_STATUS = 400 };
    struct pl_route_response response;

    if (rc == 0 && pl_route_response_decode(run->arguments.result.payload, &response) &&
        response.status >= FIRST_ERROR_STATUS)
        pl_runner_discard_writes(run->runner);
    pl_procedure_call_of(run->op)->route = pl_arena_copy(&run->op->arena, pl_str(route->name));
    return pl_procedure_call_of(run->op)->route.data == NULL ? PL_ENOMEM : rc;
}

static int call_named(struct run *run, struct pl_reason *why)
{
    const struct pl_caller *caller = run->op->asked.caller;
    const struct pl_routine *routine;
    bool must_run = true;
    int rc = pl_call_is_due(run->op) ? pl_due_item_take(caller->due, &run->db, &must_run) : 0;

    if (must_run)
        rc = pl_callers_find_routine(run->op, run->script, &run->arguments, &routine, why);
    if (rc != 0 || !must_run)
        return rc;
    pl_procedure_call_of(run->op)->has_begun = true;
    run->live.routine = routine;
    if (caller != NULL && (rc = identify_caller(run, caller)) != 0)
        return rc;
    if (routine->callers == PL_CALLERS_SIGNED_IN && run->context.id.len == 0)
        return pl_reason_set(why, PL_ENEEDAUTH, "%s is for callers who are signed in: name one",
                             routine->name);
    run->is_shared =
        may_share(run) && pl_shared_runs_take(run->shared, &run->live, &run->arguments.result.whole);
    if (run->is_shared)
        return 0;
    rc = pl_script_call_routine(run->script, routine, &run->arguments, &run->db, why);
    if (rc == PL_EREJECTED && pl_call_is_public(run->op))
        pl_callers_clean_own_refusal(why);
    return pl_routine_is_route(routine) ? conclude_route(run, routine, rc) : rc;
}

static int conclude_live_read(struct run *run, int rc, struct pl_reason *why)
{
    struct pl_bytes result = run->arguments.result.whole;
    unsigned draws = run->arguments.draws;
    bool serves_others = rc == 0 && run->runner->failure == 0 && may_share(run) && !run->is_shared &&
                         !run->context.is_personal && (draws & PL_DRAW_RANDOM) == 0;
    char version[PL_LIVE_VERSION_BYTES_MAX + 1];

    rc = pl_live_read_conclude(run->op, run->runner, result, rc, version, why);
    if (serves_others)
        pl_shared_runs_remember(run->shared, &run->live, result, version, draws != 0);
    return rc;
}

static int call_function(struct run *run, const struct pl_eval_options *eval, struct pl_reason *why)
{
    struct pl_operation *op = run->op;
    struct pl_procedure_call *call = pl_procedure_call_of(op);
    struct pl_live_timer timer = { 0 };
    int rc;

    call->has_begun = false;
    call->errands.wanted = NULL;
    /* It cannot commit. The shard still looks its token up, and gives the error its message. */
    if (pl_attempt_deadline_ms(op) == PL_DEADLINE_ONLY_ASKS)
        return PL_EDEADLINE;
    /* Only the shard's clock may refuse a call. If that disagrees, the call comes back and runs. */
    if (call->skips_run)
        return PL_ECONFLICT;
    if (pl_call_is_live(op) && eval != NULL)
        timer = pl_live_timer_start(eval->time_ms);
    pl_buf_clear(run->arguments.buf);
    rc = pl_operation_is_eval(op)
             ? pl_eval(eval, op->asked.lua_source, &run->arguments, &run->db, &op->reply.text, why)
             : call_named(run, why);
    call->has_wrong_args = run->arguments.has_wrong_args;
    call->has_refused = pl_runner_has_own_refusal(run->runner, rc, why);
    call->work = run->arguments.work;
    if (pl_call_is_live(op))
        return rc == 0 || rc == PL_EREJECTED ? conclude_live_read(run, rc, why)
                                             : pl_live_read_fail(run->runner, timer, rc, why);
    if (rc == 0)
        rc = pl_procedure_set_result(op, run->arguments.result.whole);
    return rc != 0 ? rc : pl_call_seal_result(op);
}

/* A waiting call runs again when its session ends. A run that wants an errand has shown nothing, and needs no validation. */
static int hand_over(struct run *run, int rc, const struct pl_reason *why)
{
    struct pl_operation *op = run->op;
    struct pl_wait *wait = run->runner->options.wait;

    if (wait != NULL && run->session_ends_ms != 0 &&
        (wait->until_ms == 0 || run->session_ends_ms < wait->until_ms))
        wait->until_ms = run->session_ends_ms;
    if (pl_procedure_call_of(op)->errands.wanted != NULL)
        pl_read_set_clear(&run->runner->reads);
    if (rc == 0 && op->asked.token.data == NULL && run->runner->buffer.count > 0)
        op->plan.partition = run->runner->buffer.writes[0].plan.partition;
    rc = pl_runner_hand_over(run->runner, op, rc, why);
    op->plan.commit->session_bytes = (uint32_t)run->live.reads_before.entries.len;
    op->plan.commit->is_shared = run->is_shared;
    return rc;
}

int pl_procedure_run(struct pl_operation *op, struct pl_script *script, const struct pl_eval_options *eval,
                     struct pl_runner *runner, struct pl_procedure_memory *memory)
{
    struct pl_runner_options options = { .arena = &op->arena,
                                         .actor = pl_operation_is_eval(op)
                                                      ? op->asked.actor
                                                      : pl_actor_in_procedure(op->asked.actor),
                                         .cascade_depth = op->asked.cascade_depth,
                                         .conflicts = pl_procedure_call_of(op)->conflicts,
                                         .history = &op->plan.commit->history,
                                         .wait = op->plan.commit->wait,
                                         .wants_snapshot = pl_procedure_call_of(op)->has_only_read,
                                         .is_live = pl_call_is_live(op),
                                         .waits_for_indexes = pl_call_is_live(op),
                                         .has_result = true,
                                         .strict = true };
    struct run run = {
        .op = op,
        .script = script,
        .runner = runner,
        .shared = &memory->shared,
        .context = { .run_errand = run_errand, .checker = pl_script_checker(script) },
        .arguments = { .args = op->asked.item,
                       .arena = &op->arena,
                       .buf = &memory->scratch,
                       .budget = runner->executor->budget },
        .live = { .call = op, .runner = runner },
    };
    struct pl_crash_context running = { "procedure", .name = op->asked.procedure };
    const struct pl_crash_context *outer = pl_crash_set_context(&running);
    struct pl_reason why;
    int rc;

    why.text[0] = '\0';
    run.db = pl_runner_begin(runner, &options);
    run.db.wait = pl_runner_wait;
    run.db.context = &run.context;
    if (options.is_live) {
        run.db.wait = pl_live_read_schedule;
        run.arguments.arena = &runner->arena; /* so that a parked call keeps nothing of its result */
    }
    if (options.wait != NULL)
        begin_run(&run, options.wait);
    rc = call_function(&run, eval, &why);
    rc = pl_runner_outcome(runner, rc, &why);
    pl_procedure_call_of(op)->has_outdated_scan = runner->one_state.has_outdated_scan;
    /* The script has redacted a refusal already. An EVAL could use the redaction to test its guesses of a setting. */
    if (runner->failure != 0 && rc != PL_EREJECTED && rc != PL_EINPROGRESS && !pl_operation_is_eval(op))
        pl_script_redact(script, &why);
    rc = hand_over(&run, rc, &why);
    pl_crash_set_context(outer);
    return rc;
}

/* ---- after a run ------------------------------------------------------------------------------------ */

bool pl_procedure_has_only_read_once(const struct pl_operation *op, const struct pl_runner *runner)
{
    const struct pl_commit *commit = op->plan.commit;
    struct pl_bytes rest = commit->reads;
    struct pl_read first;

    if (op->child_count > 0 || commit->failure != 0 || (commit->wait != NULL && commit->wait->is_wanted) ||
        pl_call_is_live(op) || runner->has_dry_run || runner->has_unvalidated)
        return false;
    return pl_read_set_take(&rest, &first) && rest.len == 0;
}

/*
 * The data has changed before the call could be parked. That is what it waits for, so it is no conflict. Under steady
 * writes it may never be parked, so the shard's reasons for an interruption apply here too.
 */
static bool retry_after_wait(struct pl_operation *op)
{
    struct pl_procedure_call *call = pl_procedure_call_of(op);

    forget_runs(call);
    call->wait->is_wanted = false;
    call->wait->was_woken = true;
    if (!pl_wait_has_lost_client(call->wait) && call->wait->used_bytes <= PL_WAIT_USED_BYTES_MAX)
        return true;
    op->reply.rc = pl_operation_refuse(op, PL_EINPROGRESS, PL_WORDS_CALL_WAITS);
    return false;
}

bool pl_procedure_has_failed(const struct pl_operation *op)
{
    int rc = op->reply.rc;

    return rc == PL_ESCRIPT || rc == PL_ELIMIT || rc == PL_EINVALID || rc == PL_ENOTABLE;
}

bool pl_procedure_retry(struct pl_operation *op)
{
    struct pl_procedure_call *call = pl_procedure_call_of(op);
    bool is_restart = call->commit.is_discarded;

    if (!is_restart) {
        call->has_only_read = op->child_count == 0;
        pl_remote_reads_clear(call->commit.remote);
    }
    pl_commit_discard(op);
    if (call->wait != NULL && call->wait->is_woken) {
        forget_runs(call);
        call->wait->is_woken = false;
        return true;
    }
    if (call->wait != NULL && call->wait->is_wanted && !is_restart && !call->needs_worker)
        return retry_after_wait(op);
    if (call->needs_worker || (is_restart && call->restarts++ < PL_PROCEDURE_RESTARTS_MAX) ||
        ++call->conflicts < PL_RUNNER_CONFLICTS_MAX)
        return true;
    op->reply.rc = pl_operation_refuse(
        op, PL_ECONFLICT, "the procedure conflicted with other writes %d times, and wrote nothing%s",
        PL_RUNNER_CONFLICTS_MAX,
        call->has_outdated_scan ? ": a table was written during its scan, so use a query, or pass "
                                  "unvalidated = true if the items need not be of one moment"
                                : "");
    return false;
}
