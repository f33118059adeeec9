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
 *     at the start, after a base or a new key, --verify-interval   read all commits of the newest base, and list them
 *     on those occasions, and daily                                prune
 *
 * A commit is lost if it is missing or damaged, or if reading it has failed for pl_maintainer_patience_ms(). Storage
 * reports lost objects with all kinds of errors, so the error does not matter.
 *
 * The last two download much, so they have a thread. Set `collector`, and zero the rest. Times are monotonic.
 */
struct pl_maintainer {
    struct pl_collector *collector;
    uint64_t sample_due_ms, verify_due_ms, prune_due_ms;
    uint64_t sample_commit;
    uint32_t failed_sample_count;    /* in a row */
    char name[PL_TIMELINE_NAME_MAX]; /* of the collector's timeline, when the thread was last started */
    uint32_t key_changes;            /* of that timeline, at that time */
    bool is_unlisted;                /* the last verification has read the commits, but could not list them */
    pthread_t thread;
    bool is_started;
    atomic_bool has_verified, has_ended;

    /* The thread only reads these. */
    struct pl_archive_commit_base base;
    uint64_t first_commit, last_commit; /* to verify; zeroes: it only prunes */

    /* It owns these until it has ended. */
    struct pl_repository_options storage;
    struct pl_timeline timeline;
    uint64_t lost_commit;
    int rc; /* of verifying */
};

/** For how long reading a commit may fail before it counts as lost. */
uint64_t pl_maintainer_patience_ms(const struct pl_archive_options *options);

/** Take the thread's results, and start it if that is due. Call it after each round, also one that has failed. */
void pl_maintainer_step(struct pl_maintainer *maintainer);

/** Read one commit if that is due. Call it after each round that has succeeded. */
void pl_maintainer_sample(struct pl_maintainer *maintainer);

/** Verify the newest base on this thread, and give the collector the verdict. */
int pl_maintainer_verify_now(struct pl_maintainer *maintainer, struct pl_reason *why);

/** For --once, before the first round: verify if that is due or cheap, and otherwise only look for missing commits. */
int pl_maintainer_check_once(struct pl_maintainer *maintainer, struct pl_reason *why);

/** Waits for the thread, so cancel the command first. */
void pl_maintainer_deinit(struct pl_maintainer *maintainer);

#endif
