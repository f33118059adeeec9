/* SPDX-License-Identifier: MIT */
#include "engine/move/internal.h"

#include "base/timed_wait.h"
#include "engine/catalog/catalog.h"
#include "engine/records/change.h"
#include "engine/records/ownership.h"

#include <stdlib.h>

enum {
    BYTES_PER_SECOND = 64 << 20,
    PAGE_BYTES = 512 << 10,
    WIPE_RECORDS = 2048,
    RETRY_MS = 200,
    THROTTLE_MS = 250, /* a target that has not pulled for so long holds up no writes */
};

int pl_mover_init(struct pl_mover *mover, const struct pl_mover_options *options)
{
    *mover = (struct pl_mover){ .options = *options,
                                .epochs = calloc(options->partition_count, sizeof *mover->epochs) };
    if (options->bytes_per_second == 0)
        mover->options.bytes_per_second = BYTES_PER_SECOND;
    if (options->page_bytes == 0)
        mover->options.page_bytes = PAGE_BYTES;
    pl_move_target_reset(mover);
    return mover->epochs == NULL ? PL_ENOMEM : 0;
}

void pl_mover_deinit(struct pl_mover *mover)
{
    free(mover->epochs);
    pl_buf_deinit(&mover->answer);
}

int pl_mover_load(struct pl_mover *mover, struct pl_snapshot *snapshot)
{
    struct pl_ownership ownership;
    struct pl_bytes record;
    int rc = pl_ownership_read(snapshot, mover->options.group, &ownership);

    if (rc != 0)
        return rc;
    pl_buf_deinit(&mover->answer);
    *mover = (struct pl_mover){ .options = mover->options, .epochs = mover->epochs };
    pl_move_target_reset(mover);
    for (uint32_t p = 0; p < mover->options.partition_count; p++)
        mover->epochs[p] = pl_ownership_epoch(&ownership, p);
    rc = pl_snapshot_get(snapshot, pl_owner_key(PL_OWNER_MOVE), &record);
    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    return pl_move_read(record, &mover->move) && mover->move.partition < mover->options.partition_count
               ? 0
               : PL_ECORRUPT;
}

/* ---- what both sides do ------------------------------------------------------------------------------- */

int pl_mover_store(struct pl_mover *mover, struct pl_mover_step *step, const struct pl_move *next,
                   struct pl_buf *change, enum pl_journal_use use)
{
    int rc;

    pl_move_put(next, change);
    rc = pl_buf_status(change);
    if (rc == 0)
        rc = step->writer->append(step->writer, next->partition, pl_buf_view(change), use);
    pl_buf_deinit(change);
    if (rc != 0)
        return rc;
    mover->move = *next;
    mover->wiped.len = 0;
    return 0;
}

/* A backfill's bookmark would pass over a partition that was not here. */
int pl_mover_store_owner(struct pl_mover *mover, struct pl_mover_step *step, const struct pl_move *next,
                         uint32_t epoch)
{
    struct pl_buf change = { 0 };
    int rc;

    pl_ownership_put(mover->epochs, mover->options.partition_count, next->partition, epoch, &change);
    if (epoch != 0)
        pl_change_delete(&change, pl_catalog_bookmark_key());
    rc = pl_mover_store(mover, step, next, &change, PL_JOURNAL_SHRINK);
    if (rc != 0)
        return rc;
    mover->epochs[next->partition] = epoch;
    step->has_changed_owner = true;
    return 0;
}

int pl_mover_seek(struct pl_snapshot *snapshot, uint16_t partition, const struct pl_key *after,
                  struct pl_bytes *key, struct pl_bytes *value)
{
    uint8_t first[2];
    int rc;

    pl_put_be16(first, partition);
    rc = pl_snapshot_seek_in(snapshot, after->len == 0 ? pl_bytes(first, sizeof first) : pl_key_view(after),
                             sizeof first, key, value);
    return rc == 0 && pl_bytes_equal(*key, pl_key_view(after)) ? pl_snapshot_next(snapshot, key, value) : rc;
}

struct count_walk {
    uint16_t partition;
    int sign;
    struct pl_buf *change;
    int64_t size_bytes;
};

static int add_count(void *state, const struct pl_count *count)
{
    struct count_walk *walk = state;

    if (count->partition != walk->partition || (count->items == 0 && count->size_bytes == 0))
        return 0;
    walk->size_bytes += count->size_bytes;
    if (walk->change != NULL)
        pl_change_count(walk->change, count->partition, count->id, walk->sign * count->items,
                        walk->sign * count->size_bytes);
    return 0;
}

uint64_t pl_mover_add_counts(struct pl_counters *counters, uint16_t partition, int sign,
                             struct pl_buf *change)
{
    struct count_walk walk = { .partition = partition, .sign = sign, .change = change };

