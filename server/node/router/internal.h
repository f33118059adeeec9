/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_ROUTER_INTERNAL_H
#define PL_NODE_ROUTER_INTERNAL_H

#include "engine/records/ownership.h"
#include "node/router/cold_queue.h"
#include "node/router/router.h"

/* What router.c, reads.c and measure.c share. A function that returns an int returns 0 or the operation's error. */

struct pl_router {
    struct pl_router_options options;
    struct pl_router_replica replica; /* zeroes: none */
    struct pl_tables *tables;         /* NULL: at rest */
    struct pl_read_context read_context;
    struct pl_ownership ownership;   /* as the snapshot had it at the last look, if `has_ownership` */
    uint64_t ownership_change_count; /* the snapshot's, before that look */
    bool has_ownership;
    bool keeps_snapshot;
    struct pl_hot_keys *hot_keys;
    struct pl_operation_queue deferred; /* GETs, prepared */
    struct pl_cold_queue cold_queue;
    struct pl_disk_wait disk_wait; /* see pl_router_set_disk_wait() */
    uint32_t generation;           /* counts the changes of `replica` */
};

/** The term in which this node leads. Ask before taking the snapshot, which may be from before the node led. */
static inline uint64_t pl_router_lead_term(const struct pl_router *router)
{
    return router->replica.lead == NULL ? 0 : pl_lead_term(router->replica.lead);
}

/** False on a single server, for a sole voter, and for a router without `confirm`. */
static inline bool pl_router_confirms(const struct pl_router *router)
{
    return !pl_lead_is_sole(router->replica.lead) && router->options.callbacks.confirm != NULL;
}

/**
 * True if `rc` says that a partition has moved, but the sender knows of one group only, and has named no epoch. When
 * the data has just gathered in that group, a follower may not own all of it yet.
 */
static inline bool pl_router_is_unrouted(const struct pl_operation *op, int rc)
{
    return rc == PL_EMOVED && op->asked.run.epochs.len == 0;
}

/** A test has asked that the child stays unprocessed (daemon/local/faults.h). At least one of a batch is not. */
static inline bool pl_router_is_skipped(const struct pl_operation *child)
{
    return child->reply.unprocessed != 0;
}

/* ---- reads.c ------------------------------------------------------------------------------------------- */

/** Let the snapshot see all that has been acknowledged, on any thread. */
int pl_router_refresh_snapshot(struct pl_router *router);

/** The same before an operation. It ends the views of the previous one, whose reply has been written by now. */
int pl_router_take_snapshot(struct pl_router *router);

bool pl_router_is_in_ring(const struct pl_router *router);

/** PL_EMOVED unless the group owns all of `span`. `*epochs` is for pl_router_check_same_owner(). */
int pl_router_check_owner(struct pl_router *router, struct pl_operation *op, struct pl_span span,
                          uint64_t *epochs);

/**
 * PL_EMOVED if a partition has moved since pl_router_check_owner(). A snapshot also sees what is applied later, so a
 * partition may have been handed off and cleaned up during a read.
 */
int pl_router_check_same_owner(struct pl_router *router, struct pl_operation *op, struct pl_span span,
                               uint64_t before);

/** True if the prepared `op` may only be read once a majority has confirmed the lead. */
bool pl_router_must_confirm(const struct pl_router *router, const struct pl_operation *op);

/** True if this node has led since `term` was asked for, as far as it knows. */
bool pl_router_still_leads(const struct pl_router *router, uint64_t term);

/** Fail `op` with PL_ENOTLEADER and a message that names the leader, so that it is sent there. */
int pl_router_refuse_without_lead(struct pl_router *router, struct pl_operation *op);

/** Run a prepared GET, QUERY or SCAN, and set its `reply.rc`. PL_ELOCKED: it must wait for a lock at the shard. */
int pl_router_read(struct pl_router *router, struct pl_operation *op);

int pl_router_read_batch(struct pl_router *router, struct pl_operation *batch);
int pl_router_read_records(struct pl_router *router, struct pl_operation *op);
int pl_router_list_dead_letters(struct pl_router *router, struct pl_operation *op);

/** Answer another region's pull. It may set `op` aside, and then returns 0. */
int pl_router_read_region(struct pl_router *router, struct pl_operation *op);

/* ---- measure.c ----------------------------------------------------------------------------------------- */

/** Set `op->reply.text` for a DESCRIBE, TABLES or BACKUPS, or for an ALTER that has succeeded. */
int pl_router_describe(struct pl_router *router, struct pl_operation *op);

#endif
