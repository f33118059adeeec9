/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_BACKUP_SNAPSHOT_PART_H
#define PL_NODE_BACKUP_SNAPSHOT_PART_H

#include "engine/shard/backup/barrier.h"
#include "node/backup/backup.h"

/**
 * One group's part in a consistent snapshot (daemon/backup/ring_snapshot.h), at the node that leads the group.
 * From UNBLOCK on it needs no leadership, and it keeps the replica's files until it is closed.
 *
 * The steps come in this order. Each runs on a worker, and ends with a row whose `json` has the answer.
 */
enum pl_part_step {
    PL_PART_PROBE,    /* a claim: see pl_shard_write_claim() */
    PL_PART_BLOCK,    /* this and the next three are the rounds of engine/shard/backup/barrier.h */
    PL_PART_CATCH_UP, /* 1 u8 if a queue of index entries lags, else 0 */
    PL_PART_SNAPSHOT, /* the snapshot's claim */
    PL_PART_UNBLOCK,
    PL_PART_SUMMARY, /* a backup's manifest, or the report of CHECK, which is its last row */
    PL_PART_READ,    /* repeated until the last row: see pl_backup_read_part() */
    PL_PART_KEEP,    /* between two reads: fails if the snapshot has become too costly for the disk */
};

enum { PL_PART_BLOCK_MS = PL_BARRIER_MS }; /* a block ends by itself after this, unless it is a long one */

struct pl_part_options {
    uint16_t group;
    bool is_check;
    struct pl_bytes table; /* of a backup; empty: everything */
};

struct pl_snapshot_part;

/** The options are copied. PL_ENOTLEADER: there is no such replica here. PL_EOVERLOAD: it has too many parts. */
int pl_snapshot_part_open(struct pl_attachment *attachment, const struct pl_part_options *options,
                          pl_node_backup_fn done, void *state, struct pl_snapshot_part **out);

/**
 * `has_lag` asks PL_PART_BLOCK for a long block, which older releases ignore. In later steps it says that a queue of any group lags.
 * 0: `done` is called once. PL_EINVALID: this step is not due.
 */
int pl_snapshot_part_run(struct pl_snapshot_part *part, enum pl_part_step step, bool has_lag);

/** Also unblocks. No step may be under way. NULL is allowed. */
void pl_snapshot_part_close(struct pl_snapshot_part *part);

#endif
