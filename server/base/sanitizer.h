/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_SANITIZER_H
#define PL_BASE_SANITIZER_H

#include <stdalign.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

/**
 * AddressSanitizer sees a buffer or an arena's chunk as one block, which stays valid while it is reused. So in its
 * build, their owners poison the bytes that are not in use, and move the block when views into it become invalid.
 */
#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/asan_interface.h>
#define PL_SANITIZED         1
#define PL_POISON(at, len)   __asan_poison_memory_region(at, len)
#define PL_UNPOISON(at, len) __asan_unpoison_memory_region(at, len)
#else
#define PL_SANITIZED         0
#define PL_POISON(at, len)   ((void)(at), (void)(len))
#define PL_UNPOISON(at, len) ((void)(at), (void)(len))
#endif

/**
 * Replace `block` by another one of `size_bytes`, which gets its first `kept_bytes`. Without memory, it returns `block`.
 * It avoids malloc(), because the tests that count allocations or make them fail must not notice it.
 */
static inline void *pl_sanitizer_move(void *block, size_t size_bytes, size_t kept_bytes)
{
    void *moved;

    if (posix_memalign(&moved, alignof(max_align_t), size_bytes) != 0) {
        PL_UNPOISON(block, size_bytes);
        return block;
    }
    memcpy(moved, block, kept_bytes);
    free(block);
    return moved;
}

#endif
