/* SPDX-License-Identifier: MIT */
#include "partition/ownership.h"

#include "base/fields.h"
#include "model/key.h"
#include "partition/change.h"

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
