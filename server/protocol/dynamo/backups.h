/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_BACKUPS_H
#define PL_PROTOCOL_DYNAMO_BACKUPS_H

#include "protocol/dynamo/call.h"

/**
 * What the calls about backups, recovery and restores share. Failures leave their message where pl_dynamo_invalid()
 * does. Tables and backups that are found live as long as the request's context.
 */

/** The backup that the member BackupArn names, or a ValidationException or BackupNotFoundException. */
int pl_dynamo_backup_find(struct pl_dynamo_request *request, const struct pl_table **out);

/** The table that TableName names. These calls report a missing one as TableNotFoundException. */
int pl_dynamo_backup_find_table(struct pl_dynamo_request *request, const struct pl_table **out);

int pl_dynamo_backup_refuse_table(struct pl_dynamo_request *request, struct pl_bytes name);

/** Continue with a RECOVER, which gets copies of `table_name` and `asked`. PL_DYNAMO_GO_ON or PL_ENOMEM. */
int pl_dynamo_recover(struct pl_dynamo_request *request, struct pl_bytes table_name,
                      struct pl_recovery_request asked);

/** The `failed` step of these calls: it gives the engine's errors DynamoDB's types and messages. */
int pl_dynamo_backup_failed(struct pl_dynamo_request *request);

/**
 * The times to which a table can be restored, as the API shows them: in whole seconds, because the AWS CLI and boto3 cut
 * RestoreDateTime to those. A restore takes the first second to mean the history's first moment.
 */
struct pl_recovery_window pl_dynamo_recovery_window(const struct pl_table *table, int64_t now_ms);

#endif
