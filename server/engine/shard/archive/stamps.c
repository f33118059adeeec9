/* SPDX-License-Identifier: MIT */
#include "engine/shard/archive/stamps.h"

#include "base/timed_wait.h"
#include "engine/records/change.h"
#include "engine/script/modules/pack.h"
#include "engine/shard/features.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"
#include "engine/shard/modules.h"
#include "engine/shard/ring/rebalance.h"

enum { MODULES_BYTES_MAX = PL_JOURNAL_PAYLOAD_MAX / 2, HASH_BYTES = 8 };

/* ---- starting ----------------------------------------------------------------------------------------- */

static void restart_shared_time(struct pl_shard *shard)
{
    if (shard->stamper.shared != NULL)
        atomic_store(&shard->stamper.shared->ms, shard->is_stamping ? shard->stamper.last.at_ms : 0);
}

/*
 * A worker may still record what it has done under this node's last lead, so the time that it has heard stays. One that is far
 * ahead does not, or it would outlast OFF on a node that was a follower then.
 */
static void resume_shared_time(struct pl_shard *shard)
{
    struct pl_shared_time *shared = shard->stamper.shared;
    int64_t heard_ms = shared == NULL || !shard->is_stamping ? 0 : pl_shared_time_ms(shared);

    if (heard_ms != 0 && heard_ms <= pl_clock_wall_ms(&shard->options.clock) + PL_CLOCK_STEP_MS)
        pl_shared_time_raise(shared, shard->stamper.last.at_ms);
    else
        restart_shared_time(shard);
}

void pl_shard_share_time(struct pl_shard *shard, struct pl_shared_time *time)
{
    shard->stamper.shared = time;
    restart_shared_time(shard);
}

