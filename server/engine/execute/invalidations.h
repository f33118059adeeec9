/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_INVALIDATIONS_H
#define PL_ENGINE_EXECUTE_INVALIDATIONS_H

#include "base/clock.h"
#include "model/scope.h"

/**
 * What a shard's writes have changed, for caches: a circular buffer of scopes, in memory only. The shard's thread appends, and
 * any thread reads. The shard never waits for a reader; one that is too slow finds a gap.
 *
 * The buffer exists from the first read until a minute after the last. Without it, a batch costs one atomic instruction.
 */
struct pl_invalidations;

enum { PL_INVALIDATIONS_CAPACITY = (16 << 20) / sizeof(struct pl_scope) };

/** `capacity` counts scopes, and is a power of two. NULL: no memory. */
struct pl_invalidations *pl_invalidations_new(uint32_t capacity);
/** NULL is allowed. */
void pl_invalidations_free(struct pl_invalidations *invalidations);

/* The shard's thread: begin, add each change, end. The changes must be visible by then, and not yet acknowledged. */

/** False: there is no buffer, so leave out the other two. */
bool pl_invalidations_begin(struct pl_invalidations *invalidations);
/** Append the scopes of the change's items, entries of global indexes, and write locks. */
void pl_invalidations_add(struct pl_invalidations *invalidations, struct pl_bytes change);
/** True: a reader has asked to be notified. */
bool pl_invalidations_end(struct pl_invalidations *invalidations);

/** Free a buffer that nobody reads. */
void pl_invalidations_tick(struct pl_invalidations *invalidations, uint64_t now_ns);

/* Any thread. */

struct pl_invalidations_position {
    uint64_t buffer; /* its random id; 0: none */
    uint64_t count;  /* of the scopes before the position */
};

struct pl_invalidations_read {
    struct pl_invalidations_position position; /* moves behind what is read */
    uint32_t count_max;
    uint64_t now_ns;
    const struct pl_random *random;
    bool wants_notice; /* of the next scope, if there is none now */

    bool has_more;
    bool has_gap; /* the position is not in the buffer, and has moved to its end */
};

/** Append the scopes after the position to `out`. PL_ENOMEM. */
int pl_invalidations_read(struct pl_invalidations *invalidations, struct pl_invalidations_read *read,
                          struct pl_buf *out);

#endif
