/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_PIECE_H
#define PL_STORAGE_STORE_PIECE_H

#include "storage/disk/disk.h"
#include "storage/store/filter.h"
#include "storage/store/pacer.h"

#include <limits.h>

/**
 * A piece is a file of records in the order of their keys. It is written once (piece_writer.h), and read through a map by any thread.
 *
 *     file     blocks ▸ zeroes up to a multiple of 64 ▸ filter (filter.h) ▸ index ▸ tails ▸ digest u64          (little-endian)
 *     block    checksum u64 ▸ records of about 1 KiB in all, or one longer record
 *     record   key length u16 ▸ value length u32 (all ones: a tombstone) ▸ key ▸ value
 *     index    an entry for each block, and one for their end: hint u64 u64 ▸ block's offset u32 ▸ tail's offset u32
 *
 * A hint is the first 16 bytes of the block's first key, as two numbers. Where the key before it has the same hint, the tail has as many
 * further bytes as tell the two apart. The filter has each key, and each distinct beginning of PL_PIECE_PREFIX_BYTES.
 *
 * A block's checksum depends on its number and on the piece. A search trusts only verified blocks, and the index merely says where to
 * begin. So damage gives PL_ECORRUPT, and never hides a record.
 */
enum {
    PL_PIECE_PREFIX_BYTES = 15,
    PL_PIECE_BLOCK_BYTES = 1024,
    PL_PIECE_CHECKSUM_BYTES = 8,
    PL_PIECE_RECORD_HEAD_BYTES = 6,
    PL_PIECE_HINT_BYTES = 16,
    PL_PIECE_ENTRY_BYTES = PL_PIECE_HINT_BYTES + 8,
};

#define PL_PIECE_TOMBSTONE UINT32_MAX

/** What the list of runs says about a piece. The file repeats only the digest. */
struct pl_piece_facts {
    uint64_t number; /* in its name */
    uint64_t file_bytes;
    uint64_t digest; /* of the blocks' checksums, and of all that follows the blocks */
    uint64_t
        dead_bytes; /* of its tombstones, and of the older records that it hides, as estimated when it was written */
    uint32_t data_bytes; /* of the blocks */
    uint32_t record_count, block_count, filter_block_count;
};

struct pl_piece {
    struct pl_filter filter;
    const uint8_t *map; /* NULL: not mapped yet */
    const uint8_t *index;
    struct pl_bytes tails;
    struct pl_piece_facts facts;
    uint32_t list_count;                        /* of the lists that name it; the worker's */
    uint64_t discarded_bytes, discards_version; /* as of that version of the store's discards; the worker's */
    uint16_t last_key_len;
    char last_key[];
};

/** Where the pieces of one store are. */
struct pl_piece_folder {
    const struct pl_disk *disk;
    const char *store_path; /* piece 7 of `data/0.mdb` is `data/0.mdb-piece-7` */
    uint64_t seed;          /* differs between stores */
    struct pl_pacer *pacer; /* of the store */
};

#define PL_PIECE_NAME_INFIX "-piece-"

/** Returns `path`. One that is too long becomes empty, so that it names no other file. */
const char *pl_piece_path(const struct pl_piece_folder *folder, uint64_t number, char path[PATH_MAX]);

/** Failures are ignored, because the next start removes what no list names. */
void pl_piece_remove(const struct pl_piece_folder *folder, uint64_t number);

/** Not mapped yet. NULL: no memory. */
struct pl_piece *pl_piece_new(const struct pl_piece_facts *facts, struct pl_bytes last_key);
/** Unmaps it, and leaves the file. NULL is allowed. */
void pl_piece_free(struct pl_piece *piece);

/** No descriptor stays open. PL_ECORRUPT: the file is missing, cut, or another piece. */
int pl_piece_open(struct pl_piece *piece, const struct pl_piece_folder *folder, struct pl_reason *why);
/** The same if the file is open already. */
int pl_piece_map(struct pl_piece *piece, const struct pl_piece_folder *folder, struct pl_file *file,
                 struct pl_reason *why);

/** Read all of it. False: a byte has changed, or cannot be read. */
bool pl_piece_is_intact(const struct pl_piece *piece);

static inline struct pl_bytes pl_piece_last_key(const struct pl_piece *piece)
{
    return pl_bytes(piece->last_key, piece->last_key_len);
}

/* ---- what the writer and the readers share ---- */

struct pl_piece_hint {
    uint64_t high, low;
};

struct pl_piece_hint pl_piece_hint_of(struct pl_bytes key);
uint64_t pl_piece_seed(const struct pl_piece_folder *folder, uint64_t number);
uint64_t pl_piece_checksum(uint64_t seed, uint32_t block, struct pl_bytes records);
/** Add a block's checksum, or last of all the checksum of what follows the blocks. The digest begins as 0. */
uint64_t pl_piece_add_to_digest(uint64_t digest, uint64_t checksum);

static inline const uint8_t *pl_piece_entry(const struct pl_piece *piece, uint32_t block)
{
    return piece->index + (size_t)block * PL_PIECE_ENTRY_BYTES;
}

/** The bytes of the blocks from `first` up to `end`, which is excluded. Unverified, and empty if the index is impossible there. */
struct pl_bytes pl_piece_blocks(const struct pl_piece *piece, uint32_t first, uint32_t end);

/** The verified records of a block. PL_ECORRUPT. */
int pl_piece_read_block(const struct pl_piece *piece, uint32_t block, struct pl_bytes *out);

#endif
