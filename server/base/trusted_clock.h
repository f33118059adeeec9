/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_TRUSTED_CLOCK_H
#define PL_BASE_TRUSTED_CLOCK_H

#include "base/clock.h"
#include "base/clock_leaps.h"
#include "base/logger.h"

#include <stdatomic.h>
#include <stdbool.h>

/**
 * The time by which a node does what cannot be undone. It follows a source, which is the machine's wall clock or a cluster's
 * agreed time, and checks it against the boot clock:
 *
 *     trusted ── a step of more than 10 s ──▸ in doubt ── the step is undone ──────────────────────▸ trusted
 *                                                      ├─ nodes, regions or an operator confirm it ─┤
 *                                                      └─ it holds for `settle_ms`, undisputed ─────┘
 *
 * During a step the boot clock carries the earlier time on, so nothing is stored with the time that is in doubt. It is passive:
 * each call looks at the source. Any thread may call. A NULL `trust` is a clock that is always believed.
 */
enum {
    PL_CLOCK_STEP_MS = 10000,                   /* times that differ by no more than this agree */
    PL_CLOCK_SETTLE_MS = 5 * 60000,             /* the default */
    PL_CLOCK_DEADLINE_LEAD_MS_MAX = 65 * 60000, /* of the deadline clock over the view */
};

enum pl_clock_witness { PL_WITNESS_NODES, PL_WITNESS_REGIONS, PL_WITNESSES };

enum pl_comparison {
    PL_COMPARISON_NEEDLESS,   /* there are no such witnesses, or an operator has overruled them */
    PL_COMPARISON_AWAITED,    /* since the start or a step */
    PL_COMPARISON_UNANSWERED, /* none has been heard, and the node must go on without them */
    PL_COMPARISON_AGREES,
    PL_COMPARISON_DIFFERS, /* neither AWAITED nor UNANSWERED replaces this */
};

/** Work that waits for more than the end of all doubt. */
enum pl_guarded_work {
    PL_GUARDED_RECOVERY, /* ending histories and system backups: until the clock has held since the start */
    PL_GUARDED_GLOBAL_EXPIRY, /* until the regions agree, or the clock has held without a comparison */
    PL_GUARDED_WORKS,
};

/** A step of the machine's clock that is in doubt. Zeroes: there is none. */
struct pl_clock_step {
    int64_t size_ms;
    int64_t offset_ms; /* the trusted time minus the boot clock */
    int64_t at_ms;     /* the trusted time when it was noted */
    int64_t since_ms; /* the trusted time of the step, or of the start if the clock had not held since then */
};

/** What a restart must not forget. Zeroes: nothing. */
struct pl_clock_suspicion {
    bool differs[PL_WITNESSES];
    int64_t stepped_to_ms; /* the source after a step forward that is in doubt; 0: there is none */
    struct pl_clock_step step;
};

struct pl_trusted_clock_options {
    struct pl_clock source;
    uint64_t settle_ms;  /* 0: steps and starts are believed at once, and only comparisons cause doubt */
    bool has_short_runs; /* the node may never stay open for `settle_ms` */
    bool has_witness[PL_WITNESSES];
    const struct pl_logger *logger;
    struct pl_clock machine; /* if `source` corrects the machine's clock; zeroes: it does not */
};

/** The fields are private. Offsets are wall times minus the boot clock. */
struct pl_trusted_clock {
    struct pl_trusted_clock_options options;
    _Atomic int64_t trusted_offset_ms;
    atomic_bool is_in_doubt;
    atomic_uint confirmations;
    atomic_bool has_leaps;

    pthread_mutex_t lock;       /* of the rest, and of changes to the above */
    int64_t boot_ms, offset_ms; /* of the source, when it was last looked at */
    int64_t started_ms;         /* by the boot clock */
    int64_t last_run_ms;        /* see pl_trusted_clock_set_last_run() */
    struct pl_clock_step step;  /* as pl_trusted_clock_suspicion() gave it last, or as it was inherited */
    bool continues_step;        /* the trusted time goes on from the previous run's */
    int64_t steady_since_ms;    /* by the boot clock: the start or the last step */
    int64_t stepped_to_ms;      /* as in struct pl_clock_suspicion */
    bool inherits_step;         /* that step was before the start */
    bool has_settled;           /* since the start */
    bool is_confirmed;          /* by regions or an operator, since the start and the last step */
    bool is_vouched_for;        /* the same, or by nodes */
    bool has_lead;              /* a witness was heard since the start or the last step */
    int64_t lead_ms;            /* the most by which the source was ahead of one */
    bool was_logged;            /* the current doubt */
    bool is_waiting[PL_GUARDED_WORKS];
    enum pl_comparison comparisons[PL_WITNESSES];
    int64_t doubted_since_ms; /* by the boot clock, while `is_in_doubt` */
    struct pl_clock_leaps leaps;
    int64_t deadline_clock_ms;      /* the time to which the deadline clock was last set; 0: none */
    int64_t deadline_clock_boot_ms; /* when that was, by the boot clock */
};

/** Both times of a clock at one moment, even if the thread is interrupted between the two. */
struct pl_clock_reading {
    int64_t wall_ms;
    uint64_t monotonic_ns;
};
struct pl_clock_reading pl_clock_read(const struct pl_clock *clock);

