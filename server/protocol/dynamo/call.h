/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_CALL_H
#define PL_PROTOCOL_DYNAMO_CALL_H

#include "protocol/dynamo/dynamo.h"
#include "protocol/dynamo/input.h"

/**
 * One call of the API: the shape of its input, and two steps.
 *
 *     begin   the input is valid in itself (types, constraints): make the operation, or write the answer
 *     finish  the operation succeeded: write the answer, or make another operation
 *
 * Both return 0 (the body is complete), PL_DYNAMO_GO_ON (run request->op), or a failure. That is PL_EINVALID
 * or another code with the sentence in request->op.reply.why, as pl_dynamo_invalid() and pl_dynamo_error()
 * leave it. `failed`, where there is one, writes the answer when the operation failed.
 */
enum { PL_DYNAMO_GO_ON = 1 };

struct pl_dynamo_call {
    const char *name;
    const struct pl_dynamo_shape *input;
    int (*begin)(struct pl_dynamo_request *request);
    int (*finish)(struct pl_dynamo_request *request);
    int (*failed)(struct pl_dynamo_request *request);
    bool streams; /* of the streams API, which has its own target prefix */
};

/** Checks that a call makes before it begins, in this order; ended by NULL. Each returns 0 or its failure. */
typedef int (*pl_dynamo_check_fn)(struct pl_dynamo_request *request);
int pl_dynamo_check_each(struct pl_dynamo_request *request, const pl_dynamo_check_fn *checks);

/** Refuse a request with one of `members` (ended by NULL), which ask for something that only AWS has. */
int pl_dynamo_check_absent(struct pl_dynamo_request *request, const char *const *members);

/** For a target that DynamoDB has and this server lacks, a message that names the alternative. Otherwise NULL. */
const char *pl_dynamo_unsupported_message(struct pl_bytes target);

/** What a call does to the data. It tells whether the call may be repeated, and what a cache does with it. */
enum pl_dynamo_effect {
    PL_DYNAMO_ITEM_READ, /* by their keys */
    PL_DYNAMO_PAGE_READ, /* Query and Scan */
    PL_DYNAMO_ENDPOINT_READ, /* a cache answers it, because the origin's answer would lead clients past the cache */
    PL_DYNAMO_OTHER_READ, /* a cache stores nothing of it. This is the last effect that only reads */
    PL_DYNAMO_STATEMENTS, /* PartiQL: only the statements tell */
    PL_DYNAMO_ITEM_WRITE,
    PL_DYNAMO_TABLE_CHANGE,
    PL_DYNAMO_OTHER_WRITE, /* it changes nothing that a cache stores */
};

/**
 * All calls, as they are searched: the frequent ones first. Each is defined in the file for its subject, as pl_dynamo_<name>.
 *
 * X(name, the function of authorize.c that finds its tables, the permission that it needs on them, effect)
 *
 * With the permission EACH, the function decides it for each action or statement.
 */
