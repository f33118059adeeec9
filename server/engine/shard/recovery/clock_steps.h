/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_CLOCK_STEPS_H
#define PL_ENGINE_SHARD_CLOCK_STEPS_H

#include "engine/records/history_clock.h"
#include "engine/shard/recovery/clock_jump.h"
#include "model/pending_gaps.h"

/**
 * Which times of a history a wrong clock has made unusable, as far as the steps of that clock show. It is a passive state machine:
 * it gets one `struct pl_clock_tick` after the other, and reads no clock and no store. history_gaps.h explains the rules, and turns
 * the three results into gaps:
 *
 *     suspect   the times between a step back and the newest write
 *     lag       the times that a slow clock has given, once it is corrected
 *     jump      a step forward that may yet be undone
 */

/** After the end of a suspected time, its gap is reported for so long, in case an RPC was lost. */
constexpr int PL_GAP_REPEAT_MS = 5000;

/**
 * A clock is unverified until it has held for some minutes after a start, a step back, a step forward that is in doubt, or being
 * behind the history. A clock that has held is not suspected, because a step forward may then end a pause of the whole machine.
 */
struct pl_lag_watch {
    uint64_t verified_ns; /* when it will have held */
    int64_t since_ms;     /* writes that were made while it was unverified have later times */
    int64_t risen_ms;     /* by all steps forward since then */
    int64_t last_ms;      /* of the history's clock, at the last tick */
    /* The last correction: the times after `after_ms` and up to `until_ms` were too early by `ms`. */
    int64_t after_ms, until_ms;
    int64_t ms; /* 0: there was none, or its gaps are stored */
    int64_t corrected_ms;
};

/** Zeroes: there has been no tick. pl_clock_jump_forget() releases what it holds. */
struct pl_clock_steps {
    struct pl_history_gap suspect; /* zeroes: none */
    bool is_inherited; /* that was found in an earlier leader's records, so it may have begun earlier */
    struct pl_lag_watch lag;
    struct pl_clock_jump jump;

    uint64_t ticked_ns; /* 0: never */
    int64_t ticked_ms;

    /* Private. */
    uint64_t rose_ns;      /* just before the last step forward */
    int64_t rise_ms;       /* its size; 0: there was none, or it is undone */
    uint64_t unsettled_ns; /* the start or step forward since which the clock has not held */
    uint64_t settles_ns;   /* when it will have; 0: it has */
    int64_t undoubted_ms;  /* the wall time of the last tick without a step in doubt */
    bool has_fallen;       /* the last large step went back, and undid no jump */
};

struct pl_clock_tick {
    struct pl_clock_reading now; /* while a step is in doubt, the earlier of the two times */
    int64_t write_ms;            /* the wall time that a write would get */

    /* What base/trusted_clock.h says. */
    int64_t doubted_ms; /* the step that is in doubt; 0: none */
    int64_t noise_ms, inherited_since_ms;
    bool is_in_doubt, believes_steps;

    /* As of the last look at the histories. */
    bool was_set_back;     /* a step back was in doubt */
    bool has_unstored_gap; /* the catalog lacked a gap */

    bool is_leader, is_member, is_meta, is_spread;
    struct pl_tables *tables;
    struct pl_history_clock *history; /* the tick resets what this has noted since the last one */
    struct pl_pending_gaps *pending;  /* gets a slow spell. May be NULL */
};

/** True if more times are suspect now, so that the histories must be looked at. */
bool pl_clock_steps_tick(struct pl_clock_steps *steps, const struct pl_clock_tick *tick);

#endif
