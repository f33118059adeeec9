/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_FORMAT_JSON_LAYOUT_H
#define PL_CLI_FORMAT_JSON_LAYOUT_H

#include "cli/format/json_rows.h"

enum { PL_JSON_SOURCE_BYTES = 256 };

/** Where the rows are in a JSON object at the top level of a file. */
struct pl_json_layout {
    enum pl_json_layout_kind {
        PL_LAYOUT_ROW, /* the object itself is a row */
        PL_LAYOUT_MEMBER, /* {"SOURCE":[..]}: a reply to Scan or Query, or the items of a BatchWriteItem request */
        PL_LAYOUT_REQUEST, /* {"RequestItems":{"SOURCE":[..]}} */
        PL_LAYOUT_MODEL,   /* {"DataModel":[{"TableName":"SOURCE","TableData":[..]}]} of NoSQL Workbench */
    } kind;
    char source[PL_JSON_SOURCE_BYTES];
};

/**
 * `object` may be only the beginning of a large object. `is_whole_file`: no other value is known to be in the file.
 * PL_EINVALID: the object has several tables, and neither the table's name nor --source selects one.
 */
int pl_json_layout_detect(struct pl_json_rows *rows, struct pl_bytes object, bool is_whole_file,
                          struct pl_json_layout *out, struct pl_reason *why);

#endif
