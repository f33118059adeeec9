/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_SHELL_REPLY_H
#define PL_CLI_SHELL_REPLY_H

#include "cli/client/client.h"
#include "cli/shell/grid.h"
#include "cli/shell/hint.h"
#include "cli/shell/pager.h"
#include "protocol/line/verbs.h"

/**
 * Shows the reply to one statement. A person sees the rows as a table. A program gets one JSON text a line,
 * and errors on stderr.
 */
struct pl_shell_reply {
    const struct pl_verb *verb; /* NULL: there is none */
    const char *place;          /* " (seed.txt:3)" of the statement, or "" */
    bool person;
    bool only_counts;  /* the END is its result, even if it has counted nothing */
    bool all_pages;    /* pages are asked for until there is none left */
    bool failed;       /* it was an error, or something was left unprocessed */
    struct pl_buf end; /* the sum of all pages so far, without "next" when all pages are wanted */
    struct pl_buf next;
    struct pl_grid grid; /* for a person: the rows of a page. It may have columns from the beginning */
    struct pl_pager pager;
    FILE *out;
    bool enough; /* the person has left the pager */
    uint64_t row_count;
    const struct pl_hint *hint; /* for its error; may be NULL */
};

/** Call this before the first line. `pager`: show long replies through one. */
void pl_shell_reply_open(struct pl_shell_reply *reply, bool pager);

/** Show a line, or keep it until the page is complete. PL_ENOMEM. */
int pl_shell_reply_take(struct pl_shell_reply *reply, const struct pl_reply_line *line,
                        struct pl_reason *why);

/** Call this after the last line of the last page. */
void pl_shell_reply_finish(struct pl_shell_reply *reply);

/** Free everything. Waits until the person leaves the pager. */
void pl_shell_reply_close(struct pl_shell_reply *reply);

#endif
