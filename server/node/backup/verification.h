/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_BACKUP_VERIFICATION_H
#define PL_NODE_BACKUP_VERIFICATION_H

#include "engine/verify/verify.h"
#include "node/replica/replica.h"

/** CHECK of the partitions that one replica owns (engine/verify/verify.h). Zeroes are a new one. */
struct pl_verification {
    struct pl_verify verify; /* the caller opens and renews its `snapshot` */
    struct pl_ownership ownership;
    struct pl_tables *tables;
    struct pl_buf sentences;
    struct pl_buf sums; /* `verify.sums` may point here. They become the report's "index_sums" */
};

/** On the shard's thread, at the moment that the snapshot shows: copy the counters and the tables. PL_ENOMEM. */
int pl_verification_copy(struct pl_verification *verification, struct pl_replica *replica);

/**
 * On a worker: verify, and append the report, which is a JSON object. Fails as pl_verify(). With `needs_all`, PL_EMOVED if
 * other groups own some partitions, or have left a transaction or index entries unfinished.
 */
int pl_verification_run(struct pl_verification *verification, const struct pl_replica *replica,
                        bool needs_all, struct pl_buf *report);

/** Also closes the snapshot. */
void pl_verification_deinit(struct pl_verification *verification);

#endif
