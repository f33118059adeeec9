/* SPDX-License-Identifier: MIT */
#include "base/machine.h"

#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

uint32_t pl_machine_core_count(void)
{
    cpu_set_t allowed;
    long count = sched_getaffinity(0, sizeof allowed, &allowed) == 0 ? CPU_COUNT(&allowed)
                                                                     : sysconf(_SC_NPROCESSORS_ONLN);

    return count > 1 ? (uint32_t)count : 1;
}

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

/* What the kernel cannot take back from the group whose limit is in the file at `path`. */
static uint64_t used_bytes(const char *path)
{
    char stat_path[PATH_MAX + 16], text[4096] = "\n";

    snprintf(stat_path, sizeof stat_path, "%.*s/memory.stat", (int)(strrchr(path, '/') - path), path);
    read_text(stat_path, text + 1, sizeof text - 1);
    return number_after(text, "\ntotal_rss ", number_after(text, "\nanon ", 0)) +
           number_after(text, "\ntotal_shmem ", number_after(text, "\nshmem ", 0));
}

/* A container may have its own group mounted as the root, so the walk goes all the way up. */
static uint64_t lowest_limit(const char *mount_path, const char *controller, const char *group,
                             const char *name, bool subtracts_use)
{
    uint64_t lowest = UINT64_MAX;

    for (size_t len = strlen(group);;) {
        const char *slash = memrchr(group, '/', len);
        char path[PATH_MAX], text[32] = "";

        if (snprintf(path, sizeof path, "%s%s%.*s/%s", mount_path, controller, (int)len, group, name) <
            (int)sizeof path)
            read_text(path, text, sizeof text);
        if (text[0] >= '1' && text[0] <= '9') { /* otherwise "max" */
            uint64_t limit = strtoull(text, NULL, 10);

            /* Version 1 writes "no limit" as a huge number, and its statistics are slow to read. */
            if (subtracts_use && limit < UINT64_C(1) << 62)
                limit -= smaller(limit, used_bytes(path));
            lowest = smaller(lowest, limit);
        }
        if (slash == NULL)
            return lowest;
        len = (size_t)(slash - group);
    }
}

static uint64_t cgroup_bytes(const char *membership_path, const char *mount_path, bool subtracts_use)
{
    uint64_t lowest = UINT64_MAX;
    char text[4096], *rest = text, *line;

    read_text(membership_path, text, sizeof text);
    while ((line = strsep(&rest, "\n")) != NULL) {
        char *version_1 = strstr(line, ":memory:");

        if (strncmp(line, "0::", 3) == 0) {
            lowest = smaller(lowest, lowest_limit(mount_path, "", line + 3, "memory.max", subtracts_use));
            /* Above this one the kernel does not end the process, but nearly stops it. */
            lowest = smaller(lowest, lowest_limit(mount_path, "", line + 3, "memory.high", subtracts_use));
        } else if (version_1 != NULL) {
            lowest = smaller(lowest, lowest_limit(mount_path, "/memory", version_1 + strlen(":memory:"),
                                                  "memory.limit_in_bytes", subtracts_use));
        }
    }
    return lowest;
}

uint64_t pl_machine_cgroup_limit_bytes(const char *membership_path, const char *mount_path)
{
    return cgroup_bytes(membership_path, mount_path, false);
}

uint64_t pl_machine_cgroup_free_bytes(const char *membership_path, const char *mount_path)
{
    return cgroup_bytes(membership_path, mount_path, true);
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
