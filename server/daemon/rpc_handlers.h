/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_RPC_HANDLERS_H
#define PL_DAEMON_RPC_HANDLERS_H

#include "daemon/rpc/rpc_server.h"

/** Serves what other nodes forward: lines, calls of DynamoDB's API, operations, and pages of streams and backups. */
extern const struct pl_rpc_handlers pl_rpc_handlers;

#endif
