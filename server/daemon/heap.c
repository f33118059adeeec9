/* SPDX-License-Identifier: MIT */
#include "daemon/heap.h"

#include "base/timed_wait.h"

#include <malloc.h>

enum {
    KEPT_BYTES = 16 << 20,  /* at the top of each thread's heap */
    MAPPED_BYTES = 4 << 20, /* a larger block still comes from the kernel, and goes back at once */
    IDLE_DIVISOR = 20,      /* an idle process uses less than this part of a core */
    IDLE_MS = 1000,
    TRIM_AFTER_CPU_MS = 100, /* less work frees too little */
};

void pl_heap_keep_freed_memory(void)
{
#ifdef __GLIBC__
    mallopt(M_TRIM_THRESHOLD, 4 * KEPT_BYTES);
    mallopt(M_TOP_PAD, KEPT_BYTES);
    mallopt(M_MMAP_THRESHOLD, MAPPED_BYTES);
#endif
}

void pl_heap_tick(struct pl_heap *heap, uint32_t tick_ms)
{
    struct timespec used;
    uint64_t cpu_ns;

    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
    cpu_ns = (uint64_t)used.tv_sec * 1000 * PL_MS_NS + (uint64_t)used.tv_nsec;
    heap->idle_ticks = cpu_ns - heap->cpu_ns < tick_ms * PL_MS_NS / IDLE_DIVISOR ? heap->idle_ticks + 1 : 0;
    heap->cpu_ns = cpu_ns;
    if (heap->idle_ticks < IDLE_MS / tick_ms ||
        !pl_timed_wait_passed(cpu_ns, heap->trimmed_ns, TRIM_AFTER_CPU_MS))
        return;
    heap->trimmed_ns = cpu_ns;
#ifdef __GLIBC__
    malloc_trim(0);
#endif
}
