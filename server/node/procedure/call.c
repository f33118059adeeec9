/* SPDX-License-Identifier: MIT */
#include "node/procedure/call.h"

#include "base/crash.h"
#include "base/feature.h"
#include "base/timed_wait.h"
#include "engine/execute/remote_reads.h"
#include "engine/script/script_modules.h"
#include "model/attempt_deadline.h"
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

static void begin_run(struct pl_wait *wait)
{
    if (wait->is_woken)
        forget_runs(pl_procedure_call_of(wait->call));
    wait->is_wanted = wait->is_woken = wait->must_poll = false;
    wait->until_ms = 0;
    wait->began_ms = pl_clock_latest_wall_ms(&wait->clock);
}

static int call_named(const struct pl_operation *op, struct pl_script *script,
                      struct pl_routine_call *arguments, const struct pl_db_callbacks *db,
                      struct pl_reason *why)
{
    struct pl_bytes name = pl_bytes_shortened(op->asked.procedure, PL_TABLE_NAME_MAX);
    const struct pl_routine *routine =
        script == NULL ? NULL : pl_script_find_routine(script, PL_ROUTINE_PROCEDURE, name);

    if (routine == NULL)
        return pl_reason_set(why, PL_ENOTFOUND, "no module defines a procedure named %.*s", (int)name.len,
                             name.data);
    return pl_script_call_routine(script, routine, arguments, db, why);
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

static int call_function(struct pl_operation *op, struct pl_script *script,
                         const struct pl_eval_options *eval, const struct pl_db_callbacks *db,
                         struct pl_routine_call arguments, struct pl_reason *why)
{
    struct pl_live_timer timer = { 0 };
    int rc;

    /* It cannot commit. The shard still looks its token up, and gives the error its message. */
    if (pl_attempt_deadline_ms(op) == PL_DEADLINE_ONLY_ASKS)
        return PL_EDEADLINE;
    /* Only the shard's clock may refuse a call. If that disagrees, the call comes back and runs. */
    if (pl_procedure_call_of(op)->skips_run)
        return PL_ECONFLICT;
    if (pl_call_is_live(op) && eval != NULL)
        timer = pl_live_timer_start(eval->time_ms);
    pl_buf_clear(arguments.buf);
    rc = pl_operation_is_eval(op) ? pl_eval(eval, op->asked.lua_source, &arguments, db, &op->reply.text, why)
                                  : call_named(op, script, &arguments, db, why);
    pl_procedure_call_of(op)->has_wrong_args = arguments.has_wrong_args;
    pl_procedure_call_of(op)->work = arguments.work;
    if (pl_call_is_live(op))
        return rc == 0 || rc == PL_EREJECTED
                   ? pl_live_read_conclude(op, db->state, arguments.result.whole, rc, why)
                   : pl_live_read_fail(db->state, timer, rc, why);
    return rc != 0 ? rc : pl_procedure_set_result(op, arguments.result.whole);
}

int pl_procedure_run(struct pl_operation *op, struct pl_script *script, const struct pl_eval_options *eval,
                     struct pl_runner *runner, struct pl_buf *scratch)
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
                                         .strict = true };
    struct pl_routine_call arguments = {
        .args = op->asked.item, .arena = &op->arena, .buf = scratch, .budget = runner->executor->budget
    };
    struct pl_crash_context running = { "procedure", .name = op->asked.procedure };
    const struct pl_crash_context *outer = pl_crash_set_context(&running);
    struct pl_db_callbacks db = pl_runner_begin(runner, &options);
    struct pl_reason why;
    int rc;

    why.text[0] = '\0';
    db.wait = pl_runner_wait;
    if (options.is_live) {
        db.wait = pl_live_read_schedule;
        arguments.arena = &runner->arena; /* so that a parked call keeps nothing of its result */
    }
    if (options.wait != NULL)
        begin_run(options.wait);
    rc = call_function(op, script, eval, &db, arguments, &why);
    rc = pl_runner_outcome(runner, rc, &why);
    /* The script has redacted a refusal already. An EVAL could use the redaction to test its guesses of a setting. */
    if (runner->failure != 0 && rc != PL_EREJECTED && rc != PL_EINPROGRESS && !pl_operation_is_eval(op))
        pl_script_redact(script, &why);
    if (rc == 0 && op->asked.token.data == NULL && runner->buffer.count > 0)
        op->plan.partition = runner->buffer.writes[0].plan.partition;
    rc = pl_runner_hand_over(runner, op, rc, &why);
    pl_crash_set_context(outer);
    return rc;
}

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
        op, PL_ECONFLICT, "the procedure conflicted with other writes %d times, and wrote nothing",
        PL_RUNNER_CONFLICTS_MAX);
    return false;
}
