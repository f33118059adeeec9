/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_FORMAT_CSV_CELL_H
#define PL_CLI_FORMAT_CSV_CELL_H

#include "cli/format/format.h"

/** What the text of a cell looks like. A column's type follows from the kinds of all its cells. */
enum pl_cell_kind {
    PL_CELL_TEXT,
    PL_CELL_BOOL,
    PL_CELL_CODE,        /* digits that a number would change: 007, +4930123, more than 38 */
    PL_CELL_INTEGER,     /* the same number with either decimal mark */
    PL_CELL_POINT,       /* 1.5 or 1,234.5 */
    PL_CELL_COMMA,       /* 1,5 or 1.234,5 */
    PL_CELL_MAYBE_POINT, /* 1.234 */
    PL_CELL_MAYBE_COMMA, /* 1,234 */
    PL_CELL_DMY,         /* 31/01/2026, and 01.02.2026 */
    PL_CELL_MDY,         /* 01/31/2026 */
    PL_CELL_DATE,        /* 01/02/2026 */
    PL_CELL_CLEAR_DATE,  /* 2026/01/31 or 31 Jan 2026 */
    PL_CELL_ISO_DATE,    /* 2026-01-31, which no conversion changes */
    PL_CELL_FAR_DATE,    /* before 1900 or after 2199, such as the part number 10-12-3456 */
    PL_CELL_MISSING,     /* NA, NaN, NULL, null or \N */
    PL_CELL_TYPED,       /* a list or map in DynamoDB's typed JSON: [{"S":"a"}] */
    PL_CELL_BRACKETS,    /* [] or {} */
    /* Numbers that could be something else. A column counts these in addition to the cell's kind. */
    PL_CELL_MAYBE_CODE,    /* 12E3 */
    PL_CELL_MAYBE_VERSION, /* 1.10 */
    PL_CELL_MAYBE_LIST,    /* 100,200,300 */
    PL_CELL_MAYBE_ADDRESS, /* 192.168.100.200 */
    PL_CELL_KINDS,
};

/* All of these ignore spaces around the text. False: it is no such value. */
enum pl_cell_kind pl_cell_kind(struct pl_bytes text);
bool pl_cell_bool(struct pl_bytes text, bool *out);
/** Digits may be grouped in threes by the other mark, no-break spaces or apostrophes. */
bool pl_cell_number(struct pl_bytes text, enum pl_decimal_mark decimal, struct pl_number *out);
/** A word such as "Total" or "Sum:". */
bool pl_cell_labels_totals(struct pl_bytes text);

/** Build a list or map whose elements are in DynamoDB's typed JSON, as the AWS console writes them. */
bool pl_cell_build_typed(struct pl_bytes text, struct pl_builder *b);
/** Build a set of `type` from ["a","b"] or {"a","b"}. Numbers need no quotes. */
bool pl_cell_build_set(struct pl_bytes text, enum pl_type type, struct pl_builder *b);

#endif
