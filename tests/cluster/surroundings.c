/* SPDX-License-Identifier: MIT */
#include "surroundings.h"

#include <arpa/inet.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <pthread.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define EXPORTED __attribute__((visibility("default")))

EXPORTED int clock_gettime(clockid_t clock, struct timespec *out);
EXPORTED int connect(int fd, const struct sockaddr *address, socklen_t len);
EXPORTED ssize_t getrandom(void *bytes, size_t len, unsigned flags);
EXPORTED ssize_t pwrite(int fd, const void *bytes, size_t len, off_t at);
EXPORTED ssize_t writev(int fd, const struct iovec *parts, int count);
EXPORTED int sched_getaffinity(pid_t pid, size_t size, cpu_set_t *out);
EXPORTED int pthread_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*body)(void *),
                            void *arg);
EXPORTED int madvise(void *address, size_t len, int advice);
EXPORTED int fdatasync(int fd);
EXPORTED int fsync(int fd);
EXPORTED int statvfs(const char *path, struct statvfs *out);
EXPORTED int fstatvfs(int fd, struct statvfs *out);

/* Before main(): nothing needs them earlier. */
static const struct surroundings *around;
static int (*read_clock)(clockid_t clock, struct timespec *out);
static int (*ask_by_path)(const char *path, struct statvfs *out);
static int (*ask_by_file)(int fd, struct statvfs *out);

__attribute__((constructor)) static void look_around(void)
{
    const char *path = getenv("PL_SURROUNDINGS");
    int fd = path == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);
    void *mapped = fd < 0 ? MAP_FAILED : mmap(NULL, sizeof *around, PROT_READ, MAP_SHARED, fd, 0);

    if (mapped == MAP_FAILED)
        abort();
    close(fd);
    around = mapped;
    *(void **)&read_clock = dlsym(RTLD_NEXT, "clock_gettime");
    *(void **)&ask_by_path = dlsym(RTLD_NEXT, "statvfs");
    *(void **)&ask_by_file = dlsym(RTLD_NEXT, "fstatvfs");
}

/* A thread reads the clock in all parts of its work, so that is where it loses its processor. */
static void stall_now_and_then(uint32_t stall_us)
{
    enum { STALL_ONE_IN = 16 };
    static _Thread_local uint64_t next_us;
    struct timespec now;
    char name[16] = "";
    uint64_t now_us;

    if (read_clock(CLOCK_MONOTONIC, &now) != 0)
        return;
    now_us = (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
    if (now_us < next_us || now_us % STALL_ONE_IN != 0)
        return;
    next_us = now_us + 2 * (uint64_t)stall_us;
    if (prctl(PR_GET_NAME, name) == 0 && (strcmp(name, "pl-shard") == 0 || strcmp(name, "pl-io") == 0))
        usleep(stall_us);
}

static int read_shifted_clock(clockid_t clock, struct timespec *out)
{
    int rc = read_clock != NULL ? read_clock(clock, out) : (int)syscall(SYS_clock_gettime, clock, out);
    int64_t ahead_ms = clock == CLOCK_REALTIME && around != NULL ? atomic_load(&around->clock_ahead_ms) : 0;
    int64_t ns = out->tv_nsec + (ahead_ms % 1000 + 1000) * 1000000;

    if (around != NULL && (clock == CLOCK_REALTIME || clock == CLOCK_BOOTTIME))
        out->tv_sec += atomic_load(&around->suspended_s);
    if (around != NULL && clock == CLOCK_MONOTONIC_COARSE)
        out->tv_sec += atomic_load(&around->skipped_s);
    out->tv_sec += ahead_ms / 1000 - 1 + ns / 1000000000;
    out->tv_nsec = ns % 1000000000;
    return rc;
}

/* The stall comes after the reading, so that the caller acts on an old time. */
int clock_gettime(clockid_t clock, struct timespec *out)
{
    uint32_t stall_us = read_clock != NULL ? atomic_load(&around->stall_us) : 0;
    int rc = read_shifted_clock(clock, out);

    if (stall_us != 0)
        stall_now_and_then(stall_us);
    return rc;
}

int connect(int fd, const struct sockaddr *address, socklen_t len)
{
    struct sockaddr_in to;

    if (address->sa_family != AF_INET || len != sizeof to)
        return (int)syscall(SYS_connect, fd, address, len);
    to = *(const struct sockaddr_in *)address;
    for (int i = 0; i < SURROUNDINGS_DETOURS; i++)
        if (ntohs(to.sin_port) == around->detours[i].from) {
            to.sin_port = htons(around->detours[i].to);
            break;
        }
    return (int)syscall(SYS_connect, fd, &to, len);
}

int sched_getaffinity(pid_t pid, size_t size, cpu_set_t *out)
{
    CPU_ZERO_S(size, out);
    if (around == NULL || around->core_count == 0)
        return syscall(SYS_sched_getaffinity, pid, size, out) < 0 ? -1 : 0;
    for (size_t core = 0; core < around->core_count; core++)
        CPU_SET_S(core, size, out);
    return 0;
}

int pthread_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*body)(void *), void *arg)
{
    int (*create)(pthread_t *thread, const pthread_attr_t *attributes, void *(*body)(void *), void *arg);

    if (around != NULL && atomic_load(&around->lacks_threads)) {
        fputs("a thread was refused\n", stderr);
        return EAGAIN;
    }
    *(void **)&create = dlsym(RTLD_NEXT, "pthread_create");
    return create(thread, attributes, body, arg);
}

