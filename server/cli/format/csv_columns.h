/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_FORMAT_CSV_COLUMNS_H
#define PL_CLI_FORMAT_CSV_COLUMNS_H

#include "cli/format/csv_cell.h"

/**
 * The types of a CSV file's columns. A type is declared (Zip:S, in the header or by --type, or else in the
 * table's `attributes`), or it is that of a key attribute,
 * or it is inferred from all of the column's cells. An export declares a type wherever the
 * inference would give another.
 */
enum pl_column_type {
    PL_COLUMN_UNKNOWN,
    PL_COLUMN_S,
    PL_COLUMN_N,
    PL_COLUMN_B,
    PL_COLUMN_BOOL,
    PL_COLUMN_JSON,
    /* The types of the AWS console. They are not recognized after a colon in a header, where HH:MM:SS is a name. */
    PL_COLUMN_L,
    PL_COLUMN_M,
    PL_COLUMN_SS,
    PL_COLUMN_NS,
    PL_COLUMN_BS,
    PL_COLUMN_NULL,
};

/** Follows the type in a header: an apostrophe at the start of the column's name or cells is not part of the text. */
#define PL_COLUMN_ESCAPED ":escaped"

enum { PL_COLUMNS_MAX = 16384, PL_COLUMN_SAMPLE_BYTES = 32 };

struct pl_column {
    struct pl_bytes name;
    enum pl_column_type declared;
    bool is_declared_by_table;
    bool is_escaped;
    bool is_skipped;
    bool keeps_typed_json;   /* as text, unless a type is declared */
    bool keeps_rare_numbers; /* as text, even if all other cells are words such as NULL */
    /* Of each kind of cell: how many there are, and the first. */
    struct pl_column_cells {
        uint64_t count, line;
        char sample[PL_COLUMN_SAMPLE_BYTES];
    } cells[PL_CELL_KINDS];
    /* Bit N % 64 is set if a cell is N.1 or N.9, and if one is N.10. */
    uint64_t before_tenth, tenth;
    bool has_padded_fraction; /* such as 1.05 or 1.00 */
    /* What pl_columns_resolve() finds. It keeps a `decimal` or `dates` that a flag has set. */
    enum pl_column_type type;
    enum pl_decimal_mark decimal;
    enum pl_date_order dates;
};

const char *pl_column_type_name(enum pl_column_type type);
/** The type of a column whose values all have `type`. */
enum pl_column_type pl_column_type_of(enum pl_type type);

/** PL_COLUMN_UNKNOWN if no type has that name. */
enum pl_column_type pl_column_type_named(struct pl_bytes name);

/** A cell of the header: "Name", "Name:T" or "Name:T:escaped". */
struct pl_column_title {
    struct pl_bytes name; /* a view into the cell */
    enum pl_column_type type;
    bool is_escaped;
};

struct pl_column_title pl_column_title_parse(struct pl_bytes text);
/** The same for "Name (T)", as older versions of the AWS console write it. */
struct pl_column_title pl_column_title_parse_console(struct pl_bytes text);

/** Remove the apostrophe that escapes `text`, if it has one. */
struct pl_bytes pl_column_unescape(struct pl_bytes text);

/** The number of cells that were observed. */
uint64_t pl_column_cell_count(const struct pl_column *column);

/** Count a cell that is not empty. */
void pl_column_observe(struct pl_column *column, struct pl_bytes text, uint64_t line);

/** After all cells are observed: declare the type that the table has for the column, unless the file or a flag has given one. */
void pl_column_take_table_type(struct pl_column *column, const struct pl_table *table);

/** `options` have the file's delimiter. PL_EINVALID: `why` names each ambiguous column, and the flag for it. */
int pl_columns_resolve(struct pl_column *columns, size_t count, const struct pl_table *table,
                       const struct pl_read_options *options, struct pl_reason *why);

/** True if a part of the rows could give this resolved column another type, and a header can declare its type. */
bool pl_column_needs_all_rows(const struct pl_column *column, const struct pl_table *table);

#endif
