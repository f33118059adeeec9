/* SPDX-License-Identifier: MIT */
#include "model/json/json.h"
#include "protocol/dynamo/call.h"

/* Calls about the service itself. */

static const struct pl_dynamo_shape nothing = { .kind = PL_DYNAMO_STRUCTURE, .name = "Input" };

static int describe_limits(struct pl_dynamo_request *request)
{
    pl_buf_append_bytes(
        &request->body,
        pl_str("{\"AccountMaxReadCapacityUnits\":80000,\"AccountMaxWriteCapacityUnits\":80000,"
               "\"TableMaxReadCapacityUnits\":40000,\"TableMaxWriteCapacityUnits\":40000}"));
    return 0;
}

const struct pl_dynamo_call pl_dynamo_describe_limits = { .name = "DescribeLimits",
                                                          .input = &nothing,
                                                          .begin = describe_limits };

/* The client's words, if they need no escaping in JSON. */
static struct pl_bytes name_endpoint(struct pl_bytes told)
{
    static const char clean[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-:[]_";

    for (size_t i = 0; i < told.len; i++)
        if (told.data[i] == '\0' || strchr(clean, told.data[i]) == NULL)
            return pl_str("localhost");
    return told.len > 0 ? told : pl_str("localhost");
}

static int describe_endpoints(struct pl_dynamo_request *request)
{
    pl_buf_append_bytes(&request->body, pl_str("{\"Endpoints\":[{\"Address\":"));
    pl_json_write_string(&request->body, name_endpoint(request->context->endpoint));
    pl_buf_append_bytes(&request->body, pl_str(",\"CachePeriodInMinutes\":1440}]}"));
    return 0;
}

const struct pl_dynamo_call pl_dynamo_describe_endpoints = { .name = "DescribeEndpoints",
                                                             .input = &nothing,
                                                             .begin = describe_endpoints };
