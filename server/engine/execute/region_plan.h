/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_REGION_PLAN_H
#define PL_ENGINE_EXECUTE_REGION_PLAN_H

#include "model/region_request.h"
#include "model/tables.h"

/** A version from another region, with its key encoded. */
struct pl_received {
    struct pl_version_row row;
    uint64_t source;
    struct pl_bytes pk, tail;
    struct pl_place place; /* of the item */
};

/** A REGION_READ or REGION_WRITE that was checked against its table. It is in the operation's arena. */
struct pl_region_plan {
    struct pl_region_request request;
    uint32_t table_id, versions_id;
    struct pl_received *rows; /* of an APPLY */
    uint32_t row_count;
    struct pl_region_result result; /* of an APPLY so far, which may take several turns */
};

/** Set `op->asked.region.plan`. Returns the reply's `rc`, with the errors of region_request.h. */
int pl_region_prepare(struct pl_operation *op, const struct pl_tables *tables, uint32_t partition_count);

/** The table of a prepared operation in newer `tables`, if the request is still allowed there. Fails in the same way. */
int pl_region_find_table(struct pl_operation *op, const struct pl_tables *tables,
                         const struct pl_table **out);

#endif
