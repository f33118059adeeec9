/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_FORWARD_REMOTE_OPERATION_H
#define PL_DAEMON_FORWARD_REMOTE_OPERATION_H

#include "daemon/loop/loop.h"
#include "daemon/rpc/rpc_client.h"

/**
 * An operation as an RPC (model/wire.h). The node that has the client parses the request and writes the reply; the node that
 * has the data runs it. The RPC's body is the operation, and its head is empty except in call_key.h.
 */

/** What the log advises when either end cannot read the other. */
#define PL_RPC_UNREADABLE_REMEDY "check that all nodes run the same build"

/**
 * Fill in the request of a forward whose other fields are set. `bytes` gets the encoded operation, and is lent until the
 * forward is done. `role` is that in the group which it goes to. `tables` are those that the codec has used, or NULL. PL_ENOMEM.
 */
int pl_remote_operation_prepare(struct pl_forward *forward, struct pl_role *role,
                                const struct pl_operation *op, const struct pl_tables *tables,
                                struct pl_buf *bytes);

/** Give `op` its rows and its reply, from a forward that is answered, and not as PL_RPC_STALE. It may be a failure. */
void pl_remote_operation_complete(const struct pl_forward *forward, const struct pl_loop *loop,
                                  const struct pl_tables *tables, struct pl_operation *op);

#endif
