/* SPDX-License-Identifier: MIT */
#include "engine/shard/ring/rebalance.h"

#include "engine/records/change.h"
#include "engine/records/ownership.h"
#include "engine/shard/applier.h"
#include "engine/shard/backup/barrier.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/checkpoint.h"
#include "engine/shard/features.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"
#include "engine/shard/maintain.h"
#include "engine/shard/migrations.h"
#include "engine/shard/modules.h"
#include "engine/shard/pipeline.h"
#include "engine/shard/ring/catalog_sync.h"
#include "engine/shard/ring/cross_group.h"
#include "engine/shard/ring/meter.h"

#include <stdlib.h>

struct pl_rebalance {
    struct pl_mover mover;
    struct pl_meter meter;
    struct pl_migration_watch migration_watch;
    uint64_t move_batch; /* with the mover's last change */
    uint64_t members_version, members_batch;
    struct pl_group_report applied; /* the parts of the report that may have newer values in flight */
};

struct pl_rebalance *pl_rebalance_new(const struct pl_shard_options *options, uint32_t partition_count)
{
    struct pl_rebalance *rebalance = calloc(1, sizeof *rebalance);
    struct pl_mover_options mover = { .group = (uint16_t)options->number,
                                      .partition_count = partition_count,
                                      .bytes_per_second = options->copy_bytes_per_second,
                                      .page_bytes = options->copy_page_bytes,
                                      .logger = options->logger };

    if (rebalance == NULL || pl_mover_init(&rebalance->mover, &mover) == 0)
        return rebalance;
    free(rebalance);
    return NULL;
}

void pl_rebalance_free(struct pl_rebalance *rebalance)
{
    if (rebalance == NULL)
        return;
    pl_mover_deinit(&rebalance->mover);
    pl_migration_watch_deinit(&rebalance->migration_watch);
    free(rebalance);
}

struct pl_migration_watch *pl_shard_migration_watch(const struct pl_shard *shard)
{
    return &shard->rebalance->migration_watch;
}

static bool is_applied(const struct pl_shard *shard, uint64_t batch)
{
    return batch <= pl_shard_applied_batch(shard);
}

/* ---- ownership ---------------------------------------------------------------------------------------- */

static int load_members_version(struct pl_rebalance *rebalance, struct pl_snapshot *snapshot)
{
    struct pl_bytes value;
    int rc = pl_snapshot_get(snapshot, pl_owner_key(PL_OWNER_MEMBERS_VERSION), &value);

    rebalance->members_version = rc == 0 && value.len == 8 ? pl_get_le64(value.data) : 0;
    return rc == PL_ENOTFOUND ? 0 : rc;
}

int pl_shard_load_ownership(struct pl_shard *shard)
{
    struct pl_rebalance *rebalance = shard->rebalance;
    struct pl_snapshot *snapshot = shard->evaluator.view.snapshot;
    struct pl_bytes ring = { 0 };
    int rc;

    pl_shard_drop_view(shard);
    rc = pl_shard_renew_view(shard);
    if (rc == 0)
        rc = pl_mover_load(&rebalance->mover, snapshot);
    if (rc == 0)
        rc = load_members_version(rebalance, snapshot);
    if (rc == 0)
        rc = pl_snapshot_get(snapshot, pl_shard_ring_key(), &ring);
    shard->is_spread = !shard->is_meta || (rc == 0 && pl_ring_group_count_of(ring) > 1);
    pl_shard_drop_view(shard);
    rebalance->move_batch = rebalance->members_batch = 0;
    rebalance->applied = (struct pl_group_report){ 0 };
    return rc == PL_ENOTFOUND ? 0 : rc;
}

const atomic_bool *pl_shard_may_lack_partitions(const struct pl_shard *shard)
{
    return &shard->may_lack_partitions;
}

const uint32_t *pl_shard_own_epochs(const struct pl_shard *shard)
{
    return shard->rebalance->mover.epochs;
}

const uint32_t *pl_shard_epochs(const struct pl_shard *shard)
{
    return shard->is_spread ? shard->rebalance->mover.epochs : NULL;
}

/* ---- moves -------------------------------------------------------------------------------------------- */

void pl_shard_follow_move(struct pl_shard *shard, const struct pl_ring_move *planned)
{
    pl_mover_follow(&shard->rebalance->mover, planned);
}

