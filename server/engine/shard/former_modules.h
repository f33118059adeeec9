/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_FORMER_MODULES_H
#define PL_ENGINE_SHARD_FORMER_MODULES_H

#include "engine/shard/shard.h"

/**
 * A deployment changes the files of one node, and the others keep their old ones. A RELOAD that reaches one of those must not undo
 * the deployment. So a cluster's catalog remembers the sets of modules that it has replaced, and when (engine/catalog/catalog.h).
 */

/** What a node knows of the files from which it has packed a set. */
struct pl_files_history {
    int64_t modified_ms;    /* of the newest one */
    uint64_t previous_hash; /* of the set that they were when the node last read them; 0: unknown */
};

/** PL_EINVALID with a message if the cluster has replaced `packed`, and the files have not changed since. PL_ENOMEM, PL_EIO, PL_ECORRUPT. */
[[nodiscard]] int pl_shard_check_files(struct pl_shard *shard, struct pl_bytes packed,
                                       struct pl_files_history files, struct pl_reason *why);

/** Append the effect that remembers the catalog's present set, which is being replaced. PL_ENOMEM, PL_EIO, PL_ECORRUPT. */
[[nodiscard]] int pl_shard_retire_modules(struct pl_shard *shard, struct pl_buf *change);

#endif
