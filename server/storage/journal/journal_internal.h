/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_JOURNAL_JOURNAL_INTERNAL_H
#define PL_STORAGE_JOURNAL_JOURNAL_INTERNAL_H

#include "storage/journal/journal_segment.h"

/** What a cursor may see of a journal. */

const struct pl_journal_files *pl_journal_files_of(const struct pl_journal *journal);

/**
 * The newest live segment that begins at or before `position`, and where the one after it begins
 * (UINT64_MAX: it is
 * the last). False: trimmed.
 */
bool pl_journal_find(const struct pl_journal *journal, uint64_t position, struct pl_journal_segment *segment,
                     uint64_t *next_start);

#endif
