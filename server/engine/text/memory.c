/* SPDX-License-Identifier: MIT */
#include "engine/text/memory.h"

#include <stdlib.h>

/* glibc adds 8 bytes to a block, rounds it up to 16, and has none below 32. */
static int64_t cost_of(size_t size)
{
    if (size == 0)
        return 0;
    return size <= 24 ? 32 : (int64_t)((size + 8 + 15) & ~(size_t)15);
}

static bool charge(struct pl_text_memory *memory, int64_t bytes)
{
    const struct pl_text_budget *budget = &memory->budget;

    if (bytes != 0 && budget->charge != NULL && !budget->charge(budget->context, bytes) && bytes > 0)
        return false;
    memory->bytes += (uint64_t)bytes;
    return true;
}

int pl_text_memory_resize(struct pl_text_memory *memory, void *block, size_t old_size, size_t new_size)
{
    int64_t growth = cost_of(new_size) - cost_of(old_size);
    void *pointer;

    if (!charge(memory, growth))
        return PL_ELIMIT;
    memcpy(&pointer, block, sizeof pointer);
    pointer = realloc(pointer, new_size);
    if (pointer == NULL) {
        charge(memory, -growth);
        return PL_ENOMEM;
    }
    memcpy(block, &pointer, sizeof pointer);
    return 0;
}

int pl_text_memory_reserve(struct pl_text_memory *memory, void *array, uint32_t *capacity, uint64_t count,
                           size_t size)
{
    uint64_t wanted = count + count / 8 + 3;
    int rc;

    if (count <= *capacity)
        return 0;
    if (wanted > UINT32_MAX)
        return PL_ELIMIT;
    rc = pl_text_memory_resize(memory, array, *capacity * size, wanted * size);
    if (rc == 0)
        *capacity = (uint32_t)wanted;
    return rc;
}

void pl_text_memory_free(struct pl_text_memory *memory, void *block, size_t size)
{
    charge(memory, -cost_of(size));
    free(block);
}
