/* SPDX-License-Identifier: MIT */
#include "base/machine.h"

#include "base/clock.h"

#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* A file that cannot be read is empty. */
static void read_text(const char *path, char *text, size_t size)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t len = fd < 0 ? 0 : read(fd, text, size - 1);

    text[len < 0 ? 0 : len] = '\0';
    if (fd >= 0)
        close(fd);
}

/* The number after `name`, which begins with a line feed. */
static uint64_t number_after(const char *text, const char *name, uint64_t otherwise)
{
    const char *found = strstr(text, name);

    return found == NULL ? otherwise : strtoull(found + strlen(name), NULL, 10);
}

/* ---- control groups ----------------------------------------------------------------------------------- */

/* Reads one limit of the group in `directory`. UINT64_MAX: it has none. */
typedef uint64_t (*limit_fn)(const char *directory);

static void read_group_file(const char *directory, const char *name, char *text, size_t size)
{
    char path[PATH_MAX];

    text[0] = '\0';
    if (snprintf(path, sizeof path, "%s/%s", directory, name) < (int)sizeof path)
        read_text(path, text, size);
}

/* "No limit" is written as "max" or -1. */
static uint64_t parse_limit(const char *text)
{
    return text[0] >= '1' && text[0] <= '9' ? strtoull(text, NULL, 10) : UINT64_MAX;
}

static uint64_t read_limit(const char *directory, const char *name)
{
    char text[32];

    read_group_file(directory, name, text, sizeof text);
    return parse_limit(text);
}

/* A container may have its own group mounted as the root, so the walk goes all the way up. */
static uint64_t lowest_limit(const char *mount_path, const char *controller, const char *group,
                             limit_fn limit_of)
{
    uint64_t lowest = UINT64_MAX;

    for (size_t len = strlen(group);;) {
        const char *slash = memrchr(group, '/', len);
        char directory[PATH_MAX];

        if (snprintf(directory, sizeof directory, "%s/%s%.*s", mount_path, controller, (int)len, group) <
            (int)sizeof directory)
            lowest = smaller(lowest, limit_of(directory));
        if (slash == NULL)
            return lowest;
        len = (size_t)(slash - group);
    }
}

/* A line is "ID:CONTROLLERS:GROUP". In version 1 the controllers are separated by commas, and version 2 names none. */
static uint64_t cgroup_limit(const char *membership_path, const char *mount_path, const char *controller,
                             limit_fn limit_of)
{
    uint64_t lowest = UINT64_MAX;
    char text[4096], *rest = text, *line;

    read_text(membership_path, text, sizeof text);
    while ((line = strsep(&rest, "\n")) != NULL) {
        char *names, *name;

        (void)strsep(&line, ":");
        names = strsep(&line, ":");
        while (line != NULL && (name = strsep(&names, ",")) != NULL)
            if (name[0] == '\0' || strcmp(name, controller) == 0)
                lowest = smaller(lowest, lowest_limit(mount_path, name, line, limit_of));
    }
    return lowest;
}

/* ---- cores -------------------------------------------------------------------------------------------- */

static uint64_t quota_in_cores(const char *directory)
{
    uint64_t quota_us, period_us;
    char text[64];
    const char *space;

    read_group_file(directory, "cpu.max", text, sizeof text);
    space = strchr(text, ' ');
    quota_us = space != NULL ? parse_limit(text) : read_limit(directory, "cpu.cfs_quota_us");
    period_us = space != NULL ? parse_limit(space + 1) : read_limit(directory, "cpu.cfs_period_us");
    return quota_us == UINT64_MAX || period_us == UINT64_MAX ? UINT64_MAX : (quota_us - 1) / period_us + 1;
}

uint64_t pl_machine_cgroup_core_count(const char *membership_path, const char *mount_path)
{
    return cgroup_limit(membership_path, mount_path, "cpu", quota_in_cores);
}