/* A node draws its number just before its first sync. The bound ends a search that must not find this number. */
static atomic_int forced_draws_left = 1000;

ssize_t getrandom(void *bytes, size_t len, unsigned flags)
{
    ssize_t count = syscall(SYS_getrandom, bytes, len, flags);
    uint16_t number = around == NULL ? 0 : around->drawn_number;

    if (number != 0 && count == sizeof(uint64_t) && atomic_fetch_sub(&forced_draws_left, 1) > 0)
        memcpy(bytes, &number, sizeof number);
    return count;
}

/* ---- the disk --------------------------------------------------------------------------------------- */

static _Thread_local uint64_t unsynced_bytes;

static void await_disk(void)
{
    while (atomic_load(&around->disk_hangs))
        usleep(5000);
}

int madvise(void *address, size_t len, int advice)
{
    while (advice == MADV_WILLNEED && atomic_load(&around->holds_fetches))
        usleep(5000);
    return (int)syscall(SYS_madvise, address, len, advice);
}

static ssize_t note_written(ssize_t count)
{
    unsynced_bytes += count > 0 ? (uint64_t)count : 0;
    return count;
}

ssize_t pwrite(int fd, const void *bytes, size_t len, off_t at)
{
    await_disk();
    return note_written(syscall(SYS_pwrite64, fd, bytes, len, at));
}

/* LMDB writes runs of pages with it. Threads that write to sockets never sync. */
ssize_t writev(int fd, const struct iovec *parts, int count)
{
    return note_written(syscall(SYS_writev, fd, parts, count));
}

static bool is_of_slow_group(int fd)
{
    uint32_t groups = atomic_load(&around->slow_groups);
    char link[32], path[512] = "";
    const char *journal;

    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    journal = groups != 0 && readlink(link, path, sizeof path - 1) > 0 ? strstr(path, "/journal/") : NULL;
    return journal != NULL && (groups >> strtoul(journal + strlen("/journal/"), NULL, 10) % 32 & 1) != 0;
}

static int sync_slowly(long call, int fd)
{
    uint32_t bytes_per_us = atomic_load(&around->disk_mb_per_second);

    await_disk();
    usleep(atomic_load(&around->sync_us) + (is_of_slow_group(fd) ? atomic_load(&around->group_sync_us) : 0) +
           (useconds_t)(bytes_per_us == 0 ? 0 : unsynced_bytes / bytes_per_us));
    unsynced_bytes = 0;
    forced_draws_left = 0;
    return (int)syscall(call, fd);
}

int fdatasync(int fd)
{
    return sync_slowly(SYS_fdatasync, fd);
}

int fsync(int fd)
{
    return sync_slowly(SYS_fsync, fd);
}

static int hide_free_space(int rc, struct statvfs *disk)
{
    if (rc == 0 && atomic_load(&around->disk_full))
        disk->f_bavail = disk->f_bfree = 0;
    return rc;
}

int statvfs(const char *path, struct statvfs *out)
{
    return hide_free_space(ask_by_path(path, out), out);
}

int fstatvfs(int fd, struct statvfs *out)
{
    return hide_free_space(ask_by_file(fd, out), out);
}
