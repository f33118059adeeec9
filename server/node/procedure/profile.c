/* SPDX-License-Identifier: MIT */
#include "node/procedure/profile.h"

/* The unit is calls. So a procedure runs directly if one call in 16 gains, and one that is always long is tried once in 256. */
enum {
    CREDIT_OF_GAIN = 16,
    CREDIT_MAX = 1024,
    DEBT_OF_REQUEST = 16,
    DEBT_OF_LATE = 64,
    DEBT_OF_LONG = 256,
    VALUES_PER_DEBT = 64, /* comparing them takes about a microsecond */
    DEBT_REPAID = 4,
    DEBT_MAX = 384,
    DEBT_MAX_AFTER_CONFLICT = 512,
    STREAK_MIN = 64,
    SETBACKS_MAX = 14,
    SETBACKS_OF_FAULT = 4,  /* of a run that was not merely late */
    FORGIVING_STREAKS = 16, /* a streak of so many times the needed length takes one setback away */
};

/* Returns false if there was nothing to take. Threads that race may take a little too much, which does no harm. */
static bool take(atomic_int *amount, int part)
{
    int left = atomic_load_explicit(amount, memory_order_relaxed);

    if (left > 0)
        atomic_fetch_sub_explicit(amount, part < left ? part : left, memory_order_relaxed);
    return left > 0;
}

static void add(atomic_int *amount, int part, int limit)
{
    if (atomic_load_explicit(amount, memory_order_relaxed) <= limit)
        atomic_fetch_add_explicit(amount, part, memory_order_relaxed);
}

static int streak_needed(const struct pl_profile *profile)
{
    int setbacks = atomic_load_explicit(&profile->setbacks, memory_order_relaxed);

    return STREAK_MIN << (setbacks < 0 ? 0 : setbacks < SETBACKS_MAX ? setbacks : SETBACKS_MAX);
}

bool pl_profile_has_streak(const struct pl_profile *profile)
{
    return atomic_load_explicit(&profile->streak, memory_order_relaxed) >= streak_needed(profile);
}

static void extend_streak(struct pl_profile *profile)
{
    int needed = streak_needed(profile);

    if (atomic_fetch_add_explicit(&profile->streak, 1, memory_order_relaxed) < FORGIVING_STREAKS * needed)
        return;
    take(&profile->setbacks, 1);
    atomic_store_explicit(&profile->streak, needed, memory_order_relaxed);
}

static void end_streak(struct pl_profile *profile)
{
    atomic_store_explicit(&profile->streak, 0, memory_order_relaxed);
}

void pl_profile_note(struct pl_profile *profile, enum pl_run_event event)
{
    static const int debts[] = { [PL_RUN_NEEDS_WORKER] = DEBT_OF_REQUEST,
                                 [PL_RUN_IS_LATE] = DEBT_OF_LATE,
                                 [PL_RUN_IS_LONG] = DEBT_OF_LONG };

    switch (event) {
    case PL_RUN_GAINS:
        add(&profile->credit, CREDIT_OF_GAIN, CREDIT_MAX);
        break;
    case PL_RUN_IS_SHORT:
        extend_streak(profile);
        break;
    case PL_RUN_SUITS_WORKER:
        end_streak(profile);
        break;
    case PL_RUN_FITS:
        take(&profile->debt, DEBT_REPAID);
        break;
    default:
        add(&profile->debt, debts[event], DEBT_MAX_AFTER_CONFLICT);
        if (pl_profile_has_streak(profile)) /* several calls may have been chosen for the same streak */
            add(&profile->setbacks, event == PL_RUN_IS_LATE ? 1 : SETBACKS_OF_FAULT, SETBACKS_MAX);
        end_streak(profile);
        break;
    }
}

void pl_profile_note_rollback(struct pl_profile *profile, uint32_t values)
{
    add(&profile->debt, (int)(values / VALUES_PER_DEBT), DEBT_MAX_AFTER_CONFLICT);
}

bool pl_profile_take_credit(struct pl_profile *profile)
{
    take(&profile->debt, 1);
    return take(&profile->credit, 1);
}

bool pl_profile_may_fit(const struct pl_profile *profile, bool has_conflicted)
{
    return atomic_load_explicit(&profile->debt, memory_order_relaxed) <
           (has_conflicted ? DEBT_MAX_AFTER_CONFLICT : DEBT_MAX);
}

void pl_profile_reset(struct pl_profile *profile)
{
    atomic_store_explicit(&profile->credit, 0, memory_order_relaxed);
    atomic_store_explicit(&profile->debt, 0, memory_order_relaxed);
    atomic_store_explicit(&profile->setbacks, 0, memory_order_relaxed);
    end_streak(profile);
}
