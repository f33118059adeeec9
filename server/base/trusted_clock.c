/* SPDX-License-Identifier: MIT */
#include "base/trusted_clock.h"

#include <stdlib.h>

#define ADVICE "Correct the clock that is wrong, or send NODE CONFIRM CLOCK if this one is right"

enum {
    READING_NS = 200000, /* a reading that takes longer was interrupted */
    READINGS_MAX = 8,
    NOISE_MS = 5,             /* two readings of two clocks, each in whole milliseconds */
    MEMBER_NOISE_MS = 10,     /* the agreed time of a cluster is measured over the network too */
    UNNOTICED_MS = 5 * 60000, /* a machine that wakes may serve for so long before its clock is set */
    LEAP_GRAIN_MS = 60000,    /* a leap grows in such steps, because each change is written to the disk */
    DAY_MS = 24 * 3600 * 1000,
    DOWNTIME_MS_MAX = 7 * DAY_MS, /* a longer one may be a wrong date */
    DEADLINE_SLEW = 2000,         /* a lead shrinks by 1 ms in so many. Clients allow for twice that rate */
};

struct pl_clock_reading pl_clock_read(const struct pl_clock *clock)
{
    struct pl_clock_reading reading = { .monotonic_ns = pl_clock_monotonic_ns(clock) };
    uint64_t before_ns;
    int count = 0;

    do {
        before_ns = reading.monotonic_ns;
        reading.wall_ms = pl_clock_wall_ms(clock);
        reading.monotonic_ns = pl_clock_monotonic_ns(clock);
    } while (reading.monotonic_ns - before_ns > READING_NS && ++count < READINGS_MAX);
    return reading;
}

static int64_t offset_of(struct pl_clock_reading reading)
{
    return reading.wall_ms - (int64_t)(reading.monotonic_ns / 1000000);
}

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

/* The apparent time since the previous run. It is 0 once the clock has held. */
static int64_t downtime_ms(const struct pl_trusted_clock *trust)
{
    if (trust->has_settled || trust->last_run_ms == 0)
        return 0;
    return trust->started_ms + atomic_load(&trust->trusted_offset_ms) - trust->last_run_ms;
}

/* A long downtime pauses deletions. It is no evidence of a wrong clock, so it refuses no restore. */
static bool has_cause_to_pause(const struct pl_trusted_clock *trust)
{
    return has_cause_for_doubt(trust) || downtime_ms(trust) > DOWNTIME_MS_MAX;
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
                             : is_disputed(trust)        ? "the last comparison with other regions disagreed"
                             : has_cause_to_pause(trust) ? ""
                                                         : "the nodes have not compared their clocks yet";

    if (step_ms(trust) != 0)
        snprintf(step, sizeof step, "the clock has stepped by %+.0f s", (double)step_ms(trust) / 1000);
    else if (trust->inherits_step)
        snprintf(step, sizeof step, "the clock had stepped forward before the start");
    else if (downtime_ms(trust) > DOWNTIME_MS_MAX)
        snprintf(step, sizeof step, "the server seems to have been stopped for %d days",
                 (int)(downtime_ms(trust) / DAY_MS));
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
    trust->continues_step = false;
}

static void add_leap(struct pl_trusted_clock *trust, struct pl_clock_leap leap)
{
    pl_clock_leaps_add(&trust->leaps, leap, trust->boot_ms + trust->offset_ms);
    atomic_store(&trust->has_leaps, true);
}

/* The leap is noted before the step is believed, because another node or the next run may believe it first. */
static void note_leap(struct pl_trusted_clock *trust)
{
    int64_t offset_ms = atomic_load(&trust->trusted_offset_ms), now_ms = trust->boot_ms + offset_ms;

    if (!atomic_load(&trust->is_in_doubt))
        trust->doubted_since_ms = trust->boot_ms;
    if (step_ms(trust) > PL_CLOCK_STEP_MS && trust->options.settle_ms != 0)
        add_leap(trust,
                 (struct pl_clock_leap){ .first_ms = trust->doubted_since_ms + offset_ms - UNNOTICED_MS,
                                         .last_ms = (now_ms / LEAP_GRAIN_MS + 2) * LEAP_GRAIN_MS,
                                         .size_ms = step_ms(trust) });
}

