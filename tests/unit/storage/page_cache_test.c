/* SPDX-License-Identifier: MIT */
/* The kernel is played here: it has pages of 64 KiB, and refuses other addresses as a real one does. */
#include "storage/store/page_cache.h"

#include "test.h"

#include <errno.h>
#include <unistd.h>

enum { PAGE_BYTES = 65536, PAGES = 8 };

static _Alignas(PAGE_BYTES) char file[PAGES * PAGE_BYTES];
static bool is_cached[PAGES];

long __real_sysconf(int name);
long __wrap_sysconf(int name);
int __wrap_mincore(char *at, size_t bytes, unsigned char *present);
int __wrap_madvise(char *at, size_t bytes, int advice);

long __wrap_sysconf(int name)
{
    return name == _SC_PAGESIZE ? PAGE_BYTES : __real_sysconf(name);
}

int __wrap_mincore(char *at, size_t bytes, unsigned char *present)
{
    if ((at - file) % PAGE_BYTES != 0)
        return errno = EINVAL, -1;
    for (size_t i = 0; i * PAGE_BYTES < bytes; i++)
        present[i] = is_cached[(size_t)(at - file) / PAGE_BYTES + i];
    return 0;
}

int __wrap_madvise(char *at, size_t bytes, int advice)
{
    (void)advice;
    if ((at - file) % PAGE_BYTES != 0)
        return errno = EINVAL, -1;
    for (size_t i = 0; i * PAGE_BYTES < bytes; i++)
        is_cached[(size_t)(at - file) / PAGE_BYTES + i] = true;
    return 0;
}

static void bytes_within_large_pages_are_missed_and_requested(void)
{
    struct pl_bytes small = pl_bytes(file + PAGE_BYTES + 4096, 4096);
    struct pl_bytes across = pl_bytes(file + 2 * PAGE_BYTES - 4096, 4 * PAGE_BYTES);

    CHECK(pl_page_cache_lacks(small));
    pl_page_cache_request(small);
    CHECK(!pl_page_cache_lacks(small) && pl_page_cache_lacks(across));
    pl_page_cache_request(across);
    CHECK(!pl_page_cache_lacks(across) && is_cached[5] && !is_cached[0] && !is_cached[6]);
}

int main(void)
{
    RUN(bytes_within_large_pages_are_missed_and_requested);
    return test_summary();
}
