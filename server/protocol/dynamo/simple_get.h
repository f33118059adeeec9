/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_SIMPLE_GET_H
#define PL_PROTOCOL_DYNAMO_SIMPLE_GET_H

#include "model/json/simple_key.h"
#include "protocol/dynamo/dynamo.h"

/** A GetItem that has only TableName and a simple Key (model/json/simple_key.h). Both are views of the body. */
struct pl_dynamo_simple_get {
    struct pl_bytes table;
    struct pl_simple_key key;
};

/** True if the request is such a call. Otherwise `out` is undefined. */
bool pl_dynamo_take_simple_get(struct pl_bytes target, struct pl_bytes body,
                               struct pl_dynamo_simple_get *out);

/**
 * Instead of pl_dynamo_read(): the caller has checked the permission, and `request->op` has the reply of the get.
 * pl_dynamo_advance() then writes the answer. The request has no `input`.
 */
void pl_dynamo_adopt_simple_get(struct pl_dynamo_request *request);

#endif
