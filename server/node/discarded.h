/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_DISCARDED_H
#define PL_NODE_DISCARDED_H

#include "node/host.h"

/** What a trigger loses in this group's partitions. */
struct pl_trigger_loss {
    uint64_t records, dead_letters;
    bool is_incomplete;    /* counting has failed, or has not seen all records, so these are lower bounds */
    bool has_other_groups; /* which may lose more */
};

/** `kept` is what the trigger becomes, or NULL if it is removed. Call it on the shard's thread. Takes up to 200 ms. */
struct pl_trigger_loss pl_host_count_loss(struct pl_host *host, struct pl_table *table,
                                          const struct pl_trigger *trigger, const struct pl_trigger *kept);

/** Warn of the loss, if there is any. */
void pl_trigger_loss_log(struct pl_trigger_loss loss, const struct pl_logger *logger,
                         const struct pl_table *table, const struct pl_trigger *trigger,
                         const struct pl_trigger *kept);

/**
 * Log how many unhandled records and dead letters each trigger loses when the tables change from `before` to
 * `after`: by being dropped, by no longer listening to an event, or because its table is dropped. In a ring,
 * each group counts its own partitions. Also log each trigger that is paused because its module now omits it.
 *
 * Call it on the shard's thread before the cleanup can begin to delete them.
 */
void pl_host_log_discarded(struct pl_host *host, const struct pl_tables *before,
                           const struct pl_tables *after);

#endif
