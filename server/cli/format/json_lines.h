/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_FORMAT_JSON_LINES_H
#define PL_CLI_FORMAT_JSON_LINES_H

#include "cli/format/json_rows.h"
#include "model/json/json.h"

/** Read the rest of the input, which has one row on each line. */
int pl_json_lines_read(struct pl_json_rows *rows, struct pl_reason *why);

/** Lines that are no JSON at the start of a file, such as comments or a program's messages. */
struct pl_json_preamble {
    uint32_t line_count; /* 0: there are none, or no JSON follows within 100 lines */
    bool precedes_row;   /* the next line is one object with the table's key, so the file has JSON lines */
};

struct pl_json_preamble pl_json_lines_find_preamble(const struct pl_table *table, struct pl_bytes start);

/** Write the job's next items to `path`, `count_max` at most. `count` receives their number. */
int pl_json_lines_write(const struct pl_write_job *job, const char *path, enum pl_json_dialect dialect,
                        uint64_t count_max, uint64_t *count, struct pl_reason *why);

#endif
