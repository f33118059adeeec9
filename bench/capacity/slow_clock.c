/* SPDX-License-Identifier: MIT */
/*
 * For LD_PRELOAD. It makes a node's time pass more slowly, so that a share of a core does as much between two of the node's timers as
 * a whole core would. The environment's SLOW_CLOCK names a file with a `struct pace`, which clock.mjs changes only while the node is stopped.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

constexpr int64_t SECOND_NS = 1'000'000'000;
constexpr int64_t WAIT_NS_MAX = SECOND_NS;               /* of one wait; longer ones are repeated */
constexpr time_t WALL_CLOCK_SECONDS_MIN = 1'000'000'000; /* no machine has been up for as long */

/* When CLOCK_MONOTONIC really was at `real_ns`, the node saw `seen_ns`. Since then, its clocks take `factor` seconds for one. */
static const struct pace {
    _Atomic int64_t real_ns, seen_ns, factor;
} *pace;

static typeof(clock_gettime) *real_clock_gettime;
static typeof(epoll_wait) *real_epoll_wait;
static typeof(sem_clockwait) *real_sem_clockwait;

/* Another library's constructor may read a clock before this one's would run. The process has one thread then. */
static void set_up(void)
{
    const char *path;
    int fd;

    if (pace != nullptr)
        return;
    real_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
    real_epoll_wait = dlsym(RTLD_NEXT, "epoll_wait");
    real_sem_clockwait = dlsym(RTLD_NEXT, "sem_clockwait");
    path = getenv("SLOW_CLOCK");
    fd = path == nullptr ? -1 : open(path, O_RDONLY | O_CLOEXEC);
    pace = mmap(nullptr, sizeof *pace, PROT_READ, MAP_SHARED, fd, 0);
    if (pace == MAP_FAILED)
        abort();
    close(fd);
}

static int64_t in_ns(const struct timespec *time)
{
    return time->tv_sec * SECOND_NS + time->tv_nsec;
}

static struct timespec from_ns(int64_t ns)
{
    return (struct timespec){ .tv_sec = ns / SECOND_NS, .tv_nsec = ns % SECOND_NS };
}

static int64_t real_now_ns(clockid_t clock)
{
    struct timespec now;

    real_clock_gettime(clock, &now);
    return in_ns(&now);
}

/* It begins anew if the process was stopped in between. */
static int64_t seen_now_ns(clockid_t clock)
{
    bool is_wall = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
    int64_t since_ns, now_ns, seen_ns;

    set_up();
    do {
        since_ns = pace->real_ns;
        now_ns = real_now_ns(CLOCK_MONOTONIC);
        seen_ns = pace->seen_ns + (now_ns - since_ns) / pace->factor;
        if (is_wall)
            seen_ns += real_now_ns(CLOCK_REALTIME) - now_ns;
    } while (since_ns != pace->real_ns);
    return seen_ns;
}

int clock_gettime(clockid_t clock, struct timespec *out)
{
    set_up();
    if (clock < 0 || clock == CLOCK_PROCESS_CPUTIME_ID || clock == CLOCK_THREAD_CPUTIME_ID)
        return real_clock_gettime(clock, out);
    *out = from_ns(seen_now_ns(clock));
    return 0;
}

int epoll_wait(int fd, struct epoll_event *events, int count, int timeout_ms)
{
    set_up();
    if (timeout_ms > 0 && timeout_ms < INT32_MAX / pace->factor)
        timeout_ms *= (int)pace->factor;
    return real_epoll_wait(fd, events, count, timeout_ms);
}

/* Until when to wait, on the real CLOCK_MONOTONIC. False: the deadline has passed. */
static bool find_real_deadline(clockid_t clock, const struct timespec *deadline, struct timespec *out)
{
    int64_t left_ns = in_ns(deadline) - seen_now_ns(clock);

    if (left_ns <= 0)
        return false;
    *out = from_ns(real_now_ns(CLOCK_MONOTONIC) +
                   (left_ns < WAIT_NS_MAX ? left_ns : WAIT_NS_MAX) * pace->factor);
    return true;
}

int sem_clockwait(sem_t *semaphore, clockid_t clock, const struct timespec *deadline)
{
    struct timespec real;

    while (find_real_deadline(clock, deadline, &real))
        if (real_sem_clockwait(semaphore, CLOCK_MONOTONIC, &real) == 0)
            return 0;
    errno = ETIMEDOUT;
    return -1;
}

/* A condition does not tell its clock, but the deadline does. */
int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *deadline)
{
    clockid_t clock = deadline->tv_sec >= WALL_CLOCK_SECONDS_MIN ? CLOCK_REALTIME : CLOCK_MONOTONIC;
    struct timespec real;

    if (!find_real_deadline(clock, deadline, &real))
        return ETIMEDOUT;
    (void)pthread_cond_clockwait(condition, mutex, CLOCK_MONOTONIC, &real);
    return 0; /* at worst a spurious wake-up */
}
