/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_FENCE_H
#define PL_MODEL_FENCE_H

#include "base/bytes.h"

#include <pthread.h>
#include <stdatomic.h>

/**
 * After its journal was cut, a node may lack changes that other regions know of. Its global tables would then be detached, and
 * writes that they had accepted meanwhile would never be replicated. So while the node's fence is up, each global table refuses
 * writes until it is admitted (engine/region/confirm.h). A table is named by its own incarnation.
 *
 * Any thread may call these functions. pl_fence_is_up() and pl_fence_blocks() also take NULL, for a fence that is down.
 */
struct pl_fence {
    atomic_bool is_up;
    pthread_mutex_t lock;
    struct pl_buf admitted; /* incarnations, each a little-endian u64 */
};

/** The fence is zeroed, and begins down. */
void pl_fence_init(struct pl_fence *fence);
void pl_fence_deinit(struct pl_fence *fence);

/** Call it before other threads use the fence. `admitted` is what pl_fence_copy() gave, or empty. PL_ENOMEM. */
int pl_fence_raise(struct pl_fence *fence, struct pl_bytes admitted);

/** Admit all tables, including future ones. */
void pl_fence_lower(struct pl_fence *fence);

static inline bool pl_fence_is_up(const struct pl_fence *fence)
{
    return fence != NULL && atomic_load_explicit(&fence->is_up, memory_order_relaxed);
}

bool pl_fence_blocks(struct pl_fence *fence, uint64_t incarnation);

/** Let the table with this incarnation accept writes. PL_ENOMEM. */
int pl_fence_admit(struct pl_fence *fence, uint64_t incarnation);

/** Append the admitted incarnations. A lack of memory shows in pl_buf_status(). */
void pl_fence_copy(struct pl_fence *fence, struct pl_buf *out);

#endif
