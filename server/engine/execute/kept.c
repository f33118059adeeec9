/* SPDX-License-Identifier: MIT */
#include "engine/execute/kept.h"

#include "base/trusted_clock.h"
#include "engine/execute/expiry.h"

int pl_kept_find_fate(const struct pl_version_work *work, struct pl_timestamp at, int64_t now_ms,
                      struct pl_stored_version *stored)
{
    struct pl_item item;
    int rc = pl_place_get(&work->item_place, work->view, &item);

    if (rc == 0)
        rc = pl_version_get(work, true, stored);
    if (rc != 0)
        return rc == PL_ENOTFOUND ? PL_KEPT_REPLACED : rc;
    if (pl_timestamp_compare(stored->version.at, at) != 0)
        return PL_KEPT_REPLACED;
    return pl_expiry_is_due(work->table, item, now_ms + PL_CLOCK_STEP_MS) ? PL_KEPT_EXPIRING : PL_KEPT_MISSED;
}
