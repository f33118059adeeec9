/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_PACE_H
#define PL_BASE_PACE_H

#include <stdbool.h>
#include <stdint.h>

/**
 * The pace of a transfer whose receiver asks for one page after another: how large the next page is, when it is due, and when a
 * request counts as lost. It only sees times and sizes, so the sender needs to know nothing of it.
 *
 *     request ─▸ │ latency │ the page occupies the link │ ─▸ answer
 *                                 400 to 600 ms
 *
 * The first page is small, and shows the latency. Each later one is fitted to the time that the last one took. So the link is
 * busy for most of the time, and a small message waits only briefly behind a page.
 *
 * A late answer may be lost, or only slow. So a repeated request should ask for as little as it can, and an answer to a request
 * that is already answered must not be reported here.
 */
struct pl_pace {
    uint32_t usual_bytes; /* of a page on a fast link. One with a long latency gets up to 16 times as much */
    uint64_t bytes_per_second; /* at most, for pl_pace_spend() */

    /* Private. Zeroes are a transfer that has not begun. */
    uint32_t page_bytes, repeats;
    bool is_waiting, has_shrunk;
    uint64_t asked_ns, repeated_ns, due_ns;
    uint64_t latency_ns, slow_ns; /* what a small page takes, and what the last one took */
};

/** How much to ask for, unless the request is a repeat. */
uint32_t pl_pace_page_bytes(const struct pl_pace *pace);

/** After so many bytes have come, pl_pace_is_due() is false while another page would exceed `bytes_per_second`. */
void pl_pace_spend(struct pl_pace *pace, uint64_t now_ns, uint64_t bytes);
bool pl_pace_is_due(const struct pl_pace *pace, uint64_t now_ns);

/** True while a request is open, and should not be repeated yet. The pause is at least `pause_ms`, and grows on a slow link. */
bool pl_pace_awaits(const struct pl_pace *pace, uint64_t now_ns, uint32_t pause_ms);

/** True while a request is open, so that the next one is a repeat. */
bool pl_pace_is_waiting(const struct pl_pace *pace);

/** A request, or its repeat, is sent. */
void pl_pace_ask(struct pl_pace *pace, uint64_t now_ns);

/** The open request has an answer of so many bytes. */
void pl_pace_answer(struct pl_pace *pace, uint64_t now_ns, uint64_t bytes);

/** The open request will get no answer, and the next one may take another link. */
void pl_pace_restart(struct pl_pace *pace);

#endif
