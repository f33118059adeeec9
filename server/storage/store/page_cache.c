/* SPDX-License-Identifier: MIT */
#include "storage/store/page_cache.h"

#include <sys/mman.h>
#include <unistd.h>

enum {
    CHECKED_PAGES_MAX = 2048,
    ADVICE_BYTES_MAX = 128 << 10, /* the kernel reads no more than the device's read-ahead for one call */
};

bool pl_page_cache_lacks(struct pl_bytes bytes)
{
    unsigned char present[CHECKED_PAGES_MAX];
    size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE), before = (uintptr_t)bytes.data % page_bytes;
    size_t count = (before + bytes.len + page_bytes - 1) / page_bytes;

    count = count < CHECKED_PAGES_MAX ? count : CHECKED_PAGES_MAX;
    if (mincore((void *)((uintptr_t)bytes.data - before), count * page_bytes, present) != 0)
        return false;
    for (size_t i = 0; i < count; i++)
        if ((present[i] & 1) == 0)
            return true;
    return false;
}

void pl_page_cache_request(struct pl_bytes bytes)
{
    size_t before = (uintptr_t)bytes.data % (size_t)sysconf(_SC_PAGESIZE);

    for (size_t at = 0, end = before + bytes.len; at < end; at += ADVICE_BYTES_MAX)
        (void)madvise((void *)((uintptr_t)bytes.data - before + at),
                      end - at < ADVICE_BYTES_MAX ? end - at : ADVICE_BYTES_MAX, MADV_WILLNEED);
}