static int64_t trusted_now_ms(const struct pl_trusted_clock *trust)
{
    return trust->boot_ms + atomic_load(&trust->trusted_offset_ms);
}

static void set_deadline_clock(struct pl_trusted_clock *trust, int64_t time_ms)
{
    trust->deadline_clock_ms = time_ms;
    trust->deadline_clock_boot_ms = trust->boot_ms;
}

/* 0: it was never set, or is too far ahead. */
static int64_t read_deadline_clock(const struct pl_trusted_clock *trust)
{
    int64_t passed_ms = trust->boot_ms - trust->deadline_clock_boot_ms;
    int64_t time_ms = trust->deadline_clock_ms + passed_ms - passed_ms / DEADLINE_SLEW;

    return trust->deadline_clock_ms != 0 && time_ms <= trusted_now_ms(trust) + PL_CLOCK_DEADLINE_LEAD_MS_MAX
               ? time_ms
               : 0;
}

/* Without the margin, nodes would push each other ahead by their errors of rounding. */
static void raise_deadline_clock(struct pl_trusted_clock *trust, int64_t time_ms)
{
    if (time_ms > read_deadline_clock(trust) + MEMBER_NOISE_MS &&
        time_ms <= trusted_now_ms(trust) + PL_CLOCK_DEADLINE_LEAD_MS_MAX)
        set_deadline_clock(trust, time_ms);
}

static int64_t update_deadline_clock(struct pl_trusted_clock *trust)
{
    int64_t time_ms = read_deadline_clock(trust), now_ms = trusted_now_ms(trust);

    if (time_ms > now_ms)
        return time_ms;
    set_deadline_clock(trust, now_ms);
    return now_ms;
}

/* Take the lock, and look at the source. */
static void enter(struct pl_trusted_clock *trust)
{
    struct pl_clock_reading reading;
    int64_t before_ms;

    pthread_mutex_lock(&trust->lock);
    before_ms = trust->offset_ms;
    reading = pl_clock_read(&trust->options.source);
    trust->offset_ms = offset_of(reading);
    trust->boot_ms = reading.wall_ms - trust->offset_ms;
    if (!are_near(trust->offset_ms, before_ms)) {
        trust->steady_since_ms = trust->boot_ms;
        trust->has_lead = false;
    }
    note_leap(trust);
    /* Until a member has heard the others, a step of its source is their correction. */
    if (are_near(step_ms(trust), 0) ||
        (trust->comparisons[PL_WITNESS_NODES] == PL_COMPARISON_AWAITED && !trust->continues_step))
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
    bool has_cause = has_cause_to_pause(trust);
    char text[PL_CLOCK_EXPLANATION_BYTES];

    if (!trust->inherits_step && step_ms(trust) <= 0)
        trust->stepped_to_ms = 0;
    else if (trust->stepped_to_ms == 0)
        trust->stepped_to_ms = trust->boot_ms + trust->offset_ms;
    atomic_store(&trust->is_in_doubt,
                 has_cause || trust->comparisons[PL_WITNESS_NODES] == PL_COMPARISON_AWAITED);
    if (!atomic_load(&trust->is_in_doubt))
        (void)update_deadline_clock(trust);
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
    trust->started_ms = trust->steady_since_ms = trust->doubted_since_ms = boot_ms(trust);
    trust->offset_ms = offset_of(pl_clock_read(&options->source));
    atomic_init(&trust->trusted_offset_ms, trust->offset_ms);
    atomic_init(&trust->is_in_doubt, options->has_witness[PL_WITNESS_NODES]);
}

void pl_trusted_clock_deinit(struct pl_trusted_clock *trust)
{
    pthread_mutex_destroy(&trust->lock);
}

