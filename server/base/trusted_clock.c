/* SPDX-License-Identifier: MIT */
#include "base/trusted_clock.h"

#include <stdlib.h>

#define ADVICE "Correct the clock that is wrong, or send NODE CONFIRM CLOCK if this one is right"

static bool are_near(int64_t a_ms, int64_t b_ms)
{
    return llabs(a_ms - b_ms) <= PL_CLOCK_STEP_MS;
}

static int64_t boot_ms(const struct pl_trusted_clock *trust)
{
    return (int64_t)(pl_clock_monotonic_ns(&trust->options.source) / 1000000);
}

/* ---- the state, under the lock ------------------------------------------------------------------------ */

static int64_t step_ms(const struct pl_trusted_clock *trust)
{
    return trust->offset_ms - atomic_load(&trust->trusted_offset_ms);
}

static bool differs(const struct pl_trusted_clock *trust, enum pl_clock_witness witness)
{
    return trust->comparisons[witness] == PL_COMPARISON_DIFFERS;
}

static int64_t ms_until_steady(const struct pl_trusted_clock *trust)
{
    int64_t left_ms = trust->steady_since_ms + (int64_t)trust->options.settle_ms - trust->boot_ms;

    return left_ms > 0 ? left_ms : 0;
}

/* Of two regions that differ, the one whose clock has run on steadily since they agreed is taken to be right. */
static bool is_disputed(const struct pl_trusted_clock *trust)
{
    return differs(trust, PL_WITNESS_NODES) ||
           (differs(trust, PL_WITNESS_REGIONS) && (!trust->is_confirmed || step_ms(trust) != 0));
}

static bool has_cause_for_doubt(const struct pl_trusted_clock *trust)
{
    return step_ms(trust) != 0 || trust->inherits_step || is_disputed(trust);
}

static bool allows(const struct pl_trusted_clock *trust, enum pl_guarded_work work)
{
    enum pl_comparison regions = trust->comparisons[PL_WITNESS_REGIONS];

    if (work == PL_GUARDED_RECOVERY)
        return trust->has_settled;
    return regions == PL_COMPARISON_AWAITED ? ms_until_steady(trust) == 0 : regions != PL_COMPARISON_DIFFERS;
}

static void explain_doubt(const struct pl_trusted_clock *trust, char out[PL_CLOCK_EXPLANATION_BYTES])
{
    char step[64] = "", end[48] = "";
    const char *comparison = differs(trust, PL_WITNESS_NODES)
                                 ? "the last comparison with other nodes disagreed"
                             : is_disputed(trust)         ? "the last comparison with other regions disagreed"
                             : has_cause_for_doubt(trust) ? ""
                                                          : "the nodes have not compared their clocks yet";

    if (step_ms(trust) != 0)
        snprintf(step, sizeof step, "the clock has stepped by %+.0f s", (double)step_ms(trust) / 1000);
    else if (trust->inherits_step)
        snprintf(step, sizeof step, "the clock had stepped forward before the start");
    if (comparison[0] == '\0')
        snprintf(end, sizeof end, ". It is believed in %lld s",
                 (long long)(ms_until_steady(trust) + 999) / 1000);
    snprintf(out, PL_CLOCK_EXPLANATION_BYTES,
             "expiry, trimming and scheduled jobs are paused: %s%s%s%s. " ADVICE, step,
             step[0] != '\0' && comparison[0] != '\0' ? ", and " : "", comparison, end);
}

static void explain_wait(const struct pl_trusted_clock *trust, enum pl_guarded_work work,
                         char out[PL_CLOCK_EXPLANATION_BYTES])
{
    if (work == PL_GUARDED_GLOBAL_EXPIRY && differs(trust, PL_WITNESS_REGIONS))
        snprintf(out, PL_CLOCK_EXPLANATION_BYTES,
                 "expiry in global tables is paused: the last comparison with other regions disagreed. "
                 "Correct the "
                 "clock that is wrong");
    else
        snprintf(out, PL_CLOCK_EXPLANATION_BYTES, "%s. That ends in %lld s, or with NODE CONFIRM CLOCK",
                 work == PL_GUARDED_RECOVERY
                     ? "old histories and dropped tables are kept: the server has just started"
                     : "expiry in global tables is paused: the regions have not compared their clocks yet",
                 (long long)(ms_until_steady(trust) + 999) / 1000);
}

