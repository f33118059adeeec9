/* SPDX-License-Identifier: MIT */
#include "engine/shard/run_gate.h"

#include "base/feature.h"
#include "engine/shard/features.h"
#include "engine/shard/internal.h"
#include "storage/disk/disk_memory.h"
#include "storage/disk/id_mark.h"

enum { RUNS_AFTER_BYTES_MIN = 256 << 20, PIECES_AT_FIRST = 8 };

#define BIT(kind) (UINT64_C(1) << (kind))

/* The kinds that are ordered by a hash. Queues suit the tree, where their deletes leave no tombstones. */
static const uint64_t run_kinds = BIT(PL_KIND_ITEM) | BIT(PL_KIND_LOCAL_INDEX) | BIT(PL_KIND_GLOBAL_INDEX) |
                                  BIT(PL_KIND_INDEX_PLACE) | BIT(PL_KIND_COLLECTION) | BIT(PL_KIND_VERSION);

uint64_t pl_runs_piece_bytes(const struct pl_engine_settings *settings)
{
    uint64_t bytes = settings->runs_after_bytes;

    return bytes < RUNS_AFTER_BYTES_MIN ? (bytes + PIECES_AT_FIRST - 1) / PIECES_AT_FIRST : 0;
}

uint64_t pl_runs_kinds(void)
{
    return run_kinds;
}

uint64_t pl_shard_run_kinds(const struct pl_shard *shard)
{
    return shard->memory_limits.has_runs ? run_kinds : 0;
}

static bool is_large(const struct pl_shard *shard)
{
    uint64_t bytes = shard->options.settings.runs_after_bytes, share_bytes = shard->memory_limits.share_bytes;

    if (bytes == 0)
        bytes = share_bytes > RUNS_AFTER_BYTES_MIN ? share_bytes : RUNS_AFTER_BYTES_MIN;
    return shard->room.live_bytes >= bytes;
}

/* A node that replaces another has a new directory, but the cluster's owner may still want to go back. */
static int check_permission(const struct pl_shard *shard, struct pl_reason *why)
{
    const struct pl_datadir_facts *facts = pl_datadir_facts(shard->options.dir);
    const struct pl_feature_check *check = &shard->options.feature_check;
    const struct pl_engine_settings *settings = &shard->options.settings;
    bool is_decided =
        settings->runs == PL_RUNS_ON || (check->peer_has_runs != NULL && check->peer_has_runs(check->state));

    if (!is_decided && !pl_id_has_mark(shard->member ? facts->cluster : facts->id, PL_ID_MARK_RUNS))
        return pl_reason_set(why, PL_ECONFIG,
                             "start with --runs on once you no longer need to go back to an earlier release");
    if (!is_decided && settings->runs == PL_RUNS_KEEP && settings->runs_after_bytes == 0)
        return pl_reason_set(why, PL_ECONFIG,
                             "start with --runs on to move its items from LMDB into sorted runs");
    return 0;
}

/* While the disk is low, the tree's free pages are room that pieces could not use. */
bool pl_shard_should_begin_runs(struct pl_shard *shard)
{
    const struct pl_shard_options *options = &shard->options;
    struct pl_reason why = { 0 };
    int rc;

    if (!is_large(shard) || options->settings.runs == PL_RUNS_OFF || pl_disk_is_memory(options->disk) ||
        pl_store_runs(shard->files.store).is_used || shard->room.reusable_bytes > 0 || shard->room.low)
        return false;
    rc = (pl_datadir_features(options->dir) & PL_FEATURE_RUNS) != 0 ? 0 : check_permission(shard, &why);
    if (rc != 0 && !shard->has_suggested_runs) {
        pl_log(options->logger, PL_LOG_INFO, "sorted runs would make writes faster", "%s is large: %s",
               pl_store_path(shard->files.store), pl_reason_text(&why, rc));
        shard->has_suggested_runs = true;
    }
    return rc == 0;
}

void pl_shard_warn_of_kept_runs(const struct pl_shard *shard)
{
    if (shard->options.settings.runs == PL_RUNS_OFF && pl_store_runs(shard->files.store).is_used)
        pl_log(shard->options.logger, PL_LOG_WARN, "the store keeps its sorted runs",
               "--runs off does not convert %s: to go back to LMDB, make a backup and restore it",
               pl_store_path(shard->files.store));
}

int pl_shard_begin_runs(struct pl_shard *shard, struct pl_reason *why)
{
    int rc = pl_shard_write_features(shard, PL_FEATURE_RUNS, NULL) != 0
                 ? 0
                 : pl_store_begin_runs(shard->files.store, run_kinds, why);

    return rc == PL_EIO ? rc : 0;
}