/** `trust` must not move afterwards. */
void pl_trusted_clock_init(struct pl_trusted_clock *trust, const struct pl_trusted_clock_options *options);
void pl_trusted_clock_deinit(struct pl_trusted_clock *trust);

/** The clock for everything that the node stores. It is good as long as `trust`. */
struct pl_clock pl_trusted_clock_view(struct pl_trusted_clock *trust);

/** The clock to compare with those of others. */
struct pl_clock pl_trusted_clock_source(const struct pl_trusted_clock *trust);

/** How far the source is ahead of the view; negative if it is behind. 0 unless a step is in doubt. */
int64_t pl_trusted_clock_step_ms(struct pl_trusted_clock *trust);

/** True while nothing may be deleted because of its age. Cheap, unless it is true. */
bool pl_trusted_clock_is_in_doubt(struct pl_trusted_clock *trust);

/**
 * The age of something that was stamped by the view of this or another node. `now_ms` is the view's time. Whatever ends because of its
 * age must ask this and not subtract, because a stamp from a time of doubt may be too early (clock_leaps.h).
 */
int64_t pl_trusted_clock_age_ms(struct pl_trusted_clock *trust, int64_t stamp_ms, int64_t now_ms);

/**
 * The time with which the deadlines of calls are compared (docs/internals/deadlines.md). It is the view's, but runs on when that steps
 * back, so that no deadline becomes valid again. It gives up its lead slowly, or at once if that is too large. `trust` is not NULL.
 */
int64_t pl_trusted_clock_deadline_time_ms(struct pl_trusted_clock *trust);

/** Another node has shown that time, while its machine's clock showed `wall_ms`. `trust` is not NULL. */
void pl_trusted_clock_hear_deadline_time(struct pl_trusted_clock *trust, int64_t time_ms, int64_t wall_ms);

/** The leaps to store and to tell other nodes, and those of an earlier run or another node. `trust` is not NULL. */
struct pl_clock_leaps pl_trusted_clock_leaps(struct pl_trusted_clock *trust);
void pl_trusted_clock_add_leaps(struct pl_trusted_clock *trust, const struct pl_clock_leaps *leaps);

/** Ask this only when the work is due: a refusal is logged, and appears in pl_trusted_clock_explain(). */
bool pl_trusted_clock_allows(struct pl_trusted_clock *trust, enum pl_guarded_work work);

/** A step of the view that is no larger cannot be told from rounding and errors of measurement, or is believed. */
int64_t pl_trusted_clock_noise_ms(const struct pl_trusted_clock *trust);

/** True if `settle_ms` is 0. */
bool pl_trusted_clock_believes_steps(const struct pl_trusted_clock *trust);

/** True if PL_GUARDED_RECOVERY may never be allowed. That work then needs other evidence of the time. */
bool pl_trusted_clock_has_short_runs(const struct pl_trusted_clock *trust);

/**
 * The result of a comparison. `agreed_ms` is the present time that other machines vouch for, or 0. It confirms the source only if
 * that still agrees with it.
 */
void pl_trusted_clock_compare(struct pl_trusted_clock *trust, enum pl_clock_witness witness,
                              enum pl_comparison result, int64_t agreed_ms);

/** A witness shows a time that is so much earlier than the source's; negative if it is later. */
void pl_trusted_clock_note_lead(struct pl_trusted_clock *trust, int64_t lead_ms);

/** The true times during which the view may have been ahead. Zeroes: there is no reason to think so. */
struct pl_clock_lead {
    int64_t since_ms, until_ms;
};

/** A node that starts with a wrong clock has no earlier time to continue, so its view is wrong too. */
struct pl_clock_lead pl_trusted_clock_suspected_lead(struct pl_trusted_clock *trust);

/** An operator says that the source is right. Witnesses that still differ renew the doubt with their next comparison. */
void pl_trusted_clock_confirm(struct pl_trusted_clock *trust);

/** Counts those calls. When it changes, forget the readings of witnesses that cannot be reached. */
unsigned pl_trusted_clock_confirmations(struct pl_trusted_clock *trust);

struct pl_clock_suspicion pl_trusted_clock_suspicion(struct pl_trusted_clock *trust);

/** Take over the suspicion of the previous run. If the clock still shows its step, the time from before that step goes on. */
void pl_trusted_clock_inherit(struct pl_trusted_clock *trust, struct pl_clock_suspicion suspicion);

/** The previous run trusted this time; 0: unknown. A clock that shows over a week more is in doubt until it has held or is confirmed. */
void pl_trusted_clock_set_last_run(struct pl_trusted_clock *trust, int64_t last_run_ms);

/** True while other nodes disagree, or while the clock is behind the previous run and has not held yet. */
bool pl_trusted_clock_may_be_slow(struct pl_trusted_clock *trust);

/** While that time goes on, the step's `since_ms`. Otherwise 0. */
int64_t pl_trusted_clock_inherited_since_ms(struct pl_trusted_clock *trust);

enum { PL_CLOCK_EXPLANATION_BYTES = 320 };

enum pl_clock_pause { PL_PAUSES_NOTHING, PL_PAUSES_RECOVERY, PL_PAUSES_EXPIRY };

/** What is paused, why, and what ends that. The text is empty if nothing is. */
enum pl_clock_pause pl_trusted_clock_explain(struct pl_trusted_clock *trust,
                                             char out[PL_CLOCK_EXPLANATION_BYTES]);

#endif
