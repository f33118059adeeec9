/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_JOURNAL_JOURNAL_READER_H
#define PL_STORAGE_JOURNAL_JOURNAL_READER_H

#include "storage/journal/journal_record.h"

/** Reads one segment's records in order, through a window that grows up to the largest record. */
struct pl_journal_reader {
    const struct pl_disk *disk;
    struct pl_file *file; /* not ours */
    uint64_t identity;
    uint64_t start;      /* position of the segment's first record */
    uint64_t limit;      /* file offset behind which nothing is read */
    uint64_t offset;     /* file offset of the next record */
    uint32_t generation; /* of the last record (at first: of the header): it never goes down */
    char *window;
    size_t window_capacity;
    uint64_t window_offset;
    size_t window_len;
};

/** Begin with another segment and keep the window's memory. Zeroed memory is a reader without a segment. */
void pl_journal_reader_aim(struct pl_journal_reader *reader, struct pl_file *file, uint64_t start,
                           uint64_t limit, uint32_t generation);

static inline uint64_t pl_journal_reader_position(const struct pl_journal_reader *reader)
{
    return reader->start + (reader->offset - PL_JOURNAL_DATA_OFFSET);
}

/**
 * The next record, END included. `payload` is a view, good until the next call. PL_ENOTFOUND: there is no
 * record of this segment at `offset`, and the reader has not moved.
 */
int pl_journal_reader_next(struct pl_journal_reader *reader, struct pl_journal_record *record,
                           struct pl_reason *why);

/** pl_journal_record_torn_bytes() at `offset`, after pl_journal_reader_next() has found no record there. */
int pl_journal_reader_torn_bytes(struct pl_journal_reader *reader, uint64_t *bytes, struct pl_reason *why);

/**
 * The next sound record of any generation at or after `offset`, whatever stands in between. Steps behind its
 * header only, so that records inside a false record are found too. PL_ENOTFOUND: no more.
 */
int pl_journal_reader_search(struct pl_journal_reader *reader, struct pl_journal_record *record,
                             struct pl_reason *why);

void pl_journal_reader_deinit(struct pl_journal_reader *reader);

#endif
