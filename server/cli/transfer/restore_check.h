/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_TRANSFER_RESTORE_CHECK_H
#define PL_CLI_TRANSFER_RESTORE_CHECK_H

#include "storage/store/store.h"

/**
 * Follows the records of a restore, and has each complete partition checked on a second thread (engine/verify/passing_check.h).
 * Whatever goes wrong here only means that nothing is proved.
 */
struct pl_restore_check;

/** NULL: no memory. */
struct pl_restore_check *pl_restore_check_new(struct pl_store *store, uint32_t partition_count);
/** Waits for the thread. NULL is allowed. */
void pl_restore_check_free(struct pl_restore_check *check);

/** Call this for each record that is put into the store. */
void pl_restore_check_note(struct pl_restore_check *check, struct pl_bytes key, struct pl_bytes value);

/** All records so far are committed. It may wait for the check of earlier ones, whose pages would otherwise leave the cache. */
void pl_restore_check_advance(struct pl_restore_check *check);

/** All records are committed. True if the store is proved to be sound. */
bool pl_restore_check_finish(struct pl_restore_check *check);

#endif
