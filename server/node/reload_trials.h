/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_RELOAD_TRIALS_H
#define PL_NODE_RELOAD_TRIALS_H

#include "engine/shard/shard.h"

/**
 * Try the tables that `script` defines on their items (engine/execute/trial.h). Append the fields `migrations` and `samples` of
 * RELOAD CHECK, each after a comma, unless they are empty. `samples` is as for pl_node_check_reload(). Call it on the shard's thread.
 * PL_ECONFIG: a changed table has an item for which a `project` newly fails, or a migration breaks a rule of Lua. PL_ENOMEM,
 * PL_EIO, PL_ECORRUPT.
 */
int pl_reload_trials_write(struct pl_shard *shard, struct pl_script *script, const struct pl_tables *before,
                           const struct pl_tables *after, struct pl_bytes samples, struct pl_buf *out,
                           struct pl_reason *why);

/** Before a reload: look only for that PL_ECONFIG, in the items of this shard. `packed` has the texts of `script`. */
int pl_reload_trials_check_rules(struct pl_shard *shard, struct pl_script *script, struct pl_bytes packed,
                                 struct pl_reason *why);

#endif
