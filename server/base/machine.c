/* SPDX-License-Identifier: MIT */
#include "base/machine.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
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

/* A container may have its own group mounted as the root, so the walk goes all the way up. */
static uint64_t lowest_limit(const char *mount_path, const char *controller, const char *group,
                             const char *name)
{
    uint64_t lowest = UINT64_MAX;

    for (size_t len = strlen(group);;) {
        const char *slash = memrchr(group, '/', len);
        char path[PATH_MAX], text[32] = "";

        if (snprintf(path, sizeof path, "%s%s%.*s/%s", mount_path, controller, (int)len, group, name) <
            (int)sizeof path)
            read_text(path, text, sizeof text);
        if (text[0] >= '1' && text[0] <= '9') /* otherwise "max" */
            lowest = smaller(lowest, strtoull(text, NULL, 10));
        if (slash == NULL)
            return lowest;
        len = (size_t)(slash - group);
    }
}

uint64_t pl_machine_cgroup_limit_bytes(const char *membership_path, const char *mount_path)
{
    uint64_t lowest = UINT64_MAX;
    char text[4096], *rest = text, *line;

    read_text(membership_path, text, sizeof text);
    while ((line = strsep(&rest, "\n")) != NULL) {
        char *version_1 = strstr(line, ":memory:");

        if (strncmp(line, "0::", 3) == 0) {
            lowest = smaller(lowest, lowest_limit(mount_path, "", line + 3, "memory.max"));
            /* Above this one the kernel does not end the process, but nearly stops it. */
            lowest = smaller(lowest, lowest_limit(mount_path, "", line + 3, "memory.high"));
        } else if (version_1 != NULL) {
            lowest = smaller(lowest, lowest_limit(mount_path, "/memory", version_1 + strlen(":memory:"),
                                                  "memory.limit_in_bytes"));
        }
    }
    return lowest;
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