#define PL_DYNAMO_CALLS(X)                                                                                   \
    X(get_item, table_name, READ, ITEM_READ)                                                                 \
    X(put_item, written_item, WRITE, ITEM_WRITE)                                                             \
    X(update_item, written_item, WRITE, ITEM_WRITE)                                                          \
    X(delete_item, written_item, WRITE, ITEM_WRITE)                                                          \
    X(query, table_name, READ, PAGE_READ)                                                                    \
    X(batch_get_item, batch, READ, ITEM_READ)                                                                \
    X(batch_write_item, batch, WRITE, ITEM_WRITE)                                                            \
    X(transact_get_items, transaction, EACH, OTHER_READ)                                                     \
    X(transact_write_items, transaction, EACH, ITEM_WRITE)                                                   \
    X(scan, table_name, READ, PAGE_READ)                                                                     \
    X(search_vectors, table_name, READ, OTHER_READ)                                                          \
    X(batch_execute_statement, statement_batch, EACH, STATEMENTS)                                            \
    X(create_backup, table_name, ADMIN, OTHER_WRITE)                                                         \
    X(create_global_table, no_table, NONE, OTHER_WRITE)                                                      \
    X(create_table, table_name, ADMIN, TABLE_CHANGE)                                                         \
    X(delete_backup, backup_arn, ADMIN, OTHER_WRITE)                                                         \
    X(delete_table, table_name, ADMIN, TABLE_CHANGE)                                                         \
    X(describe_backup, backup_arn, DESCRIBE, OTHER_READ)                                                     \
    X(describe_continuous_backups, table_name, DESCRIBE, OTHER_READ)                                         \
    X(describe_contributor_insights, table_name, DESCRIBE, OTHER_READ)                                       \
    X(describe_endpoints, no_table, NONE, ENDPOINT_READ)                                                     \
    X(describe_global_table, no_table, NONE, OTHER_READ)                                                     \
    X(describe_global_table_settings, no_table, NONE, OTHER_READ)                                            \
    X(describe_kinesis_streaming_destination, table_name, DESCRIBE, OTHER_READ)                              \
    X(describe_limits, no_table, NONE, OTHER_READ)                                                           \
    X(describe_stream, stream_arn, READ, OTHER_READ)                                                         \
    X(describe_table, table_name, DESCRIBE, OTHER_READ)                                                      \
    X(describe_time_to_live, table_name, DESCRIBE, OTHER_READ)                                               \
    X(execute_statement, statement, EACH, STATEMENTS)                                                        \
    X(execute_transaction, statement_transaction, EACH, STATEMENTS)                                          \
    X(get_records, shard_iterator, READ, OTHER_READ)                                                         \
    X(get_resource_policy, resource_arn, DESCRIBE, OTHER_READ)                                               \
    X(get_shard_iterator, stream_arn, READ, OTHER_READ)                                                      \
    X(list_backups, listed_tables, DESCRIBE, OTHER_READ)                                                     \
    X(list_contributor_insights, optional_table, DESCRIBE, OTHER_READ)                                       \
    X(list_exports, no_table, NONE, OTHER_READ)                                                              \
    X(list_global_tables, no_table, NONE, OTHER_READ)                                                        \
    X(list_imports, no_table, NONE, OTHER_READ)                                                              \
    X(list_streams, listed_tables, DESCRIBE, OTHER_READ)                                                     \
    X(list_tables, listed_tables, DESCRIBE, OTHER_READ)                                                      \
    X(list_tags_of_resource, resource_arn, DESCRIBE, OTHER_READ)                                             \
    X(restore_table_from_backup, restored_table, READ, TABLE_CHANGE)                                         \
    X(restore_table_to_point_in_time, restored_table, READ, TABLE_CHANGE)                                    \
    X(tag_resource, resource_arn, ADMIN, OTHER_WRITE)                                                        \
    X(untag_resource, resource_arn, ADMIN, OTHER_WRITE)                                                      \
    X(update_continuous_backups, table_name, ADMIN, OTHER_WRITE)                                             \
    X(update_global_table, no_table, NONE, OTHER_WRITE)                                                      \
    X(update_global_table_settings, no_table, NONE, OTHER_WRITE)                                             \
    X(update_table, table_name, ADMIN, TABLE_CHANGE)                                                         \
    X(update_time_to_live, table_name, ADMIN, OTHER_WRITE)

#define PL_DYNAMO_DECLARE(call, ...) extern const struct pl_dynamo_call pl_dynamo_##call;
PL_DYNAMO_CALLS(PL_DYNAMO_DECLARE)
#undef PL_DYNAMO_DECLARE

#define PL_DYNAMO_ONE(...) +1
enum { PL_DYNAMO_CALL_TOTAL = PL_DYNAMO_CALLS(PL_DYNAMO_ONE) };
#undef PL_DYNAMO_ONE

extern const struct pl_dynamo_call *const pl_dynamo_calls[PL_DYNAMO_CALL_TOTAL];

/** A call's place there, or PL_DYNAMO_CALL_TOTAL. `target` is the header's value, prefix and all. */
uint32_t pl_dynamo_call_index(struct pl_bytes target);

/** These two are for a request whose call was found. */
enum pl_dynamo_effect pl_dynamo_effect_of(const struct pl_dynamo_request *request);
bool pl_dynamo_only_reads(const struct pl_dynamo_request *request);

/** A ValidationException. Returns PL_EINVALID. */
int pl_dynamo_invalid(struct pl_dynamo_request *request, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/** An error that base/error.h does not have: `type` is a literal. Returns PL_EINVALID. */
int pl_dynamo_error(struct pl_dynamo_request *request, const char *type, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/** Make request->op a fresh operation `name`. What the caller of the codec set in it is kept. */
void pl_dynamo_operation(struct pl_dynamo_request *request, enum pl_operation_name name);

/** The request that `op`, or its parent, belongs to. */
struct pl_dynamo_request *pl_dynamo_request_of(struct pl_operation *op);

#endif
