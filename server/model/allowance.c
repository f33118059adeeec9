/* SPDX-License-Identifier: MIT */
#include "model/allowance.h"

#include <stdlib.h>

#define SECOND_NS INT64_C(1000000000)
#define BURST_NS  (PL_ALLOWANCE_BURST_S * SECOND_NS)

#define REMOTE_DEBT_NS (PL_ALLOWANCE_REMOTE_DEBT_S * SECOND_NS)
#define TRANSIT_NS     (SECOND_NS / 10)    /* the assumed age of a report, so that its delay is not charged */
#define HEARD_DEBT_NS  (86400 * SECOND_NS) /* no request costs so much */

struct pl_allowances *pl_allowances_new(void)
{
    struct pl_allowances *allowances = calloc(1, sizeof *allowances);

    if (allowances != NULL)
        atomic_init(&allowances->references, 1);
    return allowances;
}

struct pl_allowances *pl_allowances_ref(struct pl_allowances *allowances)
{
    atomic_fetch_add_explicit(&allowances->references, 1, memory_order_relaxed);
    return allowances;
}

void pl_allowances_unref(struct pl_allowances *allowances)
{
    if (allowances != NULL &&
        atomic_fetch_sub_explicit(&allowances->references, 1, memory_order_acq_rel) == 1)
        free(allowances);
}

/* What gathered before the burst's time is lost. */
static int64_t capped(int64_t empty_ns, uint64_t now_ns)
{
    int64_t full_ns = (int64_t)now_ns - BURST_NS;

    return empty_ns < full_ns ? full_ns : empty_ns;
}

/* The time in which `halves` gather, rounded up, so that nobody gets more than the rate. */
static int64_t time_of(uint64_t halves, uint64_t units)
{
    unsigned __int128 ns = ((unsigned __int128)halves * (SECOND_NS / 2) + units - 1) / units;

    return ns > INT64_MAX / 4 ? INT64_MAX / 4 : (int64_t)ns;
}

void pl_allowance_provision(struct pl_allowance *allowance, uint64_t units, uint64_t now_ns)
{
    uint64_t before = atomic_load_explicit(&allowance->units, memory_order_relaxed);
    int64_t empty_ns = atomic_load_explicit(&allowance->empty_ns, memory_order_relaxed), kept_ns;

    if (units == 0)
        units = 1; /* no definition says so */
    if (units == before)
        return;
    allowance->has_heard = false;
    if (before == 0) {
        atomic_store_explicit(&allowance->empty_ns, (int64_t)now_ns - BURST_NS, memory_order_relaxed);
        atomic_store_explicit(&allowance->units, units, memory_order_release);
        return;
    }
    /*
     * At the new rate the same units are another length of time. Units taken during this change may count at
     * either rate.
     */
    do {
        __int128 was_ns = (int64_t)now_ns - capped(empty_ns, now_ns);

        kept_ns = (int64_t)(was_ns * before / units > BURST_NS ? BURST_NS : was_ns * before / units);
    } while (!atomic_compare_exchange_weak(&allowance->empty_ns, &empty_ns, (int64_t)now_ns - kept_ns));
    atomic_store(&allowance->units, units);
}

void pl_allowance_enforce(struct pl_allowance *allowance, bool enforced)
{
    atomic_store_explicit(&allowance->described, !enforced, memory_order_relaxed);
}

static bool is_described(const struct pl_allowance *allowance)
{
    return atomic_load_explicit(&allowance->described, memory_order_relaxed);
}

bool pl_allowance_has_any(const struct pl_allowance *allowance, uint64_t now_ns)
{
    return is_described(allowance) || pl_allowance_left(allowance, now_ns) > 0;
}

bool pl_allowance_admits(struct pl_allowance *allowance, uint64_t now_ns)
{
    if (atomic_load_explicit(&allowance->units, memory_order_acquire) == 0 || is_described(allowance) ||
        atomic_load_explicit(&allowance->empty_ns, memory_order_relaxed) < (int64_t)now_ns)
        return true;
    atomic_fetch_add_explicit(&allowance->throttled, 1, memory_order_relaxed);
    return false;
}

/* The moment at which it is empty after `cost_ns` more is taken. */
static int64_t emptied(const struct pl_allowance *allowance, int64_t empty_ns, int64_t cost_ns,
                       uint64_t now_ns)
{
    int64_t next_ns = capped(empty_ns, now_ns) + cost_ns;

    return next_ns > (int64_t)now_ns && is_described(allowance) ? (int64_t)now_ns : next_ns;
}

