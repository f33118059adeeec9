/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_MAINTENANCE_MIGRATION_H
#define PL_ENGINE_MAINTENANCE_MIGRATION_H

#include "base/logger.h"
#include "engine/execute/writer.h"

/**
 * Walks over the tables with unfinished migrations, and migrates the items that no request has touched (engine/execute/migrate.h).
 * All progress is in the partitions' cursors, so partitions may move meanwhile. An item that fails ends the round for its table,
 * and each later round tries it again.
 *
 * A single group finishes the migration itself. Several report to the meta group (engine/shard/migrations.h).
 */
struct pl_migration_round {
    uint32_t table; /* an index into the catalog's tables, so a new catalog needs a new round */
    uint32_t partition;
    bool is_held_up;  /* one of the table's partitions was passed over, because of a lock */
    bool has_changed; /* one of the table's items */
    uint64_t kept;    /* items of the table that the functions have left as they were */
};

/** True if some table has an unfinished migration. */
bool pl_migration_is_wanted(const struct pl_catalog *catalog);

/**
 * Work for a few milliseconds at most. A round begins as zeroes, when all writes from before its catalog are applied. The view must be
 * renewed, and the last step applied. Returns 1 if there is more to do, and 0 at the end of the round. After an error the step
 * may be repeated.
 */
int pl_migration_step(struct pl_migration_round *round, struct pl_writer *writer,
                      const struct pl_logger *logger, bool is_busy);

/** Record in the catalog that the table's migrations are finished. `table` may be freed. */
int pl_migration_finish(struct pl_writer *writer, const struct pl_table *table, int64_t ended_ms,
                        const struct pl_logger *logger);

#endif
