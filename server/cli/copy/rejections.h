/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_COPY_REJECTIONS_H
#define PL_CLI_COPY_REJECTIONS_H

#include "cli/copy/copy.h"

/**
 * The keys whose last write the target has rejected. The cause can pass, as when the holder of a unique value is deleted
 * by a later record. So these keys are copied again, and each counts in `rejected_count` until a write of it is accepted.
 *
 * The list is bounded, because the progress file has it. A rejection that it lacks counts forever, so that copy fails.
 */

/** Count the row's key unless it is known, and set `*is_new`. Workers must hold the copy's lock. PL_ENOMEM. */
int pl_copy_rejections_add(struct pl_copy_table *table, const struct pl_copy_row *row, bool is_delete,
                           bool *is_new);

/** The target now has what was last read for this key, which need not be in the list. */
void pl_copy_rejections_remove(struct pl_copy_table *table, struct pl_bytes canonical_key);

/** Copy all keys of the list again, and set `next_retry_ms`. It does nothing unless the table's phase is FOLLOWING. */
int pl_copy_rejections_retry(struct pl_copy_table *table, struct pl_reason *why);

void pl_copy_rejections_deinit(struct pl_copy_rejections *rejections);

#endif
