/* SPDX-License-Identifier: MIT */
#include "protocol/dynamo/arn.h"

#include <stdlib.h>

bool pl_dynamo_arn_is(struct pl_bytes text)
{
    return pl_bytes_has_prefix(text, pl_str("arn:"));
}

struct pl_bytes pl_dynamo_arn_field(struct pl_bytes arn, enum pl_dynamo_arn_field field)
{
    const char *colon;

    for (int i = 0; i < (int)field; i++) {
        colon = memchr(arn.data, ':', arn.len);
        if (colon == NULL)
            return pl_bytes(arn.data, 0);
        arn.len -= (size_t)(colon + 1 - arn.data);
        arn.data = colon + 1;
    }
    colon = memchr(arn.data, ':', arn.len);
    if (field != PL_DYNAMO_ARN_RESOURCE && colon != NULL)
        arn.len = (size_t)(colon - arn.data);
    return arn;
}

static bool has_known_partition(struct pl_bytes arn)
{
    static const char *const partitions[] = { "aws",     "aws-cn",    "aws-us-gov", "aws-eusc",
                                              "aws-iso", "aws-iso-b", "aws-iso-e",  "aws-iso-f" };

    for (size_t i = 0; i < sizeof partitions / sizeof partitions[0]; i++)
        if (pl_bytes_equal(pl_dynamo_arn_field(arn, PL_DYNAMO_ARN_PARTITION), pl_str(partitions[i])))
            return true;
    return false;
}

/* Local clients sign for any region, and build their ARNs with it. */
static bool has_near_region(struct pl_bytes arn, const struct pl_dynamo_context *context)
{
    struct pl_bytes region = pl_dynamo_arn_field(arn, PL_DYNAMO_ARN_REGION);

    return context == NULL || context->is_signed_for == NULL || pl_bytes_equal(region, context->region) ||
           context->is_signed_for(context->sender, region);
}

static bool is_of_dynamodb(struct pl_bytes arn)
{
    return pl_bytes_equal(pl_dynamo_arn_field(arn, PL_DYNAMO_ARN_SERVICE), pl_str("dynamodb"));
}

static bool is_account(struct pl_bytes text)
{
    for (size_t i = 0; i < text.len; i++)
        if (text.data[i] < '0' || text.data[i] > '9')
            return false;
    return text.len == 12;
}

enum pl_dynamo_arn_mistake pl_dynamo_arn_check_place(struct pl_bytes arn,
                                                     const struct pl_dynamo_context *context)
{
    if (!pl_dynamo_arn_is(arn) || !is_of_dynamodb(arn))
        return PL_DYNAMO_ARN_IS_RIGHT;
    if (!has_known_partition(arn))
        return PL_DYNAMO_ARN_WRONG_PARTITION;
    return has_near_region(arn, context) ? PL_DYNAMO_ARN_IS_RIGHT : PL_DYNAMO_ARN_WRONG_REGION;
}

enum pl_dynamo_arn_mistake
pl_dynamo_arn_check_table(struct pl_bytes arn, const struct pl_dynamo_context *context, struct pl_bytes *name)
{
    struct pl_bytes resource = pl_dynamo_arn_field(arn, PL_DYNAMO_ARN_RESOURCE);
    const char *slash = memchr(resource.data, '/', resource.len);

    if (slash == NULL || slash != memrchr(resource.data, '/', resource.len) ||
        pl_dynamo_arn_field(arn, PL_DYNAMO_ARN_SERVICE).len == 0 ||
        pl_dynamo_arn_field(arn, PL_DYNAMO_ARN_REGION).len == 0)
        return PL_DYNAMO_ARN_WRONG_FORMAT;
    *name = pl_bytes(slash + 1, (size_t)(resource.data + resource.len - slash - 1));
    if (!has_known_partition(arn))
        return PL_DYNAMO_ARN_WRONG_PARTITION;
    if (!is_of_dynamodb(arn))
        return PL_DYNAMO_ARN_WRONG_SERVICE;
    if (!has_near_region(arn, context))
        return PL_DYNAMO_ARN_WRONG_REGION;
    if (!is_account(pl_dynamo_arn_field(arn, PL_DYNAMO_ARN_ACCOUNT)))
        return PL_DYNAMO_ARN_WRONG_ACCOUNT;
    if (!pl_bytes_has_prefix(resource, pl_str("table/")))
        return PL_DYNAMO_ARN_WRONG_TYPE;
    if (name->len < PL_TABLE_NAME_MIN)
        return PL_DYNAMO_ARN_SHORT_NAME;
    if (name->len > PL_TABLE_NAME_MAX)
        return PL_DYNAMO_ARN_LONG_NAME;
    return pl_table_name_is_valid(*name) ? PL_DYNAMO_ARN_IS_RIGHT : PL_DYNAMO_ARN_WRONG_NAME;
}

