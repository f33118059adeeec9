/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_RPC_OPERATION_H
#define PL_DAEMON_RPC_OPERATION_H

#include "daemon/rpc/rpc_server.h"

/** The receiving end of remote_operation.h, at the node that has the data. */

/** Run an RPC that has come, and answer it now or later. With `only_eventual`, anything but an eventual read is refused. */
void pl_remote_operation_serve(struct pl_rpc_server *server, uint32_t number,
                               const struct pl_rpc_request *asked, bool only_eventual);

#endif
