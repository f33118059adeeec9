/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_BLOCK_H
#define PL_BASE_BLOCK_H

#include <stddef.h>

/**
 * Blocks of memory for large structures that are accessed at random. A block of PL_BLOCK_HUGE_BYTES or more comes straight
 * from the kernel, in huge pages if it has them, and goes back there when it is freed. Smaller ones come from the heap.
 */
enum { PL_BLOCK_HUGE_BYTES = 2 << 20 };

/** NULL: no memory. */
void *pl_block_new(size_t bytes);

/** `bytes` must be the size that the block was made with. */
void pl_block_free(void *block, size_t bytes);

#endif
