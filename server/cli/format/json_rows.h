/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_FORMAT_JSON_ROWS_H
#define PL_CLI_FORMAT_JSON_ROWS_H

#include "cli/format/format.h"
#include "cli/format/input.h"

/**
 * Turns JSON objects into rows, and passes them to the job:
 *
 *     {"Id":1}                              plain JSON, also as mongoexport writes it
 *     {"Id":{"N":"1"}}                      DynamoDB's typed JSON
 *     {"Item":{"Id":{"N":"1"}}}             a line of an S3 export, or the reply to GetItem
 *     {"PutRequest":{"Item":{..}}}          elements of a BatchWriteItem request, plain or typed
 *     {"DeleteRequest":{"Key":{..}}}
 *     {"Keys":{..},"NewImage":{..}}         with `are_changes` or an export's Metadata; without NewImage the item is deleted
 *
 * A key is never a map, so only one of the forms gives an item that has the table's key.
 *
 * Set the first four members, and zero the others.
 */
struct pl_json_rows {
    const struct pl_read_job *job;
    struct pl_input *input;
    bool are_changes; /* the file is part of an incremental S3 export */
    bool is_model;    /* of NoSQL Workbench: see json_mixed.h */

    uint64_t count; /* of rows so far, including rejected ones */
    unsigned form;  /* of the last valid row; it is tried first */
    bool is_plain;  /* the last text that was read needed no extended JSON */
    struct pl_arena arena;
    struct pl_buf item;
    struct pl_reason reason;
};

/** Pass on the row that begins in `line`, as rejected if it cannot be parsed. A failure ends the reading. */
int pl_json_rows_add(struct pl_json_rows *rows, struct pl_bytes text, uint64_t line, struct pl_reason *why);

/** Reject the row at the input's position because it is too long. The caller then skips it. */
int pl_json_rows_reject_overlong(struct pl_json_rows *rows, struct pl_reason *why);

/** True if `text` has the table's partition key in one of the forms. Nothing is passed on. */
bool pl_json_rows_recognize(struct pl_json_rows *rows, struct pl_bytes text);

void pl_json_rows_deinit(struct pl_json_rows *rows);

#endif
