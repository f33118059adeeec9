/* SPDX-License-Identifier: MIT */
#include "engine/shard/backup/backup_losses.h"

#include "engine/shard/catalog_state.h"
#include "engine/shard/internal.h"
#include "engine/shard/state_receiver.h"
#include "storage/raft/group_salvage.h"
#include "storage/store/rescue.h"

#define JOB_KINDS      (UINT64_C(1) << PL_KIND_JOB)
#define METADATA_KINDS (((UINT64_C(1) << PL_KIND_ITEM) - 1) & ~(UINT64_C(1) << PL_KIND_HEAD))

struct pl_bytes pl_loss_prefix(uint16_t partition, enum pl_key_kind kind, uint32_t id,
                               char room[PL_KEY_SPACE_BYTES])
{
    pl_put_be16(room, partition);
    room[2] = (char)kind;
    pl_put_be32(room + PL_KEY_KIND_BYTES, id);
    return pl_bytes(room, id == 0 ? PL_KEY_KIND_BYTES : PL_KEY_SPACE_BYTES);
}

struct pl_rescue_source *pl_shard_rescue_source(const struct pl_shard *shard)
{
    struct pl_rescue *rescue = shard->options.recovery.rescue;

    /* While its journal is replayed, a shard has no files yet, and is the one that was copied last. */
    return rescue != NULL && shard->files.store == NULL ? rescue->sources
                                                        : pl_rescue_find_source(rescue, shard->files.store);
}

bool pl_shard_is_partial(const struct pl_shard *shard)
{
    const struct pl_rescue_source *source = pl_shard_rescue_source(shard);

    return source != NULL && source->losses.len > 0;
}

static bool may_lack(const struct pl_shard *shard, uint16_t partition, enum pl_key_kind kind)
{
    char room[PL_KEY_SPACE_BYTES];

    return pl_shard_is_partial(shard) && pl_rescue_may_lack(&pl_shard_rescue_source(shard)->losses,
                                                            pl_loss_prefix(partition, kind, 0, room));
}

/* ---- at the start ---- */

int pl_shard_check_losses(const struct pl_shard *shard, struct pl_reason *why)
{
    if (!shard->member || !(may_lack(shard, 0, PL_KIND_CATALOG) || may_lack(shard, 0, PL_KIND_GROUP) ||
                            may_lack(shard, 0, PL_KIND_OWNER)))
        return 0;
    return pl_reason_set(why, PL_ECORRUPT,
                         "%s may have lost the definitions of the tables or of the cluster, so it cannot be "
                         "salvaged: use the other nodes' directories without this one, or restore a backup",
                         pl_datadir_store_path(shard->options.dir, shard->options.number));
}

int pl_shard_defer_metadata(struct pl_shard *shard, struct pl_reason *why)
{
    if (pl_shard_check_losses(shard, NULL) == 0 || pl_shard_is_receiving(shard))
        return 0;
    if (shard->files.scratch != NULL ||
        (may_lack(shard, 0, PL_KIND_GROUP) &&
         !pl_group_infer_head(shard->group, shard->files.replay_from, &shard->stored)))
        return pl_shard_check_losses(shard, why);
    pl_shard_rescue_source(shard)->awaits_metadata = true;
    pl_shard_transfer(shard)->under_way = true;
    return 0;
}

bool pl_shard_awaits_metadata(const struct pl_shard *shard)
{
    return pl_shard_is_partial(shard) && pl_shard_rescue_source(shard)->awaits_metadata &&
           !pl_group_lacks_state(shard->group);
}

