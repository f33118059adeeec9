/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_FORMAT_FORMAT_H
#define PL_CLI_FORMAT_FORMAT_H

#include "model/table.h"

/**
 * The formats of exports and imports. Readers and writers stream: their memory does not grow with the
 * number of rows. They know nothing of a database, and all of them wait for files.
 */

enum pl_format { PL_FORMAT_DETECT, PL_FORMAT_JSON, PL_FORMAT_DYNAMODB_JSON, PL_FORMAT_CSV, PL_FORMAT_S3 };

/** One row of a file. Its views are good during the call that hands it over. */
struct pl_row {
    enum { PL_ROW_PUT, PL_ROW_DELETE, PL_ROW_REJECTED } kind;
    struct pl_item item; /* DELETE: the key */
    const char *reason;  /* REJECTED */
    const char *file;
    uint64_t line;        /* where it begins, from 1 */
    uint64_t number;      /* set by an import: how many rows come before it */
    struct pl_bytes text; /* as the file has it */
    bool
        is_verbatim; /* `text` is the item as one short line of plain JSON, so a request can take it as it is */
    bool has_replaced;  /* set once the row is written: an item with its key was there */
    bool is_truncated;  /* the row is too long, and `text` is only its beginning */
    bool is_plain_json; /* and not CSV, or DynamoDB's typed JSON */
    bool
        keeps_any_ttl; /* set by an import: it comes from DynamoDB, and has a time to live that only DynamoDB takes */
    bool is_change;         /* of an incremental export, where a key may come again */
    struct pl_bytes header; /* of a CSV file; otherwise empty */
};

enum pl_decimal_mark { PL_DECIMAL_UNKNOWN, PL_DECIMAL_POINT, PL_DECIMAL_COMMA };
enum pl_date_order { PL_DATES_UNKNOWN, PL_DATES_DMY, PL_DATES_MDY, PL_DATES_TEXT };
enum pl_quoting { PL_QUOTES_UNKNOWN, PL_QUOTES_CSV, PL_QUOTES_NONE };
enum pl_totals { PL_TOTALS_UNKNOWN, PL_TOTALS_SKIP, PL_TOTALS_KEEP };

/** The values of a flag that may be repeated. */
struct pl_option_list {
    const char **values;
    size_t count;
};

/** What a person says about a file. Zeroes: it is found out from the file. */
struct pl_read_options {
    const char *encoding; /* a name that iconv knows */
    const char *source;   /* the table or member to read from a file that has several */
    uint64_t header_line;
    char delimiter;
    enum pl_quoting quotes;
    enum pl_decimal_mark decimal;
    enum pl_date_order dates;
    enum pl_totals totals;
    struct pl_option_list types;       /* "Column:N" */
    struct pl_option_list decimals;    /* "Column:point" or "Column:comma" */
    struct pl_option_list date_orders; /* "Column:dmy", "Column:mdy" or "Column:text" */
    struct pl_option_list nulls;       /* words that stand for a missing value */
};

enum { PL_EXPORT_SOURCE_BYTES = 512 };

/** The time that an S3 export covers, in milliseconds since 1970. A time that the manifest lacks is 0. */
struct pl_export_period {
    bool is_incremental;
    int64_t from_ms, to_ms;
    char source[PL_EXPORT_SOURCE_BYTES]; /* the ARN and ID of the exported table; empty: unknown */
};

struct pl_read_job {
    const char *path; /* NULL: standard input */
    enum pl_format format;
    const struct pl_table *table;
    struct pl_read_options options;
    /** Gets every row in order. A failure ends the reading. */
    int (*row)(void *state, const struct pl_row *row, struct pl_reason *why);
    /** Called before the first row of an S3 export. A failure ends the reading. */
    int (*period)(void *state, const struct pl_export_period *period, struct pl_reason *why);
    /** Gets what a person should know about how the file is read. */
    void (*note)(const char *format, ...) __attribute__((format(printf, 1, 2)));
    /** Called for the rows of `source` that are not read, or with an empty one if a later page is missing. May be NULL. */
    void (*left_out)(void *state, const char *file, struct pl_bytes source);
    /** Called when a pipe has sent nothing for a second. A failure ends the reading. May be NULL. */
    int (*pause)(void *state, struct pl_reason *why);
    void *state;
};

struct pl_write_job {
    const char *path; /* NULL: standard output */
    enum pl_format format;
    const struct pl_table *table;
    int64_t at_ms; /* the moment of the items */
    /** 1 and an item, good until the next call; 0 at the end; or a failure. */
    int (*next)(void *state, struct pl_item *out, struct pl_reason *why);
    void *state;
};

/**
 * Read a file or a folder. A row that cannot be parsed is passed on as rejected. A failure concerns the whole file,
 * and comes with a message in `why`.
 */
int pl_format_read(const struct pl_read_job *job, struct pl_reason *why);

/** Write a file, which appears only when it is complete. PL_FORMAT_DETECT chooses the format by the extension. */
int pl_format_write(const struct pl_write_job *job, struct pl_reason *why);

/** Compares ASCII letters without regard to case. */
static inline bool pl_name_equal_ignoring_case(struct pl_bytes a, struct pl_bytes b)
{
    return a.len == b.len && strncasecmp(a.data, b.data, a.len) == 0;
}

/** True for a key of the table or of an index, the ttl, and a declared attribute. */
bool pl_format_is_defined_name(const struct pl_table *table, struct pl_bytes name);

/** The type of a text index's key or filter, or PL_TYPE_S with `*is_text` if it only searches the attribute. 0 for any other name. */
enum pl_type pl_format_searched_type(const struct pl_table *table, struct pl_bytes name, bool *is_text);

/**
 * The name of an index's key, filter or text, of the ttl or of a declared attribute that differs from `name` only in letter case. Empty if there is
 * none, or if the table's definition has `name` itself.
 */
struct pl_bytes pl_format_similar_name(const struct pl_table *table, struct pl_bytes name);

#endif
