/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_TRANSFER_PROGRESS_H
#define PL_CLI_TRANSFER_PROGRESS_H

#include "base/error.h"

/** Tells on standard error how far a command is: in place at a terminal, otherwise a line every ten seconds. */
struct pl_progress_meter {
    const char *verb; /* "exported" */
    uint64_t total;   /* items; 0: not known */
    const char *unit; /* what pl_progress_show() counts: "items" */
    uint64_t start_ms, shown_ms;
};

struct pl_progress_meter pl_progress_begin(const char *verb, uint64_t total);

/** Cheap enough for every item. Fails as pl_cancel_check(). */
int pl_progress_show(struct pl_progress_meter *meter, uint64_t count, struct pl_reason *why);

/** Name a further phase of the command, if it has taken long enough for somebody to wonder. */
void pl_progress_phase(const struct pl_progress_meter *meter, const char *phase);

/** "exported 4 items from Users in 0.1 s" */
void pl_progress_end(const struct pl_progress_meter *meter, uint64_t count, const char *preposition,
                     const char *name);

/** Print a line. Control characters are escaped, because it may quote a file. */
void pl_progress_note(const char *format, ...) __attribute__((format(printf, 1, 2)));

/** Monotonic, and exact to a few milliseconds. */
uint64_t pl_progress_now_ms(void);

#endif