const char *pl_dynamo_arn_constraint(enum pl_dynamo_arn_mistake mistake)
{
    static const char *const constraints[] = {
        [PL_DYNAMO_ARN_WRONG_FORMAT] = "Valid ARN format is " PL_DYNAMO_ARN_FORMAT,
        [PL_DYNAMO_ARN_SHORT_NAME] = "Table name of ARN must have length greater than or equal to 3",
        [PL_DYNAMO_ARN_LONG_NAME] = "Table name of ARN must have length less than or equal to 255",
        [PL_DYNAMO_ARN_WRONG_NAME] =
            "Table name of ARN must satisfy regular expression pattern: [a-zA-Z0-9_.-]+",
        [PL_DYNAMO_ARN_WRONG_PARTITION] = "Invalid AWS partition",
        [PL_DYNAMO_ARN_WRONG_SERVICE] = "Invalid vendor code",
        [PL_DYNAMO_ARN_WRONG_REGION] = "Invalid AWS region",
        [PL_DYNAMO_ARN_WRONG_ACCOUNT] = "Invalid subscriber ID",
        [PL_DYNAMO_ARN_WRONG_TYPE] = "Invalid resource type",
    };

    return constraints[mistake];
}

bool pl_dynamo_arn_table(struct pl_bytes arn, struct pl_bytes *name)
{
    struct pl_bytes found;

    if (pl_dynamo_arn_check_table(arn, NULL, &found) != PL_DYNAMO_ARN_IS_RIGHT)
        return false;
    *name = found;
    return true;
}

bool pl_dynamo_arn_backup(struct pl_bytes arn, struct pl_dynamo_backup_arn *out)
{
    static const char mark[] = "/backup/";
    enum { TIME_DIGITS = 14, ID_DIGITS = 8, LAST_PART_LEN = TIME_DIGITS + 1 + ID_DIGITS };
    const char *at = memmem(arn.data, arn.len, mark, sizeof mark - 1), *end = arn.data + arn.len;
    char last[LAST_PART_LEN + 1] = "";

    *out = (struct pl_dynamo_backup_arn){ 0 };
    if (at == NULL || !pl_dynamo_arn_table(pl_bytes(arn.data, (size_t)(at - arn.data)), &out->table))
        return false;
    at += sizeof mark - 1;
    if (end - at == LAST_PART_LEN)
        memcpy(last, at, LAST_PART_LEN);
    if (strspn(last, "0123456789") == TIME_DIGITS && last[TIME_DIGITS] == '-' &&
        strspn(last + TIME_DIGITS + 1, "0123456789abcdef") == ID_DIGITS) {
        out->created_ms = strtoll(last, NULL, 10);
        out->id = (uint32_t)strtoul(last + TIME_DIGITS + 1, NULL, 16);
    }
    return at < end;
}

bool pl_dynamo_arn_is_own(const struct pl_dynamo_request *request, struct pl_bytes arn)
{
    return pl_bytes_equal(pl_dynamo_arn_field(arn, PL_DYNAMO_ARN_ACCOUNT), request->context->account);
}
