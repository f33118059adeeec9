/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_REGION_CALL_H
#define PL_ENGINE_REGION_CALL_H

#include "engine/region/internal.h"
#include "engine/region/message.h"
#include "model/region_request.h"

/**
 * One operation, or one request to another region, and its outcome. A call may be over when the function that begins it returns.
 * Otherwise `is_pending` is set, and the caller sets `done`.
 */
struct pl_region_call {
    bool is_pending;
    void (*done)(struct pl_region_call *call);
    void *owner;
    struct pl_region_call *next; /* the owner's */
    struct pl_region_call *link; /* the driver's */
    struct pl_regions *regions;
    uint64_t begun_ms;
    int region;  /* that was asked: see pl_regions_index() */
    bool is_raw; /* the reply is not one object, and stays in `memory` as it came */

    int rc;
    struct pl_region_result result; /* of an operation */
    struct pl_region_message reply; /* of a request */
    struct pl_buf memory;           /* of `reply`, or the error message */
    struct pl_buf attachment;       /* of `reply`: see attachment.h */
    struct pl_operation op;
};

/* These return NULL without memory. */

struct pl_region_call *pl_region_call_run(struct pl_regions *regions,
                                          const struct pl_region_request *request);

/** `region` may be this one. The call fails if it is not in --regions, its link is paused, or `request` lacks memory. */
struct pl_region_call *pl_region_call_send(struct pl_regions *regions, struct pl_bytes region,
                                           const struct pl_buf *request, uint32_t timeout_tenths);

struct pl_region_call *pl_region_call_nodes(struct pl_regions *regions, const struct pl_buf *request);

/** Append `word table {"from":..,"to":..`. `table` may be empty. */
void pl_region_call_begin_request(const struct pl_regions *regions, const char *word, struct pl_bytes table,
                                  struct pl_bytes to, struct pl_buf *out);

/** The message of a call that has failed. */
const char *pl_region_call_error(const struct pl_region_call *call);

/** A pending call goes on without an owner, and is freed when it is over. NULL is allowed. */
void pl_region_call_free(struct pl_region_call *call);

#endif
