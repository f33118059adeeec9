/* SPDX-License-Identifier: MIT */
#include "engine/shard/internal.h"

#include "engine/records/history.h"
#include "engine/shard/applier.h"
#include "engine/shard/archive/archive_log.h"
#include "engine/shard/calls/parked_calls.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/checkpoint.h"
#include "engine/shard/features.h"
#include "engine/shard/health.h"
#include "engine/shard/leadership.h"
#include "engine/shard/modules.h"
#include "engine/shard/pipeline.h"
#include "engine/shard/replay.h"
#include "engine/shard/ring/catalog_sync.h"
#include "engine/shard/ring/cross_group.h"
#include "engine/shard/ring/rebalance.h"
#include "engine/shard/run_gate.h"
#include "engine/shard/state_receiver.h"
#include "engine/shard/turn.h"
#include "storage/disk/disk_memory.h"
#include "storage/store/compaction.h"

#include <stdlib.h>

enum {
    CHECKPOINT_INTERVAL_MS = 5000,
    MEMBER_SCRIPTS_MS_MAX = 1000, /* for one operation: a leader that is held up for 5 s is taken for dead */
};

uint64_t pl_shard_now_ns(const struct pl_shard *shard)
{
    return pl_clock_monotonic_ns(&shard->options.clock);
}

int pl_shard_load_history_clock(struct pl_shard *shard)
{
    const struct pl_catalog *catalog = pl_shard_catalog(shard);
    int rc;

    if ((catalog->features & PL_FEATURE_RECOVERY) == 0)
        return 0;
    pl_shard_drop_view(shard);
    rc = pl_shard_renew_view(shard);
    for (uint32_t p = 0; p < shard->partition_count && rc == 0; p++)
        rc = pl_history_load_clock(&shard->evaluator.history, shard->evaluator.view.snapshot, catalog->tables,
                                   (uint16_t)p);
    pl_shard_drop_view(shard);
    shard->evaluator.history.loaded_ms = shard->evaluator.history.last_ms;
    shard->evaluator.history.loaded_ns = pl_shard_now_ns(shard);
    return rc;
}

int pl_shard_renew_view(struct pl_shard *shard)
{
    struct pl_snapshot *snapshot = shard->evaluator.view.snapshot;

    shard->evaluator.view.same_catalog = pl_shard_catalog_is_applied(shard);
    return pl_snapshot_is_renewed(snapshot) ? 0 : pl_snapshot_renew(snapshot);
}

void pl_shard_drop_view(struct pl_shard *shard)
{
    pl_snapshot_reset(shard->evaluator.view.snapshot);
}

struct pl_heads pl_shard_heads(struct pl_shard *shard)
{
    return (struct pl_heads){ .partition_count = shard->partition_count,
                              .at = shard->heads,
                              .group = &shard->stored,
                              .copy = pl_shard_transfer(shard),
                              .sequences = &shard->sequences,
                              .counters = shard->counters };
}

/* A run is sorted within one step, so it is small. The file gives way long before puts would stop for lack of space. */
struct pl_sorter_options pl_shard_sorting(const struct pl_shard *shard)
{
    enum { RUN_BYTES = 2 << 20, RESERVE_BYTES = 512 << 20 };
    struct pl_sorter_options options = shard->options.sorting;

    options.folder = pl_datadir_path(shard->options.dir);
    if (options.memory_bytes == 0)
        options.memory_bytes = RUN_BYTES;
    if (options.reserve_bytes == 0)
        options.reserve_bytes = RESERVE_BYTES;
    return options;
}

/* ---- opening ---------------------------------------------------------------------------------------- */

static int open_group(struct pl_shard *shard)
{
    struct pl_group_options options = { .node = shard->options.member_id,
                                        .founders = shard->options.founders,
                                        .joins = shard->options.joins,
                                        .keep_log_bytes = shard->options.keep_log_bytes,
                                        .timeout_ms = (uint32_t)pl_shard_election_timeout_ms(shard),
                                        .random = shard->options.recovery.journal.random };

    shard->member = options.node != 0;
    return pl_group_new(&options, &shard->group);
}

static struct pl_maintenance *new_maintenance(struct pl_shard *shard)
{
    const struct pl_engine_settings *settings = &shard->options.settings;
    struct pl_maintenance_options options = {
        .partition_count = shard->partition_count,
        .expiry_period_ms = (uint32_t)settings->ttl_sweep_ms,
        .stream_retention_ms = (uint32_t)settings->stream_retention_ms,
        .backfill = { .left_out = shard->left_out,
                      .logger = shard->options.logger,
                      .sorting = pl_shard_sorting(shard),
                      .keeps_bookmark = shard->member },
        .holds_migrations = settings->is_held,
        .purge_period_ms = shard->options.purge_period_ms != 0 ? shard->options.purge_period_ms : 60000,
        .logger = shard->options.logger,
    };

