/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_CHECK_H
#define PL_CLI_CHECK_H

#include "base/error.h"

/**
 * Verify a data directory that no server has open: checksums, agreement of items and indexes, counters. 0:
 * there is no fault. PL_ECORRUPT: there are faults, which the report lists. Any other failure, with `why`: it
 * could not be checked. `report` receives a JSON object in the first two cases.
 *
 * If the path holds a backup instead, its checksums and item counts are verified, with the same results.
 */
int pl_check_directory(const char *data_path, struct pl_buf *report, struct pl_reason *why);

/**
 * The repair of last resort, for damage in the journal that no power loss can cause. It drops every record
 * from the damage on, so that the directory opens again. Later writes are lost, unless the store has them. Damaged segments are kept
 * as *.damaged. `*end` is the journal position that is left. Does nothing to a sound journal.
 *
 * A member of a cluster with other nodes does not start again after a cut. Then `why` says so, else it is empty on success.
 */
int pl_check_cut_journal(const char *data_path, uint64_t *end, struct pl_reason *why);

#endif
