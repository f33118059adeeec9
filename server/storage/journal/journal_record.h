/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_JOURNAL_JOURNAL_RECORD_H
#define PL_STORAGE_JOURNAL_JOURNAL_RECORD_H

#include "storage/journal/journal.h"

/**
 * The journal's bytes. All integers little-endian, all records on 8-byte borders.
 *
 *     segment   header, alone in its first 4096 bytes │ record │ record │ ... │ END │ leftovers
 *
 *     header    0 magic "PLJOURN\n"   8 format u32   12 zero u32   16 identity   24 sequence
 *               32 start (position of the first record)   40 bytes (size of the file)
 *               48 generation u32   52 zero u32   56 checksum u64, XXH3-64 over the 56 before
 *
 *     record    0 checksum u64, over all that follows      8 length u32 of the payload
 *               12 kind u8   13 zero u8   14 partition u16 16 index   24 term   32 position
 *               40 durable   48 generation u32   52 check u32, over bytes 8 to 52
 *               56 payload, then zeros up to the next border
 *
 * Leftovers are zeros, the old contents of a recycled segment, or a tail that was cut. They cannot be taken for
 * live records: positions are never used again, and what was cut has a lower generation than what follows it.
 *
 * Both checksums are seeded with the journal's identity, a random number, so nothing that a client stores
 * looks like a record. The second one covers only the header. It shows quickly that bytes are no record when
 * a damaged segment is searched for records behind the damage.
 */

enum {
    PL_JOURNAL_FORMAT = 1,
    PL_JOURNAL_ALIGN = 8,
    PL_JOURNAL_RECORD_HEADER_BYTES = 56,
    PL_JOURNAL_SEGMENT_HEADER_BYTES = 64,
    PL_JOURNAL_DATA_OFFSET = 4096, /* a torn write of records cannot touch the header's page */
};

/** Bytes that a record with such a payload takes. */
static inline uint64_t pl_journal_record_bytes(uint64_t payload_len)
{
    return (PL_JOURNAL_RECORD_HEADER_BYTES + payload_len + PL_JOURNAL_ALIGN - 1) &
           ~(uint64_t)(PL_JOURNAL_ALIGN - 1);
}

/** Write all but `durable` and the checksums. pl_journal_record_stamp() adds those when the batch is written. */
void pl_journal_record_encode(char *to, const struct pl_journal_record *record);

/** Complete an encoded record and return its length. */
uint64_t pl_journal_record_stamp(char *at, uint64_t identity, uint64_t durable);

/** Does this header at least claim to stand at `position`? It is a cheap test: true proves nothing. */
static inline bool pl_journal_record_claims(const char *at, uint64_t position)
{
    return pl_get_le64(at + 32) == position;
}

/**
 * How many bytes of `in` are needed to check the record at its front. 0 when the header is not sound or does
 * not stand at `position`. Needs PL_JOURNAL_RECORD_HEADER_BYTES of `in`.
 */
uint64_t pl_journal_record_peek(struct pl_bytes in, uint64_t identity, uint64_t position);

/** The record at the front of `in`; the payload is a view into it. False when it is not whole and sound. */
bool pl_journal_record_decode(struct pl_bytes in, uint64_t identity, uint64_t position,
                              struct pl_journal_record *record);

/**
 * The size of the incomplete record at the front of `in`, or the size of a header if its header is incomplete
 * too. 0: nothing shows that a record of `generation` or a later one was begun at `position`.
 */
uint64_t pl_journal_record_torn_bytes(struct pl_bytes in, uint64_t identity, uint64_t position,
                                      uint32_t generation);

struct pl_journal_header {
    uint64_t identity;
    uint64_t sequence;
    uint64_t start;
    uint64_t bytes;
    uint32_t generation;
};

void pl_journal_header_encode(char to[PL_JOURNAL_SEGMENT_HEADER_BYTES],
                              const struct pl_journal_header *header);

/**
 * PL_ECORRUPT: not a sound header. PL_EFORMAT: sound, but of a newer version. `*format` (may be NULL) is set
 * for the latter.
 */
int pl_journal_header_decode(const char from[PL_JOURNAL_SEGMENT_HEADER_BYTES],
                             struct pl_journal_header *header, uint32_t *format);

#endif
