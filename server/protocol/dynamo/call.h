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

/** NULL: there is none. `target` is the header's value, prefix and all. */
const struct pl_dynamo_call *pl_dynamo_call_find(struct pl_bytes target);

/** For a target that DynamoDB has and this server lacks, a message that names the alternative. Otherwise NULL. */
const char *pl_dynamo_unsupported_message(struct pl_bytes target);

/**
 * All calls, as they are searched: the frequent ones first. Each is defined in the file for its subject, as pl_dynamo_<name>.
 */
#define PL_DYNAMO_CALLS(X)                                                                                   \
    X(get_item)                                                                                              \
    X(put_item)                                                                                              \
    X(update_item)                                                                                           \
    X(delete_item)                                                                                           \
    X(query)                                                                                                 \
    X(batch_get_item)                                                                                        \
    X(batch_write_item)                                                                                      \
    X(transact_get_items)                                                                                    \
    X(transact_write_items)                                                                                  \
    X(scan)                                                                                                  \
    X(batch_execute_statement)                                                                               \
    X(create_backup)                                                                                         \
    X(create_global_table)                                                                                   \
    X(create_table)                                                                                          \
    X(delete_backup)                                                                                         \
    X(delete_table)                                                                                          \
    X(describe_backup)                                                                                       \
    X(describe_continuous_backups)                                                                           \
    X(describe_contributor_insights)                                                                         \
    X(describe_endpoints)                                                                                    \
    X(describe_global_table)                                                                                 \
    X(describe_global_table_settings)                                                                        \
    X(describe_kinesis_streaming_destination)                                                                \
    X(describe_limits)                                                                                       \
    X(describe_stream)                                                                                       \
    X(describe_table)                                                                                        \
    X(describe_time_to_live)                                                                                 \
    X(execute_statement)                                                                                     \
    X(execute_transaction)                                                                                   \
    X(get_records)                                                                                           \
    X(get_resource_policy)                                                                                   \
    X(get_shard_iterator)                                                                                    \
    X(list_backups)                                                                                          \
    X(list_contributor_insights)                                                                             \
    X(list_exports)                                                                                          \
    X(list_global_tables)                                                                                    \
    X(list_imports)                                                                                          \
    X(list_streams)                                                                                          \
    X(list_tables)                                                                                           \
    X(list_tags_of_resource)                                                                                 \
    X(restore_table_from_backup)                                                                             \
    X(restore_table_to_point_in_time)                                                                        \
    X(tag_resource)                                                                                          \
    X(untag_resource)                                                                                        \
    X(update_continuous_backups)                                                                             \
    X(update_global_table)                                                                                   \
    X(update_global_table_settings)                                                                          \
    X(update_table)                                                                                          \
    X(update_time_to_live)

#define PL_DYNAMO_DECLARE(call) extern const struct pl_dynamo_call pl_dynamo_##call;
PL_DYNAMO_CALLS(PL_DYNAMO_DECLARE)
#undef PL_DYNAMO_DECLARE

#define PL_DYNAMO_ONE(...) +1
enum { PL_DYNAMO_CALL_TOTAL = PL_DYNAMO_CALLS(PL_DYNAMO_ONE) };
#undef PL_DYNAMO_ONE

extern const struct pl_dynamo_call *const pl_dynamo_calls[PL_DYNAMO_CALL_TOTAL];

/** The place there of what pl_dynamo_call_find() finds, or PL_DYNAMO_CALL_TOTAL. */
uint32_t pl_dynamo_call_index(struct pl_bytes target);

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
