/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_BACKUP_RING_SNAPSHOT_H
#define PL_DAEMON_BACKUP_RING_SNAPSHOT_H

#include "daemon/loop/loop.h"
#include "node/backup/backup.h"

/**
 * BACKUP and CHECK in a ring with several groups. Each group that owns partitions takes a snapshot at its leader
 * (node/backup/snapshot_part.h), and a barrier makes them consistent. Each of its rounds ends before the next begins:
 *
 *     probe     find leaders for all partitions. So a group without a leader makes no other pause its writes
 *     block     each leader holds back its writes, and waits until the transactions that it has committed are resolved
 *     catch up  each waits until its queued index entries have arrived
 *     snapshot  each takes one
 *     unblock   each confirms that it was blocked throughout. So all snapshots show one moment
 *
 * The snapshots count if their catalogs are equal, and each partition has exactly one owner. Otherwise the barrier is
 * repeated, for up to 30 s. A queue that lags is not waited for: then a backup marks the global indexes for rebuilding, and
 * CHECK skips them. If the links or disks are too slow for a short block, the next attempts ask for a long one.
 *
 * The rows are those of node/backup/backup.h, or the report of CHECK. All functions belong to the loop's thread.
 */
struct pl_ring_snapshot;

/** Begins the error message after those 30 s. A client need not try again at once. */
#define PL_NO_SNAPSHOT "no consistent snapshot could be taken"

/** True if this node runs, and knows of several groups. One that does not know yet gets PL_EMOVED from its BACKUP or CHECK. */
bool pl_ring_snapshot_is_needed(const struct pl_loop *loop);

/**
 * `table` is copied; empty: everything. It gives up once `client` is closing, which must live until the snapshot is closed.
 * PL_ENOMEM. Other failures come with a row.
 */
int pl_ring_snapshot_open(struct pl_loop *loop, const struct pl_link *client, struct pl_bytes table,
                          pl_node_backup_fn done, void *state, struct pl_ring_snapshot **out);

/** Ask for the next row. `done` is called once, later. */
void pl_ring_snapshot_read(struct pl_ring_snapshot *snapshot);

/** NULL is allowed. */
void pl_ring_snapshot_close(struct pl_ring_snapshot *snapshot);

/**
 * As pl_node_check(), for all groups. After a failure `done` gets the error message in place of the report.
 */
int pl_ring_snapshot_check(struct pl_loop *loop, const struct pl_link *client, pl_node_report_fn done,
                           void *state);

#endif