/* What the regions said was about the time before the step. */
static void believe_source(struct pl_trusted_clock *trust)
{
    if (!are_near(step_ms(trust), 0)) {
        trust->is_confirmed = trust->is_vouched_for = false;
        if (trust->comparisons[PL_WITNESS_REGIONS] != PL_COMPARISON_DIFFERS &&
            trust->options.has_witness[PL_WITNESS_REGIONS])
            trust->comparisons[PL_WITNESS_REGIONS] = PL_COMPARISON_AWAITED;
    }
    atomic_store(&trust->trusted_offset_ms, trust->offset_ms);
}

/* Take the lock, and look at the source. */
static void enter(struct pl_trusted_clock *trust)
{
    int64_t before_ms, wall_ms;

    pthread_mutex_lock(&trust->lock);
    before_ms = trust->offset_ms;
    wall_ms = pl_clock_wall_ms(&trust->options.source);
    trust->boot_ms = boot_ms(trust);
    trust->offset_ms = wall_ms - trust->boot_ms;
    if (!are_near(trust->offset_ms, before_ms)) {
        trust->steady_since_ms = trust->boot_ms;
        trust->has_lead = false;
    }
    /* Until a member has heard the others, a step of its source is their correction. */
    if (are_near(step_ms(trust), 0) || trust->comparisons[PL_WITNESS_NODES] == PL_COMPARISON_AWAITED)
        believe_source(trust);
    if (trust->options.settle_ms == 0 || (ms_until_steady(trust) == 0 && !is_disputed(trust))) {
        believe_source(trust);
        trust->inherits_step = false;
        trust->has_settled = true;
    }
}

/* Publish the state, and release the lock. */
static void leave(struct pl_trusted_clock *trust)
{
    bool has_cause = has_cause_for_doubt(trust);
    char text[PL_CLOCK_EXPLANATION_BYTES];

    if (!trust->inherits_step && step_ms(trust) <= 0)
        trust->stepped_to_ms = 0;
    else if (trust->stepped_to_ms == 0)
        trust->stepped_to_ms = trust->boot_ms + trust->offset_ms;
    atomic_store(&trust->is_in_doubt,
                 has_cause || trust->comparisons[PL_WITNESS_NODES] == PL_COMPARISON_AWAITED);
    if (has_cause && !trust->was_logged) {
        explain_doubt(trust, text);
        pl_log(trust->options.logger, PL_LOG_WARN, "the clock is in doubt", "%s", text);
    } else if (!has_cause && trust->was_logged) {
        pl_log(trust->options.logger, PL_LOG_INFO, "the clock is trusted again", "%s", "");
    }
    trust->was_logged = has_cause;
    for (int work = 0; work < PL_GUARDED_WORKS; work++)
        trust->is_waiting[work] = trust->is_waiting[work] && !allows(trust, work);
    pthread_mutex_unlock(&trust->lock);
}

/* ---- life --------------------------------------------------------------------------------------------- */

void pl_trusted_clock_init(struct pl_trusted_clock *trust, const struct pl_trusted_clock_options *options)
{
    *trust = (struct pl_trusted_clock){ .options = *options };
    pthread_mutex_init(&trust->lock, NULL);
    for (int witness = 0; witness < PL_WITNESSES; witness++)
        if (options->has_witness[witness])
            trust->comparisons[witness] = PL_COMPARISON_AWAITED;
    trust->steady_since_ms = boot_ms(trust);
    trust->offset_ms = pl_clock_wall_ms(&options->source) - trust->steady_since_ms;
    atomic_init(&trust->trusted_offset_ms, trust->offset_ms);
    atomic_init(&trust->is_in_doubt, options->has_witness[PL_WITNESS_NODES]);
}

void pl_trusted_clock_deinit(struct pl_trusted_clock *trust)
{
    pthread_mutex_destroy(&trust->lock);
}

