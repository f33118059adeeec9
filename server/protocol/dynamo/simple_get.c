/* SPDX-License-Identifier: MIT */
#include "protocol/dynamo/simple_get.h"

#include "protocol/dynamo/call.h"

static const char *take_table(const char *at, const char *end, struct pl_bytes *out)
{
    at = pl_simple_take_separator(pl_simple_take_text(at, end, "\"TableName\""), end, ':');
    return pl_simple_take_string(at, end, out);
}

static const char *take_key(const char *at, const char *end, struct pl_simple_key *out)
{
    at = pl_simple_take_separator(pl_simple_take_text(at, end, "\"Key\""), end, ':');
    return pl_simple_take_key(at, end, PL_JSON_TYPED, out);
}

bool pl_dynamo_take_simple_get(struct pl_bytes target, struct pl_bytes body, struct pl_dynamo_simple_get *out)
{
    const char *at, *end;

    if (body.len == 0 || !pl_bytes_equal(target, pl_str("DynamoDB_20120810.GetItem")))
        return false;
    end = body.data + body.len;
    at = pl_simple_take_text(body.data, end, "{");
    if (pl_simple_take_text(at, end, "\"Key\"") != NULL)
        at = take_table(pl_simple_take_separator(take_key(at, end, &out->key), end, ','), end, &out->table);
    else
        at = take_key(pl_simple_take_separator(take_table(at, end, &out->table), end, ','), end, &out->key);
    return pl_simple_take_text(at, end, "}") == end;
}

void pl_dynamo_adopt_simple_get(struct pl_dynamo_request *request)
{
    request->call = &pl_dynamo_get_item;
    request->call_index = 0;
    PL_ASSERT(pl_dynamo_calls[request->call_index] == request->call);
    request->step = 1;
    if (request->access.key != NULL)
        request->verdict = PL_DYNAMO_ALLOWED;
}
