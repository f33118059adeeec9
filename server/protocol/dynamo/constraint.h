/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_CONSTRAINT_H
#define PL_PROTOCOL_DYNAMO_CONSTRAINT_H

#include "protocol/dynamo/leniency.h"
#include "protocol/dynamo/rules.h"

/**
 * Check the input by the constraints of its shape. 0, PL_ENOMEM, or PL_EINVALID with "N validation errors
 * detected: ..." in `out`, which lives in `arena`. It has at most ten errors, in the order of the shape. Which
 * ones they are follows from the rules of `call`, which may be NULL. So may `leniency`.
 */
int pl_dynamo_constraint_check(const struct pl_dynamo_call *call, const struct pl_dynamo_node *input,
                               struct pl_dynamo_leniency *leniency, struct pl_arena *arena,
                               struct pl_bytes *out);

#endif
