/* SPDX-License-Identifier: MIT */
#include "daemon/membership/disk_watch.h"

#include "base/machine.h"
#include "base/timed_wait.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

enum {
    PAUSE_MS = 2000,
    HANGS_MS = 4000, /* NODE CHECK waits as long for a new log entry */
};

/* The journals may have a disk of their own. */
static int open_file(const char *path)
{
    char journals[PATH_MAX];

    snprintf(journals, sizeof journals, "%s/journal", path);
    return open(access(journals, F_OK) == 0 ? journals : path, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
}

static void *run(void *state)
{
    struct pl_disk_watch *watch = state;
    int fd = -1;

    pthread_mutex_lock(&watch->lock);
    for (;;) {
        struct timespec until = pl_timed_wait_end(PAUSE_MS * PL_MS_NS);

        while (!watch->must_stop && pl_sleeper_sleep(&watch->sleeper, &watch->lock, &until))
            ;
        if (watch->must_stop)
            break;
        watch->began_ms = pl_machine_uptime_ms();
        pthread_mutex_unlock(&watch->lock);
        if (fd < 0)
            fd = open_file(watch->path);
        if (fd >= 0 && pwrite(fd, "", 1, 0) == 1)
            (void)fdatasync(fd);
        pthread_mutex_lock(&watch->lock);
        watch->began_ms = 0;
    }
    pthread_mutex_unlock(&watch->lock);
    if (fd >= 0)
        close(fd);
    return NULL;
}

void pl_disk_watch_init(struct pl_disk_watch *watch)
{
    pthread_mutex_init(&watch->lock, NULL);
    pl_sleeper_init(&watch->sleeper);
}

void pl_disk_watch_deinit(struct pl_disk_watch *watch)
{
    pthread_mutex_lock(&watch->lock);
    watch->must_stop = true;
    pl_sleeper_unlock_and_wake(&watch->sleeper, &watch->lock);
    if (watch->is_running)
        pthread_join(watch->thread, NULL);
    pl_sleeper_deinit(&watch->sleeper);
    pthread_mutex_destroy(&watch->lock);
}

void pl_disk_watch_start(struct pl_disk_watch *watch, const char *path)
{
    watch->path = path;
    watch->is_running = pthread_create(&watch->thread, NULL, run, watch) == 0;
    if (watch->is_running)
        pthread_setname_np(watch->thread, "pl-disk-watch");
}

bool pl_disk_watch_hangs(struct pl_disk_watch *watch)
{
    bool hangs;

    pthread_mutex_lock(&watch->lock);
    hangs = watch->began_ms != 0 && pl_machine_uptime_ms() - watch->began_ms >= HANGS_MS;
    pthread_mutex_unlock(&watch->lock);
    return hangs;
}
