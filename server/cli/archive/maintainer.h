/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_ARCHIVE_MAINTAINER_H
#define PL_CLI_ARCHIVE_MAINTAINER_H

#include "cli/archive/collector.h"

#include <pthread.h>
#include <stdatomic.h>

/**
 * Looks after what an archiver has uploaded. Nothing after a lost commit can be restored, so the collector learns of one, and makes
 * a new base.
 *
 *     every 12 intervals                                           read one recent commit, which notices an emptied bucket
 *     at the start, after a base or a new key, --verify-interval   read all commits of the newest base
 *     on those occasions, and daily                                prune
 *
 * The last two download much, so they have a thread. Set `collector`, and zero the rest. Times are monotonic.
 */
struct pl_maintainer {
    struct pl_collector *collector;
    uint64_t sample_due_ms, verify_due_ms, prune_due_ms;
    uint64_t sample_commit;
    uint32_t key_changes; /* of the collector's timeline, when the thread was last started */
    pthread_t thread;
    bool is_started;
    atomic_bool has_ended;

    /* The thread only reads these. */
    struct pl_repository_options storage;
    struct pl_archive_commit_base base;
    uint64_t last_commit; /* to verify; 0: it only prunes */

    /* It owns these until it has ended. */
    struct pl_timeline timeline;
    uint64_t damaged_commit;
    int rc; /* of verifying */
};

/** Do or start what is due. Call it after each round that has succeeded. */
void pl_maintainer_step(struct pl_maintainer *maintainer);

/** For --once, before the first round: verify if that is due or cheap, and otherwise only look for missing commits. */
int pl_maintainer_check_once(struct pl_maintainer *maintainer, struct pl_reason *why);

/** Waits for the thread, so cancel the command first. */
void pl_maintainer_deinit(struct pl_maintainer *maintainer);

#endif
