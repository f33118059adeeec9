/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_TEXT_MEMORY_H
#define PL_ENGINE_TEXT_MEMORY_H

#include "base/error.h"

/**
 * Who pays for an inverted index. `charge` is called before the index takes memory, and may refuse by returning false. It is
 * called with a negative number when memory is returned, and then its result is ignored. It may be NULL.
 */
struct pl_text_budget {
    bool (*charge)(void *context, int64_t bytes);
    void *context;
};

/** The allocations of one index, counted with the allocator's overhead. */
struct pl_text_memory {
    struct pl_text_budget budget;
    uint64_t bytes;
};

/** Grow the block whose pointer is at `block`. That is NULL if `old_size` is 0. PL_ELIMIT and PL_ENOMEM leave it unchanged. */
int pl_text_memory_resize(struct pl_text_memory *memory, void *block, size_t old_size, size_t new_size);

/** Let the array whose pointer is at `array` hold `count` elements of `size` bytes. New ones are not zeroed. PL_ELIMIT, PL_ENOMEM. */
int pl_text_memory_reserve(struct pl_text_memory *memory, void *array, uint32_t *capacity, uint64_t count,
                           size_t size);

void pl_text_memory_free(struct pl_text_memory *memory, void *block, size_t size);

#endif