static int load(struct pl_stamper *stamper, struct pl_snapshot *snapshot)
{
    struct pl_bytes value;
    int rc = pl_snapshot_get(snapshot, pl_archive_key(PL_ARCHIVE_STAMP), &value);

    if (rc == 0 && !pl_stamp_read(value, &stamper->last))
        rc = PL_ECORRUPT;
    if (rc == 0)
        rc = pl_snapshot_get(snapshot, pl_archive_key(PL_ARCHIVE_MODULES), &value);
    if (rc == 0 && value.len >= HASH_BYTES)
        stamper->modules_hash = pl_get_le64(value.data);
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* A new group may stamp before it has the catalog, so only the meta group can go by the feature. */
int pl_shard_load_stamps(struct pl_shard *shard)
{
    struct pl_stamper *stamper = &shard->stamper;
    int rc;

    *stamper = (struct pl_stamper){ .shared = stamper->shared, .change = stamper->change };
    shard->is_stamping = false;
    if (shard->is_meta && (pl_shard_features(shard) & PL_FEATURE_ARCHIVE) == 0)
        return 0;
    pl_shard_drop_view(shard);
    rc = pl_shard_renew_view(shard);
    if (rc == 0)
        rc = load(stamper, shard->evaluator.view.snapshot);
    pl_shard_drop_view(shard);
    shard->is_stamping = rc == 0 && stamper->last.id != 0 && (stamper->last.flags & PL_STAMP_OFF) == 0;
    resume_shared_time(shard);
    pl_shard_begin_archive_wait(shard, &stamper->after_move); /* the last leader may have taken a step */
    return rc;
}

/* After OFF the time starts again from the wall clock. That is the remedy for stamps that have leapt into the future. */
int pl_shard_start_stamps(struct pl_shard *shard, struct pl_reason *why)
{
    struct pl_stamper *stamper = &shard->stamper;
    int rc = shard->is_stamping ? 0 : pl_shard_write_features(shard, PL_FEATURE_ARCHIVE, why);

    if (rc != 0 || shard->is_stamping)
        return rc;
    stamper->last = (struct pl_stamp){ .id = stamper->last.id };
    stamper->heard_ms = 0;
    shard->is_stamping = true;
    return 0;
}

/* ---- stamping ----------------------------------------------------------------------------------------- */

static int64_t later(int64_t a_ms, int64_t b_ms)
{
    return a_ms > b_ms ? a_ms : b_ms;
}

static int64_t shared_ms(const struct pl_stamper *stamper)
{
    return stamper->shared == NULL ? 0 : pl_shared_time_ms(stamper->shared);
}

static int64_t latest_heard_ms(const struct pl_stamper *stamper)
{
    return later(stamper->heard_ms, shared_ms(stamper));
}

static int64_t earliest_next_ms(const struct pl_stamper *stamper)
{
    return later(pl_stamp_next_ms(&stamper->last), latest_heard_ms(stamper));
}

static int append_stamp(struct pl_shard *shard, unsigned flags, int64_t wall_ms, struct pl_reason *why)
{
    struct pl_stamper *stamper = &shard->stamper;
    bool is_in_doubt = pl_trusted_clock_step_ms(shard->options.trust) != 0;
    struct pl_stamp stamp = pl_stamp_after(
        &stamper->last, &(struct pl_stamp_input){ .flags = flags | (is_in_doubt ? PL_STAMP_IN_DOUBT : 0),
                                                  .at_ms = later(wall_ms, earliest_next_ms(stamper)),
                                                  .wall_ms = wall_ms,
                                                  .salt = shard->seed + pl_shard_lead_term(shard) });
    int rc;

    pl_buf_clear(&stamper->change);
    pl_stamp_put(&stamp, &stamper->change);
    rc = pl_buf_status(&stamper->change);
    shard->is_stamping = false; /* the stamp needs no stamp */
    if (rc == 0)
        rc = pl_shard_append_placement(shard, pl_buf_view(&stamper->change), why);
    shard->is_stamping = rc != 0 || (flags & PL_STAMP_OFF) == 0;
    if (rc != 0)
        return rc;
    stamper->last = stamp;
    if (shard->is_stamping && shared_ms(stamper) != 0)
        pl_shared_time_raise(stamper->shared, stamp.at_ms);
    else
        restart_shared_time(shard);
    return 0;
}

static int64_t read_wall_ms(const struct pl_shard *shard)
{
    return later(pl_clock_wall_ms(&shard->options.clock), 1);
}

int pl_shard_stamp_if_due(struct pl_shard *shard, struct pl_reason *why)
{
    int64_t wall_ms = read_wall_ms(shard);

    if (later(wall_ms, earliest_next_ms(&shard->stamper)) == shard->stamper.last.at_ms)
        return 0;
    return append_stamp(shard, 0, wall_ms, why);
}

int pl_shard_stamp(struct pl_shard *shard, unsigned flags, struct pl_reason *why)
{
    return append_stamp(shard, flags, read_wall_ms(shard), why);
}

/* A server that was started without modules leaves the last set in the archive, because its tables still need that. */
int pl_shard_archive_modules(struct pl_shard *shard, struct pl_reason *why)
{
    struct pl_bytes packed = pl_shard_packed_modules(shard);
    struct pl_buf change = { 0 };
    uint64_t hash;
    size_t begun;
    int rc;

    if (!shard->is_stamping || shard->member || packed.len == 0 || packed.len > MODULES_BYTES_MAX)
        return 0;
    hash = pl_pack_hash(packed);
    if (hash == shard->stamper.modules_hash)
        return 0;
    begun = pl_change_begin_put(&change, pl_archive_key(PL_ARCHIVE_MODULES));
    pl_fields_put(&change, hash, HASH_BYTES);
    pl_buf_append_bytes(&change, packed);
    pl_change_end_put(&change, begun);
    rc = pl_buf_status(&change);
    if (rc == 0)
        rc = pl_shard_append_placement(shard, pl_buf_view(&change), why);
    pl_buf_deinit(&change);
    if (rc == 0)
        shard->stamper.modules_hash = hash;
    return rc;
}

/* ---- between groups ----------------------------------------------------------------------------------- */

int64_t pl_shard_stamp_ms(const struct pl_shard *shard)
{
    return shard->is_stamping ? later(shard->stamper.last.at_ms, latest_heard_ms(&shard->stamper)) : 0;
}

int pl_shard_hear_stamp(struct pl_shard *shard, int64_t stamp_ms)
{
    struct pl_stamper *stamper = &shard->stamper;
    int rc =
        stamp_ms != 0 && !shard->is_meta && stamper->last.id == 0 ? pl_shard_start_stamps(shard, NULL) : 0;

    stamper->heard_ms = later(stamper->heard_ms, stamp_ms);
    return rc;
}

static bool stamp_rpc(struct pl_shard *shard, struct pl_group_rpc *rpc)
{
    struct pl_buf stamped = { 0 };

    pl_group_rpc_write_head(&stamped, PL_GROUP_RPC_STAMPED, shard->rpcs.group);
    pl_fields_put(&stamped, (uint64_t)pl_shard_stamp_ms(shard), 8);
    pl_buf_append_bytes(&stamped, pl_buf_view(&rpc->bytes));
    pl_buf_deinit(&rpc->bytes);
    rpc->bytes = stamped;
    return pl_buf_status(&stamped) == 0;
}

struct pl_group_rpc *pl_shard_stamp_rpcs(struct pl_shard *shard, struct pl_group_rpc *first)
{
    for (struct pl_group_rpc **at = &first, *rpc; (rpc = *at) != NULL;) {
        if (stamp_rpc(shard, rpc)) {
            at = &rpc->next;
        } else {
            *at = rpc->next;
            pl_group_rpc_free(rpc);
        }
    }
    return first;
}

bool pl_shard_take_rpc_stamp(struct pl_shard *shard, struct pl_bytes *rpc)
{
    struct pl_fields in = { .rest = *rpc };
    int64_t stamp_ms;

    if (pl_fields_take(&in, 1, UINT8_MAX) != PL_GROUP_RPC_STAMPED)
        return true;
    (void)pl_fields_take_u16(&in);
    stamp_ms = (int64_t)pl_fields_take(&in, 8, PL_ARCHIVE_MS_MAX);
    *rpc = in.rest;
    return !in.failed && pl_shard_hear_stamp(shard, stamp_ms) == 0;
}

/* ---- waiting for the archive -------------------------------------------------------------------------- */

void pl_shard_begin_archive_wait(struct pl_shard *shard, struct pl_archive_wait *wait)
{
    if (!shard->is_stamping)
        return;
    wait->through_ms = later(read_wall_ms(shard), earliest_next_ms(&shard->stamper));
    wait->began_ns = pl_shard_now_ns(shard);
}

bool pl_shard_awaits_archive(const struct pl_shard *shard, const struct pl_archive_wait *wait,
                             uint64_t patience_ms)
{
    return shard->is_stamping && shard->stamper.archived_ms < wait->through_ms &&
           !pl_timed_wait_passed(pl_shard_now_ns(shard), wait->began_ns, patience_ms);
}
