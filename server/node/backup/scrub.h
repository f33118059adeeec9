/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_BACKUP_SCRUB_H
#define PL_NODE_BACKUP_SCRUB_H

#include "node/node.h"

/**
 * A *scrub* reads every record of a replica, to verify its checksum. Otherwise damage to rarely read data would show only
 * when the data is needed. A scrub ends at its first finding. A node of a cluster is then rebuilt (daemon/membership/rebuild.h).
 * A single server reports the damage until a later scrub finds nothing (storage/store/findings.h). A replica that is still
 * being copied is left out. A leader's scrub is a comparison of its whole group (node/comparison.h).
 */

/** A thread that scrubs one replica after the other, at a low rate. */
struct pl_scrubber;

/** Each replica is scrubbed every `interval_ms`, but within an hour after it was opened, and while it is damaged. PL_ENOMEM. */
int pl_scrubber_start(struct pl_node *node, uint64_t interval_ms, struct pl_scrubber **out);

/** Call it before the node is closed. NULL is allowed. */
void pl_scrubber_stop(struct pl_scrubber *scrubber);

/**
 * For CHECK: compare the replicas of all groups, at full speed. `report` is copied, and `done` gets it with the findings
 * (snapshot_sum.h). Between two steps `is_wanted` is called on the attachment's thread, and false ends it with PL_ECLOSED.
 * PL_ENOMEM, PL_EOVERLOAD: `done` is not called.
 */
int pl_scrub_all(struct pl_attachment *attachment, struct pl_bytes report, bool (*is_wanted)(void *state),
                 pl_node_report_fn done, void *state);

#endif