    return pl_maintenance_new(&options);
}

static int new_parts(struct pl_shard *shard)
{
    shard->queue = pl_turn_queue_new();
    shard->pipeline = pl_pipeline_new();
    shard->applier = pl_applier_new(shard->member);
    shard->checkpointer = pl_checkpointer_new();
    shard->health = pl_health_new();
    shard->catalog_state = pl_catalog_state_new();
    shard->modules = pl_modules_new();
    shard->leadership = pl_leadership_new(shard->member);
    shard->receiver = pl_state_receiver_new();
    shard->maintenance = new_maintenance(shard);
    shard->rebalance = pl_rebalance_new(&shard->options, shard->partition_count);
    shard->catalog_sync = pl_catalog_sync_new();
    if (shard->queue == NULL || shard->pipeline == NULL || shard->applier == NULL ||
        shard->checkpointer == NULL || shard->health == NULL || shard->catalog_state == NULL ||
        shard->modules == NULL || shard->leadership == NULL || shard->receiver == NULL ||
        shard->maintenance == NULL || shard->rebalance == NULL || shard->catalog_sync == NULL)
        return PL_ENOMEM;
    shard->rpcs.group = (uint16_t)shard->options.number;
    shard->rpcs.routing = shard->options.routing;
    shard->cross_group = shard->member ? pl_cross_group_new(shard) : NULL;
    return shard->member && shard->cross_group == NULL ? PL_ENOMEM : 0;
}

static int open_memory(struct pl_shard *shard)
{
    int rc;

    shard->heads = calloc(shard->partition_count, sizeof *shard->heads);
    rc = shard->heads == NULL ? PL_ENOMEM : open_group(shard);
    if (rc == 0)
        rc = pl_sequences_init(&shard->sequences, shard->partition_count);
    if (rc == 0)
        rc = pl_counters_new(&shard->counters);
    if (rc == 0)
        rc = pl_left_out_new(&shard->left_out);
    if (rc == 0) {
        shard->invalidations = pl_invalidations_new(PL_INVALIDATIONS_CAPACITY);
        rc = shard->invalidations == NULL ? PL_ENOMEM : 0;
    }
    if (rc == 0) {
        shard->vector_blocks =
            pl_vector_blocks_new(shard->options.settings.vector_memory_bytes, shard->options.shard_count);
        rc = shard->vector_blocks == NULL ? PL_ENOMEM : 0;
    }
    if (rc == 0)
        rc = pl_inflight_new(shard->seed, &shard->inflight);
    return rc != 0 ? rc : new_parts(shard);
}

static int open_text_copies(struct pl_shard *shard)
{
    struct pl_text_source source = { shard->options.text_keeper, shard->state, shard->partition_count,
                                     (uint16_t)shard->options.number };

    shard->text_copies = pl_text_copies_new(&source);
    return shard->text_copies == NULL ? PL_ENOMEM : 0;
}

static int open_evaluator(struct pl_shard *shard)
{
    shard->evaluator.partition_count = shard->partition_count;
    shard->evaluator.clock = shard->options.clock;
    shard->evaluator.logger = shard->options.logger;
    shard->evaluator.trust = shard->options.trust;
    shard->evaluator.fence = shard->options.fence;
    shard->evaluator.collection_bytes_max = shard->options.settings.item_collection_bytes;
    shard->evaluator.view.inflight = shard->inflight;
    shard->evaluator.sequences = &shard->sequences;
    shard->evaluator.run = pl_key_hash(pl_bytes(&shard->seed, sizeof shard->seed)) | 1;
    return pl_snapshot_open(shard->state, &shard->evaluator.view.snapshot);
}

int pl_shard_check_member_settings(const struct pl_engine_settings *settings, struct pl_reason *why)
{
    if (settings->sync.mode == PL_SYNC_ALWAYS)
        return 0;
    return pl_reason_set(why, PL_ECONFIG,
                         "a member of a cluster must not forget what it has answered for: it takes only "
                         "`--sync always`");
}

