/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_DISK_WATCH_H
#define PL_DAEMON_MEMBERSHIP_DISK_WATCH_H

#include "base/sleeper.h"

#include <stdint.h>

/**
 * A disk that hangs goes unnoticed while nothing is written. So a thread syncs one byte of a file without a name, beside the
 * journals, every two seconds. Errors are left to the replicas, which report their own.
 */
struct pl_disk_watch {
    const char *path;
    pthread_t thread;
    bool is_running;

    pthread_mutex_t lock; /* of what follows */
    struct pl_sleeper sleeper;
    bool must_stop;
    uint64_t began_ms; /* of the sync that is under way, monotonic; 0: none is */
};

/** `watch` is zeroed. */
void pl_disk_watch_init(struct pl_disk_watch *watch);
/** Waits for the sync that is under way. */
void pl_disk_watch_deinit(struct pl_disk_watch *watch);

/** `path` is the data directory, and outlives the watch. If no thread can be started, the disk never seems to hang. */
void pl_disk_watch_start(struct pl_disk_watch *watch, const char *path);

/** True if a sync has been under way for some seconds. Any thread. */
bool pl_disk_watch_hangs(struct pl_disk_watch *watch);

#endif
