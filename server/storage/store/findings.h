/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_FINDINGS_H
#define PL_STORAGE_STORE_FINDINGS_H

#include "storage/store/state.h"

/**
 * A *finding* is a read or write that has met damage. Operators see the store as damaged until a scrub clears its findings.
 * pl_store_is_corrupt() stays true even then, because a destroyed page can remain among the discarded keys. Any thread.
 */

/** How many findings there have been since the store was opened. */
uint64_t pl_store_count_findings(const struct pl_store *store);

/** True if any finding is not cleared. */
bool pl_store_has_findings(const struct pl_store *store);

/** A scrub that began after the first `count` findings has found nothing. Has no effect while damage prevents writes. */
void pl_store_clear_findings(struct pl_store *store, uint64_t count);

/**
 * One step of pl_snapshot_verify_pieces(): verify the newest piece whose number is below `*number`, and give its number and
 * its size. PL_ENOTFOUND: there is none. PL_ECORRUPT.
 */
int pl_snapshot_verify_older_piece(struct pl_snapshot *snapshot, uint64_t *number, size_t *size_bytes);

/* For state.c, which knows what a snapshot consists of. */
int pl_txn_verify_older_piece(struct pl_txn *txn, uint64_t *number, size_t *size_bytes);

#endif
