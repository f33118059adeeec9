/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_FORWARD_FORWARD_H
#define PL_DAEMON_FORWARD_FORWARD_H

#include "daemon/forward/remote_operation.h"
#include "daemon/forward/request_keys.h"
#include "daemon/forward/scatter.h"
#include "daemon/rpc/port.h"
#include "model/wire.h"

/**
 * Decides where an operation runs, for every protocol. The three forms of forwarding differ in their ordering and in their
 * error codes, so one cannot replace another. Loop's thread only.
 */
enum pl_forward_form {
    PL_RUN_HERE,       /* pl_router_run(). If that refuses it with PL_ENOTLEADER, the bytes are sent */
    PL_SEND_BYTES,     /* the leader parses the client's request. Without a ring there is no other form */
    PL_SEND_OPERATION, /* pl_forward_operation(): to the one group of a small ring */
    PL_SEND_LEGS,      /* pl_scatter_run(): to the groups that own its partitions */
};

/** What only the caller knows about a request. Combine them with `|`. */
enum pl_forward_rule {
    PL_FORWARD_AS_BYTES = 1 << 0, /* it has several steps, or cannot wait: never PL_SEND_OPERATION */
    PL_FORWARD_NO_LEGS = 1 << 1,  /* it began before the ring had several groups, and continues that way */
    PL_FORWARD_BEHIND =
        1 << 2, /* it follows forwarded requests, and must not overtake them if this node now leads */
    /** From engine/region/. It is sent even if this node leads, so that one path handles every change of the leader. */
    PL_FORWARD_FOR_REGION = 1 << 3,
};

/** No router has seen `op`. Inline, because every request asks. */
static inline enum pl_forward_form pl_forward_choose(struct pl_loop *loop, struct pl_operation *op,
                                                     unsigned rules)
{
    if (loop->role == NULL)
        return PL_RUN_HERE;
    if ((rules & PL_FORWARD_FOR_REGION) != 0)
        return loop->is_spread && op->name != PL_OP_REGION_ALTER ? PL_SEND_LEGS : PL_SEND_OPERATION;
    if (loop->is_spread && (rules & PL_FORWARD_NO_LEGS) == 0 &&
        (pl_wire_needs_run(op) || pl_wire_carries(op)))
        return PL_SEND_LEGS;
    if (!pl_rpc_client_takes(loop->role, op) &&
        ((rules & PL_FORWARD_BEHIND) == 0 || !pl_rpc_client_needs_leader(op)))
        return PL_RUN_HERE;
    if (!pl_rpc_client_needs_leader(op) && pl_request_keys_are_current(loop, op))
        return PL_RUN_HERE;
    /* A leader of an older release takes a CALL only as the client's bytes. */
    if (!pl_role_is_ring(loop->role) || (rules & PL_FORWARD_AS_BYTES) != 0 || op->name == PL_OP_CALL)
        return PL_SEND_BYTES;
    return pl_wire_carries(op) ? PL_SEND_OPERATION : PL_SEND_BYTES;
}

/**
 * Send `op` to the meta group's leader. `queue` is as in pl_rpc_client_add(), and `tables` and `bytes` are as in
 * pl_remote_operation_prepare(). After PL_ENOMEM nothing is sent, and `forward->done` is not called.
 */
static inline int pl_forward_operation(struct pl_loop *loop, struct pl_retry_queue *queue,
                                       struct pl_forward *forward, struct pl_operation *op,
                                       const struct pl_tables *tables, struct pl_buf *bytes)
{
    int rc;

    /* The keys of a read that the replica here could not answer were looked at already. */
    if (pl_operation_kind(op->name) == PL_OPERATION_WRITE ||
        (!pl_rpc_client_needs_leader(op) && !pl_role_is_whole(loop->role)))
        forward->keys = pl_request_keys(loop, op);
    rc = pl_remote_operation_prepare(forward, loop->role, op, tables, bytes);
    if (rc == 0)
        pl_rpc_client_add(&loop->meta->rpc_client, queue, forward);
    return rc;
}

#endif