/* A member's source hides a step of its machine's clock, but begins with that clock after a restart. */
static void note_step(struct pl_trusted_clock *trust)
{
    const struct pl_clock *machine = &trust->options.machine;
    int64_t trusted_ms = atomic_load(&trust->trusted_offset_ms);
    int64_t size_ms =
        machine->wall_ms != NULL ? offset_of(pl_clock_read(machine)) - trusted_ms : step_ms(trust);
    int64_t since_ms = trust->has_settled ? trust->steady_since_ms : trust->started_ms;

    if (!has_cause_for_doubt(trust) || are_near(size_ms, 0))
        trust->step = (struct pl_clock_step){ 0 };
    else if (!are_near(size_ms, trust->step.size_ms) || !are_near(trusted_ms, trust->step.offset_ms))
        trust->step = (struct pl_clock_step){
            .size_ms = size_ms,
            .offset_ms = trusted_ms,
            .at_ms = trust->boot_ms + trusted_ms,
            .since_ms = trust->step.size_ms != 0 ? trust->step.since_ms : since_ms + trusted_ms,
        };
}

struct pl_clock_suspicion pl_trusted_clock_suspicion(struct pl_trusted_clock *trust)
{
    struct pl_clock_suspicion suspicion;

    enter(trust);
    leave(trust);
    pthread_mutex_lock(&trust->lock);
    note_step(trust);
    suspicion.step = trust->step;
    suspicion.stepped_to_ms = trust->stepped_to_ms;
    for (int witness = 0; witness < PL_WITNESSES; witness++)
        suspicion.differs[witness] = differs(trust, witness);
    pthread_mutex_unlock(&trust->lock);
    return suspicion;
}

/*
 * While the machine keeps running, its boot clock shows whether the step is still there. After a reboot a step forward is taken to
 * be, if the time allows that. A step back is if the clock shows a time before it, and the earliest possible time goes on then.
 */
static void continue_step(struct pl_trusted_clock *trust, struct pl_clock_step step)
{
    int64_t offset_ms = trust->offset_ms - step.size_ms, earliest_ms = step.at_ms - trust->boot_ms;

    if (are_near(trust->offset_ms, step.offset_ms))
        return;
    if (are_near(offset_ms, step.offset_ms))
        offset_ms = step.offset_ms;
    else if (step.size_ms > 0 ? offset_ms < earliest_ms : trust->offset_ms >= earliest_ms)
        return;
    else if (step.size_ms < 0)
        offset_ms = earliest_ms;
    atomic_store(&trust->trusted_offset_ms, offset_ms);
    trust->step = step;
    trust->continues_step = true;
}

void pl_trusted_clock_inherit(struct pl_trusted_clock *trust, struct pl_clock_suspicion suspicion)
{
    enter(trust);
    for (int witness = 0; witness < PL_WITNESSES; witness++)
        if (suspicion.differs[witness] && trust->options.has_witness[witness])
            trust->comparisons[witness] = PL_COMPARISON_DIFFERS;
    if (suspicion.step.size_ms != 0 && trust->options.settle_ms != 0) {
        continue_step(trust, suspicion.step);
    } else if (suspicion.stepped_to_ms != 0 && trust->options.settle_ms != 0 &&
               trust->boot_ms + trust->offset_ms >= suspicion.stepped_to_ms) {
        /* The size of the step is not known. A clock that shows an earlier time now was corrected while the node was stopped. */
        trust->inherits_step = true;
        trust->stepped_to_ms = suspicion.stepped_to_ms;
    }
    leave(trust);
}

void pl_trusted_clock_set_last_run(struct pl_trusted_clock *trust, int64_t last_run_ms)
{
    enter(trust);
    trust->last_run_ms = last_run_ms;
    raise_deadline_clock(trust, last_run_ms);
    leave(trust);
}

bool pl_trusted_clock_may_be_slow(struct pl_trusted_clock *trust)
{
    bool may_be_slow;

    enter(trust);
    may_be_slow = differs(trust, PL_WITNESS_NODES) || downtime_ms(trust) < -PL_CLOCK_STEP_MS;
    leave(trust);
    return may_be_slow;
}

