/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_SHELL_PAGER_H
#define PL_CLI_SHELL_PAGER_H

#include <stdbool.h>
#include <stdio.h>

/**
 * Shows text that is longer than the terminal through a pager: the program in PAGER, or less. Shorter text goes
 * to the terminal directly. If PAGER is empty, all text does.
 *
 *     FILE *out = pl_pager_open(&pager, true);
 *     .. write to `out` ..
 *     more = pl_pager_show(&pager, &out);      this part is complete and can be read
 *     pl_pager_close(&pager);                  wait until the person leaves the pager
 */
struct pl_pager {
    char *text; /* that was written and not shown yet */
    size_t text_len;
    FILE *held; /* writes to `text`; NULL: nothing is held back */
    FILE *program;
    void (*broken_pipe_before)(int), (*interrupt_before)(int);
};

/** Returns the file to write to. It is stdout when no pager is wanted, or when there is no memory. */
FILE *pl_pager_open(struct pl_pager *pager, bool wanted);

/** False when the person has left the pager. `out` may become another file. */
bool pl_pager_show(struct pl_pager *pager, FILE **out);

void pl_pager_close(struct pl_pager *pager);

/** Columns and lines of the terminal at stdout. 80 and 24 when they are unknown. */
void pl_terminal_size(int *columns, int *lines);

#endif
