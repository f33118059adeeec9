/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_BACKUP_H
#define PL_ENGINE_SHARD_BACKUP_H

#include "engine/shard/shard.h"

/**
 * A shard's state as of one moment, in the form of storage/disk/backup_block.h. It is one walk over a snapshot, begun
 * between two turns. It writes nothing, so it also works on a full disk. Until it is closed, it keeps that
 * moment's memtables, and the store uses no freed page again.
 *
 *     manifest   {"format":4,"version":"0.7.0","at_ms":..,"partitions":64,"features":["procedures",..],
 *                 "tables":[{"id":1,"items":4,"has_module":true,"definition":{..}}]}
 *
 * A reader needs all of the features. Format 1, which older releases may write, has none. A ring may add
 * "rebuilds_indexes":true and "mixed":true, which readers need not know: see struct pl_backup_plan. With "gap_after_ms", the
 * histories may have gaps after that time that are not stored yet, so the gap of a restored copy begins there.
 */
struct pl_backup;

/**
 * Shard's thread. With a `table`, only the items of that table are read. The manifest is appended to `manifest`.
 * PL_ENOTABLE. PL_ENOTLEADER: the state is still copied from another node. PL_EMOVED: other groups own some partitions,
 * or have left a transaction or index entries unfinished.
 */
int pl_backup_open(struct pl_shard *shard, struct pl_bytes table, struct pl_buf *manifest,
                   struct pl_backup **out, struct pl_reason *why);

/** Replace `block` with the next one. Any thread, one at a time. PL_ECORRUPT: a stored value is damaged. */
int pl_backup_read(struct pl_backup *backup, struct pl_buf *block, bool *last);

/*
 * In a ring with several groups, each gives a part: the partitions that it owns, and a manifest with their counts. The jobs'
 * records are in the meta group's part.
 */

/** The views must last until the backup is closed. */
struct pl_backup_plan {
    struct pl_bytes table;
    bool
        rebuilds_indexes; /* entries may be missing, so the backup's global indexes are new ones that are to be filled */

    /* Only for replicas at rest (backup_survey.h). Zeroes: the replica's own partitions and catalog, as they are. */
    struct pl_bytes epochs;   /* which partitions to read, as in engine/records/ownership.h */
    struct pl_bytes prepares; /* the locks to resolve */
    struct pl_bytes
        catalog; /* the newest, if the parts' catalogs differ. Local indexes and expiries are filled again */
    bool is_mixed; /* the parts are not of one moment */
};

/** As pl_backup_open(), but the group may own any number of partitions. */
int pl_backup_open_part(struct pl_shard *shard, const struct pl_backup_plan *plan, struct pl_buf *manifest,
                        struct pl_backup **out, struct pl_reason *why);

/**
 * As pl_backup_read(), but `out` gets: position u16 ▸ records, perhaps none. The position is the partition of the next
 * records. Whoever always reads the part with the lowest one gets the keys in order, which a restore stores most compactly.
 */
int pl_backup_read_part(struct pl_backup *backup, struct pl_buf *out, bool *last);

/** Any thread, before the shard is closed. NULL is allowed. */
void pl_backup_close(struct pl_backup *backup);

/**
 * A backup holds its Lua modules as the record of a cluster's catalog (catalog.h). Append that record for a packed
 * set (engine/script/modules/pack.h). A set that is too large for a block is left out. PL_ENOMEM.
 */
int pl_backup_add_modules(struct pl_buf *records, struct pl_bytes packed);

/** If this is the record of the modules, `packed` gets a view into `value`. */
bool pl_backup_find_modules(struct pl_bytes key, struct pl_bytes value, struct pl_bytes *packed);

#endif