void pl_allowance_take(struct pl_allowance *allowance, uint64_t halves, uint64_t now_ns)
{
    uint64_t units = atomic_load_explicit(&allowance->units, memory_order_acquire);
    int64_t empty_ns = atomic_load_explicit(&allowance->empty_ns, memory_order_relaxed), cost_ns;

    if (units == 0 || halves == 0)
        return;
    if (allowance->is_in_cluster)
        atomic_fetch_add_explicit(&allowance->unreported, halves, memory_order_relaxed);
    cost_ns = time_of(halves, units);
    while (!atomic_compare_exchange_weak_explicit(&allowance->empty_ns, &empty_ns,
                                                  emptied(allowance, empty_ns, cost_ns, now_ns),
                                                  memory_order_relaxed, memory_order_relaxed))
        ;
}

int64_t pl_allowance_left(const struct pl_allowance *allowance, uint64_t now_ns)
{
    int64_t left_ns =
        (int64_t)now_ns - capped(atomic_load_explicit(&allowance->empty_ns, memory_order_relaxed), now_ns);
    uint64_t units = atomic_load_explicit(&allowance->units, memory_order_relaxed);

    return (int64_t)((__int128)left_ns * units / (SECOND_NS / 2));
}

/* ---- between nodes ------------------------------------------------------------------------------------ */

static int64_t later(int64_t a_ns, int64_t b_ns)
{
    return a_ns > b_ns ? a_ns : b_ns;
}

static int64_t earlier(int64_t a_ns, int64_t b_ns)
{
    return a_ns < b_ns ? a_ns : b_ns;
}

/*
 * Buckets differ after a restart or a lost report. Under full load the fullest would then get the whole rate, and the other
 * nodes would stay in debt. This is not done when the report arrives, because that may include charges of a third node whose
 * own report is still on its way. No other node knows of `unreported_ns` yet.
 */
static void lower_to_heard(struct pl_allowance *allowance, int64_t unreported_ns, uint64_t now_ns)
{
    int64_t empty_ns = atomic_load(&allowance->empty_ns), heard_ns = allowance->heard_empty_ns;

    heard_ns = later(heard_ns, earlier(heard_ns + unreported_ns, (int64_t)now_ns + REMOTE_DEBT_NS));
    while (empty_ns < heard_ns && !atomic_compare_exchange_weak(&allowance->empty_ns, &empty_ns, heard_ns))
        ;
    allowance->has_heard = false;
}

bool pl_allowance_report(struct pl_allowance *allowance, uint64_t now_ns, struct pl_allowance_report *out)
{
    uint64_t throttled = atomic_load(&allowance->throttled);
    bool has_throttled = throttled != allowance->reported_throttled;

    allowance->reported_throttled = throttled;
    out->units = atomic_load(&allowance->units);
    out->halves = atomic_exchange(&allowance->unreported, 0);
    if (allowance->has_heard)
        lower_to_heard(allowance, time_of(out->halves, out->units), now_ns);
    out->left_ns = (int64_t)now_ns - capped(atomic_load(&allowance->empty_ns), now_ns);
    return !is_described(allowance) && (out->halves > 0 || has_throttled);
}

static void take_remote(struct pl_allowance *allowance, int64_t cost_ns, uint64_t now_ns)
{
    int64_t empty_ns = atomic_load(&allowance->empty_ns), limit_ns = (int64_t)now_ns + REMOTE_DEBT_NS;

    while (empty_ns < limit_ns &&
           !atomic_compare_exchange_weak(&allowance->empty_ns, &empty_ns,
                                         earlier(capped(empty_ns, now_ns) + cost_ns, limit_ns)))
        ;
}

void pl_allowance_hear(struct pl_allowance *allowance, const struct pl_allowance_report *report,
                       uint64_t now_ns)
{
    uint64_t units = atomic_load(&allowance->units);
    int64_t heard_ns =
        (int64_t)now_ns - later(earlier(report->left_ns, BURST_NS), -HEARD_DEBT_NS) - TRANSIT_NS;

    if (units == 0 || is_described(allowance))
        return;
    take_remote(allowance, time_of(report->halves, units), now_ns);
    if (report->units != units)
        return;
    allowance->heard_empty_ns = allowance->has_heard ? later(allowance->heard_empty_ns, heard_ns) : heard_ns;
    allowance->has_heard = true;
}
