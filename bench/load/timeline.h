/* SPDX-License-Identifier: MIT */
#ifndef LOAD_TIMELINE_H
#define LOAD_TIMELINE_H

#include "load/histogram.h"

#include <stdio.h>

enum { TIMELINE_WINDOWS_MAX = 4096 };

/** The rate and latency of a run, in windows of equal length. A reply counts in the window in which it arrives. */
struct timeline {
    uint64_t window_ns; /* 0: not started, and nothing is counted */
    uint64_t end_ns;    /* of the current window */
    struct histogram current;
    struct timeline_window {
        uint64_t replies, p99_ns, max_ns;
    } windows[TIMELINE_WINDOWS_MAX]; /* those that have ended. Later ones are dropped */
    uint32_t count;
};

void timeline_start(struct timeline *t, uint64_t now_ns, uint64_t window_ns);
void timeline_add(struct timeline *t, uint64_t now_ns, uint64_t latency_ns);

/** Print the windows that have ended by `now_ns` as a JSON array. */
void timeline_print(struct timeline *t, uint64_t now_ns, FILE *out);

#endif
