/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_MACHINE_H
#define PL_BASE_MACHINE_H

#include <stdbool.h>
#include <stdint.h>

/** The monotonic time of pl_clock_system(), for code that no simulator runs. */
uint64_t pl_machine_uptime_ms(void);

/** The CPU time that this thread has used. It takes a system call. False: it cannot be read, and `out` is unchanged. */
bool pl_machine_thread_cpu_ns(uint64_t *out);

/** The number of cores on which this process may run, or the CPU quota of its container if that is lower. At least 1. */
uint32_t pl_machine_core_count(void);

/** The memory that this process may use: that of the machine, or the limit of its container if that is lower. */
uint64_t pl_machine_memory_bytes(void);

/** How much more of it can be taken. Cached files count as free, and the files of a file system in memory do not. */
uint64_t pl_machine_free_memory_bytes(void);

/** True under `ulimit -v`. Mapped files then take address space that the heap may need. */
bool pl_machine_limits_address_space(void);

/** True if a seccomp filter restricts the system calls of this process, or if /proc does not say. */
bool pl_machine_may_filter_calls(void);

/** The resident memory of this process. Zeroes: it cannot be read. */
struct pl_machine_usage {
    uint64_t resident_bytes;
    uint64_t anonymous_bytes; /* without the pages of mapped files, which the kernel can take back */
};
struct pl_machine_usage pl_machine_usage(void);

/**
 * The lowest memory limit of a process's control groups and their parents, for versions 1 and 2. `membership_path` is a file
 * like /proc/self/cgroup, and `mount_path` a directory like /sys/fs/cgroup. UINT64_MAX: there is none, or it cannot be read.
 */
uint64_t pl_machine_cgroup_limit_bytes(const char *membership_path, const char *mount_path);

/** The same for what these limits leave. */
uint64_t pl_machine_cgroup_free_bytes(const char *membership_path, const char *mount_path);

/** The same for their CPU quotas, in cores, rounded up. */
uint64_t pl_machine_cgroup_core_count(const char *membership_path, const char *mount_path);

#endif
