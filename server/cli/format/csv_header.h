/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_FORMAT_CSV_HEADER_H
#define PL_CLI_FORMAT_CSV_HEADER_H

#include "cli/format/csv_columns.h"
#include "cli/format/csv_records.h"

/** The header of a CSV file is the row that names the table's key attributes. Finding it also finds the delimiter. */
struct pl_csv_header {
    uint64_t line, body_line;
    struct pl_bytes text;
    struct pl_column *columns;
    size_t column_count;
    size_t key_column;       /* of the partition key */
    bool is_console;         /* the columns are named like "Id (S)" */
    bool has_row_names;      /* the first column has no name in the file, and is called RowName */
    bool has_escaped_column; /* so Perilune wrote the file */

    const struct pl_read_job *job;
    struct pl_bytes *titles; /* the text of each cell */
    struct pl_bytes
        *other_titles; /* those that are neither empty nor the partition key's, sorted for a search */
    size_t other_title_count;
    struct pl_arena arena; /* owns all of the above */
};

/** Find the header, apply the job's options to its columns, and set the delimiter of `records`. Deinitialize it after a failure too. */
int pl_csv_header_read(struct pl_csv_header *header, const struct pl_read_job *job,
                       struct pl_csv_records *records, struct pl_reason *why);
void pl_csv_header_deinit(struct pl_csv_header *header);

/** True if the last record repeats the header, as in files that were joined. */
bool pl_csv_header_is_repeated(const struct pl_csv_header *header, const struct pl_csv_records *records);

/** True if the last record is the row of dashes that SQL clients print below the header. */
bool pl_csv_header_is_underline(const struct pl_csv_header *header, const struct pl_csv_records *records);

/** Append the header, and declare each resolved type that a part of the rows might not show. Fails with PL_ENOMEM. */
int pl_csv_header_write_typed(const struct pl_csv_header *header, const struct pl_csv_records *records,
                              struct pl_buf *out);

/** PL_EINVALID if the last record could be the real header, or that of a second table. `previous_line`: where the record before it ends. */
int pl_csv_header_check_rival(const struct pl_csv_header *header, const struct pl_csv_records *records,
                              uint64_t previous_line, struct pl_reason *why);

/** True if `text`, as a cell of a header, would name the attribute `key`. */
bool pl_csv_header_cell_names(struct pl_bytes text, struct pl_bytes key);

#endif
