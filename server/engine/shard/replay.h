/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_REPLAY_H
#define PL_ENGINE_SHARD_REPLAY_H

#include "engine/shard/shard.h"

/**
 * Open the shard's files, start its group, and make its state: the store as of the last checkpoint, and in memory the
 * journal after it. Waits for the disk. After a failure, pl_shard_close() frees what was opened.
 */
int pl_shard_recover(struct pl_shard *shard, struct pl_reason *why);

#endif
