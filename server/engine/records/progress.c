/* SPDX-License-Identifier: MIT */
#include "engine/records/progress.h"

#include "engine/records/change.h"
#include "engine/records/fresh_letter.h"

enum { FORMAT = 1, VALUE_BYTES = 2 + 8, FAILING_FORMAT = 2, FAILING_VALUE_BYTES = VALUE_BYTES + 8 };
enum { ID_AT = 3, SEQUENCE_AT = 7, SLOT_AT = 15 };

struct pl_bytes pl_progress_key(uint8_t key[PL_PROGRESS_KEY_BYTES], uint16_t partition, uint32_t trigger_id,
                                uint8_t slot)
{
    pl_put_be16(key, partition);
    key[2] = PL_KIND_TRIGGER;
    pl_put_be32(key + ID_AT, trigger_id);
    pl_put_be64(key + SEQUENCE_AT, 0);
    key[SLOT_AT] = slot;
    return pl_bytes(key, PL_PROGRESS_KEY_BYTES);
}

int pl_progress_read(struct pl_bytes value, struct pl_progress *out)
{
    bool is_failing = value.len == FAILING_VALUE_BYTES && value.data[0] == FAILING_FORMAT;

    if (!is_failing && (value.len != VALUE_BYTES || value.data[0] != FORMAT))
        return PL_ECORRUPT;
    out->failing_since_ms = is_failing ? (int64_t)pl_get_le64(value.data + VALUE_BYTES) : 0;
    out->parallel = (uint8_t)value.data[1];
    out->sequence = pl_get_le64(value.data + 2);
    return 0;
}

int pl_progress_get(struct pl_snapshot *snapshot, uint16_t partition, uint32_t trigger_id, uint8_t slot,
                    struct pl_progress *out)
{
    uint8_t key[PL_PROGRESS_KEY_BYTES];
    struct pl_bytes value;
    int rc = pl_snapshot_get(snapshot, pl_progress_key(key, partition, trigger_id, slot), &value);

    *out = (struct pl_progress){ 0 };
    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    return pl_progress_read(value, out);
}

int pl_slot_positions_get(struct pl_snapshot *snapshot, uint16_t partition, uint32_t trigger_id,
                          struct pl_slot_positions *out)
{
    out->parallel = 1;
    for (uint32_t slot = 0; slot < PL_PROGRESS_SLOTS_MAX; slot++) {
        struct pl_progress progress;
        int rc = pl_progress_get(snapshot, partition, trigger_id, (uint8_t)slot, &progress);

        if (rc != 0)
            return rc;
        if (progress.parallel > PL_PROGRESS_SLOTS_MAX)
            return PL_ECORRUPT;
        out->sequences[slot] = progress.sequence;
        if (progress.parallel != 0)
            out->parallel = progress.parallel;
    }
    return 0;
}

uint64_t pl_slot_positions_least(const struct pl_slot_positions *positions)
{
    uint64_t least = UINT64_MAX;

    for (uint32_t i = 0; i < positions->parallel; i++)
        if (positions->sequences[i] < least)
            least = positions->sequences[i];
    return least;
}

void pl_progress_put(struct pl_buf *change, uint16_t partition, uint32_t trigger_id, uint8_t slot,
                     const struct pl_progress *progress)
{
    uint8_t key[PL_PROGRESS_KEY_BYTES], value[FAILING_VALUE_BYTES];

    pl_progress_key(key, partition, trigger_id, slot);
    if (progress == NULL) {
        pl_change_delete(change, pl_bytes(key, sizeof key));
        return;
    }
    value[0] = progress->failing_since_ms != 0 ? FAILING_FORMAT : FORMAT;
    value[1] = progress->parallel;
    pl_put_le64(value + 2, progress->sequence);
    pl_put_le64(value + VALUE_BYTES, (uint64_t)progress->failing_since_ms);
    pl_change_put(change, pl_bytes(key, sizeof key),
                  pl_bytes(value, value[0] == FORMAT ? VALUE_BYTES : FAILING_VALUE_BYTES));
}

/* ---- a step forward --------------------------------------------------------------------------------- */

static bool is_there(const struct pl_progress_update *progress_update, const struct pl_tables *tables)
{
    const struct pl_table *table = pl_tables_find_id(tables, progress_update->table_id);

    for (uint32_t i = 0; table != NULL && i < table->trigger_count; i++)
        if (table->triggers[i].id == progress_update->trigger_id)
            return true;
    return false;
}

/* Another leader may have replayed or purged them since they were read. */
static int check_letters(struct pl_bytes effects, const struct pl_write_view *view)
{
    struct pl_effect effect;
    struct pl_bytes value;
    int rc = 0;

    while (rc == 0 && pl_change_take(&effects, &effect) == 1)
        if (effect.kind != PL_EFFECT_COUNT && !pl_fresh_letter_is_key(effect.key))
            rc = pl_write_view_get(view, effect.key, &value);
    return rc == PL_ENOTFOUND ? PL_EINUSE : rc;
}

static struct pl_bytes first_effect(struct pl_bytes effects)
{
    struct pl_bytes rest = effects;
    struct pl_effect unused;

    (void)pl_change_take(&rest, &unused);
    return pl_bytes(effects.data, effects.len - rest.len);
}

int pl_progress_update_check(const struct pl_progress_update *progress_update, uint16_t partition,
                             const struct pl_tables *tables, const struct pl_write_view *view)
{
    uint8_t key[PL_PROGRESS_KEY_BYTES];
    struct pl_progress now = { 0 };
    struct pl_bytes value;
    int rc;

    if (!is_there(progress_update, tables))
        return PL_ENOTFOUND;
    rc = progress_update->needed_key.len > 0 ? pl_write_view_get(view, progress_update->needed_key, &value)
                                             : 0;
    if (rc != 0)
        return rc == PL_ENOTFOUND ? PL_EINUSE : rc;
    if (progress_update->needs_retry)
        return check_letters(first_effect(progress_update->effects), view);
    if (!progress_update->moves)
        return progress_update->needs_letters ? check_letters(progress_update->effects, view) : 0;
    rc = pl_write_view_get(
        view, pl_progress_key(key, partition, progress_update->trigger_id, progress_update->slot), &value);
    if (rc == 0)
        rc = pl_progress_read(value, &now);
    else if (rc == PL_ENOTFOUND)
        rc = 0;
    if (rc != 0)
        return rc;
    return now.sequence == progress_update->from ? 0 : PL_EINUSE;
}

void pl_progress_update_append(const struct pl_progress_update *progress_update, uint16_t partition,
                               struct pl_buf *change)
{
    if (progress_update->moves)
        pl_progress_put(change, partition, progress_update->trigger_id, progress_update->slot,
                        &progress_update->to);
    pl_buf_append_bytes(change, progress_update->effects);
}
