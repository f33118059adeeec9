/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_VECTOR_HITS_H
#define PL_MODEL_VECTOR_HITS_H

#include "model/operation.h"

/**
 * The result of a SEARCH, as `reply.text` holds it: hits one after another, the nearest first.
 *
 *     hit = score f64 ▸ rank f64 ▸ size_bytes u32 ▸ key length u32 ▸ item length u32 ▸ key ▸ item
 *
 * If `size_bytes` has its highest bit set, the hit ends with: length u32 ▸ snippets.
 */
struct pl_hit {
    double score;
    double rank;         /* the score, negated where a higher one is nearer */
    struct pl_bytes key; /* the item's encoded primary key, which orders equal scores */
    struct pl_item item; /* projected */
    struct pl_item
        snippets; /* of a text search: for each name a list of { text, match }. Empty: none were asked for */
};

/**
 * The size of a vector search's entry without the vector, before the projection. It takes the place of the snippets, which older
 * nodes pass on, and lives in `arena`. `scratch` is cleared. PL_ENOMEM.
 */
[[nodiscard]] int pl_hit_set_entry_bytes(struct pl_hit *hit, uint32_t bytes, struct pl_arena *arena,
                                         struct pl_buf *scratch);

/** The size of the item if none was set. */
uint32_t pl_hit_entry_bytes(const struct pl_hit *hit);

enum { PL_HITS_DEFAULT = 10, PL_HITS_MAX = 100, PL_HITS_BYTES_MAX = 16 << 20 };

/** Negative if `a` comes first, and 0 for the same item with the same score. */
int pl_hit_compare(const struct pl_hit *a, const struct pl_hit *b);

/** Step over the hit at the front of `*rest`. `out` has views of its bytes. False at the end. */
bool pl_hits_take(struct pl_bytes *rest, struct pl_hit *out);

/** For bytes from another node: are they at most PL_HITS_MAX sound hits? */
bool pl_hits_are_valid(struct pl_bytes hits);

/** How many hits a SEARCH asks for. */
static inline uint32_t pl_hits_wanted(const struct pl_operation *op)
{
    return op->asked.walk.limit != 0 ? op->asked.walk.limit : PL_HITS_DEFAULT;
}

/**
 * Copy sorted hits into the operation's reply, and set its count. PL_ENOMEM; PL_EINVALID if they have more than 16 MB.
 *
 * A group's part of a ring's search instead ends with the first hit beyond that size. If that hit is among the best of the ring, the
 * whole search fails. Otherwise the later ones are not needed.
 */
int pl_hits_set_reply(struct pl_operation *op, const struct pl_hit *hits, uint32_t count);

/** Append a score as a JSON number. */
void pl_hits_write_score(struct pl_buf *out, double score);

#endif
