/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_SHELL_GRID_H
#define PL_CLI_SHELL_GRID_H

#include "base/arena.h"
#include "base/error.h"

#include <stdio.h>

/**
 * Shows rows of JSON objects as a table. There is a column for each name, with the key columns first. Widths
 * are those of the characters on a terminal, and no value is cut. In a table that is too wide, the widest
 * column comes last, where the terminal wraps it. When the other columns take more than half of the terminal,
 * each name has a line of its own instead:
 *
 *     Id  Url                       ── 1 ──
 *     ──  ─────────────             Id   1
 *     1   https://a.b/c             Url  https://pictures.example/albums/2026/winter/first-snow
 *
 * Strings have no quotes, and everything else is shown as it was written, digit for digit. Zeroed memory is an
 * empty grid.
 */
struct pl_grid {
    struct pl_arena names, arena; /* of the columns; of the rows */
    struct pl_bytes *columns;
    size_t column_count, column_capacity;
    struct pl_grid_row *rows, **last;
    size_t row_count;
    size_t rows_before; /* rows that were cleared */
};

/** Add a column in front of the others. It is shown if any row has it. */
int pl_grid_add_column(struct pl_grid *grid, struct pl_bytes name);

/** Copy a row; null is a missing item. PL_ESYNTAX when `json` is neither null nor an object. */
int pl_grid_add_row(struct pl_grid *grid, struct pl_bytes json, struct pl_reason *why);

/** Print all rows for a terminal with `width` columns. */
void pl_grid_print(const struct pl_grid *grid, int width, FILE *out);

/** Print a line for each name of the only row: for one object. */
void pl_grid_print_upright(const struct pl_grid *grid, FILE *out);

/** Print text as a cell shows it: control characters become JSON's escapes. It needs a UTF-8 locale. */
void pl_grid_print_text(struct pl_bytes text, FILE *out);

/** The columns of a terminal that pl_grid_print_text() takes, and the longest beginning that fits into `width`. */
int pl_grid_text_width(struct pl_bytes text);
struct pl_bytes pl_grid_text_cut(struct pl_bytes text, int width);

/** Forget the rows and keep the columns. */
void pl_grid_clear(struct pl_grid *grid);

void pl_grid_deinit(struct pl_grid *grid);

#endif
