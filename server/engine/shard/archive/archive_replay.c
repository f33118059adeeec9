/* SPDX-License-Identifier: MIT */
#include "engine/shard/archive/archive_replay.h"

#include "engine/move/move.h"
#include "engine/records/change.h"
#include "engine/records/ownership.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/internal.h"

static int refuse(const struct pl_group_replay *replay, const char *problem, struct pl_reason *why)
{
    return pl_reason_set(why, PL_ECORRUPT, "the archive of group %u %s", replay->shard->options.number,
                         problem);
}

/* A backup has a single server's modules under a cluster's key. After --found, the cluster has its own. */
static int set(struct pl_group_replay *replay, struct pl_bytes key, struct pl_bytes value, bool is_deleted)
{
    if (key.len < PL_KEY_KIND_BYTES || key.len > PL_KEY_BYTES_MAX ||
        pl_get_be16(key.data) >= replay->shard->partition_count)
        return PL_ECORRUPT;
    if (!pl_archive_is_in(key))
        return pl_state_set(replay->shard->state, key, value, is_deleted);
    if (replay->cursor.is_entry || !pl_bytes_equal(key, pl_archive_key(PL_ARCHIVE_MODULES)))
        return 0;
    return pl_state_set(replay->shard->state, pl_catalog_modules_key(), value, is_deleted);
}

/* ---- the base ----------------------------------------------------------------------------------------- */

static int add_heads(struct pl_group_replay *replay, const struct pl_archive_chunk *chunk,
                     struct pl_reason *why)
{
    struct pl_heads heads = pl_shard_heads(replay->shard);

    if (replay->has_heads)
        return refuse(replay, "has two bases", why);
    replay->has_heads = true;
    replay->cursor = chunk->cursor;
    return pl_heads_unpack(&heads, chunk->body);
}

static int add_page(struct pl_group_replay *replay, const struct pl_archive_chunk *chunk,
                    struct pl_reason *why)
{
    struct pl_state_transfer_answer page;
    struct pl_bytes key = pl_key_view(&replay->after), value;
    int rc;

    if (!pl_state_transfer_read_answer(chunk->body, &page))
        return PL_ECORRUPT;
    if (!replay->has_heads || replay->has_pages || !pl_bytes_equal(page.front, key))
        return refuse(replay, "lacks a page of its base, or has one twice", why);
    while ((rc = pl_state_transfer_take_record(&page.records, &key, &value)) == 1) {
        rc = set(replay, key, value, false);
        if (rc != 0)
            return rc;
    }
    replay->has_pages = page.last;
    replay->after.len = (uint16_t)key.len;
    memmove(replay->after.bytes, key.data, key.len);
    return rc;
}

/* ---- the log ------------------------------------------------------------------------------------------ */

/* Follow the unit's stamps. `at_ms` gets its time, which is that of its last change. */
static int read_stamps(struct pl_group_replay *replay, struct pl_bytes effects, int64_t *at_ms,
                       struct pl_reason *why)
{
    struct pl_effect effect;
    struct pl_stamp stamp;
    int rc;

    *at_ms = replay->next_ms;
    while ((rc = pl_change_take(&effects, &effect)) == 1) {
        if (effect.kind != PL_EFFECT_PUT || !pl_bytes_equal(effect.key, pl_archive_key(PL_ARCHIVE_STAMP)))
            continue;
        if (!pl_stamp_read(effect.value, &stamp) || stamp.previous_id != replay->cursor.stamp_id)
            return refuse(replay, "has parts of different logs", why);
        replay->cursor.stamp_id = stamp.id;
        replay->next_ms = pl_stamp_next_ms(&stamp);
        *at_ms = stamp.at_ms;
    }
    return rc;
}

static int apply(struct pl_group_replay *replay, const struct pl_effect *effect)
{
    struct pl_shard *shard = replay->shard;
    int rc;

    if (effect->kind == PL_EFFECT_COUNT)
        return effect->partition >= shard->partition_count
                   ? PL_ECORRUPT
                   : pl_counters_add(shard->counters, effect->partition, effect->id, effect->items,
                                     effect->size_bytes);
    rc = set(replay, effect->key, effect->value, effect->kind == PL_EFFECT_DELETE);
    if (rc == 0 && effect->kind == PL_EFFECT_PUT)
        pl_sequences_note(&shard->sequences, effect->key);
    return rc;
}

