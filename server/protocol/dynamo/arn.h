/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_ARN_H
#define PL_PROTOCOL_DYNAMO_ARN_H

#include "protocol/dynamo/call.h"

/**
 * Amazon Resource Names, with which requests may name a table. All results are views of the text that is given.
 */

/** True when `text` is an ARN, and not a name. */
bool pl_dynamo_arn_is(struct pl_bytes text);

/** `arn:<partition>:<service>:<region>:<account>:<resource>` */
enum pl_dynamo_arn_field {
    PL_DYNAMO_ARN_PARTITION = 1,
    PL_DYNAMO_ARN_SERVICE,
    PL_DYNAMO_ARN_REGION,
    PL_DYNAMO_ARN_ACCOUNT,
    PL_DYNAMO_ARN_RESOURCE, /* all that is left */
};

/** Empty when there are not as many fields. */
struct pl_bytes pl_dynamo_arn_field(struct pl_bytes arn, enum pl_dynamo_arn_field field);

enum pl_dynamo_arn_mistake {
    PL_DYNAMO_ARN_IS_RIGHT,
    PL_DYNAMO_ARN_WRONG_FORMAT,
    PL_DYNAMO_ARN_SHORT_NAME,
    PL_DYNAMO_ARN_LONG_NAME,
    PL_DYNAMO_ARN_WRONG_NAME,
    PL_DYNAMO_ARN_WRONG_PARTITION, /* this and all after it are about one field */
    PL_DYNAMO_ARN_WRONG_SERVICE,
    PL_DYNAMO_ARN_WRONG_REGION,  /* neither the server's, nor the one that the request is signed for */
    PL_DYNAMO_ARN_WRONG_ACCOUNT, /* no 12 digits */
    PL_DYNAMO_ARN_WRONG_TYPE,
};

/** The first mistake in the ARN of a table. Without one, `name` is the table's. With a NULL `context`, any region is right. */
enum pl_dynamo_arn_mistake pl_dynamo_arn_check_table(struct pl_bytes arn,
                                                     const struct pl_dynamo_context *context,
                                                     struct pl_bytes *name);

/** Check only the partition and the region, of any ARN of DynamoDB. Other texts are left to their calls. */
enum pl_dynamo_arn_mistake pl_dynamo_arn_check_place(struct pl_bytes arn,
                                                     const struct pl_dynamo_context *context);

/** DynamoDB's words for a mistake. */
const char *pl_dynamo_arn_constraint(enum pl_dynamo_arn_mistake mistake);

#define PL_DYNAMO_ARN_FORMAT                                                                                 \
    "'arn:<awsPartition>:<vendor>:<region>:<subscriber>:resourceType/resourceName', where Resource name "    \
    "must have length less than or equal to 255, Resource name must have length greater than or equal to "   \
    "3, Resource name must satisfy regular expression pattern: [a-zA-Z0-9_.-]+"

/** The table of `arn:aws..:dynamodb:<region>:<account>:table/<name>`. False for any other form. Views of `arn`. */
bool pl_dynamo_arn_table(struct pl_bytes arn, struct pl_bytes *name);

/** `<table's ARN>/backup/<creation time in ms, 14 digits>-<id, 8 hex digits>` */
struct pl_dynamo_backup_arn {
    struct pl_bytes table;
    int64_t created_ms;
    uint32_t id; /* 0: the last part has another form, so there is no such backup */
};

/** False if `arn` is not the ARN of a backup. */
bool pl_dynamo_arn_backup(struct pl_bytes arn, struct pl_dynamo_backup_arn *out);

/** True when it is of this server's account. */
bool pl_dynamo_arn_is_own(const struct pl_dynamo_request *request, struct pl_bytes arn);

#endif
