/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_BACKUP_BACKUP_PACE_H
#define PL_NODE_BACKUP_BACKUP_PACE_H

#include "node/replica/replica.h"

/** Lets a backup give way to the writers of its replica. Zeroes are a new one. A worker calls both functions for each block. */
struct pl_backup_pace {
    uint64_t first_file_bytes; /* of the store */
    uint64_t journal_end;      /* at the last look */
    uint64_t work_ns;          /* processor time for the last block */
    uint64_t start_ns;
};

/** Pauses while others write. PL_EFULL: the snapshot must be given up. */
int pl_backup_pace_begin(struct pl_backup_pace *pace, struct pl_replica *replica, struct pl_reason *why);
void pl_backup_pace_end(struct pl_backup_pace *pace);

#endif
