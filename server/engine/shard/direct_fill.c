/* SPDX-License-Identifier: MIT */
#include "engine/shard/direct_fill.h"

#include "engine/execute/prepare.h"
#include "engine/records/change.h"
#include "engine/shard/archive/archive_log.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/checkpoint.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "model/record.h"
#include "model/table_properties.h"
#include "storage/store/background_flush.h"

#include <stdlib.h>

constexpr size_t FLUSH_BYTES = 8 << 20;
constexpr size_t RUN_BYTES = 8 << 20;

struct pl_direct_fill {
    struct pl_shard *shard;
    struct pl_sorter *waiting; /* by their keys. An empty value is a delete */
    struct pl_background_flush flush;
    uint64_t needed_bytes; /* of the store's file, by any checkpoint that may be durable */
    bool is_finished;
};

/* While an index or the expiries are being filled, writes read their records. Runs are merged only between checkpoints. */
bool pl_direct_fill_suits(struct pl_shard *shard, const struct pl_table *table)
{
    constexpr uint32_t supported = PL_TABLE_HAS_TTL | PL_TABLE_HAS_CONDITIONS | PL_TABLE_HAS_DECLARED_TYPES |
                                   PL_TABLE_HAS_LOCAL_INDEX | PL_TABLE_HAS_GLOBAL_INDEX |
                                   PL_TABLE_HAS_VECTOR_INDEX;

    if (table == NULL || !pl_table_has_only(table, supported) || table->expiry_filling ||
        table->origin.fill_id != 0)
        return false;
    for (uint32_t i = 0; i < table->index_count; i++)
        if (pl_index_unfinished_fill_id(&table->indexes[i]) != 0)
            return false;
    return !shard->member && !shard->memory_limits.has_runs && !pl_shard_is_archived(shard) &&
           pl_counters_total(shard->counters, table->id).items == 0;
}

int pl_direct_fill_begin(struct pl_shard *shard, struct pl_bytes table, struct pl_direct_fill **out,
                         struct pl_reason *why)
{
    struct pl_sorter_options sorting = pl_shard_sorting(shard);
    struct pl_direct_fill *fill;
    struct pl_store_room room;
    int rc;

    if (!pl_shard_is_idle(shard) || pl_shard_is_checkpointing(shard) || pl_shard_is_compacting(shard) ||
        !pl_direct_fill_suits(shard, pl_tables_find(pl_shard_catalog(shard)->tables, table)))
        return pl_reason_set(why, PL_EINUSE, "another process has changed the table: run the command again");
    rc = pl_shard_last_checkpoint(shard, why);
    if (rc != 0)
        return rc;
    rc = pl_store_room(shard->files.store, &room);
    if (rc != 0)
        return rc;
    fill = malloc(sizeof *fill);
    if (fill == NULL)
        return PL_ENOMEM;
    sorting.memory_bytes = RUN_BYTES;
    *fill = (struct pl_direct_fill){ .shard = shard,
                                     .waiting = pl_sorter_new(&sorting),
                                     .flush.state = shard->state,
                                     .needed_bytes = room.file_bytes };
    if (fill->waiting == NULL) {
        free(fill);
        return PL_ENOMEM;
    }
    *out = fill;
    return 0;
}

void pl_direct_fill_free(struct pl_direct_fill *fill)
{
    if (fill == NULL)
        return;
    pl_shard_drop_view(fill->shard);
    (void)pl_background_flush_wait(&fill->flush);
    if (!fill->is_finished) {
        pl_shard_fail(fill->shard, PL_ECANCELLED, NULL);
        pl_store_discard_from(fill->shard->files.store, fill->needed_bytes);
    }
    pl_sorter_free(fill->waiting);
    free(fill);
}

/* ---- storing ---------------------------------------------------------------------------------------- */

/* It stops where a server would refuse puts, so that the directory stays usable. */
static int flush_if_due(struct pl_direct_fill *fill)
{
    struct pl_shard *shard = fill->shard;
    struct pl_store_room room;
    int rc;

    if (pl_state_active_bytes(shard->state) < FLUSH_BYTES)
        return 0;
    pl_shard_drop_view(shard);
    rc = pl_background_flush_wait(&fill->flush);
    pl_state_release_some(shard->state, 3 * FLUSH_BYTES);
    if (rc == 0)
        rc = pl_store_room(shard->files.store, &room);
    return rc != 0 ? rc : room.low ? PL_EFULL : pl_background_flush_begin(&fill->flush);
}

