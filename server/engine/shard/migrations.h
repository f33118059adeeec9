/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_MIGRATIONS_H
#define PL_ENGINE_SHARD_MIGRATIONS_H

#include "engine/execute/trial.h"
#include "engine/shard/shard.h"

/**
 * Ends the migrations of a ring. Each leader keeps reporting the partitions that it has walked (engine/maintenance/migration.h), and
 * the meta group finishes a migration when it has heard of all. A partition stays done wherever it moves, so reports may be lost or late.
 *
 *     report   migration id u32 ▸ the group's history time u64 ▸ for each partition: its number u16
 */
struct pl_migration_watch {
    uint64_t reported_ns;
    struct pl_migration_tally *tallies; /* the meta group's; only in memory */
};

void pl_migration_watch_deinit(struct pl_migration_watch *watch);

/** It is kept with the other state of a ring, in rebalance.c. */
struct pl_migration_watch *pl_shard_migration_watch(const struct pl_shard *shard);

/** Call this regularly. */
void pl_shard_report_migrations(struct pl_shard *shard, uint64_t now_ns);

/** On the leader: a report has arrived. */
void pl_shard_take_migration_report(struct pl_shard *shard, struct pl_bytes body);

/** pl_migrate_for_transaction() with the shard's writer and tables. It costs one test while no table ever had a migration. */
int pl_shard_migrate_for(struct pl_shard *shard, struct pl_operation *op, const struct pl_operation *parts,
                         uint32_t count, struct pl_bytes reads);

/**
 * pl_trial_run() for a table of pl_shard_preview_load(), between two turns. Returns 1 if the sample is small although the table
 * may have more items: other groups have them, or this shard does not lead and has tried nothing.
 */
int pl_shard_run_trial(struct pl_shard *shard, struct pl_script *script, struct pl_trial *trial);

#endif
