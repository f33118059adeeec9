/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_CONSTRAINT_H
#define PL_PROTOCOL_DYNAMO_CONSTRAINT_H

#include "protocol/dynamo/dynamo.h"

/**
 * Check the request's input by the constraints of its shape, and note whether its ARNs name another region or account. 0, PL_ENOMEM,
 * or PL_EINVALID with "N validation errors detected: ..." in `request->sentence`. That has at most ten errors, in the order of the
 * shape. Which ones they are follows from the rules of the call (rules.h).
 */
[[nodiscard]] int pl_dynamo_constraint_check(struct pl_dynamo_request *request);

#endif
