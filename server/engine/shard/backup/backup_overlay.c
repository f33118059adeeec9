/* SPDX-License-Identifier: MIT */
#include "engine/shard/backup/backup_overlay.h"

#include "engine/execute/transact.h"
#include "engine/records/change.h"
#include "engine/records/history.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/internal.h"
#include "engine/verify/verify.h"

#include <stdlib.h>

int pl_backup_overlay_init(struct pl_backup_overlay *overlay, struct pl_shard *shard)
{
    int rc = pl_inflight_new(0, &overlay->records);

    if (rc == 0)
        rc = pl_counters_copy(shard->counters, &overlay->counters);
    if (rc == 0)
        rc = pl_sequences_init(&overlay->sequences, shard->partition_count);
    for (uint32_t p = 0; p < shard->partition_count && rc == 0; p++) {
        overlay->sequences.at[p].floor = shard->sequences.at[p].floor;
        pl_sequences_restore(&overlay->sequences, (uint16_t)p,
                             pl_sequences_applied(&shard->sequences, (uint16_t)p));
    }
    return rc;
}

void pl_backup_overlay_deinit(struct pl_backup_overlay *overlay)
{
    pl_inflight_free(overlay->records);
    pl_arena_deinit(&overlay->arena);
    pl_counters_free(overlay->counters);
    pl_sequences_deinit(&overlay->sequences);
}

int pl_backup_overlay_apply(struct pl_backup_overlay *overlay, struct pl_bytes change)
{
    struct pl_effect effect;
    int rc;

    if (change.len == 0)
        return 0;
    change = pl_arena_copy(&overlay->arena, change);
    rc = change.data == NULL ? PL_ENOMEM : 0;
    while (rc == 0 && (rc = pl_change_take(&change, &effect)) == 1) {
        if (effect.kind == PL_EFFECT_COUNT) {
            rc = pl_counters_add(overlay->counters, effect.partition, effect.id, effect.items,
                                 effect.size_bytes);
            continue;
        }
        pl_sequences_note(&overlay->sequences, effect.key);
        rc = pl_inflight_set(overlay->records, 1, effect.key, effect.value, effect.kind == PL_EFFECT_DELETE);
    }
    return rc;
}

/* ---- locks -------------------------------------------------------------------------------------------- */

struct resolver {
    struct pl_backup_overlay *overlay;
    const struct pl_tables *tables;
    struct pl_evaluator evaluator;
    struct pl_transact transact;
    uint32_t *epochs; /* of one partition at a time, so that no entry is looked for in another */
};

/* Several directories may have the same COMMIT record, so the lock is deleted. PL_ENOTFOUND: it was resolved before. */
static int resolve_lock(struct resolver *r, uint16_t partition, struct pl_lock_id prepare, uint64_t commit_ms)
{
    uint8_t bytes[PL_LOCK_RECORD_KEY_BYTES];
    struct pl_bytes key = pl_lock_record_key(bytes, PL_KIND_LOCK, partition, prepare), value;
    struct pl_lock_record lock;
    int rc = pl_write_view_get(&r->evaluator.view, key, &value);

    if (rc == 0)
        rc = pl_lock_record_read(key, value, &lock);
    if (rc == 0)
        rc = pl_history_load_clock(&r->evaluator.history, r->evaluator.view.snapshot, r->tables, partition);
    r->epochs[partition] = 1;
    while (rc == 0 && lock.intents.len > 0) {
        rc = pl_transact_resolve(&r->transact, &r->evaluator, &lock.intents, commit_ms, r->tables, NULL);
        pl_change_delete(&r->transact.change, key);
        if (rc == 0)
            rc = pl_buf_status(&r->transact.change);
        if (rc == 0)
            rc = pl_backup_overlay_apply(r->overlay, pl_buf_view(&r->transact.change));
    }
    r->epochs[partition] = 0;
    return rc;
}

int pl_backup_overlay_resolve(struct pl_backup_overlay *overlay, struct pl_shard *shard,
                              struct pl_snapshot *snapshot, const struct pl_ownership *ownership,
                              struct pl_bytes prepares)
{
    uint32_t *epochs = calloc(shard->partition_count, sizeof *epochs);
    struct pl_outbox_routes routes = { .epochs = epochs };
    struct resolver r = {
        .overlay = overlay,
        .tables = pl_shard_catalog(shard)->tables,
        .evaluator = { .view = { .inflight = overlay->records, .snapshot = snapshot, .same_catalog = true },
                       .partition_count = shard->partition_count,
                       .sequences = &overlay->sequences,
                       .clock = shard->options.clock,
                       .routes = &routes },
        .epochs = epochs
    };
    struct pl_fields in = { .rest = prepares };
    int rc = epochs == NULL ? PL_ENOMEM : 0;

    while ((rc == 0 || rc == PL_ENOTFOUND) && pl_fields_remain(&in)) {
        uint16_t partition = pl_fields_take_u16(&in);
        struct pl_lock_id prepare = pl_lock_id_take(&in);
        uint64_t commit_ms = pl_fields_take_u64(&in);

        if (partition < shard->partition_count && pl_ownership_epoch(ownership, partition) != 0)
            rc = resolve_lock(&r, partition, prepare, commit_ms);
    }
    pl_transact_deinit(&r.transact);
    pl_evaluator_deinit(&r.evaluator);
    free(epochs);
    return rc == PL_ENOTFOUND ? 0 : rc;
}
