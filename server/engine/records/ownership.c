/* SPDX-License-Identifier: MIT */
#include "engine/records/ownership.h"

#include "base/fields.h"
#include "engine/records/change.h"
#include "model/key.h"

struct pl_bytes pl_owner_key(enum pl_owner_record record)
{
    static const char keys[][7] = { { 0, 0, PL_KIND_OWNER, 0, 0, 0, PL_OWNER_EPOCHS },
                                    { 0, 0, PL_KIND_OWNER, 0, 0, 0, PL_OWNER_MOVE },
                                    { 0, 0, PL_KIND_OWNER, 0, 0, 0, PL_OWNER_MEMBERS_VERSION } };

    return pl_bytes(keys[record], sizeof keys[record]);
}

int pl_ownership_read(struct pl_snapshot *snapshot, uint16_t group, struct pl_ownership *out)
{
    int rc;

    *out = (struct pl_ownership){ .default_epoch = group == 0 };
    rc = pl_snapshot_get(snapshot, pl_owner_key(PL_OWNER_EPOCHS), &out->epochs);
    return rc == PL_ENOTFOUND ? 0 : rc;
}

bool pl_ownership_is_complete(const struct pl_ownership *ownership)
{
    for (uint32_t p = 1; p < ownership->epochs.len / 4; p++)
        if (pl_ownership_epoch(ownership, p) == 0)
            return false;
    return pl_ownership_epoch(ownership, 0) != 0;
}

struct pl_count pl_ownership_count(const struct pl_ownership *ownership, struct pl_counters *counters,
                                   uint32_t id)
{
    struct pl_count sum = { .id = id };

    if (pl_ownership_is_complete(ownership))
        return pl_counters_total(counters, id);
    for (uint32_t p = 0; p < ownership->epochs.len / 4; p++) {
        struct pl_count count = { 0 };

        if (pl_ownership_epoch(ownership, p) != 0)
            count = pl_counters_sum(counters, id, (uint16_t)p, (uint16_t)p);
        sum.items += count.items;
        sum.size_bytes += count.size_bytes;
    }
    return sum;
}

void pl_ownership_put(const uint32_t *epochs, uint32_t partition_count, uint16_t partition, uint32_t epoch,
                      struct pl_buf *change)
{
    size_t begun = pl_change_begin_put(change, pl_owner_key(PL_OWNER_EPOCHS));

    for (uint32_t p = 0; p < partition_count; p++)
        pl_fields_put(change, p == partition ? epoch : epochs[p], 4);
    pl_change_end_put(change, begun);
}

bool pl_key_moves_with_partition(struct pl_bytes key)
{
    return key.len > 2 && (uint8_t)key.data[2] >= PL_KIND_ITEM && key.data[2] != PL_KIND_JOB;
}

bool pl_key_is_between_groups(struct pl_bytes key)
{
    return key.len > 2 && key.data[2] >= PL_KIND_OUTBOX && key.data[2] <= PL_KIND_COMMIT;
}
