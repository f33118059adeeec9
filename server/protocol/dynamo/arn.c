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

bool pl_dynamo_arn_table(struct pl_bytes arn, struct pl_bytes *name)
{
    static const char kind[] = "table/";
    struct pl_bytes resource = pl_dynamo_arn_field(arn, PL_DYNAMO_ARN_RESOURCE);

    if (!pl_bytes_has_prefix(pl_dynamo_arn_field(arn, PL_DYNAMO_ARN_PARTITION), pl_str("aws")) ||
        !pl_bytes_equal(pl_dynamo_arn_field(arn, PL_DYNAMO_ARN_SERVICE), pl_str("dynamodb")) ||
        pl_dynamo_arn_field(arn, PL_DYNAMO_ARN_REGION).len == 0 ||
        !pl_bytes_has_prefix(resource, pl_str(kind)))
        return false;
    resource = pl_bytes(resource.data + sizeof kind - 1, resource.len - (sizeof kind - 1));
    if (!pl_table_name_is_valid(resource))
        return false;
    *name = resource;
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
