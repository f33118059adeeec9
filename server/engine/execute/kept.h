/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_KEPT_H
#define PL_ENGINE_EXECUTE_KEPT_H

#include "engine/records/early_expiry.h"

/** What has become of an item that was kept after another region had expired it (engine/records/early_expiry.h). */
enum pl_kept_fate {
    PL_KEPT_REPLACED, /* it has expired here too, or was written again */
    PL_KEPT_EXPIRING, /* it is about to expire here */
    PL_KEPT_MISSED,   /* the other regions must get it again */
};

/** `work` and `at` are from pl_kept_next(). Returns the fate or an error. `*stored` is the item's version, unless it is replaced. */
int pl_kept_find_fate(const struct pl_version_work *work, struct pl_timestamp at, int64_t now_ms,
                      struct pl_stored_version *stored);

#endif
