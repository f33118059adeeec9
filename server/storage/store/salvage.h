/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_SALVAGE_H
#define PL_STORAGE_STORE_SALVAGE_H

#include "storage/store/checkpoint.h"

/**
 * Ask before pl_salvage(). Returns 1 if the journal is damaged before its newest checkpoint, and that is a partial one, whose facts are
 * then in `newest`. A cut could take away the records that complete its transactions. Otherwise 0, or the failure to read the journal.
 */
int pl_salvage_would_tear(const struct pl_disk *disk, const char *folder, struct pl_checkpoint_facts *newest,
                          struct pl_reason *why);

/**
 * As pl_journal_cut(), but the newest CHECKPOINT record survives, because the pages and pieces of earlier ones may be gone. So writes from
 * behind the cut stay if the store has them already. The record waits in the file `kept-checkpoint` of the journal's folder meanwhile.
 */
int pl_salvage(const struct pl_disk *disk, const char *folder, uint64_t *end, struct pl_reason *why);

bool pl_salvage_is_unfinished(const struct pl_disk *disk, const char *folder);

/** If pl_salvage() was interrupted, put its record back. PL_ECORRUPT: the journal is still damaged. It must not be open. */
int pl_salvage_finish(const struct pl_disk *disk, const char *folder, struct pl_reason *why);

#endif
