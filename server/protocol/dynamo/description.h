/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_DESCRIPTION_H
#define PL_PROTOCOL_DYNAMO_DESCRIPTION_H

#include "model/json/writer.h"
#include "protocol/dynamo/arn.h"

/**
 * A TableDescription, written from the table that a DESCRIBE found. A change is complete when it is answered,
 * and the next description shows that. But the answer to the change itself says that it has begun, because
 * clients expect that and wait.
 */
enum pl_dynamo_table_state {
    PL_DYNAMO_TABLE_AS_IT_IS,
    PL_DYNAMO_TABLE_CREATING,
    PL_DYNAMO_TABLE_UPDATING,
    PL_DYNAMO_TABLE_DELETING,
};

/** Make request->op a DESCRIBE. Returns PL_DYNAMO_GO_ON. `name` lives as long as the request. */
int pl_dynamo_describe(struct pl_dynamo_request *request, struct pl_bytes name);

/** The object, appended to the body, after a DESCRIBE. */
void pl_dynamo_description_write(struct pl_dynamo_request *request, enum pl_dynamo_table_state state);

/** The same as the answer of UpdateTable. `new_index` may be empty. It is shown as not yet filling, even if it is complete. */
void pl_dynamo_description_write_updated(struct pl_dynamo_request *request, struct pl_bytes new_index);

enum pl_dynamo_backup_form {
    PL_DYNAMO_BACKUP_DETAILS,
    PL_DYNAMO_BACKUP_SUMMARY,
    PL_DYNAMO_BACKUP_DESCRIPTION,
    PL_DYNAMO_BACKUP_DELETED, /* a description with that status */
};

/** The same after the DESCRIBE of a backup. */
void pl_dynamo_backup_write(struct pl_dynamo_request *request, enum pl_dynamo_backup_form form);

/** With quotes. */
void pl_dynamo_backup_arn_write(struct pl_buf *out, const struct pl_dynamo_context *context,
                                struct pl_dynamo_backup_arn arn);

/** `"arn:aws:dynamodb:<region>:<account>:table/<name>"` without quotes. */
void pl_dynamo_arn_write(struct pl_buf *out, const struct pl_dynamo_context *context, struct pl_bytes table);

/** 1700000000.123 */
void pl_dynamo_time_write(struct pl_buf *out, int64_t ms);

/** 2015-05-11T21:21:33.291: the label of a stream, which is its beginning. */
void pl_dynamo_label_write(struct pl_buf *out, int64_t ms);

/** `"KeySchema":[...]` */
void pl_dynamo_key_schema_write(struct pl_json_writer *w, const struct pl_key_schema *keys);

/**
 * CREATING or UPDATING for as long as the server is told to show it. Also CREATING while the table is being restored, and
 * UPDATING while an index is being filled.
 */
enum pl_dynamo_table_state pl_dynamo_table_state(const struct pl_table *table,
                                                 const struct pl_dynamo_context *context);

/** The state that decides whether the table may be changed. A lenient server ignores a state that is only shown. */
enum pl_dynamo_table_state pl_dynamo_table_state_for_change(const struct pl_table *table,
                                                            const struct pl_dynamo_context *context);

#endif
