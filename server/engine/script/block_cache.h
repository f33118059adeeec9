/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_BLOCK_CACHE_H
#define PL_ENGINE_SCRIPT_BLOCK_CACHE_H

#include <stdlib.h>
#include <string.h>

/**
 * Small blocks that a Lua state has freed, for its next requests. Its collector frees hundreds at once, which is far more than
 * the fast path of malloc() keeps. A zeroed cache is empty. It belongs to one thread at a time.
 */
enum {
    PL_BLOCK_STEP_BYTES = 16,
    PL_BLOCK_CLASSES = 12,
};

/** The limit of each cache. A test that makes malloc() fail sets it to 0 before it starts any thread, so that Lua meets every failure. */
extern size_t pl_block_cache_bytes_max;

struct pl_block_cache {
    void *first[PL_BLOCK_CLASSES]; /* each block begins with the address of the next */
    size_t bytes;
};

/* The classes have 8, 24, 40, ... bytes, which are the sizes that malloc() gives anyway. */
static inline size_t pl_block_class(size_t size)
{
    return (size + PL_BLOCK_STEP_BYTES / 2 - 1) / PL_BLOCK_STEP_BYTES;
}

static inline size_t pl_block_class_bytes(size_t rank)
{
    return rank * PL_BLOCK_STEP_BYTES + PL_BLOCK_STEP_BYTES / 2;
}

/** Like malloc(). `size` is not 0. */
static inline void *pl_block_cache_take(struct pl_block_cache *cache, size_t size)
{
    size_t rank = pl_block_class(size);
    void **block;

    if (rank >= PL_BLOCK_CLASSES)
        return malloc(size);
    block = cache->first[rank];
    if (block == NULL)
        return malloc(pl_block_class_bytes(rank));
    cache->first[rank] = *block;
    cache->bytes -= pl_block_class_bytes(rank);
    return block;
}

/** Like free(). `size` is at most what `block` was taken or resized with. */
static inline void pl_block_cache_put(struct pl_block_cache *cache, void *block, size_t size)
{
    size_t rank = pl_block_class(size);

    if (rank >= PL_BLOCK_CLASSES || cache->bytes >= pl_block_cache_bytes_max) {
        free(block);
        return;
    }
    *(void **)block = cache->first[rank];
    cache->first[rank] = block;
    cache->bytes += pl_block_class_bytes(rank);
}

/** Like realloc(). `block` is not NULL, and `new_size` not 0. */
static inline void *pl_block_cache_resize(struct pl_block_cache *cache, void *block, size_t old_size,
                                          size_t new_size)
{
    void *moved;

    if (pl_block_class(new_size) >= PL_BLOCK_CLASSES)
        return realloc(block, new_size);
    moved = pl_block_cache_take(cache, new_size);
    if (moved == NULL)
        return NULL;
    memcpy(moved, block, old_size < new_size ? old_size : new_size);
    pl_block_cache_put(cache, block, old_size);
    return moved;
}

static inline void pl_block_cache_clear(struct pl_block_cache *cache)
{
    for (size_t rank = 0; rank < PL_BLOCK_CLASSES; rank++)
        for (void **block; (block = cache->first[rank]) != NULL; free(block))
            cache->first[rank] = *block;
    cache->bytes = 0;
}

#endif
