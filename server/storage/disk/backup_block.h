/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_DISK_BACKUP_BLOCK_H
#define PL_STORAGE_DISK_BACKUP_BLOCK_H

#include "base/bytes.h"

/**
 * A backup is a manifest, which is JSON, and a series of blocks. They are the same on a connection and in a file:
 *
 *     block   0 length u32 of the records   4 checksum u64   12 records (storage/raft/state_transfer.h)
 *
 * A block's checksum is seeded with that of the block before it, and the first with that of the manifest. So
 * nothing can be left out, reordered or taken from another backup. A block without records is the last.
 */
enum {
    PL_BACKUP_FORMAT = 1,
    PL_BACKUP_FORMAT_FEATURES = 4, /* the manifest lists features (base/feature.h); 2 and 3 are not used */
    PL_BACKUP_HEADER_BYTES = 12,
    PL_BACKUP_BLOCK_BYTES_MAX = 80 << 20,
};

/** The files in a backup's folder. The manifest is put there last. */
#define PL_BACKUP_MANIFEST "manifest.json"
#define PL_BACKUP_BLOCKS   "blocks"

/** The value of `chain` before the first block. */
uint64_t pl_backup_chain_begin(struct pl_bytes manifest);

/** Fill in the header, for which `block` has room before its records, and advance `chain`. */
void pl_backup_block_seal(struct pl_buf *block, uint64_t *chain);

/** Advance `chain`, and give a view of the records. False: the block is damaged, or not the next one. */
bool pl_backup_block_verify(struct pl_bytes block, uint64_t *chain, struct pl_bytes *records);

#endif
