/* SPDX-License-Identifier: MIT */
#include "node/procedure/runner_internal.h"

#include "base/deadline.h"
#include "model/expr/sum.h"
#include "model/refusal.h"
#include "node/procedure/appends.h"
#include "node/procedure/repeat.h"

/*
 * A trigger's run in autocommit mode, where writes commit in batches. If such a run fails, its committed writes stay.
 * This file sees to it that a retry stores none of its additions (additions.h) again:
 *
 *     without a guard   The record is first flagged as partly applied, so it gets no retry.
 *     with a guard      The addition is evaluated by a dry run, and commits together with its mark. If it has a token
 *                       or keeps conflicting, the mark commits first, and is removed again after a refusal.
 *     already marked    The addition is only evaluated. The function gets a refusal as usual. But if the addition would
 *                       be stored, the run fails with `would_repeat`.
 *
 * A retry may fit into a transaction, so the last rule also applies there.
 */

enum { CONFLICTS_MAX = 3 }; /* before an addition gives up committing together with its mark */

/* ---- writes without marks --------------------------------------------------------------------------- */

static void note_commit(struct pl_runner *runner, int rc, bool adds)
{
    if (rc != 0 && rc != PL_EUNSURE)
        return;
    runner->has_written = true;
    runner->has_added = runner->has_added || adds;
}

/* Another writer may have shortened a list just before one of its elements was set. Then the record is flagged afterwards. */
static int check_appends_again(struct pl_runner *runner, struct pl_appends *appends, int rc)
{
    if ((rc != 0 && rc != PL_EUNSURE) || runner->has_added || !pl_appends_find(appends, runner->executor))
        return rc;
    if (rc == 0)
        rc = runner->failure = runner->options.flush(runner->options.state, true, &runner->why);
    runner->has_added = true;
    return rc;
}

static int commit_buffer(struct pl_runner *runner, struct pl_appends *appends, bool will_add)
{
    const struct pl_write_buffer *buffer = &runner->buffer;
    bool adds = false;
    int rc;

    for (uint32_t i = 0; i < buffer->count && !adds && !runner->has_added; i++)
        adds = pl_update_accumulates(buffer->writes[i].plan.update);
    if (!adds && !runner->has_added) {
        if (pl_appends_collect(appends, buffer->writes, buffer->count) != 0)
            return pl_reason_set(&runner->why, PL_ENOMEM, "%s", pl_error_sentence(PL_ENOMEM));
        adds = pl_appends_find(appends, runner->executor);
    }
    rc = runner->options.flush(runner->options.state, adds || will_add, &runner->why);
    note_commit(runner, rc, adds);
    return check_appends_again(runner, appends, rc);
}

static int flush(struct pl_runner *runner, bool will_add)
{
    struct pl_appends appends = { 0 };

    if (runner->buffer.count > 0)
        runner->failure = commit_buffer(runner, &appends, will_add);
    else if (will_add)
        runner->failure = runner->options.flush(runner->options.state, true, &runner->why);
    pl_appends_deinit(&appends);
    return runner->failure;
}

int pl_runner_flush(struct pl_runner *runner)
{
    return flush(runner, false);
}

/* `adds`: the request has an addition without a mark. */
static int send_request(struct pl_runner *runner, struct pl_operation *request, bool adds)
{
    int rc = flush(runner, adds && !runner->has_added);

    if (rc != 0)
        return rc;
    pl_request_set_actor(request, runner->options.actor, runner->options.cascade_depth);
    rc = pl_repeat_request(runner->executor, request, &runner->paused_ms);
    if (pl_operation_kind(request->name) == PL_OPERATION_WRITE)
        note_commit(runner, rc, adds);
    return rc;
}

/* ---- dry runs --------------------------------------------------------------------------------------- */

/* Put the request's result into the empty write buffer, as a transaction would. No failure of this fails the run. */
static int evaluate(struct pl_runner *runner, struct pl_operation *request, struct pl_call_site site)
{
    struct pl_runner_options options = runner->options;
    struct pl_asked asked = request->asked;
    int rc;

    runner->options.flush = NULL; /* so that no part of the request is committed early */
    if (request->name == PL_OP_TRANSACT_WRITE)
        request->asked.token = (struct pl_bytes){ 0 };
    rc = pl_runner_buffer_write(runner, request, site);
    if (request->name == PL_OP_TRANSACT_WRITE)
        request->asked.token = asked.token;
    runner->options = options;
    if (runner->failure != 0)
        rc = pl_reason_copy(pl_operation_why(request), runner->failure, &runner->why);
    runner->failure = 0;
    return rc;
}

