/* SPDX-License-Identifier: MIT */
#include "engine/shard/replay.h"

#include "base/feature.h"
#include "engine/records/change.h"
#include "engine/shard/backup/backup_losses.h"
#include "engine/shard/features.h"
#include "engine/shard/internal.h"
#include "engine/shard/state_receiver.h"
#include "storage/store/rescue.h"

enum { REPLAY_BYTES = 64 << 10 };

/*
 * The journal after the checkpoint is replayed into memory, as if it had just been applied. Replaying it into
 * the store would write the same pages again and again, and the start would take seconds.
 */
struct replay {
    struct pl_shard *shard;
    struct pl_memtable *memory; /* NULL: there was nothing */
    bool has_heads;
    struct pl_reason *why;
    /* Several effects are set together, so that the searches for their places run side by side. */
    struct pl_memtable_entry pending[PL_MEMTABLE_MANY_MAX];
    size_t count;
    struct pl_arena changes; /* their bytes, until they are set */
    size_t change_bytes;
};

static int load_heads(struct replay *replay, struct pl_store *store)
{
    struct pl_heads heads = pl_shard_heads(replay->shard);
    struct pl_reader *reader;
    struct pl_txn *txn;
    int rc = replay->has_heads ? 0 : pl_reader_open(store, &reader);

    if (rc != 0 || replay->has_heads)
        return rc;
    rc = pl_reader_renew(reader, &txn);
    if (rc == 0)
        rc = pl_heads_load(&heads, txn, replay->why);
    pl_reader_close(reader);
    replay->has_heads = rc == 0;
    return rc;
}

static int set_pending(struct replay *replay)
{
    int rc = pl_memtable_set_many(replay->memory, replay->pending, replay->count);

    replay->count = 0;
    return rc;
}

/* Keep a copy of the change's bytes while its effects wait. */
static int keep_change(struct replay *replay, struct pl_bytes *change)
{
    int rc = 0;

    if (replay->change_bytes >= REPLAY_BYTES) {
        rc = set_pending(replay);
        pl_arena_reset(&replay->changes);
        replay->change_bytes = 0;
    }
    *change = pl_arena_copy(&replay->changes, *change);
    replay->change_bytes += change->len;
    return rc == 0 && change->data == NULL ? PL_ENOMEM : rc;
}

static int replay_effect(struct replay *replay, const struct pl_effect *effect)
{
    if (effect->kind == PL_EFFECT_COUNT)
        return pl_counters_add(replay->shard->counters, effect->partition, effect->id, effect->items,
                               effect->size_bytes);
    if (effect->kind == PL_EFFECT_PUT)
        pl_sequences_note(&replay->shard->sequences, effect->key);
    replay->pending[replay->count++] = (struct pl_memtable_entry){
        .key = effect->key, .value = effect->value, .tombstone = effect->kind == PL_EFFECT_DELETE
    };
    return replay->count == PL_MEMTABLE_MANY_MAX ? set_pending(replay) : 0;
}

static int replay_record(void *arg, struct pl_store *store, const struct pl_journal_record *record)
{
    struct replay *replay = arg;
    struct pl_shard *shard = replay->shard;
    struct pl_bytes change = record->payload;
    struct pl_effect effect;
    int rc;

    rc = load_heads(replay, store);
    if (rc != 0 || !pl_group_is_older(shard->group, &shard->stored, record))
        return rc;
    if (replay->memory == NULL) {
        replay->memory = pl_memtable_new(shard->seed);
        rc = replay->memory == NULL ? PL_ENOMEM : 0;
    }
    if (rc == 0 && record->partition >= shard->partition_count)
        rc = pl_reason_set(replay->why, PL_ECORRUPT, "the journal speaks of partition %u; there are %u",
                           record->partition, shard->partition_count);
    if (rc != 0)
        return rc;
    pl_shard_repair_head(shard, record->partition, record->index);
    rc = pl_head_replay(&shard->heads[record->partition], record, replay->why);
    if (rc == 0)
        rc = keep_change(replay, &change);
    if (rc != 0)
        return rc;
    while ((rc = pl_change_take(&change, &effect)) == 1) {
        rc = replay_effect(replay, &effect);
        if (rc != 0)
            return rc;
    }
    return rc;
}

static int show_to_group(void *arg, const struct pl_journal_record *record)
{
    struct replay *replay = arg;

    return pl_group_read(replay->shard->group, record, replay->why);
}

/* A copy would take the place of what is there. */
static int check_joining(const struct pl_shard *shard, struct pl_reason *why)
{
    if (!shard->options.joins || shard->stored.known || pl_group_has_log(shard->group))
        return 0;
    for (uint32_t p = 0; p < shard->partition_count; p++)
        if (shard->heads[p].applied > 0)
            return pl_reason_set(why, PL_ECONFIG,
                                 "%s holds data of its own: a node that joins a cluster begins with an empty "
                                 "directory",
                                 pl_datadir_path(shard->options.dir));
    return 0;
}

/*
 * A salvage goes on without the end of an unfinished flush. That end may have changed the catalog or moved partitions, so this is
 * refused if other voters have it.
 */
static int accept_lost_journal(struct pl_shard *shard, struct pl_reason *why)
{
    struct pl_rescue_source *source = pl_shard_rescue_source(shard);
    bool is_alone = shard->stored.members.voter_count <= 1;
    int rc =
        pl_rescue_lose_journal(source, pl_datadir_journal_path(shard->options.dir, shard->options.number));

    shard->stored.flush_index = 0;
    return rc != 0 || is_alone ? rc : pl_shard_check_losses(shard, why);
}

int pl_shard_recover(struct pl_shard *shard, struct pl_reason *why)
{
    struct replay replay = { .shard = shard, .why = why };
    int rc;

    if (shard->member) {
        shard->options.recovery.visit = show_to_group;
        shard->options.recovery.visit_arg = &replay;
    }
    rc = pl_recovery_open(shard->options.disk, shard->options.dir, shard->options.number,
                          &shard->options.recovery, replay_record, &replay, &shard->files, why);
    if (rc == 0 && replay.count > 0)
        rc = set_pending(&replay);
    pl_arena_deinit(&replay.changes);
    if (rc == 0)
        rc = load_heads(&replay, shard->files.store);
    if (rc == 0)
        rc = pl_shard_defer_metadata(shard, why);
    if (rc == 0 && shard->files.scratch != NULL)
        rc = accept_lost_journal(shard, why);
    if (rc == 0)
        rc = check_joining(shard, why);
    if (rc == 0 && shard->stored.known)
        pl_shard_freeze_copy(shard);
    if (rc == 0)
        rc = pl_group_start(shard->group, shard->files.journal, pl_shard_now_ns(shard), &shard->stored, why);
    if (rc == 0)
        rc = pl_shard_open_compression(shard);
    if (rc == 0)
        rc = pl_state_new(shard->files.store, shard->options.recovery.dirty_bytes_max, shard->seed,
                          &shard->state);
    if (rc != 0 || replay.memory == NULL)
        pl_memtable_unref(replay.memory);
    else
        pl_state_adopt(shard->state, replay.memory);
    return rc;
}
