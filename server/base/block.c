/* SPDX-License-Identifier: MIT */
#include "base/block.h"

#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

void *pl_block_new(size_t bytes)
{
    size_t before;
    char *mapped;

    if (bytes < PL_BLOCK_HUGE_BYTES)
        return malloc(bytes);
    bytes += -bytes % (size_t)sysconf(_SC_PAGESIZE);
    /* A huge page must be aligned, so more is mapped, and the surplus at both ends is given back. */
    mapped =
        mmap(NULL, bytes + PL_BLOCK_HUGE_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (mapped == MAP_FAILED)
        return NULL;
    before = -(uintptr_t)mapped % PL_BLOCK_HUGE_BYTES;
    if (before > 0)
        munmap(mapped, before);
    munmap(mapped + before + bytes, PL_BLOCK_HUGE_BYTES - before);
    (void)madvise(mapped + before, bytes, MADV_HUGEPAGE); /* without huge pages it is only slower */
    return mapped + before;
}

void pl_block_free(void *block, size_t bytes)
{
    if (bytes < PL_BLOCK_HUGE_BYTES)
        free(block);
    else
        munmap(block, bytes);
}