struct pl_clock_suspicion pl_trusted_clock_suspicion(struct pl_trusted_clock *trust)
{
    struct pl_clock_suspicion suspicion;

    enter(trust);
    leave(trust);
    pthread_mutex_lock(&trust->lock);
    suspicion.stepped_to_ms = trust->stepped_to_ms;
    for (int witness = 0; witness < PL_WITNESSES; witness++)
        suspicion.differs[witness] = differs(trust, witness);
    pthread_mutex_unlock(&trust->lock);
    return suspicion;
}

void pl_trusted_clock_inherit(struct pl_trusted_clock *trust, struct pl_clock_suspicion suspicion)
{
    enter(trust);
    for (int witness = 0; witness < PL_WITNESSES; witness++)
        if (suspicion.differs[witness] && trust->options.has_witness[witness])
            trust->comparisons[witness] = PL_COMPARISON_DIFFERS;
    /* A clock that shows an earlier time now was corrected while the node was stopped. */
    if (suspicion.stepped_to_ms != 0 && trust->options.settle_ms != 0 &&
        trust->boot_ms + trust->offset_ms >= suspicion.stepped_to_ms) {
        trust->inherits_step = true;
        trust->stepped_to_ms = suspicion.stepped_to_ms;
    }
    leave(trust);
}

/* ---- reading ------------------------------------------------------------------------------------------ */

static uint64_t view_monotonic_ns(void *state)
{
    return pl_clock_monotonic_ns(&((struct pl_trusted_clock *)state)->options.source);
}

static int64_t view_wall_ms(void *state)
{
    struct pl_trusted_clock *trust = state;
    int64_t wall_ms = pl_clock_wall_ms(&trust->options.source);

    if (are_near(wall_ms - boot_ms(trust), atomic_load(&trust->trusted_offset_ms)))
        return wall_ms;
    enter(trust);
    wall_ms = trust->boot_ms + atomic_load(&trust->trusted_offset_ms);
    leave(trust);
    return wall_ms;
}

struct pl_clock pl_trusted_clock_view(struct pl_trusted_clock *trust)
{
    struct pl_clock source = trust->options.source;

    if (trust->options.settle_ms == 0)
        return source;
    /* Every write reads the monotonic clock. The machine's own has no state, and so needs no detour. */
    return (struct pl_clock){ source.state == NULL ? source.monotonic_ns : view_monotonic_ns, view_wall_ms,
                              trust };
}

struct pl_clock pl_trusted_clock_source(const struct pl_trusted_clock *trust)
{
    return trust->options.source;
}

int64_t pl_trusted_clock_step_ms(struct pl_trusted_clock *trust)
{
    int64_t ms;

    if (trust == NULL)
        return 0;
    enter(trust);
    ms = step_ms(trust);
    leave(trust);
    return ms;
}

/* A step that nobody has noticed yet does no harm: whoever reads the view gets the earlier time, and notices it. */
bool pl_trusted_clock_is_in_doubt(struct pl_trusted_clock *trust)
{
    if (trust == NULL || !atomic_load(&trust->is_in_doubt))
        return false;
    enter(trust);
    leave(trust);
    return atomic_load(&trust->is_in_doubt);
}

bool pl_trusted_clock_allows(struct pl_trusted_clock *trust, enum pl_guarded_work work)
{
    char text[PL_CLOCK_EXPLANATION_BYTES];
    bool is_allowed;

    if (trust == NULL)
        return true;
    enter(trust);
    is_allowed = allows(trust, work);
    if (!is_allowed && !trust->is_waiting[work]) {
        trust->is_waiting[work] = true;
        explain_wait(trust, work, text);
        pl_log(trust->options.logger, PL_LOG_INFO, "work waits for the clock", "%s", text);
    }
    leave(trust);
    return is_allowed && !atomic_load(&trust->is_in_doubt);
}

bool pl_trusted_clock_believes_steps(const struct pl_trusted_clock *trust)
{
    return trust == NULL || trust->options.settle_ms == 0;
}

