/* SPDX-License-Identifier: MIT */
#include "storage/store/write_behind.h"

#include "base/clock.h"
#include "base/timed_wait.h"
#include "storage/disk/disk.h"
#include "storage/store/store_internal.h"

#include <fcntl.h>
#include <time.h>

enum { LEAD_MAX = 4 };
#define PAUSE_NS_MIN (10 * PL_MS_NS)
#define PAUSE_NS_MAX (20 * PL_MS_NS)

/* The journal's syncs wait for whatever the disk is doing. So it gets one round at a time, and a slow disk a pause in between. */
static bool write_round(int fd)
{
    struct pl_clock clock = pl_clock_system();
    uint64_t began_ns = pl_clock_monotonic_ns(&clock), waited_ns;

    if (!pl_disk_write_back(fd, SYNC_FILE_RANGE_WAIT_BEFORE))
        return false;
    waited_ns = pl_clock_monotonic_ns(&clock) - began_ns;
    if (waited_ns >= PAUSE_NS_MIN)
        nanosleep(
            &(struct timespec){ .tv_nsec = (long)(waited_ns < PAUSE_NS_MAX ? waited_ns : PAUSE_NS_MAX) },
            NULL);
    return pl_disk_write_back(fd, SYNC_FILE_RANGE_WRITE);
}

static void *run(void *arg)
{
    struct pl_write_behind *behind = arg;

    pthread_mutex_lock(&behind->lock);
    while (!behind->ends) {
        uint64_t committed = behind->committed;
        bool is_written;

        if (committed == behind->started) {
            pthread_cond_wait(&behind->changed, &behind->lock);
            continue;
        }
        pthread_mutex_unlock(&behind->lock);
        is_written = write_round(behind->fd);
        pthread_mutex_lock(&behind->lock);
        behind->started = committed;
        behind->has_failed = behind->has_failed || !is_written;
        pthread_cond_broadcast(&behind->changed);
    }
    pthread_mutex_unlock(&behind->lock);
    return NULL;
}

void pl_write_behind_init(struct pl_write_behind *behind, struct pl_store *store)
{
    *behind =
        (struct pl_write_behind){ .lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER };
    mdb_env_get_fd(store->env, &behind->fd);
}

/* Without a thread, the pages wait for the sync. */
void pl_write_behind_add(struct pl_write_behind *behind, bool is_paced)
{
    if (!behind->has_thread && pthread_create(&behind->thread, NULL, run, behind) != 0)
        return;
    behind->has_thread = true;
    pthread_mutex_lock(&behind->lock);
    behind->committed++;
    pthread_cond_broadcast(&behind->changed);
    while (behind->committed - behind->started > (is_paced ? 0 : LEAD_MAX))
        pthread_cond_wait(&behind->changed, &behind->lock);
    pthread_mutex_unlock(&behind->lock);
}

int pl_write_behind_deinit(struct pl_write_behind *behind)
{
    pthread_mutex_lock(&behind->lock);
    behind->ends = true;
    pthread_cond_broadcast(&behind->changed);
    pthread_mutex_unlock(&behind->lock);
    if (behind->has_thread)
        pthread_join(behind->thread, NULL);
    pthread_cond_destroy(&behind->changed);
    pthread_mutex_destroy(&behind->lock);
    return behind->has_failed ? PL_EIO : 0;
}
