/* SPDX-License-Identifier: MIT */
#ifndef PL_FORMAT_CSV_COLUMNS_H
#define PL_FORMAT_CSV_COLUMNS_H

#include "format/csv_cell.h"

/**
 * The types of a CSV file's columns. A type is declared (Zip:S, in the header or by --type), or it is that of a
 * key attribute, or it is inferred from all of the column's cells. An export declares a type wherever the
 * inference would give another.
 */
enum pl_column_type {
    PL_COLUMN_UNKNOWN,
    PL_COLUMN_S,
    PL_COLUMN_N,
    PL_COLUMN_B,
    PL_COLUMN_BOOL,
    PL_COLUMN_JSON
};

enum { PL_COLUMNS_MAX = 16384, PL_COLUMN_SAMPLE_BYTES = 32 };

struct pl_column {
    struct pl_bytes name;
    enum pl_column_type declared;
    /* Of each kind of cell: how many there are, and the first. */
    struct pl_column_cells {
        uint64_t count, line;
        char sample[PL_COLUMN_SAMPLE_BYTES];
    } cells[PL_CELL_KINDS];
    /* What pl_columns_resolve() finds. */
    enum pl_column_type type;
    enum pl_decimal_mark decimal;
    enum pl_date_order dates;
};

const char *pl_column_type_name(enum pl_column_type type);
/** The type of a column whose values all have `type`. */
enum pl_column_type pl_column_type_of(enum pl_type type);

/** Take the type off the end of "Name:T". Without one, `name` stays as it is. */
enum pl_column_type pl_column_split_type(struct pl_bytes *name);

/** Count a cell that is not empty. */
void pl_column_observe(struct pl_column *column, struct pl_bytes text, uint64_t line);

/** `options` have the file's delimiter. PL_EINVALID: `why` names each ambiguous column, and the flag for it. */
int pl_columns_resolve(struct pl_column *columns, size_t count, const struct pl_table *table,
                       const struct pl_read_options *options, struct pl_reason *why);

#endif