int64_t pl_trusted_clock_inherited_since_ms(struct pl_trusted_clock *trust)
{
    int64_t since_ms;

    pthread_mutex_lock(&trust->lock);
    since_ms = trust->continues_step ? trust->step.since_ms : 0;
    pthread_mutex_unlock(&trust->lock);
    return since_ms;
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

static int64_t view_latest_wall_ms(void *state)
{
    struct pl_trusted_clock *trust = state;
    int64_t source_ms = pl_clock_wall_ms(&trust->options.source), view_ms = view_wall_ms(trust);

    return source_ms > view_ms ? source_ms : view_ms;
}

struct pl_clock pl_trusted_clock_view(struct pl_trusted_clock *trust)
{
    struct pl_clock source = trust->options.source;

    if (trust->options.settle_ms == 0)
        return source;
    /* Every write reads the monotonic clock. The machine's own has no state, and so needs no detour. */
    return (struct pl_clock){ source.state == NULL ? source.monotonic_ns : view_monotonic_ns, view_wall_ms,
                              trust, view_latest_wall_ms };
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

int64_t pl_trusted_clock_noise_ms(const struct pl_trusted_clock *trust)
{
    if (pl_trusted_clock_believes_steps(trust))
        return PL_CLOCK_STEP_MS;
    return trust->options.has_witness[PL_WITNESS_NODES] ? MEMBER_NOISE_MS : NOISE_MS;
}

bool pl_trusted_clock_has_short_runs(const struct pl_trusted_clock *trust)
{
    return trust != NULL && trust->options.has_short_runs;
}

enum pl_clock_pause pl_trusted_clock_explain(struct pl_trusted_clock *trust,
                                             char out[PL_CLOCK_EXPLANATION_BYTES])
{
    enum pl_clock_pause pause = PL_PAUSES_EXPIRY;

    out[0] = '\0';
    if (trust == NULL)
        return PL_PAUSES_NOTHING;
    enter(trust);
    if (has_cause_to_pause(trust) || trust->comparisons[PL_WITNESS_NODES] == PL_COMPARISON_AWAITED)
        explain_doubt(trust, out);
    for (int work = PL_GUARDED_WORKS; work-- > 0 && out[0] == '\0';)
        if (trust->is_waiting[work] && !allows(trust, work)) {
            explain_wait(trust, work, out);
            pause = work == PL_GUARDED_RECOVERY ? PL_PAUSES_RECOVERY : PL_PAUSES_EXPIRY;
        }
    leave(trust);
    return out[0] != '\0' ? pause : PL_PAUSES_NOTHING;
}

/* ---- deadlines ---------------------------------------------------------------------------------------- */

int64_t pl_trusted_clock_deadline_time_ms(struct pl_trusted_clock *trust)
{
    int64_t time_ms;

    enter(trust);
    time_ms = update_deadline_clock(trust);
    leave(trust);
    return time_ms;
}

/* A node whose clock is wrong may not know that yet. */
void pl_trusted_clock_hear_deadline_time(struct pl_trusted_clock *trust, int64_t time_ms, int64_t wall_ms)
{
    enter(trust);
    if (wall_ms > 0 && are_near(wall_ms, trusted_now_ms(trust)))
        raise_deadline_clock(trust, time_ms);
    leave(trust);
}

/* ---- ages --------------------------------------------------------------------------------------------- */

int64_t pl_trusted_clock_age_ms(struct pl_trusted_clock *trust, int64_t stamp_ms, int64_t now_ms)
{
    int64_t age_ms;

    if (stamp_ms < 0) /* only in a damaged record, and it could overflow */
        stamp_ms = 0;
    if (trust == NULL || !atomic_load(&trust->has_leaps))
        return now_ms - stamp_ms;
    pthread_mutex_lock(&trust->lock);
    age_ms = pl_clock_leaps_age_ms(&trust->leaps, stamp_ms, now_ms);
    pthread_mutex_unlock(&trust->lock);
    return age_ms;
}

struct pl_clock_leaps pl_trusted_clock_leaps(struct pl_trusted_clock *trust)
{
    struct pl_clock_leaps leaps = { 0 };

    if (!atomic_load(&trust->has_leaps))
        return leaps;
    enter(trust);
    if (!has_cause_for_doubt(trust) && !atomic_load(&trust->is_in_doubt))
        pl_clock_leaps_prune(&trust->leaps, trust->boot_ms + trust->offset_ms);
    leaps = trust->leaps;
    atomic_store(&trust->has_leaps, leaps.count > 0);
    leave(trust);
    return leaps;
}

void pl_trusted_clock_add_leaps(struct pl_trusted_clock *trust, const struct pl_clock_leaps *leaps)
{
    if (leaps->count == 0)
        return;
    enter(trust);
    for (uint32_t i = 0; i < leaps->count; i++)
        add_leap(trust, leaps->each[i]);
    leave(trust);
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
