/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_PIECE_CURSOR_H
#define PL_STORAGE_STORE_PIECE_CURSOR_H

#include "storage/store/discards.h"
#include "storage/store/piece.h"

/** Finds records in one piece, and walks over them. */

struct pl_page_probe;

/** Views that are good as long as the piece is. */
struct pl_run_record {
    struct pl_bytes key, value;
    bool is_tombstone;
};

/** Its size in a piece. */
static inline size_t pl_run_record_bytes(const struct pl_run_record *record)
{
    return PL_PIECE_RECORD_HEAD_BYTES + record->key.len + record->value.len;
}

/**
 * pl_bytes_compare() for the keys of a search. They begin with what their table has in common and go on with a
 * hash (model/key.h), so the first 16 bytes tell nearly all of them apart.
 */
static inline int pl_run_compare(struct pl_bytes a, struct pl_bytes b)
{
    uint64_t of_a, of_b;

    if (a.len < 2 * sizeof of_a || b.len < 2 * sizeof of_b)
        return pl_bytes_compare(a, b);
    of_a = pl_get_be64(a.data);
    of_b = pl_get_be64(b.data);
    if (of_a == of_b) {
        of_a = pl_get_be64(a.data + sizeof of_a);
        of_b = pl_get_be64(b.data + sizeof of_b);
    }
    if (of_a == of_b)
        return pl_bytes_compare(a, b);
    return of_a < of_b ? -1 : 1;
}

/** A binary search in the index, in steps, so that several searches can wait for memory together. */
struct pl_piece_search {
    const struct pl_piece *piece;
    struct pl_bytes key;
    struct pl_piece_hint hint;
    uint32_t block, count; /* the key is in one of `count` blocks from `block` on */
};

struct pl_piece_search pl_piece_search_begin(const struct pl_piece *piece, struct pl_bytes key);
/** Prefetches what the next step needs. False: `block` is the result. */
bool pl_piece_search_step(struct pl_piece_search *search);
/** All steps. The result is advice, because the index is not verified. */
uint32_t pl_piece_find_block(const struct pl_piece *piece, struct pl_bytes key);

struct pl_piece_cursor {
    struct pl_run_record record; /* where it stands */
    const struct pl_piece *piece;
    struct pl_bytes records; /* of the block */
    uint32_t block;
    uint32_t walked_bytes, ahead_bytes; /* since the seek; of those that follow, how many were read ahead */

    /* Set by the caller. */
    bool is_walk; /* so even its first block is read ahead, if that is long */
    bool scrubs;  /* a walk also verifies its share of the filter */
    const struct pl_discards
        *discards; /* a walk upwards passes damage that lies within one of these; may be NULL */
    const struct pl_page_probe *probe; /* see store.h; may be NULL */
    struct pl_bytes cached;            /* with a probe: pages that are known to be. Empty at first */
};

/* PL_ENOTFOUND: the piece has no such record. PL_ECORRUPT. */
int pl_piece_seek(struct pl_piece_cursor *cursor, const struct pl_piece *piece, struct pl_bytes at_least);
int pl_piece_seek_before(struct pl_piece_cursor *cursor, const struct pl_piece *piece, struct pl_bytes below);
/** A walk that goes `by` 1 or -1 comes from the neighbouring piece. */
int pl_piece_enter(struct pl_piece_cursor *cursor, const struct pl_piece *piece, int by);
int pl_piece_step(struct pl_piece_cursor *cursor, int by);
/** Go to the first record of a block of `cursor->piece`. */
int pl_piece_seek_block(struct pl_piece_cursor *cursor, uint32_t block);

/** An estimate from the index, which leaves out spans that are smaller than a block. */
uint64_t pl_piece_count_discarded(const struct pl_piece *piece, const struct pl_discards *discards);

#endif