    (void)pl_counters_each(counters, add_count, &walk);
    return (uint64_t)walk.size_bytes;
}

/* Returns 1 if there are more. */
static int add_deletes(struct pl_snapshot *snapshot, uint16_t partition, struct pl_key *last,
                       struct pl_buf *change)
{
    struct pl_bytes key, value;
    int rc = pl_mover_seek(snapshot, partition, last, &key, &value);

    for (int i = 0; rc == 0 && pl_get_be16(key.data) == partition; i++) {
        if (i == WIPE_RECORDS)
            return 1;
        if (pl_key_moves_with_partition(key))
            pl_change_delete(change, key);
        memcpy(last->bytes, key.data, key.len);
        last->len = (uint16_t)key.len;
        pl_snapshot_release_step(snapshot);
        rc = pl_snapshot_next(snapshot, &key, &value);
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

int pl_mover_wipe(struct pl_mover *mover, struct pl_mover_step *step, const struct pl_move *next)
{
    struct pl_key last = mover->wiped;
    struct pl_buf change = { 0 };
    int rc = add_deletes(step->writer->view->snapshot, next->partition, &last, &change);

    if (rc < 0) {
        pl_buf_deinit(&change);
        return rc;
    }
    if (rc == 0) {
        pl_mover_add_counts(step->counters, next->partition, -1, &change);
        return pl_mover_store(mover, step, next, &change, PL_JOURNAL_SHRINK);
    }
    rc = pl_mover_store(mover, step, &mover->move, &change, PL_JOURNAL_SHRINK);
    if (rc == 0)
        mover->wiped = last;
    return rc;
}

/* ---- the interface ------------------------------------------------------------------------------------ */

void pl_mover_follow(struct pl_mover *mover, const struct pl_ring_move *planned)
{
    mover->planned = planned == NULL ? (struct pl_ring_move){ 0 } : *planned;
}

void pl_mover_hear(struct pl_mover *mover, enum pl_group_rpc_kind kind, uint16_t from, struct pl_bytes bytes,
                   uint64_t now_ns)
{
    struct pl_move_answer answer;

    if (kind == PL_GROUP_RPC_PULL) {
        mover->has_pull =
            pl_move_read_pull(bytes, &mover->pull) && mover->pull.partition < mover->options.partition_count;
        mover->puller = from;
    } else if (from == mover->move.other && !pl_move_is_over(&mover->move) && mover->answer.len == 0 &&
               pl_move_target_awaits(mover, bytes, &answer)) {
        pl_buf_deinit(&mover->answer);
        mover->answer_ns = now_ns;
        pl_buf_append_bytes(&mover->answer, bytes);
    }
}

static bool has_new_target_move(const struct pl_mover *mover)
{
    return mover->planned.to == mover->options.group && mover->planned.epoch > mover->move.epoch;
}

bool pl_mover_has_work(const struct pl_mover *mover)
{
    return mover->has_pull || !pl_move_is_over(&mover->move) || has_new_target_move(mover);
}

static bool is_target(const struct pl_mover *mover)
{
    return pl_move_is_over(&mover->move) ? has_new_target_move(mover)
                                         : mover->move.state != PL_MOVE_HANDED_OFF;
}

void pl_mover_step(struct pl_mover *mover, struct pl_mover_step *step)
{
    int rc;

    if (step->now_ns < mover->retry_ns)
        return;
    rc = step->writer->renew_view(step->writer);
    if (rc == 0)
        rc = is_target(mover) ? pl_move_target_step(mover, step) : pl_move_source_step(mover, step);
    if (rc != 0 && rc != mover->failure)
        pl_log(mover->options.logger, PL_LOG_WARN, "a partition cannot move for now", "g%u: %s",
               mover->options.group, pl_error_sentence(rc));
    if (rc != 0)
        mover->retry_ns = step->now_ns + RETRY_MS * PL_MS_NS;
    mover->failure = rc;
}

bool pl_mover_throttles(const struct pl_mover *mover, uint64_t position, uint64_t now_ns)
{
    return mover->answered_ns != 0 && !pl_timed_wait_passed(now_ns, mover->answered_ns, THROTTLE_MS) &&
           position > mover->answered_position + PL_MOVE_LAG_BYTES_MAX;
}

/* Pages also have keys, and records that are not counted, so this is only an estimate. */
uint8_t pl_mover_percent(const struct pl_mover *mover)
{
    const struct pl_move *move = &mover->move;

    if (move->state != PL_MOVE_COPYING || move->cursor.has_pages)
        return move->state >= PL_MOVE_COPYING && move->state <= PL_MOVE_GAINED ? 100 : 0;
    if (move->copied_bytes >= mover->partition_bytes)
        return mover->partition_bytes == 0 ? 0 : 99;
    return (uint8_t)(move->copied_bytes * 100 / mover->partition_bytes);
}
