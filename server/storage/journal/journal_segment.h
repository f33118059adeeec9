/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_JOURNAL_JOURNAL_SEGMENT_H
#define PL_STORAGE_JOURNAL_JOURNAL_SEGMENT_H

#include "storage/journal/journal_record.h"

#include <stdatomic.h>

/**
 * A segment's file, from its making to its removal:
 *
 *     7.making ──▸ 7.reserve ──▸ 12.journal ──▸ 8.reserve ──▸ ... or removed
 *        zeros,       a spare,      header synced,   recycled: its old bytes need not
 *        synced       numbered      then renamed,    be replaced by zeros again
 *                     on its own    then the name
 *                                   synced
 *
 * A live segment is complete (its END synced) before the next one gets its name. So only the last one can
 * have a torn tail, and a segment with a live name always has a sound header. Numbers are 16 hexadecimal
 * digits.
 */

/** Where segments live. */
struct pl_journal_files {
    const struct pl_disk *disk;
    const char *dir;
    struct pl_file *names; /* `dir` itself, open as long as the journal */
    uint64_t identity;
};

struct pl_journal_segment {
    struct pl_file *file; /* NULL: not open */
    uint64_t number;      /* a live one's sequence, or a spare's own number */
    uint64_t start;       /* live: position of the first record */
    uint64_t bytes;       /* of the file */
};

/** Room for records, without the bytes for the END. */
static inline uint64_t pl_journal_segment_room(const struct pl_journal_segment *segment)
{
    return segment->bytes - PL_JOURNAL_DATA_OFFSET - PL_JOURNAL_RECORD_HEADER_BYTES;
}

/** The number in a name such as `000000000000000c.journal`; false when it is no such name. */
bool pl_journal_segment_number(const char *name, const char *suffix, uint64_t *number);

/** The path, which the caller frees, or NULL. `suffix` is ".journal", ".reserve", ".making" or ".damaged". */
char *pl_journal_segment_path(const struct pl_journal_files *files, uint64_t number, const char *suffix);

/** Make a spare. The work is paced unless `*is_urgent`, which another thread may change. PL_EFULL leaves nothing behind. */
int pl_journal_segment_make(const struct pl_journal_files *files, uint64_t number, uint64_t bytes,
                            const atomic_bool *is_urgent, struct pl_journal_segment *spare,
                            struct pl_reason *why);

/** Open a file that is there, for writing; its size becomes `bytes`. */
int pl_journal_segment_open(const struct pl_journal_files *files, uint64_t number, const char *suffix,
                            struct pl_journal_segment *segment, struct pl_reason *why);

/** Turn a spare into the live segment `sequence`. After a failure it may be either of the two. */
int pl_journal_segment_begin(const struct pl_journal_files *files, struct pl_journal_segment *spare,
                             uint64_t sequence, uint64_t start, uint32_t generation, struct pl_reason *why);

/**
 * Give a live segment that is no longer written the name of a spare, and sync the name. PL_EUNSURE: the sync
 * failed.
 */
int pl_journal_segment_recycle(const struct pl_journal_files *files, uint64_t sequence, uint64_t number,
                               struct pl_reason *why);

/**
 * Remove a live or spare segment (not open) by its suffix, and sync that. A missing one counts as removed.
 * PL_EUNSURE: the sync failed.
 */
int pl_journal_segment_remove(const struct pl_journal_files *files, uint64_t number, const char *suffix,
                              struct pl_reason *why);

void pl_journal_segment_close(const struct pl_journal_files *files, struct pl_journal_segment *segment);

#endif
