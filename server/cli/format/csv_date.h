/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_FORMAT_CSV_DATE_H
#define PL_CLI_FORMAT_CSV_DATE_H

#include "cli/format/csv_cell.h"

/** Dates as spreadsheets write them: 31/01/2026, 1-31-2026, 2026/01/31, 31 Jan 2026 or January 31, 2026. Spaces around them are ignored. */

enum { PL_CELL_DATE_BYTES = sizeof "2026-01-31" };

/** One of the kinds of dates, or PL_CELL_TEXT. */
enum pl_cell_kind pl_cell_date_kind(struct pl_bytes text);

/** Gives the date as ISO 8601 writes it. `order` applies only to three numbers that end with the year. False: it is no date. */
bool pl_cell_date(struct pl_bytes text, enum pl_date_order order, char out[PL_CELL_DATE_BYTES]);

#endif
