/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_SHELL_LOOKUP_H
#define PL_CLI_SHELL_LOOKUP_H

#include "cli/client/client.h"
#include "cli/shell/grid.h"
#include "protocol/line/line.h"

/**
 * What the server knows about its tables, for completion and for the order of columns. Without a connection
 * nothing is found.
 */

enum pl_lookup_kind {
    PL_LOOKUP_TABLES,
    PL_LOOKUP_INDEXES,    /* Messages/ByUser */
    PL_LOOKUP_TRIGGERS,   /* Messages/welcome */
    PL_LOOKUP_KEY,        /* the attributes of the table's key */
    PL_LOOKUP_ATTRIBUTES, /* those of a few items: no definition names them all */
};

/** Append names, a line each, without repetition. `source` is table or table/index; PL_LOOKUP_TABLES ignores it. */
void pl_lookup(struct pl_shell_client *client, enum pl_lookup_kind kind, struct pl_bytes source,
               struct pl_buf *names);

/** The table or table/index that a statement names first, as a view into its text. */
struct pl_bytes pl_lookup_source(const struct pl_line *line);

/** True when the rows of a reply have columns that a person should see first. */
bool pl_lookup_has_first_columns(const struct pl_verb *verb);

/** Add those columns: the key of the table that `line` reads. */
void pl_lookup_first_columns(struct pl_shell_client *client, const struct pl_line *line,
                             struct pl_grid *grid);

#endif
