/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_REGION_WINDOW_H
#define PL_ENGINE_REGION_WINDOW_H

#include "base/pace.h"

/**
 * How much all channels of one link may fetch at a time. The window is a page of base/pace.h: one fetch at a time is timed,
 * and all that arrives meanwhile counts as its answer. Zeroes are a new link.
 */
struct pl_region_window {
    struct pl_pace pace;
    uint64_t reserved_bytes; /* by the fetches that are under way */
    const void *timed;       /* one of them; NULL: none */
    uint64_t timed_ms;       /* when that began */
    uint64_t arrived_bytes;  /* since then */
};

uint64_t pl_region_window_bytes(const struct pl_region_window *window);

/** The last fetch may exceed the window, because a row cannot be divided. */
bool pl_region_window_has_room(const struct pl_region_window *window);

/** `fetch` only identifies it. Each reservation is released once, with the same `bytes`. */
void pl_region_window_reserve(struct pl_region_window *window, const void *fetch, uint64_t bytes,
                              uint64_t now_ms);
void pl_region_window_release(struct pl_region_window *window, const void *fetch, uint64_t bytes);

/** Call it for the reply to each pull, before the release. */
void pl_region_window_note_reply(struct pl_region_window *window, const void *pull, uint64_t bytes,
                                 uint64_t now_ms);

#endif