/* Apply what the log here knows to be committed. */
static int join_group(struct pl_shard *shard, struct pl_reason *why)
{
    const char *message;
    int rc = pl_shard_check_member_settings(&shard->options.settings, why);

    if (rc != 0)
        return rc;
    shard->transact.scripts_ms_max = MEMBER_SCRIPTS_MS_MAX;
    pl_shard_begin_copying(shard);
    pl_shard_apply(shard);
    rc = pl_shard_failed(shard, &message);
    return rc != 0 ? pl_reason_set(why, rc, "%s", message) : pl_shard_check_running(shard);
}

static int open_parts(struct pl_shard *shard, struct pl_reason *why)
{
    int rc = open_memory(shard);

    if (rc == 0)
        rc = pl_shard_recover(shard, why);
    if (rc == 0)
        rc = open_evaluator(shard);
    if (rc == 0)
        rc = open_text_copies(shard);
    if (rc == 0)
        rc = pl_shard_load_catalog(shard, why);
    if (rc == 0 && !shard->member)
        rc = pl_shard_load_history_clock(shard);
    if (rc == 0 && !shard->member)
        rc = pl_shard_load_stamps(shard);
    if (rc != 0)
        return rc;
    pl_shard_set_applied(shard, shard->stored.index);
    pl_shard_start_checkpoints(shard);
    pl_shard_start_pipeline(shard);
    return shard->member ? join_group(shard, why) : 0;
}

int pl_shard_open(const struct pl_shard_options *options, struct pl_shard **out, struct pl_reason *why)
{
    struct pl_shard *shard = calloc(1, sizeof *shard);
    int rc;

    if (shard == NULL)
        return PL_ENOMEM;
    pl_due_notes_init(&shard->due_notes);
    shard->options = *options;
    pl_engine_settings_complete(&shard->options.settings);
    if (shard->options.checkpoint_interval_ms == 0)
        shard->options.checkpoint_interval_ms = CHECKPOINT_INTERVAL_MS;
    if (shard->options.settings.memory_bytes == 0)
        shard->options.settings.memory_bytes = PL_SHARD_MEMORY_BYTES_DEFAULT;
    shard->options.recovery.piece_bytes = pl_runs_piece_bytes(&options->settings);
    shard->options.recovery.store.punches_holes = !pl_disk_is_memory(options->disk);
    if (options->shard_count != NULL)
        atomic_fetch_add(options->shard_count, 1);
    if (shard->options.member_id == 0)
        shard->options.member_id = pl_datadir_facts(options->dir)->node;
    if (options->recovery.journal.random.next != NULL)
        shard->seed = pl_random_next(&options->recovery.journal.random);
    shard->partition_count = pl_datadir_facts(options->dir)->partition_count;
    shard->is_meta = options->number == PL_META_GROUP || shard->options.member_id == 0;
    rc = open_parts(shard, why);
    if (rc != 0) {
        pl_shard_close(shard, false, NULL);
        return rc;
    }
    *out = shard;
    return 0;
}

struct pl_shard_start pl_shard_start(const struct pl_shard *shard)
{
    return (struct pl_shard_start){ .replayed_records = shard->files.replayed_records,
                                    .created = shard->files.created };
}

struct pl_store *pl_shard_store(struct pl_shard *shard)
{
    return shard->files.store;
}

struct pl_state *pl_shard_state(struct pl_shard *shard)
{
    return shard->state;
}

struct pl_counters *pl_shard_counters(struct pl_shard *shard)
{
    return shard->counters;
}

struct pl_left_out *pl_shard_left_out(struct pl_shard *shard)
{
    return shard->left_out;
}

struct pl_text_copies *pl_shard_text_copies(struct pl_shard *shard)
{
    return shard->text_copies;
}

struct pl_vector_blocks *pl_shard_vector_blocks(struct pl_shard *shard)
{
    return shard->vector_blocks;
}

struct pl_invalidations *pl_shard_invalidations(struct pl_shard *shard)
{
    return shard->invalidations;
}

struct pl_due_notes *pl_shard_due_notes(struct pl_shard *shard)
{
    return &shard->due_notes;
}

const struct pl_sequences *pl_shard_sequences(struct pl_shard *shard)
{
    return &shard->sequences;
}

/* ---- figures ------------------------------------------------------------------------------------------ */

struct pl_shard_stats pl_shard_stats(const struct pl_shard *shard)
{
    const struct pl_state_transfer *transfer = pl_shard_transfer(shard);
    struct pl_script *script = pl_shard_script(shard);
    struct pl_shard_stats stats = shard->stats;