/* The records that are left equal the donor's, so none must be deleted. */
static int copy_metadata(struct pl_snapshot *from, struct pl_state *to)
{
    char room[PL_KEY_SPACE_BYTES];
    struct pl_bytes key, value;
    int rc = pl_snapshot_seek(from, pl_loss_prefix(0, PL_KIND_CATALOG, 0, room), &key, &value);

    while (rc == 0 && pl_bytes_compare(key, pl_loss_prefix(0, PL_KIND_ITEM, 0, room)) < 0) {
        if (!pl_heads_is_in(key))
            rc = pl_state_set(to, key, value, false);
        if (rc == 0)
            rc = pl_snapshot_next(from, &key, &value);
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

int pl_shard_copy_metadata(struct pl_shard *shard, struct pl_shard *donor, struct pl_reason *why)
{
    struct pl_rescue_source *source = pl_shard_rescue_source(shard);
    int rc;

    pl_shard_drop_view(donor);
    rc = pl_shard_renew_view(donor);
    if (rc == 0)
        rc = copy_metadata(donor->evaluator.view.snapshot, shard->state);
    pl_shard_drop_view(donor);
    if (rc != 0)
        return rc;
    pl_rescue_regain(source, METADATA_KINDS);
    source->awaits_metadata = false;
    pl_shard_transfer(shard)->under_way = false;
    return pl_shard_load_catalog(shard, why);
}

void pl_shard_repair_head(struct pl_shard *shard, uint16_t partition, uint64_t index)
{
    if (shard->heads[partition].last == 0 && may_lack(shard, partition, PL_KIND_HEAD))
        shard->heads[partition].last = shard->heads[partition].applied = index - 1;
}

/* ---- comparing copies ---- */

struct bounds {
    char from[PL_KEY_SPACE_BYTES], to[PL_KEY_SPACE_BYTES];
};

/*
 * The partitions from `first` up to `end`, which is excluded, without the jobs. The result has views of `room`. All partitions but 0
 * begin with their head, so a loss that ends there belongs only to the partition before.
 */
static struct pl_rescue_loss range_of(uint32_t first, uint32_t end, struct bounds *room)
{
    struct pl_bytes head = pl_loss_prefix((uint16_t)first, PL_KIND_HEAD, 0, room->from);

    return (struct pl_rescue_loss){ ~JOB_KINDS, pl_bytes(head.data, first == 0 ? 0 : PL_KEY_SPACE_BYTES),
                                    pl_loss_prefix((uint16_t)end, 0, 0, room->to) };
}

static bool may_lack_jobs(const struct pl_shard *shard)
{
    for (uint32_t p = 0; p < shard->partition_count; p++)
        if (may_lack(shard, (uint16_t)p, PL_KIND_JOB))
            return true;
    return false;
}

/* Heads and the like do not count, because they depend on when the node made its last checkpoint. */
static int count_records(struct pl_snapshot *snapshot, struct pl_bytes prefix, uint64_t kinds,
                         struct pl_remains *remains)
{
    struct pl_bytes key, value;
    int rc = pl_snapshot_seek(snapshot, prefix, &key, &value);

    while (rc == 0 && pl_bytes_has_prefix(key, prefix)) {
        uint8_t kind = key.len < PL_KEY_KIND_BYTES ? 0 : (uint8_t)key.data[2];

        remains->item_records += kind == PL_KIND_ITEM;
        remains->other_records += kind > PL_KIND_ITEM && kind < 64 && (kinds >> kind & 1) != 0;
        pl_snapshot_release_step(snapshot);
        rc = pl_snapshot_next(snapshot, &key, &value);
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* A loss reaches from one readable key to the next, so it can touch a partition that is complete. Only counting shows that. */
int pl_shard_count_remains(const struct pl_shard *shard, struct pl_snapshot *snapshot, uint16_t partition,
                           struct pl_remains *out)
{
    struct bounds bounds;
    struct pl_rescue_loss range = range_of(partition, partition + 1u, &bounds);
    char room[PL_KEY_SPACE_BYTES];
    int rc;

    if (!pl_shard_is_partial(shard) ||
        !(pl_rescue_may_lack_any(&pl_shard_rescue_source(shard)->losses, range) ||
          (partition == 0 && may_lack_jobs(shard)))) {
        *out = (struct pl_remains){ UINT64_MAX, UINT64_MAX };
        return 0;
    }
    *out = (struct pl_remains){ 0 };
    rc = count_records(snapshot, pl_bytes(bounds.from, sizeof partition), range.kinds, out);
    for (uint32_t p = 0; rc == 0 && partition == 0 && p < shard->partition_count; p++)
        rc = count_records(snapshot, pl_loss_prefix((uint16_t)p, PL_KIND_JOB, 0, room), JOB_KINDS, out);
    return rc;
}

/* ---- what the backup loses ---- */

int pl_shard_accept_losses(const struct pl_shard *shard, const struct pl_ownership *taken)
{
    struct pl_rescue *rescue = shard->options.recovery.rescue;
    struct pl_rescue_source *source = pl_shard_rescue_source(shard);
    struct pl_rescue_loss jobs;
    struct bounds bounds;
    int rc = 0;

    if (source == NULL)
        return 0;
    for (uint32_t first = 0, end = 0; rc == 0 && end <= shard->partition_count; end++) {
        if (end < shard->partition_count && pl_ownership_epoch(taken, end) != 0)
            continue;
        if (first < end)
            rc = pl_rescue_accept(rescue, source, range_of(first, end, &bounds));
        first = end + 1;
    }
    if (rc != 0 || pl_ownership_epoch(taken, 0) == 0 || !may_lack_jobs(shard))
        return rc;
    jobs = range_of(0, shard->partition_count, &bounds);
    jobs.kinds = JOB_KINDS;
    return pl_rescue_accept(rescue, source, jobs);
}

bool pl_shard_has_losses(const struct pl_shard *shard)
{
    return shard->options.recovery.rescue != NULL && pl_rescue_has_losses(shard->options.recovery.rescue);
}
