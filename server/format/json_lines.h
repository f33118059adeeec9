/* SPDX-License-Identifier: MIT */
#ifndef PL_FORMAT_JSON_LINES_H
#define PL_FORMAT_JSON_LINES_H

#include "format/format.h"

/** What each line of a file holds. */
enum pl_json_lines_form {
    PL_LINES_PLAIN, /* {"Id":1} */
    PL_LINES_TYPED, /* {"Item":{"Id":{"N":"1"}}}; reading also takes the item alone */
    PL_LINES_CHANGES, /* {"Keys":{..},"NewImage":{..}} of an incremental export; without NewImage it is deleted */
};

/** Read the file at `path` for `job`. `count` receives the number of rows, rejected ones included. */
int pl_json_lines_read(const struct pl_read_job *job, const char *path, enum pl_json_lines_form form,
                       uint64_t *count, struct pl_reason *why);

/** Write the job's next items to `path`, `count_max` at most. `count` receives their number. */
int pl_json_lines_write(const struct pl_write_job *job, const char *path, enum pl_json_lines_form form,
                        uint64_t count_max, uint64_t *count, struct pl_reason *why);

#endif
