/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_ARCHIVE_REPLICAS_H
#define PL_DAEMON_ARCHIVE_REPLICAS_H

#include "daemon/loop/loop.h"
#include "node/archive/call.h"

/**
 * Looks for a part of a group's log that its leader lacks, because it has joined later or its journal is damaged:
 *
 *     ask the meta group for the group's nodes ┄▸ ask all of them at once ┄▸ take the first reply that has log
 *
 * Both RPCs are as in route.h, with the LOG as their body and a head of their own. An older release refuses them. Loop's thread only.
 */
#define PL_ARCHIVE_RPC_HEAD_META    "ARCHIVE META"
#define PL_ARCHIVE_RPC_HEAD_REPLICA "ARCHIVE REPLICA"

/**
 * `text` is a valid LOG, and is copied. After 0, `done` is called once, later, with the answer of node/archive/call.h. Its
 * PL_ENOTFOUND means that no node which answers has that log, and other failures may pass. PL_ENOMEM.
 */
int pl_archive_ask_replicas(struct pl_loop *loop, struct pl_bytes text, pl_node_archive_fn done, void *state);

#endif
