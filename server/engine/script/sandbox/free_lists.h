/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_SANDBOX_FREE_LISTS_H
#define PL_ENGINE_SCRIPT_SANDBOX_FREE_LISTS_H

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

/**
 * Small blocks that a Lua state has freed, for its next requests. Its collector frees hundreds at once, which is far more than
 * the fast path of malloc() keeps. There is a list for each size class. Zeroed lists are empty, and they belong to one
 * thread at a time.
 */
enum {
    PL_SIZE_CLASS_STEP_BYTES = 16,
    PL_SIZE_CLASS_COUNT = 12,
};

/** The limit for all lists of a small state. A test that makes malloc() fail sets it to 0 before it starts any thread, so that Lua meets every failure. */
extern size_t pl_free_lists_bytes_max;

struct pl_free_lists {
    void *first[PL_SIZE_CLASS_COUNT]; /* each block begins with the address of the next */
    size_t bytes, bytes_max;
};

/* The classes have 8, 24, 40, ... bytes, which are the sizes that malloc() gives anyway. */
static inline size_t pl_size_class(size_t size)
{
    return (size + PL_SIZE_CLASS_STEP_BYTES / 2 - 1) / PL_SIZE_CLASS_STEP_BYTES;
}

static inline size_t pl_size_class_bytes(size_t size_class)
{
    return size_class * PL_SIZE_CLASS_STEP_BYTES + PL_SIZE_CLASS_STEP_BYTES / 2;
}

static inline bool pl_free_lists_have(const struct pl_free_lists *lists, size_t size)
{
    return pl_size_class(size) < PL_SIZE_CLASS_COUNT && lists->first[pl_size_class(size)] != NULL;
}

/** The lists must have such a block. */
static inline void *pl_free_lists_pop(struct pl_free_lists *lists, size_t size)
{
    size_t size_class = pl_size_class(size);
    void **block = lists->first[size_class];

    lists->first[size_class] = *block;
    lists->bytes -= pl_size_class_bytes(size_class);
    return block;
}

/** Like malloc(). `size` is not 0. */
static inline void *pl_free_lists_take(struct pl_free_lists *lists, size_t size)
{
    if (pl_free_lists_have(lists, size))
        return pl_free_lists_pop(lists, size);
    return malloc(pl_size_class(size) < PL_SIZE_CLASS_COUNT ? pl_size_class_bytes(pl_size_class(size))
                                                            : size);
}

/** False: the block is too large, or the lists are full. `size` is at most what it was taken or resized with. */
static inline bool pl_free_lists_keep(struct pl_free_lists *lists, void *block, size_t size)
{
    size_t size_class = pl_size_class(size);

    if (size_class >= PL_SIZE_CLASS_COUNT || lists->bytes >= lists->bytes_max)
        return false;
    *(void **)block = lists->first[size_class];
    lists->first[size_class] = block;
    lists->bytes += pl_size_class_bytes(size_class);
    return true;
}

/** Like free(). */
static inline void pl_free_lists_put(struct pl_free_lists *lists, void *block, size_t size)
{
    if (!pl_free_lists_keep(lists, block, size))
        free(block);
}

/** Like realloc(). `block` is not NULL, and `new_size` not 0. */
static inline void *pl_free_lists_resize(struct pl_free_lists *lists, void *block, size_t old_size,
                                         size_t new_size)
{
    void *moved;

    if (pl_size_class(new_size) >= PL_SIZE_CLASS_COUNT)
        return realloc(block, new_size);
    moved = pl_free_lists_take(lists, new_size);
    if (moved == NULL)
        return NULL;
    memcpy(moved, block, old_size < new_size ? old_size : new_size);
    pl_free_lists_put(lists, block, old_size);
    return moved;
}

static inline void pl_free_lists_clear(struct pl_free_lists *lists)
{
    for (size_t size_class = 0; size_class < PL_SIZE_CLASS_COUNT; size_class++)
        for (void **block; (block = lists->first[size_class]) != NULL; free(block))
            lists->first[size_class] = *block;
    lists->bytes = 0;
}

#endif
