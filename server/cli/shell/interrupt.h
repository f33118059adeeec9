/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_SHELL_INTERRUPT_H
#define PL_CLI_SHELL_INTERRUPT_H

#include <signal.h>
#include <stdbool.h>

/** Lets Ctrl-C end the wait for a reply: it shuts the connection down, and the shell goes on. */
struct pl_interrupt {
    struct sigaction before;
};

/** From now on Ctrl-C shuts down the connection `fd`, which may be -1. Close it only after pl_interrupt_end(). */
void pl_interrupt_begin(struct pl_interrupt *interrupt, int fd);

bool pl_interrupt_was_pressed(void);

void pl_interrupt_end(const struct pl_interrupt *interrupt);

#endif