/* Discard the result `rc` of evaluate(). A dry run can see an outdated item, and then this returns PL_ECONFLICT. */
static int validate(struct pl_runner *runner, struct pl_operation *request, int rc)
{
    struct pl_reason why = { .text = "" };
    int validated = pl_runner_rollback(runner, rc, &why);

    return validated == rc ? rc : pl_operation_refuse(request, validated, "%s", why.text);
}

/* ---- additions that are marked ---------------------------------------------------------------------- */

static int stop_repeat(struct pl_runner *runner, struct pl_operation *request, struct pl_call_site site)
{
    runner->options.additions->would_repeat = true;
    runner->exceeds_limit = false;
    pl_operation_refuse(request, PL_EREJECTED,
                        "an earlier attempt has stored this addition, and nothing prevents a repeat");
    runner->failure = pl_commit_explain(request, site, PL_EREJECTED, &runner->why);
    return runner->failure;
}

/* With several groups, a conflict reserves the items for the next try, which then wins. */
static int test_marked(struct pl_runner *runner, struct pl_operation *request, struct pl_call_site site)
{
    struct pl_commit_history history = { 0 };
    uint32_t conflicts = 0;
    int rc;

    do {
        runner->options.history = &history;
        runner->options.conflicts = runner->executor->is_spread(runner->executor) ? conflicts : 0;
        rc = validate(runner, request, evaluate(runner, request, site));
        conflicts += rc == PL_ECONFLICT;
    } while (pl_repeat_prepare_again(runner->executor, request, rc, &runner->paused_ms));
    return rc == 0 || runner->exceeds_limit ? stop_repeat(runner, request, site) : rc;
}

/* ---- additions that get a mark ---------------------------------------------------------------------- */

static int store_marks(struct pl_runner *runner, struct pl_reason *why)
{
    struct pl_additions *additions = runner->options.additions;
    int rc = runner->options.change_marks(runner->options.state, true, why);

    if (rc == 0)
        pl_additions_note_marks(additions, true);
    return rc;
}

static bool is_refusal(const struct pl_operation *request, int rc)
{
    int cause = rc == PL_ECANCELLED ? pl_commit_find_refused(request, rc)->reply.rc : rc;

    return cause == PL_ECONDITION || cause == PL_EREJECTED;
}

/* True: `*rc` is the request's result. False: nothing was stored, and `*rc` says why. */
static bool try_with_marks(struct pl_runner *runner, struct pl_operation *request, struct pl_call_site site,
                           int *rc)
{
    *rc = evaluate(runner, request, site);
    if (is_refusal(request, *rc)) {
        *rc = validate(runner, request, *rc);
        return is_refusal(request, *rc);
    }
    if (*rc != 0) {
        pl_runner_end(runner);
        return false;
    }
    *rc = store_marks(runner, &runner->why);
    note_commit(runner, *rc, false);
    if (*rc == PL_EUNSURE)
        runner->failure = *rc;
    return *rc == 0 || *rc == PL_EUNSURE;
}

/* These errors can also follow a write that was stored. */
static bool is_uncertain(int rc)
{
    return rc == PL_EUNSURE || rc == PL_EIO || rc == PL_ENOMEM;
}

/* If the marks cannot be removed they stay, which can only make a needless dead letter. */
static int send_after_marks(struct pl_runner *runner, struct pl_operation *request)
{
    struct pl_additions *additions = runner->options.additions;
    int rc;

    if (additions->wanted_count == 0)
        return send_request(runner, request, false);
    runner->failure = store_marks(runner, &runner->why);
    if (runner->failure != 0)
        return runner->failure;
    rc = send_request(runner, request, false);
    if (rc != 0 && !is_uncertain(rc) && runner->options.change_marks(runner->options.state, false, NULL) == 0)
        pl_additions_note_marks(additions, false);
    return rc;
}

/* Whatever a dry run cannot decide is left to the request itself, so the function gets the usual result. */
static int send_with_marks(struct pl_runner *runner, struct pl_operation *request, struct pl_call_site site)
{
    int rc = PL_ECONFLICT;

    if (request->name == PL_OP_TRANSACT_WRITE && request->asked.token.data != NULL)
        return send_after_marks(runner, request);
    runner->options.conflicts = 0; /* a claim or a reservation would hold up the request itself */
    for (int i = 0; i < CONFLICTS_MAX && rc == PL_ECONFLICT; i++) {
        if (try_with_marks(runner, request, site, &rc))
            return rc;
        runner->exceeds_limit = false;
        pl_repeat_unprepare(request);
    }
    return send_after_marks(runner, request);
}

