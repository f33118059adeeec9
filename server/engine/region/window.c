/* SPDX-License-Identifier: MIT */
#include "engine/region/window.h"

#include "base/timed_wait.h"

#include <sys/param.h>

enum { WINDOW_BYTES_MIN = 16 << 10, WINDOW_BYTES_MAX = 8 << 20, SLOW_MS = 2000 };

uint64_t pl_region_window_bytes(const struct pl_region_window *window)
{
    return MIN(MAX(pl_pace_page_bytes(&window->pace), WINDOW_BYTES_MIN), WINDOW_BYTES_MAX);
}

bool pl_region_window_has_room(const struct pl_region_window *window)
{
    return window->reserved_bytes < pl_region_window_bytes(window);
}

void pl_region_window_reserve(struct pl_region_window *window, const void *fetch, uint64_t bytes,
                              uint64_t now_ms)
{
    window->reserved_bytes += bytes;
    if (window->timed != NULL)
        return;
    window->timed = fetch;
    window->timed_ms = now_ms;
    window->arrived_bytes = 0;
}

void pl_region_window_release(struct pl_region_window *window, const void *fetch, uint64_t bytes)
{
    window->reserved_bytes -= bytes;
    if (window->timed == fetch)
        window->timed = NULL;
}

/* A window that was hardly used shows only the latency. */
void pl_region_window_note_reply(struct pl_region_window *window, const void *pull, uint64_t bytes,
                                 uint64_t now_ms)
{
    bool shows_rate;

    window->arrived_bytes += bytes;
    if (window->timed != pull)
        return;
    shows_rate =
        window->arrived_bytes >= pl_region_window_bytes(window) / 2 || now_ms - window->timed_ms >= SLOW_MS;
    window->pace.usual_bytes = WINDOW_BYTES_MAX;
    pl_pace_ask(&window->pace, window->timed_ms * PL_MS_NS);
    pl_pace_answer(&window->pace, now_ms * PL_MS_NS, shows_rate ? window->arrived_bytes : 0);
}
