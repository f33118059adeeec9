/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_FORMAT_CSV_RECORDS_H
#define PL_CLI_FORMAT_CSV_RECORDS_H

#include "base/arena.h"
#include "cli/format/input.h"

#include <csv.h>

struct pl_cell {
    struct pl_bytes text;
    bool quoted;
};

/** The records of a CSV file (RFC 4180), cut into cells by libcsv. Start with zeroes, and set `input`, which must allow rewinding. */
struct pl_csv_records {
    struct pl_input *input;
    char delimiter;
    bool trims;          /* spaces around cells are padding */
    bool ignores_quotes; /* a quote is an ordinary character */

    /* The last record. */
    const struct pl_cell *cells;
    size_t count;
    uint64_t line; /* where it begins */
    struct pl_buf text;
    const char *fault; /* why its cells cannot be used; NULL: they can */

    uint64_t too_wide_line; /* of the first record that had too many cells; 0: none had */

    struct csv_parser parser;
    struct pl_buf cell_list;
    struct pl_arena arena;
    bool complete;
};

/** Go to the start of line `line`. Call it before the first record, and after `delimiter` or `trims` change. */
int pl_csv_records_seek(struct pl_csv_records *records, uint64_t line, struct pl_reason *why);

/** 1: the next record that is not empty was read. 0 at the end. PL_ESYNTAX: a quote is never closed. */
int pl_csv_records_next(struct pl_csv_records *records, struct pl_reason *why);

void pl_csv_records_deinit(struct pl_csv_records *records);

/** The number of cells in the last record, without empty ones at its end. */
size_t pl_csv_records_width(const struct pl_csv_records *records);

/** It has nothing, or only spaces without quotes. */
bool pl_cell_is_empty(const struct pl_cell *cell);

#endif
