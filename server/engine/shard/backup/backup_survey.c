/* SPDX-License-Identifier: MIT */
#include "engine/shard/backup/backup_survey.h"

#include "engine/catalog/sync.h"
#include "engine/move/move.h"
#include "engine/records/transit.h"
#include "engine/shard/applier.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/internal.h"
#include "engine/shard/state_receiver.h"

#include <stdlib.h>

struct pl_backup_log pl_backup_survey_log(const struct pl_shard *shard)
{
    struct pl_group_head last;

    if (pl_shard_is_receiving(shard) && !pl_shard_awaits_metadata(shard))
        return (struct pl_backup_log){ 0 };
    last = pl_group_head_at(shard->group, pl_group_last(shard->group));
    return (struct pl_backup_log){ .member_id = shard->options.member_id,
                                   .last_term = last.term,
                                   .last_entry = last.index,
                                   .members = last.members };
}

/* A copy that was handed off is newer than any of its own epoch, and older than the target's. */
static int rank_copies(const struct pl_shard *shard, struct pl_snapshot *snapshot,
                       const struct pl_ownership *ownership, struct pl_backup_survey *out)
{
    struct pl_bytes record;
    struct pl_move move;
    int rc = pl_snapshot_get(snapshot, pl_owner_key(PL_OWNER_MOVE), &record);

    for (uint32_t p = 0; p < shard->partition_count; p++)
        out->ranks[p] = 2 * (uint64_t)pl_ownership_epoch(ownership, p);
    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    if (!pl_move_read(record, &move) || move.partition >= shard->partition_count)
        return PL_ECORRUPT;
    out->last_move = (struct pl_backup_move){ move.epoch, move.partition, move.other };
    if (move.state == PL_MOVE_HANDED_OFF && !move.must_wipe)
        out->ranks[move.partition] = 2 * (uint64_t)move.epoch - 1;
    return 0;
}

/* A COMMIT record is true wherever it is found, also in an outdated or incoming copy. */
static int add_prepares(void *prepares, struct pl_bytes key, struct pl_bytes value)
{
    struct pl_commit_record commit;
    int rc;

    if (key.data[2] != PL_KIND_COMMIT)
        return 0;
    rc = pl_commit_record_read(key, value, &commit);
    for (size_t at = 0; rc == 0 && at + PL_COMMIT_PREPARE_BYTES <= commit.prepares.len;
         at += PL_COMMIT_PREPARE_BYTES) {
        pl_buf_append(prepares, commit.prepares.data + at, PL_COMMIT_PREPARE_BYTES);
        pl_fields_put(prepares, commit.time_ms, 8);
    }
    return rc != 0 ? rc : pl_buf_status(prepares);
}

static int survey(struct pl_shard *shard, struct pl_snapshot *snapshot, struct pl_buf *prepares,
                  struct pl_backup_survey *out)
{
    struct pl_transit transit = { 0 };
    struct pl_ownership ownership;
    int rc = pl_ownership_read(snapshot, (uint16_t)shard->options.number, &ownership);

    if (rc == 0)
        rc = rank_copies(shard, snapshot, &ownership, out);
    for (uint32_t p = 0; rc == 0 && p < shard->partition_count; p++)
        rc = pl_shard_count_remains(shard, snapshot, (uint16_t)p, &out->remains[p]);
    if (rc == 0)
        rc = pl_transit_each(snapshot, NULL, shard->partition_count, add_prepares, prepares);
    if (rc == 0)
        rc = pl_transit_count(snapshot, NULL, shard->partition_count, &transit);
    out->has_queued = transit.queued > 0;
    out->applied_entry = pl_shard_applied(shard)->entry;
    out->catalog_version = pl_shard_catalog(shard)->tables->catalog_version;
    return rc != 0 ? rc : pl_catalog_pack(snapshot, &out->catalog);
}

int pl_backup_survey(struct pl_shard *shard, struct pl_buf *prepares, struct pl_backup_survey *out)
{
    int rc;

    out->ranks = calloc(shard->partition_count, sizeof *out->ranks);
    out->remains = calloc(shard->partition_count, sizeof *out->remains);
    if (out->ranks == NULL || out->remains == NULL)
        return PL_ENOMEM;
    if (pl_shard_is_receiving(shard))
        return 0;
    out->is_partial = pl_shard_is_partial(shard);
    pl_shard_drop_view(shard);
    rc = pl_shard_renew_view(shard);
    if (rc == 0)
        rc = survey(shard, shard->evaluator.view.snapshot, prepares, out);
    pl_shard_drop_view(shard);
    return rc;
}

void pl_backup_survey_deinit(struct pl_backup_survey *survey)
{
    free(survey->ranks);
    free(survey->remains);
    pl_buf_deinit(&survey->catalog);
}