uint64_t pl_direct_fill_waiting_count(const struct pl_direct_fill *fill)
{
    return pl_sorter_count(fill->waiting);
}

int pl_direct_fill_store_waiting(struct pl_direct_fill *fill)
{
    struct pl_sorted record;
    int rc = pl_sorter_take(fill->waiting, &record);

    if (rc != 1)
        return rc;
    rc = pl_state_set(fill->shard->state, record.key, record.value, record.value.len == 0);
    if (rc == 0)
        rc = flush_if_due(fill);
    return rc != 0 ? rc : 1;
}

static bool is_bucket(struct pl_bytes record)
{
    return record.len > 0 && record.data[0] == PL_RECORD_BUCKET;
}

/* Several entries may share a bucket, so the next write must see it. */
static bool may_wait(const struct pl_direct_fill *fill, const struct pl_effect *effect)
{
    uint8_t kind = (uint8_t)effect->key.data[PL_KEY_KIND_BYTES - 1];
    struct pl_bytes stored;

    if (kind != PL_KIND_GLOBAL_INDEX && kind != PL_KIND_EXPIRY)
        return false;
    if (effect->kind == PL_EFFECT_PUT)
        return !is_bucket(effect->value);
    return pl_write_view_get(&fill->shard->evaluator.view, effect->key, &stored) != 0 || !is_bucket(stored);
}

/* A partition, a kind, an id, and the first byte of a hash or a second. */
static uint64_t order_of(struct pl_bytes key)
{
    return pl_get_be64(key.data);
}

static int take_effect(struct pl_direct_fill *fill, const struct pl_effect *effect)
{
    struct pl_shard *shard = fill->shard;
    struct pl_bytes value = effect->kind == PL_EFFECT_PUT ? effect->value : pl_str("");

    if (effect->kind == PL_EFFECT_COUNT)
        return pl_counters_add(shard->counters, effect->partition, effect->id, effect->items,
                               effect->size_bytes);
    if (may_wait(fill, effect))
        return pl_sorter_add(fill->waiting, (struct pl_sorted){ order_of(effect->key), effect->key, value });
    return pl_state_set(shard->state, effect->key, value, effect->kind == PL_EFFECT_DELETE);
}

static int take_change(struct pl_direct_fill *fill, struct pl_bytes change)
{
    struct pl_effect effect;
    int rc = 0;

    while (rc == 0 && (rc = pl_change_take(&change, &effect)) == 1)
        rc = take_effect(fill, &effect);
    if (rc == 0 && pl_sorter_is_full(fill->waiting))
        while ((rc = pl_direct_fill_store_waiting(fill)) == 1)
            continue;
    return rc != 0 ? rc : flush_if_due(fill);
}

int pl_direct_fill_write(struct pl_direct_fill *fill, struct pl_operation *op)
{
    struct pl_shard *shard = fill->shard;
    int rc = pl_shard_renew_view(shard);

    if (rc != 0 || pl_prepare(op, pl_shard_catalog(shard)->tables, shard->partition_count) != 0 ||
        pl_evaluate(&shard->evaluator, op, op->plan.table, NULL) != 0)
        return rc;
    return take_change(fill, pl_buf_view(&shard->evaluator.change));
}

/* A checkpoint can have stages, each of which is durable. So the counters are in the store before it begins. */
int pl_direct_fill_finish(struct pl_direct_fill *fill, struct pl_reason *why)
{
    struct pl_shard *shard = fill->shard;
    struct pl_heads heads = pl_shard_heads(shard);
    int rc = pl_heads_write(&heads, shard->state);

    pl_shard_drop_view(shard);
    if (rc == 0)
        rc = pl_background_flush_begin(&fill->flush);
    if (rc == 0)
        rc = pl_background_flush_wait(&fill->flush);
    if (rc != 0)
        return rc;
    fill->needed_bytes = UINT64_MAX;
    pl_shard_mark_dirty(shard);
    rc = pl_shard_last_checkpoint(shard, why);
    fill->is_finished = rc == 0;
    return rc;
}
