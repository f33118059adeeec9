/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_ARCHIVE_LOG_SCAN_H
#define PL_CLI_ARCHIVE_LOG_SCAN_H

#include "cli/archive/commit.h"

#define PL_CURSOR_OF_NEW_GROUP "new" /* of a group that was formed while the archive ran */

/**
 * Note in `commit` what the data of a reply to LOG says about restorable times: stamps of wrong clocks, and partitions that were
 * gained from other groups. The group is in `commit`, and still has the `through_ms` from before the reply. Groups may be added,
 * which invalidates pointers into their list. PL_ECORRUPT, PL_EFORMAT, PL_ENOMEM.
 */
int pl_archive_scan_log(struct pl_archive_commit *commit, uint64_t group_id, struct pl_bytes data,
                        struct pl_reason *why);

#endif