/* ---- requests --------------------------------------------------------------------------------------- */

/* In autocommit mode, the buffered writes commit first, because they may change the lists. */
static int find_appends(struct pl_runner *runner, struct pl_operation *request, struct pl_appends *appends)
{
    uint32_t count;
    const struct pl_operation *parts = pl_request_parts(request, &count);
    int rc = pl_appends_collect(appends, parts, count);

    if (rc == 0 && appends->writes != NULL && runner->options.flush != NULL && !pl_write_is_blind(request))
        rc = flush(runner, false);
    if (rc == 0)
        pl_appends_find(appends, runner->executor);
    return rc;
}

/*
 * A record that is flagged needs no further marks. So only earlier marks are a reason to go on checking.
 * Without those, the lists of a blind write are read later, together with those of its whole batch.
 */
static int check_additions(struct pl_runner *runner, struct pl_operation *request, struct pl_appends *appends,
                           struct pl_addition_check *out)
{
    const struct pl_runner_options *options = &runner->options;
    int rc = 0;

    *out = (struct pl_addition_check){ 0 };
    if (runner->has_added && !options->additions->has_earlier)
        return 0;
    if (options->additions->has_earlier || !pl_write_is_blind(request))
        rc = find_appends(runner, request, appends);
    if (rc != 0)
        return rc;
    return pl_additions_check(options->additions, runner->executor->tables(runner->executor), request,
                              appends->found, pl_clock_wall_ms(options->clock), out);
}

/*
 * With marks a request makes up to three trips instead of one. So only a third of its time counts against the run's
 * limit. `paused_ms` has whole milliseconds, and the rest is kept for the next request.
 */
static void excuse_time(struct pl_runner *runner, uint64_t began_ns)
{
    struct pl_additions *additions = runner->options.additions;
    uint64_t spent_ns = pl_clock_monotonic_ns(runner->options.clock) - began_ns;
    uint64_t paused_ns = runner->paused_ms * PL_MS_NS;

    if (spent_ns > paused_ns)
        additions->excused_ns += (spent_ns - paused_ns) / 3 * 2;
    runner->paused_ms += (uint32_t)(additions->excused_ns / PL_MS_NS);
    additions->excused_ns %= PL_MS_NS;
}

static int note_result(struct pl_runner *runner, const struct pl_addition_check *check, int rc)
{
    if (rc == 0 && check->adds_more)
        runner->options.additions->has_added_more = true;
    return rc;
}

int pl_runner_buffer_write_once(struct pl_runner *runner, struct pl_operation *request,
                                struct pl_call_site site)
{
    struct pl_appends appends = { 0 };
    struct pl_addition_check check;
    int rc = check_additions(runner, request, &appends, &check);

    pl_appends_deinit(&appends);
    if (rc == 0 && !(check.is_marked && pl_write_is_blind(request)))
        rc = pl_runner_buffer_write(runner, request, site);
    return rc == 0 && check.is_marked ? stop_repeat(runner, request, site) : note_result(runner, &check, rc);
}

static int run_alone(struct pl_runner *runner, struct pl_operation *request, struct pl_appends *appends,
                     struct pl_call_site site)
{
    const struct pl_additions *additions = runner->options.additions;
    struct pl_addition_check check;
    int rc = check_additions(runner, request, appends, &check);
    uint64_t began_ns;
    bool gets_marks;

    if (rc == 0 && check.adds && (check.is_guarded || check.is_marked))
        rc = flush(runner, false);
    if (rc != 0)
        return rc;
    gets_marks =
        check.adds && check.is_guarded && !runner->has_added && additions->wanted_count <= additions->room;
    if (!check.is_marked && !gets_marks) {
        rc = note_result(runner, &check, send_request(runner, request, check.adds));
        return check_appends_again(runner, appends, rc);
    }
    began_ns = pl_clock_monotonic_ns(runner->options.clock);
    rc = check.is_marked ? test_marked(runner, request, site) : send_with_marks(runner, request, site);
    excuse_time(runner, began_ns);
    return note_result(runner, &check, rc);
}

int pl_runner_run_alone(struct pl_runner *runner, struct pl_operation *request, struct pl_call_site site)
{
    struct pl_appends appends = { 0 };
    int rc = run_alone(runner, request, &appends, site);

    pl_appends_deinit(&appends);
    return rc;
}
