/* SPDX-License-Identifier: MIT */
#ifndef PL_FORMAT_FORMAT_H
#define PL_FORMAT_FORMAT_H

#include "model/table.h"

/**
 * The formats of exports and imports. Each is two functions, which stream: their memory does not grow with the
 * number of rows. They know nothing of a database, and all of them wait for files.
 */

/** One row of a file. Its views are good during the call that hands it over. */
struct pl_row {
    enum { PL_ROW_PUT, PL_ROW_DELETE, PL_ROW_REJECTED } kind;
    struct pl_item item; /* DELETE: the key */
    const char *reason;  /* REJECTED */
    const char *file;
    uint64_t line;        /* where it begins, from 1 */
    struct pl_bytes text; /* as the file has it */
};

enum pl_decimal_mark { PL_DECIMAL_UNKNOWN, PL_DECIMAL_POINT, PL_DECIMAL_COMMA };
enum pl_date_order { PL_DATES_UNKNOWN, PL_DATES_DMY, PL_DATES_MDY, PL_DATES_TEXT };

/** What a person says about a file. Zeroes: it is found out from the file. */
struct pl_read_options {
    const char *encoding; /* a name that iconv knows */
    char delimiter;
    enum pl_decimal_mark decimal;
    enum pl_date_order dates;
    const char **types; /* "Column:N" */
    size_t type_count;
};

struct pl_read_job {
    const char *path; /* NULL: standard input */
    const struct pl_table *table;
    struct pl_read_options options;
    /** Gets every row in order. A failure ends the reading. */
    int (*row)(void *state, const struct pl_row *row, struct pl_reason *why);
    /** Gets what a person should know about how the file is read. */
    void (*note)(const char *format, ...) __attribute__((format(printf, 1, 2)));
    void *state;
};

struct pl_write_job {
    const char *path; /* NULL: standard output */
    const struct pl_table *table;
    int64_t at_ms; /* the moment of the items */
    /** 1 and an item, good until the next call; 0 at the end; or a failure. */
    int (*next)(void *state, struct pl_item *out, struct pl_reason *why);
    void *state;
};

/* A row that cannot be read is handed over as rejected. A failure concerns the whole file, and has a sentence. */
int pl_json_lines_read_plain(const struct pl_read_job *job, struct pl_reason *why);
int pl_json_lines_read_typed(const struct pl_read_job *job, struct pl_reason *why);
/** Reads the file twice: what is ambiguous is refused before the first row is handed over. */
int pl_csv_read(const struct pl_read_job *job, struct pl_reason *why);
/** `path` leads to an export's manifest. The checksums of all parts are verified before the first row. */
int pl_s3_read(const struct pl_read_job *job, struct pl_reason *why);

/* A file appears only when it is complete (output.h). */
int pl_json_lines_write_plain(const struct pl_write_job *job, struct pl_reason *why);
int pl_json_lines_write_typed(const struct pl_write_job *job, struct pl_reason *why);
/** Keeps the items in a temporary file until all columns are known. */
int pl_csv_write(const struct pl_write_job *job, struct pl_reason *why);
/** `path` is a folder that is new or empty. */
int pl_s3_write(const struct pl_write_job *job, struct pl_reason *why);

#endif