static int add_unit(struct pl_group_replay *replay, struct pl_bytes effects, struct pl_reason *why)
{
    struct pl_effect effect;
    int64_t at_ms;
    int rc = read_stamps(replay, effects, &at_ms, why);

    while (rc == 0 && at_ms <= replay->at_ms && pl_change_take(&effects, &effect) == 1)
        rc = apply(replay, &effect);
    return rc;
}

static int add_log(struct pl_group_replay *replay, const struct pl_archive_chunk *chunk,
                   struct pl_reason *why)
{
    struct pl_fields in = { .rest = chunk->body };
    uint64_t position = chunk->cursor.next;
    int rc = 0;

    /* A group that a ring has founded after the base began with nothing. */
    if (!replay->has_heads) {
        replay->has_heads = replay->has_pages = true;
        replay->cursor = pl_archive_cursor_of_new_group();
    }
    if (!replay->has_pages)
        return refuse(replay, "lacks the last page of its base", why);
    while (rc == 0 && pl_fields_remain(&in) && !pl_group_replay_is_complete(replay)) {
        uint64_t next = pl_fields_take_u64(&in);
        struct pl_bytes effects = pl_fields_take_sized(&in);

        if (!in.failed && next > replay->cursor.next) {
            rc = position == replay->cursor.next && chunk->cursor.is_entry == replay->cursor.is_entry
                     ? add_unit(replay, effects, why)
                     : refuse(replay, "lacks a part of its log", why);
            replay->cursor.next = next;
        }
        position = next;
    }
    return in.failed ? PL_ECORRUPT : rc;
}

/* ---- the interface ------------------------------------------------------------------------------------ */

int pl_group_replay_add(struct pl_group_replay *replay, const struct pl_archive_chunk *chunk,
                        struct pl_reason *why)
{
    if (chunk->kind == PL_ARCHIVE_CHUNK_LOG)
        return add_log(replay, chunk, why);
    if (chunk->at_ms > replay->base_ms)
        replay->base_ms = chunk->at_ms;
    return chunk->kind == PL_ARCHIVE_CHUNK_HEADS ? add_heads(replay, chunk, why)
                                                 : add_page(replay, chunk, why);
}

size_t pl_group_replay_memory_bytes(const struct pl_group_replay *replay)
{
    return pl_state_active_bytes(replay->shard->state);
}

/* Nobody recovers this store, but only a checkpoint lets it use freed pages again. */
int pl_group_replay_flush(struct pl_group_replay *replay, struct pl_reason *why)
{
    struct pl_shard *shard = replay->shard;
    int rc = pl_state_freeze(shard->state);

    if (rc == 0)
        rc = pl_state_flush(shard->state);
    if (rc != 0)
        return rc;
    pl_state_drop_frozen(shard->state);
    return pl_recovery_checkpoint(&shard->files, why);
}

bool pl_group_replay_is_complete(const struct pl_group_replay *replay)
{
    return replay->has_pages && replay->next_ms > replay->at_ms;
}

static int find_heir(struct pl_shard *shard, uint16_t *heir)
{
    struct pl_bytes record;
    struct pl_move move;
    int rc = pl_snapshot_get(shard->evaluator.view.snapshot, pl_owner_key(PL_OWNER_MOVE), &record);

    *heir = (uint16_t)shard->options.number;
    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    if (!pl_move_read(record, &move))
        return PL_ECORRUPT;
    if (move.state == PL_MOVE_HANDED_OFF && !move.must_wipe)
        *heir = move.other;
    return 0;
}

int pl_group_replay_finish(struct pl_group_replay *replay, uint16_t *heir, struct pl_reason *why)
{
    struct pl_shard *shard = replay->shard;
    int rc = pl_shard_load_catalog(shard, why);

    if (rc == 0)
        rc = pl_shard_renew_view(shard);
    if (rc == 0)
        rc = find_heir(shard, heir);
    pl_shard_drop_view(shard);
    return rc;
}
