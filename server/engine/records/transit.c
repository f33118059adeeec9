/* SPDX-License-Identifier: MIT */
#include "engine/records/transit.h"

#include "engine/records/outbox.h"

int pl_transit_each(struct pl_snapshot *snapshot, const struct pl_ownership *ownership,
                    uint32_t partition_count,
                    int (*visit)(void *state, struct pl_bytes key, struct pl_bytes value), void *state)
{
    if (ownership != NULL && ownership->epochs.len == 0)
        return 0; /* no partition has ever moved */
    for (uint32_t p = 0; p < partition_count; p++) {
        uint8_t first[3] = { 0, 0, PL_KIND_OUTBOX };
        struct pl_bytes key, value;
        int rc;

        if (ownership != NULL && pl_ownership_epoch(ownership, p) == 0)
            continue;
        pl_put_be16(first, (uint16_t)p);
        rc = pl_snapshot_seek(snapshot, pl_bytes(first, sizeof first), &key, &value);
        while (rc == 0 && pl_key_is_between_groups(key) && pl_get_be16(key.data) == p) {
            rc = visit(state, key, value);
            if (rc == 0)
                rc = pl_snapshot_next(snapshot, &key, &value);
        }
        if (rc != 0 && rc != PL_ENOTFOUND)
            return rc;
    }
    return 0;
}

static int count_one(void *state, struct pl_bytes key, struct pl_bytes value)
{
    struct pl_transit *transit = state;

    transit->locks += key.data[2] == PL_KIND_LOCK;
    transit->commits += key.data[2] == PL_KIND_COMMIT;
    transit->queued += pl_outbox_holds_record(key, value);
    return 0;
}

int pl_transit_count(struct pl_snapshot *snapshot, const struct pl_ownership *ownership,
                     uint32_t partition_count, struct pl_transit *out)
{
    *out = (struct pl_transit){ 0 };
    return pl_transit_each(snapshot, ownership, partition_count, count_one, out);
}
