/* SPDX-License-Identifier: MIT */
#include "engine/execute/search_partitions.h"

#include "engine/execute/read.h"
#include "engine/records/ownership.h"

bool pl_search_covers(const struct pl_operation *op, uint32_t partition)
{
    const struct pl_asked_run *run = &op->asked.run;
    size_t at = (size_t)(partition - run->first) * PL_RUN_EPOCH_BYTES;

    if (run->epochs.len == 0)
        return true;
    return partition >= run->first && at < run->epochs.len &&
           (op->asked.text == NULL || pl_get_le32(run->epochs.data + at) != 0);
}

int pl_search_add_up_epochs(const struct pl_operation *op, struct pl_snapshot *snapshot, uint16_t group,
                            uint32_t partition_count, uint64_t *out)
{
    struct pl_span span = pl_read_span(op, partition_count);
    struct pl_ownership ownership;
    int rc = pl_snapshot_renew(snapshot);

    if (rc == 0)
        rc = pl_ownership_read(snapshot, group, &ownership);
    *out = 0;
    for (uint32_t partition = span.first; partition <= span.last && rc == 0; partition++) {
        if (!pl_search_covers(op, partition))
            continue;
        *out += pl_ownership_epoch(&ownership, partition);
        rc = pl_ownership_epoch(&ownership, partition) == 0 ? PL_ENOTLEADER : 0;
    }
    return rc;
}
