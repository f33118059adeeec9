/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_RELOAD_REPORT_H
#define PL_NODE_RELOAD_REPORT_H

#include "node/host.h"
#include "node/reload_warnings.h"

/**
 * Append the reply of RELOAD CHECK: what pl_scripts_install() would do with the loaded `scripts`. docs/reference/line-protocol.md lists the fields.
 *
 *     { "changes": [ { "action": "rebuild", "kind": "index", "table": "Links", "name": "ByDomain", "readable": true } ] }
 *
 * Call it on the shard's thread. It changes nothing, and fails as pl_shard_load() would. `samples` is as for pl_node_check_reload().
 */
int pl_reload_report(const struct pl_scripts *scripts, struct pl_host *host, struct pl_shard *shard,
                     struct pl_reload_warnings *warnings, struct pl_bytes samples, struct pl_buf *out,
                     struct pl_reason *why);

#endif
