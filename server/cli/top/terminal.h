/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_TOP_TERMINAL_H
#define PL_CLI_TOP_TERMINAL_H

#include "base/bytes.h"

#include <termios.h>

/** The whole screen of the terminal at standard input and output. A process may have only one open. */
struct pl_terminal {
    struct termios before;
    int width, height;
};

enum { PL_TERMINAL_NOTHING = -1, PL_TERMINAL_RESIZED = -2, PL_TERMINAL_ENDED = -3 };

/** False if standard input or output is no terminal, or one that cannot move its cursor. */
bool pl_terminal_open(struct pl_terminal *terminal);

/** Give the terminal back as it was. */
void pl_terminal_close(struct pl_terminal *terminal);

/** Replace what is shown. The lines must fit the screen. */
void pl_terminal_show(struct pl_bytes lines);

/** Wait briefly for a key, and return its character. PL_TERMINAL_ENDED: a signal has come, or the terminal is gone. */
int pl_terminal_wait(struct pl_terminal *terminal);

#endif
