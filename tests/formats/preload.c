/* SPDX-License-Identifier: MIT */
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

/*
 * Preloaded into a server of any version, for the directories of tests/formats:
 *
 *     PL_WALL_MS=1767225600000   the wall clock stands still at this time, in ms since 1970
 *     PL_KILL_ORDER=FILE         when FILE appears, with "SUFFIX N" in it, the process is killed as it is about
 *                                to sync a file whose name ends in SUFFIX for the Nth time
 *     PL_HANG_ORDER=FILE         the same, but SUFFIX is the end of the file's folder, and the sync never returns
 */
enum { SUFFIX_BYTES = 32, PATH_BYTES = 4096 };

#define EXPORTED __attribute__((visibility("default")))

EXPORTED int clock_gettime(clockid_t clock, struct timespec *out);
EXPORTED int fdatasync(int fd);

int clock_gettime(clockid_t clock, struct timespec *out)
{
    const char *wall_ms = clock == CLOCK_REALTIME ? getenv("PL_WALL_MS") : NULL;
    long long ms;

    if (wall_ms == NULL)
        return (int)syscall(SYS_clock_gettime, clock, out);
    ms = strtoll(wall_ms, NULL, 10);
    *out = (struct timespec){ .tv_sec = (time_t)(ms / 1000), .tv_nsec = (long)(ms % 1000) * 1000000 };
    return 0;
}

static bool read_order(const char *variable, char suffix[SUFFIX_BYTES], int *count)
{
    const char *path = getenv(variable);
    FILE *file = path == NULL ? NULL : fopen(path, "re");
    bool whole;

    if (file == NULL)
        return false;
    whole = fscanf(file, "%31s %d", suffix, count) == 2;
    fclose(file);
    return whole;
}

static bool name_ends_in(int fd, bool of_folder, const char *suffix)
{
    size_t suffix_len = strlen(suffix);
    char link[64], path[PATH_BYTES];
    ssize_t len;

    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    len = readlink(link, path, sizeof path);
    while (of_folder && len > 0 && path[--len] != '/')
        ;
    return len >= (ssize_t)suffix_len && memcmp(path + len - suffix_len, suffix, suffix_len) == 0;
}

int fdatasync(int fd)
{
    static int seen, seen_in_folder; /* files of one suffix are synced by one thread at a time */
    char suffix[SUFFIX_BYTES];
    int count;

    if (read_order("PL_KILL_ORDER", suffix, &count) && name_ends_in(fd, false, suffix) && ++seen == count)
        raise(SIGKILL);
    if (read_order("PL_HANG_ORDER", suffix, &count) && name_ends_in(fd, true, suffix) &&
        !name_ends_in(fd, false, "/durable") && ++seen_in_folder == count)
        for (;;)
            pause();
    return (int)syscall(SYS_fdatasync, fd);
}
