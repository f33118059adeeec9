/* SPDX-License-Identifier: MIT */
#include "base/pace.h"

#include "base/timed_wait.h"

#include <sys/param.h>

enum {
    PAGE_MS_MIN = 400,
    PAGE_MS_MAX = 600,   /* a transaction waits behind several pages, and must commit within 3 s */
    PAGE_LATENCIES = 12, /* the link is idle for at least one latency between two pages */
    LEAST_BYTES = 4 << 10,
    SMALL_BYTES = 32 << 10, /* a page has at least one record, so it can be far larger than was asked for */
    GROWTH = 4,
    LATENCY_MS_MAX = 1000, /* that is believed of a page that was not small */
    LATENCY_STEP_MS = 4,   /* each allows `usual_bytes` */
    USUAL_PAGES_MAX = 16,
    SLOW_FACTOR = 3, /* a request is repeated when it takes so much longer than the last one */
    SLOW_MS_MAX = 120000,
    LOST_MS_MAX = 400, /* that counts of one that was probably lost */
    DOUBLINGS_MAX = 2, /* of the pause, which also delays the end of a failover */
    CATCH_UP_MS = 100,
};

static uint32_t least_bytes(const struct pl_pace *pace)
{
    return MIN(pace->usual_bytes, LEAST_BYTES);
}

uint32_t pl_pace_page_bytes(const struct pl_pace *pace)
{
    return MAX(pace->page_bytes, least_bytes(pace));
}

bool pl_pace_is_due(const struct pl_pace *pace, uint64_t now_ns)
{
    return now_ns >= pace->due_ns;
}

bool pl_pace_awaits(const struct pl_pace *pace, uint64_t now_ns, uint32_t pause_ms)
{
    uint64_t pause_ns = MAX(pause_ms * PL_MS_NS, SLOW_FACTOR * pace->slow_ns);

    return pace->is_waiting && now_ns - pace->repeated_ns < pause_ns << MIN(pace->repeats, DOUBLINGS_MAX);
}

bool pl_pace_is_waiting(const struct pl_pace *pace)
{
    return pace->is_waiting;
}

void pl_pace_ask(struct pl_pace *pace, uint64_t now_ns)
{
    if (pace->is_waiting) {
        pace->repeats++;
    } else {
        pace->repeats = 0;
        pace->asked_ns = now_ns;
    }
    pace->is_waiting = true;
    pace->repeated_ns = now_ns;
}

/* It counts from when the last page was due, which makes up for the time that an answer and the caller's ticks take. */
void pl_pace_spend(struct pl_pace *pace, uint64_t now_ns, uint64_t bytes)
{
    uint64_t earliest_ns = now_ns - MIN(now_ns, CATCH_UP_MS * PL_MS_NS);

    pace->due_ns = MAX(pace->due_ns, earliest_ns) + bytes * 1000 * PL_MS_NS / pace->bytes_per_second;
}

/* A latency that has risen, as with a slow disk, first makes the pages shrink. The smallest then measures it again. */
static void learn_latency(struct pl_pace *pace, uint64_t took_ns, uint64_t bytes)
{
    if (pace->page_bytes > least_bytes(pace))
        pace->latency_ns = MIN(pace->latency_ns, took_ns);
    else
        pace->latency_ns = bytes <= SMALL_BYTES ? took_ns : MIN(took_ns, LATENCY_MS_MAX * PL_MS_NS);
}

/* Pages grow slowly once one was too large. With large records, a page that is too small shows nothing of the rate. */
static void fit_page(struct pl_pace *pace, uint64_t took_ns, uint64_t bytes)
{
    uint64_t page_ns =
        MIN(MAX(PAGE_LATENCIES * pace->latency_ns, PAGE_MS_MIN * PL_MS_NS), PAGE_MS_MAX * PL_MS_NS);
    uint64_t fitting = bytes * page_ns / (took_ns - pace->latency_ns + 1);
    uint64_t pages = MIN(MAX(pace->latency_ns / (LATENCY_STEP_MS * PL_MS_NS), 1), USUAL_PAGES_MAX);
    uint64_t last = pl_pace_page_bytes(pace), most = pace->has_shrunk ? last + last / 4 : GROWTH * last;

    if (fitting < last && fitting > last / 2) /* probably a busy moment, and not a slower link */
        fitting = (fitting + last) / 2;
    pace->page_bytes = (uint32_t)MIN(fitting, MIN(most, pages * pace->usual_bytes));
    pace->has_shrunk = (pace->has_shrunk || fitting < last) && fitting > least_bytes(pace);
}

void pl_pace_answer(struct pl_pace *pace, uint64_t now_ns, uint64_t bytes)
{
    uint64_t took_ns = now_ns - pace->asked_ns;
    bool was_lost = pace->repeats > 0 && bytes <= SMALL_BYTES;

    if (!pace->is_waiting)
        return;
    pace->is_waiting = false;
    pace->slow_ns = MIN(took_ns, (was_lost ? LOST_MS_MAX : SLOW_MS_MAX) * PL_MS_NS);
    if (was_lost && pace->page_bytes > SMALL_BYTES) { /* the time is that of the pause, and not of the link */
        pace->page_bytes /= 2;
        return;
    }
    learn_latency(pace, took_ns, bytes);
    if (bytes >= least_bytes(pace))
        fit_page(pace, took_ns, bytes);
}

void pl_pace_restart(struct pl_pace *pace)
{
    *pace = (struct pl_pace){ pace->usual_bytes, pace->bytes_per_second, .due_ns = pace->due_ns };
}
