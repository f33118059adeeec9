/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_COMPARE_H
#define PL_DAEMON_MEMBERSHIP_COMPARE_H

#include "daemon/membership/neighbours.h"
#include "node/comparison.h"

/**
 * One step of a comparison (node/comparison.h). It waits, so it needs a thread of its own.
 *
 *     ask for the applied entries ─▸ choose an entry that none has passed ─▸ ask for the digests at that entry ─▸ evaluate
 *
 * In a busy group the entry must lie a little ahead, and in an idle one it must not, so a step that misses is repeated with
 * another margin. A replica that differs twice from two that agree is rejected, and its node then rebuilds itself (rebuild.h).
 * Any other difference is only reported. A replica that keeps the others waiting is left out for the rest of its group.
 */
int pl_compare_step(struct pl_neighbours *neighbours, struct pl_replica_comparison *comparison);

enum { PL_COMPARE_EQUAL = -1, PL_COMPARE_DISPUTED = -2 };

/**
 * The index of a call whose digest no other has, while at least two others agree and no second pair contradicts them.
 * Otherwise one of the values above. All calls have PL_DIGEST_DONE.
 */
int pl_compare_find_outlier(const struct pl_digest_round *round);

#endif