static void step_mover(struct pl_shard *shard)
{
    struct pl_rebalance *rebalance = shard->rebalance;
    struct pl_writer writer = pl_shard_writer(shard);
    struct pl_mover_step step = { .writer = &writer,
                                  .log = shard->group,
                                  .counters = shard->counters,
                                  .sequences = &shard->sequences,
                                  .applied_entry = pl_shard_applied(shard)->entry,
                                  .now_ns = pl_shard_now_ns(shard),
                                  .is_full = pl_shard_check_space(shard) == PL_EFULL,
                                  .is_blocked = shard->barriers != NULL,
                                  .has_memory =
                                      pl_shard_memory_has_room(shard) && pl_shard_pipeline_has_room(shard) };

    pl_shard_drop_view(shard); /* a page must be as of the applied entry */
    pl_mover_step(&rebalance->mover, &step);
    if (writer.last_batch != 0) {
        rebalance->move_batch = writer.last_batch;
        pl_shard_begin_archive_wait(shard, &shard->stamper.after_move);
    }
    if (step.rpc.len > 0 || step.rpc.failed)
        pl_rpc_queue_add(&shard->rpcs, step.rpc_to, &step.rpc);
    if (!step.has_changed_owner)
        return;
    shard->stats.moves += rebalance->mover.epochs[rebalance->mover.move.partition] != 0;
    pl_shard_change_owner(shard, rebalance->mover.move.partition);
    pl_maintenance_reset(shard->maintenance);
    pl_maintenance_wake(shard->maintenance);
}

void pl_shard_rebalance(struct pl_shard *shard)
{
    struct pl_rebalance *rebalance = shard->rebalance;

    shard->holds_writes = shard->barriers != NULL && pl_shard_keep_barriers(shard);
    shard->is_paused = false;
    if (!shard->is_spread || !pl_shard_leads(shard) || pl_shard_check_running(shard) != 0)
        return;
    /* A target waits for the catalog version that the source has named, so that must not be lost in a failover. */
    if (pl_mover_has_work(&rebalance->mover) && pl_shard_has_loaded(shard) &&
        is_applied(shard, rebalance->move_batch) && pl_shard_catalog_is_applied(shard))
        step_mover(shard);
    shard->is_paused =
        !pl_shard_has_modules(shard) ||
        pl_mover_throttles(&rebalance->mover, pl_shard_applied(shard)->position, pl_shard_now_ns(shard));
    shard->holds_writes = shard->holds_writes || shard->is_paused;
}

/* ---- RPCs --------------------------------------------------------------------------------------------- */

struct pl_group_rpc *pl_shard_take_rpcs(struct pl_shard *shard)
{
    struct pl_group_rpc *first = pl_rpc_queue_take(&shard->rpcs, pl_shard_applied_batch(shard));

    return shard->is_stamping ? pl_shard_stamp_rpcs(shard, first) : first;
}

static void hear_rpc(struct pl_shard *shard, struct pl_bytes bytes)
{
    struct pl_fields in = { .rest = bytes };
    enum pl_group_rpc_kind kind = (enum pl_group_rpc_kind)pl_fields_take(&in, 1, PL_GROUP_RPC_STOP_FILL);
    uint16_t from = pl_fields_take_u16(&in);

    if (in.failed)
        return;
    if (kind == PL_GROUP_RPC_MESSAGES)
        pl_shard_receive_messages(shard, from, in.rest);
    else if (!shard->is_spread)
        return;
    else if (kind == PL_GROUP_RPC_PULL || kind == PL_GROUP_RPC_ANSWER)
        pl_mover_hear(&shard->rebalance->mover, kind, from, in.rest, pl_shard_now_ns(shard));
    else if (kind == PL_GROUP_RPC_ASK_CATALOG)
        pl_shard_send_catalog(shard, from);
    else if (kind == PL_GROUP_RPC_CATALOG)
        pl_shard_take_catalog(shard, in.rest);
    else if (kind == PL_GROUP_RPC_HISTORY_GAP)
        pl_shard_take_history_gap(shard, in.rest);
    else if (kind == PL_GROUP_RPC_ASK_GAP)
        pl_shard_answer_about_gap(shard, in.rest);
    else if (kind == PL_GROUP_RPC_TELL_GAP)
        pl_shard_take_gap_answer(shard, from, in.rest);
    else if (kind == PL_GROUP_RPC_MIGRATED)
        pl_shard_take_migration_report(shard, in.rest);
    else if (kind == PL_GROUP_RPC_FEATURES)
        pl_shard_take_feature_request(shard, in.rest);
    else if (kind == PL_GROUP_RPC_STOP_FILL)
        pl_shard_take_stop_report(shard, in.rest);
}

void pl_shard_receive_rpc(struct pl_shard *shard, struct pl_bytes bytes)
{
    if (shard->member && pl_shard_leads(shard) && pl_shard_check_running(shard) == 0 &&
        pl_shard_take_rpc_stamp(shard, &bytes))
        hear_rpc(shard, bytes);
}

/* ---- members, and the report -------------------------------------------------------------------------- */

int pl_shard_append_placement(struct pl_shard *shard, struct pl_bytes change, struct pl_reason *why)
{
    int rc = pl_shard_append(shard, 0, change, PL_JOURNAL_SHRINK, why);

    if (rc == 0)
        pl_meter_leave_out(&shard->rebalance->meter, 0);
    return rc;
}

