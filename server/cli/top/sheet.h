/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_TOP_SHEET_H
#define PL_CLI_TOP_SHEET_H

#include "base/arena.h"

#include <stdio.h>

/**
 * A *sheet* is a table that fits a given width. If it is too wide, its long texts are cut, and then its least important
 * columns are left out. Control characters in a cell are shown as escapes. It needs a UTF-8 locale.
 */
enum { PL_SHEET_COLUMNS_MAX = 12 };

enum pl_sheet_kind {
    PL_SHEET_TEXT,
    PL_SHEET_NAME, /* a text that keeps what tells it from the column's other names when it is cut */
    PL_SHEET_ID,   /* all digits of a number */
    /* The rest are rounded. */
    PL_SHEET_COUNT,
    PL_SHEET_MS,
    PL_SHEET_BYTES,
    PL_SHEET_PERCENT,
};

struct pl_sheet_column {
    const char *title; /* NULL ends the list */
    enum pl_sheet_kind kind;
    int rank; /* the highest is left out first, and 0 never */
};

/** A column has either texts or numbers. NULL and NaN leave a cell empty, and a column of empty cells is not shown. */
struct pl_sheet_row {
    const char *texts[PL_SHEET_COLUMNS_MAX];
    double numbers[PL_SHEET_COLUMNS_MAX];
    double weights
        [2]; /* the heaviest row comes first. The second weight decides among equals, and then the name */
};

/** Set `columns` in zeroed memory. */
struct pl_sheet {
    const struct pl_sheet_column *columns;
    const char *when_empty; /* is shown after the first title */
    struct pl_buf rows;
    struct pl_arena arena; /* for texts that nothing else keeps */
};

void pl_sheet_deinit(struct pl_sheet *sheet);

/** A row whose cells are all empty. */
struct pl_sheet_row pl_sheet_empty_row(void);

/** The row is copied, but not its texts. A lack of memory shows in the status of `rows`. */
void pl_sheet_add(struct pl_sheet *sheet, const struct pl_sheet_row *row);

/** A text that lives as long as the sheet. NULL: no memory. */
const char *pl_sheet_format(struct pl_sheet *sheet, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

size_t pl_sheet_row_count(const struct pl_sheet *sheet);
struct pl_sheet_row *pl_sheet_row(const struct pl_sheet *sheet, size_t i);

/** Sort the rows, and print a line of titles and the first `rows_max` of them. A terminal gets the titles inverted. */
void pl_sheet_print(struct pl_sheet *sheet, size_t rows_max, int width, bool is_terminal, FILE *out);

/** Print a text within `width` columns. Returns how many it has taken. */
int pl_sheet_print_text(const char *text, int width, FILE *out);

#endif