bool pl_trusted_clock_has_short_runs(const struct pl_trusted_clock *trust)
{
    return trust != NULL && trust->options.has_short_runs;
}

bool pl_trusted_clock_explain(struct pl_trusted_clock *trust, char out[PL_CLOCK_EXPLANATION_BYTES])
{
    out[0] = '\0';
    if (trust == NULL)
        return false;
    enter(trust);
    if (has_cause_for_doubt(trust) || trust->comparisons[PL_WITNESS_NODES] == PL_COMPARISON_AWAITED)
        explain_doubt(trust, out);
    for (int work = PL_GUARDED_WORKS; work-- > 0 && out[0] == '\0';)
        if (trust->is_waiting[work] && !allows(trust, work))
            explain_wait(trust, work, out);
    leave(trust);
    return out[0] != '\0';
}

/* ---- what others say ---------------------------------------------------------------------------------- */

void pl_trusted_clock_compare(struct pl_trusted_clock *trust, enum pl_clock_witness witness,
                              enum pl_comparison result, int64_t agreed_ms)
{
    if (trust == NULL)
        return;
    enter(trust);
    if (agreed_ms != 0 && are_near(agreed_ms, trust->boot_ms + trust->offset_ms)) {
        believe_source(trust);
        trust->inherits_step = false;
        trust->is_vouched_for = true;
        trust->is_confirmed = trust->is_confirmed || witness == PL_WITNESS_REGIONS;
    } else if (result == PL_COMPARISON_AGREES) {
        result = trust->comparisons[witness]; /* the source has stepped since it was compared */
    }
    if (!differs(trust, witness) || (result != PL_COMPARISON_AWAITED && result != PL_COMPARISON_UNANSWERED))
        trust->comparisons[witness] = result;
    leave(trust);
}

void pl_trusted_clock_note_lead(struct pl_trusted_clock *trust, int64_t lead_ms)
{
    if (trust == NULL)
        return;
    enter(trust);
    if (!trust->has_lead || lead_ms > trust->lead_ms)
        trust->lead_ms = lead_ms;
    trust->has_lead = true;
    leave(trust);
}

/* If no witness was heard in this run, the error is only known to be larger than a step that is believed. */
static struct pl_clock_lead suspected_lead(const struct pl_trusted_clock *trust)
{
    int64_t began_ms = trust->steady_since_ms + trust->offset_ms, now_ms = trust->boot_ms + trust->offset_ms;
    bool is_measured = trust->has_lead && trust->lead_ms > PL_CLOCK_STEP_MS;

    if (step_ms(trust) != 0 || trust->is_vouched_for || !has_cause_for_doubt(trust) ||
        (trust->has_lead && !is_measured))
        return (struct pl_clock_lead){ 0 };
    if (trust->inherits_step)
        began_ms = trust->stepped_to_ms;
    if (is_measured)
        return (struct pl_clock_lead){ began_ms - trust->lead_ms, now_ms - trust->lead_ms };
    return (struct pl_clock_lead){ began_ms - 1, now_ms - PL_CLOCK_STEP_MS };
}

struct pl_clock_lead pl_trusted_clock_suspected_lead(struct pl_trusted_clock *trust)
{
    struct pl_clock_lead lead = { 0 };

    if (trust != NULL) {
        enter(trust);
        lead = suspected_lead(trust);
        leave(trust);
    }
    return lead;
}

void pl_trusted_clock_confirm(struct pl_trusted_clock *trust)
{
    if (trust == NULL)
        return;
    enter(trust);
    believe_source(trust);
    trust->inherits_step = false;
    trust->has_settled = trust->is_confirmed = trust->is_vouched_for = true;
    for (int witness = 0; witness < PL_WITNESSES; witness++)
        trust->comparisons[witness] = PL_COMPARISON_NEEDLESS;
    atomic_fetch_add(&trust->confirmations, 1);
    pl_log(trust->options.logger, PL_LOG_INFO, "an operator confirmed the clock", "%s", "");
    leave(trust);
}

unsigned pl_trusted_clock_confirmations(struct pl_trusted_clock *trust)
{
    return trust == NULL ? 0 : atomic_load(&trust->confirmations);
}
