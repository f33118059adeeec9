/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_RAFT_GROUP_SALVAGE_H
#define PL_STORAGE_RAFT_GROUP_SALVAGE_H

#include "storage/raft/group.h"

/** What a salvage asks of the logs of replicas at rest. */

/**
 * Before pl_group_start(), for a store that may have lost its records about the log. If `stored` is not known, derive it from
 * `replay_from`, the journal position of the store's checkpoint. It then has no members.
 * False: the journal does not tell, or the store may be an unfinished copy.
 */
bool pl_group_infer_head(const struct pl_group *group, uint64_t replay_from, struct pl_group_head *stored);

/** True if `newer` has the entry `index` of `older`, and still has all entries after it. */
bool pl_group_continues(const struct pl_group *newer, const struct pl_group *older, uint64_t index);

#endif
