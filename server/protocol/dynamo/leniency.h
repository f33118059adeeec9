/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_LENIENCY_H
#define PL_PROTOCOL_DYNAMO_LENIENCY_H

#include "base/logger.h"

#include <stdatomic.h>

/** Mistakes that AWS refuses and DynamoDB Local accepts, and that the set-up of many test suites relies on. */
enum pl_dynamo_mistake {
    PL_DYNAMO_UNUSED_ATTRIBUTES,
    PL_DYNAMO_EMPTY_PARAMETERS,
    PL_DYNAMO_UNUSED_THROUGHPUT,
    PL_DYNAMO_EARLY_CHANGE,
    PL_DYNAMO_MISTAKE_COUNT
};

/** Zeroes and a logger. All threads share it. */
struct pl_dynamo_leniency {
    const struct pl_logger *logger;
    atomic_bool was_logged[PL_DYNAMO_MISTAKE_COUNT];
};

/** Is a request with this mistake accepted? The first of each kind is logged. With NULL, none is accepted. */
bool pl_dynamo_leniency_accepts(struct pl_dynamo_leniency *leniency, enum pl_dynamo_mistake mistake);

#endif
