/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_COPY_SAMPLE_H
#define PL_CLI_COPY_SAMPLE_H

#include "cli/copy/copy.h"

/**
 * Notices a side that was restored from a backup, which keeps its table IDs and its stream.
 *
 * The sample has the last copied keys, each with a hash of what was read for it. A key's slot follows from the key, so a
 * few hot keys cannot push the others out. A *check* reads the sample on both sides, and the last record of each shard
 * again. One is due on resuming, after an outage or a lost connection, and before the end. Until it is done, no key leaves
 * the sample, because the writes after an outage would otherwise replace the evidence.
 *
 * A key that differs in the source may just have changed. So may one in the target, if a crash has hidden the last
 * writes. Such a key is *unexplained* until it is copied again. Any other difference, and one that stays unexplained,
 * makes the copy compare all items before it ends.
 */

/** Remember rows whose source item, or its absence, is now in the target. PL_ENOMEM. */
int pl_copy_sample_add(struct pl_copy_table *table, const struct pl_copy_row *rows, size_t count);

/** The slot for the row's key, which then holds that key. NULL: out of memory. */
struct pl_copy_sampled *pl_copy_sample_claim(struct pl_copy_table *table, const struct pl_copy_row *row);

bool pl_copy_sample_is_check_due(const struct pl_copy_table *table);

/** Describe both sides, and check the sample. Of a finished copy, it only sets `has_changed_unseen`. */
int pl_copy_sample_check(struct pl_copy_table *table, struct pl_reason *why);

bool pl_copy_sample_has_unexplained(const struct pl_copy_table *table);

/** Stop waiting for records that would explain a key. */
void pl_copy_sample_give_up(struct pl_copy_table *table);

/** Set `must_compare`, and print `cause` if it was not yet set. */
void pl_copy_demand_comparison(struct pl_copy_table *table, const char *cause);

#endif