bool pl_machine_thread_cpu_ns(uint64_t *out)
{
    struct timespec used;

    if (clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used) != 0)
        return false;
    *out = (uint64_t)used.tv_sec * 1000000000u + (uint64_t)used.tv_nsec;
    return true;
}

uint64_t pl_machine_uptime_ms(void)
{
    struct pl_clock clock = pl_clock_system();

    return pl_clock_monotonic_ns(&clock) / 1000000;
}

uint32_t pl_machine_core_count(void)
{
    cpu_set_t allowed;
    long count = sched_getaffinity(0, sizeof allowed, &allowed) == 0 ? CPU_COUNT(&allowed)
                                                                     : sysconf(_SC_NPROCESSORS_ONLN);

    return (uint32_t)smaller(count > 1 ? (uint64_t)count : 1,
                             pl_machine_cgroup_core_count("/proc/self/cgroup", "/sys/fs/cgroup"));
}

/* ---- memory ------------------------------------------------------------------------------------------- */

/* Above memory.high the kernel does not end the process, but nearly stops it. */
static uint64_t limit_bytes(const char *directory)
{
    return smaller(smaller(read_limit(directory, "memory.max"), read_limit(directory, "memory.high")),
                   read_limit(directory, "memory.limit_in_bytes"));
}

/* What the kernel cannot take back from the group. */
static uint64_t used_bytes(const char *directory)
{
    char text[4096] = "\n";

    read_group_file(directory, "memory.stat", text + 1, sizeof text - 1);
    return number_after(text, "\ntotal_rss ", number_after(text, "\nanon ", 0)) +
           number_after(text, "\ntotal_shmem ", number_after(text, "\nshmem ", 0));
}

/* Version 1 writes "no limit" as a huge number, and its statistics are slow to read. */
static uint64_t free_bytes(const char *directory)
{
    uint64_t limit = limit_bytes(directory);

    return limit < UINT64_C(1) << 62 ? limit - smaller(limit, used_bytes(directory)) : limit;
}

uint64_t pl_machine_cgroup_limit_bytes(const char *membership_path, const char *mount_path)
{
    return cgroup_limit(membership_path, mount_path, "memory", limit_bytes);
}

uint64_t pl_machine_cgroup_free_bytes(const char *membership_path, const char *mount_path)
{
    return cgroup_limit(membership_path, mount_path, "memory", free_bytes);
}

uint64_t pl_machine_free_memory_bytes(void)
{
    char text[512];

    read_text("/proc/meminfo", text, sizeof text);
    return smaller(number_after(text, "\nMemAvailable:", UINT64_MAX >> 10) << 10,
                   pl_machine_cgroup_free_bytes("/proc/self/cgroup", "/sys/fs/cgroup"));
}

uint64_t pl_machine_memory_bytes(void)
{
    return smaller((uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE),
                   pl_machine_cgroup_limit_bytes("/proc/self/cgroup", "/sys/fs/cgroup"));
}

/* prctl() could answer too, but the filter may kill its caller. */
bool pl_machine_may_filter_calls(void)
{
    char text[8192];

    read_text("/proc/self/status", text, sizeof text);
    return strstr(text, "\nSeccomp:\t0\n") == NULL;
}

/* The file begins with the pages that are mapped, resident, and backed by files. */
struct pl_machine_usage pl_machine_usage(void)
{
    uint64_t page_bytes = (uint64_t)sysconf(_SC_PAGESIZE), pages[3];
    char text[256], *rest = text;

    read_text("/proc/self/statm", text, sizeof text);
    for (int i = 0; i < 3; i++)
        pages[i] = strtoull(rest, &rest, 10);
    return (struct pl_machine_usage){ pages[1] * page_bytes, (pages[1] - pages[2]) * page_bytes };
}

bool pl_machine_limits_address_space(void)
{
    struct rlimit limit;

    return getrlimit(RLIMIT_AS, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY;
}