    stats.journal_start = pl_journal_start(shard->files.journal);
    stats.journal_end = pl_journal_end(shard->files.journal);
    stats.journal_durable = pl_journal_durable(shard->files.journal);
    stats.applied_position = pl_shard_applied(shard)->position;
    stats.applied_entry = pl_shard_applied(shard)->entry;
    if (pl_shard_is_dirty(shard) || pl_shard_is_checkpointing(shard))
        stats.unflushed_bytes = pl_state_active_bytes(shard->state) + pl_state_frozen_bytes(shard->state);
    stats.queued = pl_shard_queue_length(shard);
    stats.inflight_keys = pl_inflight_count(shard->inflight);
    stats.script_bytes = script == NULL ? 0 : pl_script_used_bytes(script);
    stats.full = pl_shard_check_space(shard) != 0;
    stats.health = pl_shard_disk_health(shard);
    stats.features = pl_shard_features(shard);
    stats.modules_hash = pl_shard_catalog_modules(shard);
    stats.lacks_modules = pl_shard_lacks_modules(shard);
    stats.whole = !transfer->under_way;
    if (transfer->under_way && transfer->after.len >= 2)
        stats.copied_percent = pl_get_be16(transfer->after.data) * 100 / shard->partition_count;
    stats.maintenance = pl_maintenance_stats(shard->maintenance);
    if (shard->member)
        stats.cross_group = pl_shard_cross_group_stats(shard);
    pl_shard_add_leadership_stats(shard, &stats);
    return stats;
}

/* ---- closing ---------------------------------------------------------------------------------------- */

static void free_parts(struct pl_shard *shard)
{
    pl_cross_group_free(shard->cross_group);
    pl_rpc_queue_clear(&shard->rpcs);
    pl_catalog_sync_free(shard->catalog_sync);
    pl_rebalance_free(shard->rebalance);
    pl_maintenance_free(shard->maintenance);
    pl_state_receiver_free(shard->receiver);
    pl_leadership_free(shard->leadership);
    pl_modules_free(shard->modules);
    pl_catalog_state_free(shard->catalog_state);
    pl_health_free(shard->health);
    pl_checkpointer_free(shard->checkpointer);
    pl_applier_free(shard->applier);
    pl_pipeline_free(shard->pipeline);
    pl_turn_queue_free(shard->queue);
}

/* On a full disk the journal keeps its room, which deletes will need. An archive may still need its records. */
static int close_cleanly(struct pl_shard *shard, struct pl_reason *why)
{
    bool shrinks = shard->options.shrinks_journal && pl_shard_check_running(shard) == 0 &&
                   pl_shard_check_space(shard) == 0 && !pl_shard_is_archived(shard);
    int rc;

    if (shrinks && pl_journal_begin_small_segment(shard->files.journal))
        pl_shard_mark_dirty(shard);
    rc = pl_shard_last_checkpoint(shard, why);
    if (rc == 0) {
        pl_shard_drop_view(shard);
        pl_compaction_collect(shard->files.store);
    }
    if (shrinks && rc == 0)
        (void)pl_journal_remove_unused(shard->files.journal); /* the next start uses what is left */
    return rc;
}

int pl_shard_close(struct pl_shard *shard, bool clean, struct pl_reason *why)
{
    int rc = 0;

    if (shard == NULL)
        return 0;
    if (clean && pl_shard_is_idle(shard))
        rc = close_cleanly(shard, why);
    pl_snapshot_close(shard->evaluator.view.snapshot);
    pl_text_copies_free(shard->text_copies);
    pl_state_free(shard->state);
    pl_evaluator_deinit(&shard->evaluator);
    pl_transact_deinit(&shard->transact);
    pl_inflight_free(shard->inflight);
    pl_group_free(shard->group);
    pl_recovery_close(&shard->files);
    free_parts(shard);
    pl_counters_free(shard->counters);
    pl_left_out_free(shard->left_out);
    pl_parked_calls_free(shard->parked);
    pl_invalidations_free(shard->invalidations);
    pl_vector_blocks_free(shard->vector_blocks);
    pl_sequences_deinit(&shard->sequences);
    pl_due_notes_deinit(&shard->due_notes);
    if (shard->options.shard_count != NULL)
        atomic_fetch_sub(shard->options.shard_count, 1);
    pl_tables_unref(shard->gap_watch.before_behind);
    pl_clock_jump_forget(&shard->gap_watch.steps.jump);
    pl_buf_deinit(&shard->stamper.change);
    free(shard->heads);
    free(shard);
    return rc;
}
