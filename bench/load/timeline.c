/* SPDX-License-Identifier: MIT */
#include "load/timeline.h"

void timeline_start(struct timeline *t, uint64_t now_ns, uint64_t window_ns)
{
    t->window_ns = window_ns;
    t->end_ns = now_ns + window_ns;
}

static void advance(struct timeline *t, uint64_t now_ns)
{
    for (; t->window_ns != 0 && now_ns >= t->end_ns; t->end_ns += t->window_ns) {
        if (t->count < TIMELINE_WINDOWS_MAX)
            t->windows[t->count++] =
                (struct timeline_window){ t->current.total, histogram_percentile_ns(&t->current, 0.99),
                                          t->current.max_ns };
        histogram_clear(&t->current);
    }
}

void timeline_add(struct timeline *t, uint64_t now_ns, uint64_t latency_ns)
{
    if (t->window_ns == 0)
        return;
    advance(t, now_ns);
    histogram_add(&t->current, latency_ns);
}

void timeline_print(struct timeline *t, uint64_t now_ns, FILE *out)
{
    advance(t, now_ns);
    fputc('[', out);
    for (uint32_t i = 0; i < t->count; i++)
        fprintf(out, "%s{\"per_second\":%.0f,\"p99_us\":%.1f,\"max_us\":%.1f}", i > 0 ? "," : "",
                (double)t->windows[i].replies * 1e9 / (double)t->window_ns,
                (double)t->windows[i].p99_ns / 1e3, (double)t->windows[i].max_ns / 1e3);
    fputc(']', out);
}
