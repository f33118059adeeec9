/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_BACKUP_BACKUP_H
#define PL_NODE_BACKUP_BACKUP_H

#include "node/replica/attachment.h"

/**
 * Reads a backup (engine/shard/backup/backup.h) for an attachment's thread, on a worker that gives way to writers. It comes as
 * rows of JSON: the manifest, and then each block as a string of base64.
 *
 * It has every write that was acknowledged before it began. So in a cluster it needs a confirmation of the lead, or a
 * read barrier. The first row fails with PL_EMOVED if group 0 does not own all partitions: see snapshot_part.h. A directory
 * at rest turns to offline_backup.h instead.
 */
struct pl_node_backup;

struct pl_node_backup_row {
    int rc; /* not 0: there is no row, and none follows */
    struct pl_reason why;
    struct pl_buf json;
    bool last;
};

/** Called on the attachment's thread. `row` is good until the next read, or the close. */
typedef void (*pl_node_backup_fn)(void *state, const struct pl_node_backup_row *row);

/**
 * The snapshots of a replica, each of which takes one of the store's spare readers. There may be eight. If those are all of single
 * tables, a backup or a check of the whole database gets a ninth. `*count` begins at 0. Leave also after a refusal.
 */
bool pl_node_backup_enter(atomic_uint *count, bool is_whole);
void pl_node_backup_leave(atomic_uint *count, bool is_whole);

#define PL_TOO_MANY_BACKUPS "eight other exports or backups are running: try again when one has ended"

/** `table` is copied; empty: everything. PL_EOVERLOAD: too many backups are under way. */
int pl_node_backup_open(struct pl_attachment *attachment, struct pl_bytes table, pl_node_backup_fn done,
                        void *state, struct pl_node_backup **out);

/** Before the first read: the caller has waited for a read barrier, so a follower may make the backup. */
void pl_node_backup_allow_follower(struct pl_node_backup *backup);

/** Ask for the next row. 0: `done` is called once; without threads, before this returns. */
int pl_node_backup_read(struct pl_node_backup *backup);

/** No read may be under way. NULL is allowed. */
void pl_node_backup_close(struct pl_node_backup *backup);

#endif
