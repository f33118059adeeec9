/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_BACKUP_ORPHANS_H
#define PL_ENGINE_SHARD_BACKUP_ORPHANS_H

#include "engine/shard/backup/backup_salvage.h"

/**
 * Completes the catalog of a single server's salvage, which may have lost records. An *orphan* is a keyspace that the catalog no longer
 * knows. It becomes garbage, so the backup has its records, and a restored server deletes them. The ids of those with items are
 * appended to `item_ids`, each as a u32. The next id and the features are written again. PL_ENOMEM, PL_EIO, PL_ECORRUPT.
 */
int pl_backup_adopt_orphans(const struct pl_backup_salvage *salvage, struct pl_buf *item_ids);

#endif
