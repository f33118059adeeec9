/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_BACKUP_SNAPSHOT_SUM_H
#define PL_NODE_BACKUP_SNAPSHOT_SUM_H

#include "base/bytes.h"
#include "base/error.h"

/**
 * Puts together what several groups have read (snapshot_part.h). `sum` is JSON, and empty at first. PL_ENOMEM, or PL_EIO if a
 * part cannot be read or does not fit.
 */

/** Add the item counts of a backup's manifest. All else stays as in the first one, which is the meta group's. */
int pl_snapshot_sum_manifest(struct pl_buf *sum, struct pl_bytes manifest);

/** Add a report of CHECK. Its faults begin with the group's name. */
int pl_snapshot_sum_report(struct pl_buf *sum, uint16_t group, struct pl_bytes report);

/** After the last report: replace the sums of global indexes (engine/verify/verify.h) with a fault for each difference. */
int pl_snapshot_sum_compare_indexes(struct pl_buf *sum);

/** Add one fault to a report. */
int pl_snapshot_sum_fault(struct pl_buf *sum, const char *fault);

/** Add a replica that was not compared, to the array `not_compared`. A report has that only when it is needed. */
int pl_snapshot_sum_omission(struct pl_buf *sum, const char *omission);

/** The value of `chain` before the first block. */
uint64_t pl_snapshot_sum_chain(struct pl_bytes manifest);

/** Replace `json` with the backup's next row, which is a block of `records`. */
int pl_snapshot_sum_block(struct pl_bytes records, uint64_t *chain, struct pl_buf *json);

#endif
