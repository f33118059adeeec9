/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_HEAP_H
#define PL_DAEMON_HEAP_H

#include <stdbool.h>
#include <stdint.h>

/**
 * Lets a busy server keep the memory that it frees. By default glibc gives it back to the kernel at once, and the next large reply
 * faults it in again. The Lua module leaves this to the program that embeds it. With another C library, these do nothing.
 */
struct pl_heap {
    uint64_t cpu_ns;     /* that the process had used at the last tick */
    uint64_t trimmed_ns; /* the same at the last trim */
    uint32_t idle_ticks;
};

/** Call this before any thread starts. */
void pl_heap_keep_freed_memory(void);

/** Call this every `tick_ms`. It gives that memory back when the process has become idle. Zeroes are a new `heap`. */
void pl_heap_tick(struct pl_heap *heap, uint32_t tick_ms);

#endif
