/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_INPUT_WATCH_H
#define PL_DAEMON_INPUT_WATCH_H

#include <uv.h>

/** For --exit-with-stdin: notices the end of standard input. Begin with zeroes. */
struct pl_input_watch {
    uv_poll_t poll; /* open if its `data` is set */
    void (*ended)(void *state);
    void *state;
};

/** Discard all input, and call `ended` once at its end, perhaps before this returns. */
void pl_input_watch_open(struct pl_input_watch *watch, uv_loop_t *uv, void (*ended)(void *state),
                         void *state);

/** Also if it was never opened. Its memory is in use until the loop has run again. */
void pl_input_watch_close(struct pl_input_watch *watch);

#endif
