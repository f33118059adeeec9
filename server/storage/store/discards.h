/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_DISCARDS_H
#define PL_STORAGE_STORE_DISCARDS_H

#include "base/bytes.h"

/**
 * Deletes all records of a keyspace with one write. A key's first seven bytes are its *span*, which is a keyspace's part in one partition:
 *
 *     key      partition u16 ▸ kind u8 ▸ id u32 ▸ ...
 *     marker   00 00 06 "discarded" ▸ kind u8 ▸ id u32          with an empty value
 *
 * A marker is an ordinary record, so it is journaled and replicated, and it stays for good. From its write on, a snapshot's walks across
 * keyspaces skip that one (state.h). So replicas look alike, although each removes the records in its own time: flushes and merges
 * leave them out, and compaction deletes those in the tree. A read within the keyspace may find any of its records, or none. So its id
 * must never be used again.
 */
#define PL_DISCARD_PREFIX "\0\0\6discarded"
#define PL_SPAN_NONE      UINT64_MAX

enum {
    PL_SPAN_BYTES = 7,
    PL_DISCARD_PREFIX_BYTES = sizeof PL_DISCARD_PREFIX - 1,
    PL_DISCARD_MARKER_BYTES = PL_DISCARD_PREFIX_BYTES + 5,
};

/** As a number, in the order of keys. PL_SPAN_NONE: the key is too short. */
static inline uint64_t pl_span_of(struct pl_bytes key)
{
    return key.len > PL_SPAN_BYTES ? pl_get_be64(key.data) >> 8 : PL_SPAN_NONE;
}

/** The least key of the span, as a view of `room`. */
static inline struct pl_bytes pl_span_start(uint64_t span, char room[PL_SPAN_BYTES + 1])
{
    pl_put_be64(room, span << 8);
    return pl_bytes(room, PL_SPAN_BYTES + 1);
}

/** The key of the marker for the span's keyspace, as a view of `room`. */
struct pl_bytes pl_discard_marker(uint64_t span, char room[PL_DISCARD_MARKER_BYTES]);
bool pl_discard_is_marker(struct pl_bytes key);

/** The keyspaces that have a marker. Zeroes are an empty set. */
struct pl_discards {
    uint64_t *keyspaces; /* kind and id, ascending */
    size_t count;
    uint64_t version; /* grows with each change */
};

void pl_discards_deinit(struct pl_discards *discards);

/** Add the marker's keyspace. With `is_deleted` remove it: a replica's state may be replaced by another one. PL_ENOMEM. */
int pl_discards_set(struct pl_discards *discards, struct pl_bytes marker, bool is_deleted);

/** The first discarded span from `span` on, or PL_SPAN_NONE. */
uint64_t pl_discards_next(const struct pl_discards *discards, uint64_t span);

static inline bool pl_discards_have(const struct pl_discards *discards, uint64_t span)
{
    return discards->count > 0 && span != PL_SPAN_NONE && pl_discards_next(discards, span) == span;
}

#endif