int pl_shard_follow_members(struct pl_shard *shard, uint64_t version)
{
    struct pl_rebalance *rebalance = shard->rebalance;
    struct pl_buf change = { 0 };
    uint8_t value[8];
    int rc;

    if (version <= rebalance->members_version)
        return version == rebalance->members_version && is_applied(shard, rebalance->members_batch)
                   ? 0
                   : PL_EINUSE;
    pl_put_le64(value, version);
    pl_change_put(&change, pl_owner_key(PL_OWNER_MEMBERS_VERSION), pl_bytes(value, sizeof value));
    rc = pl_buf_status(&change);
    if (rc == 0)
        rc = pl_shard_append_placement(shard, pl_buf_view(&change), NULL);
    pl_buf_deinit(&change);
    if (rc != 0)
        return rc;
    rebalance->members_version = version;
    rebalance->members_batch = pl_shard_gathering(shard)->number;
    return PL_EINUSE;
}

static void note_applied(struct pl_shard *shard)
{
    struct pl_rebalance *rebalance = shard->rebalance;
    struct pl_group_report *applied = &rebalance->applied;

    if (is_applied(shard, rebalance->members_batch))
        applied->version = rebalance->members_version;
    if (pl_shard_catalog_is_applied(shard))
        applied->catalog_version = pl_shard_catalog(shard)->tables->catalog_version;
    if (!is_applied(shard, rebalance->move_batch))
        return;
    applied->move_epoch = rebalance->mover.move.epoch;
    applied->move_state = rebalance->mover.move.state;
}

static void list_whole(const struct pl_shard *shard, const uint16_t *members, int count, uint16_t **to)
{
    for (int i = 0; i < count; i++)
        if (pl_shard_is_whole(shard, members[i]))
            *(*to)++ = members[i];
}

struct pl_group_report pl_shard_report_lead(struct pl_shard *shard)
{
    struct pl_group_report report;
    uint16_t *whole = report.whole;

    if (!shard->member || !pl_shard_leads(shard) || pl_shard_has_failed(shard))
        return (struct pl_group_report){ 0 };
    note_applied(shard);
    report = shard->rebalance->applied;
    report.term = pl_shard_lead_term(shard);
    report.stamp_ms = pl_shard_stamp_ms(shard);
    report.awaits_archive = report.move_epoch != 0 &&
                            pl_shard_awaits_archive(shard, &shard->stamper.after_move, PL_ARCHIVE_WAIT_MS);
    report.members = pl_shard_members(shard);
    if (!pl_shard_members_are_settled(shard))
        report.version = 0;
    list_whole(shard, report.members.voters, report.members.voter_count, &whole);
    list_whole(shard, report.members.learners, report.members.learner_count, &whole);
    /* A report from the middle of a move says nothing about the partition that was gained at its end. */
    report.is_maintained = shard->is_spread && pl_shard_catalog_is_applied(shard) &&
                           is_applied(shard, shard->rebalance->move_batch) &&
                           pl_move_is_over(&shard->rebalance->mover.move) &&
                           !pl_shard_cross_group_stats(shard).outbox.is_gated &&
                           pl_maintenance_has_finished(shard->maintenance, pl_shard_applied_batch(shard));
    return report;
}

void pl_shard_measure(struct pl_shard *shard, uint64_t window_ms)
{
    pl_meter_tick(&shard->rebalance->meter, shard, &shard->rebalance->mover, window_ms);
}

struct pl_replica_health pl_shard_replica_health(const struct pl_shard_stats *stats)
{
    return (struct pl_replica_health){ .is_whole = stats->whole,
                                       .is_fit = !stats->full && stats->health == PL_SHARD_HEALTHY,
                                       .lacks_modules = stats->lacks_modules,
                                       .copied_percent = (uint8_t)stats->copied_percent,
                                       .applied_entry = stats->applied_entry,
                                       .safe_entry = stats->safe_entry };
}

struct pl_replica_report pl_shard_report(struct pl_shard *shard)
{
    struct pl_shard_stats stats = pl_shard_stats(shard);
    struct pl_replica_health health = pl_shard_replica_health(&stats);

    health.is_fit = health.is_fit && !pl_shard_has_failed(shard);
    return (struct pl_replica_report){
        .id = shard->options.member_id,
        .group = (uint16_t)shard->options.number,
        .health = health,
        .lead = pl_shard_report_lead(shard),
        .move_percent = pl_mover_percent(&shard->rebalance->mover),
        .writes = stats.writes,
        .witness = pl_shard_lead_witness(shard),
        .usage = shard->rebalance->meter.term == pl_shard_lead_term(shard) ? shard->rebalance->meter.usage
                                                                           : (struct pl_usage){ 0 },
    };
}
