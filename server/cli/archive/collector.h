/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_ARCHIVE_COLLECTOR_H
#define PL_CLI_ARCHIVE_COLLECTOR_H

#include "base/logger.h"
#include "cli/archive/archive.h"
#include "cli/archive/source.h"

/**
 * Continues one timeline, in rounds:
 *
 *     begin a base if one is due ─▸ read each group's log ─▸ read pages ─▸ look for new groups ─▸ commit ─▸ ARCHIVE DONE
 *
 * It also commits within a round, whenever some megabytes have gathered. A group that does not answer is left out of the round,
 * so the others are archived, but the restorable time stands still.
 */
enum { PL_COLLECTOR_LABEL_MAX = 200 };

/** A commit counts as lost when reading it has failed for so many intervals, whatever the error. */
enum { PL_COLLECTOR_PATIENCE_INTERVALS = 120 };

/** Set the members before `head`, and zero the rest. */
struct pl_collector {
    const struct pl_archive_options *options;
    const struct pl_logger *logger;
    struct pl_timeline *timeline;
    struct pl_archive_source *source;
    char id[PL_COMMIT_ID_MAX];          /* of this process */
    char label[PL_COLLECTOR_LABEL_MAX]; /* what the database calls the destination and the timeline */
    bool needs_base;                    /* begin one as soon as none is unfinished */
    bool needs_commit;                  /* even without changes */
    bool is_stopping;                   /* a base is continued only if the log is of no use without it */
    struct pl_archive_commit_origin origin;

    struct pl_archive_commit
        head; /* the newest commit; the caller sets it, and then calls pl_collector_rewind() */
    struct pl_archive_commit next;
    struct pl_buf pieces;           /* of `next` */
    bool has_changes;               /* they have more than stamps */
    uint64_t committed_ms;          /* monotonic */
    uint64_t expiry_warning_due_ms; /* monotonic */
    struct pl_archive_commit_base
        verified; /* its `id`, `verified_ms` and `damaged_commit`, which outlast a rewind */

    /*
     * The storage may lose the next base too. So after a loss, no write counts as protected until a base was read
     * back, and each further base waits twice as long as the one before it.
     */
    bool needs_proof;
    uint32_t lost_base_count;      /* since a base was last read back */
    uint64_t base_paused_until_ms; /* monotonic */

    /* The result of the last round. */
    bool has_backlog;
    int skipped_rc; /* the first failure of a group that was left out; 0: none */
    struct pl_reason skipped_why;
    bool
        skips_reports; /* the storage may be a mirror, so the database must keep its log for the real archive */
};

void pl_collector_deinit(struct pl_collector *collector);

/** True if a restore of `commit` has all the log that was read. */
bool pl_collector_is_whole(const struct pl_archive_commit *commit);

/** The newest base, unless one of its commits is known to be lost. Otherwise NULL. */
const struct pl_archive_commit_base *pl_collector_sound_base(const struct pl_collector *collector);

/** The time since the base was verified, or else begun. UINT64_MAX if that is in the future, because a clock is or was wrong. */
uint64_t pl_collector_unverified_ms(const struct pl_archive_commit_base *base);

/** All commits of a base were read. If it is the newest, the writes count as protected. */
void pl_collector_take_proof(struct pl_collector *collector, uint64_t base_id);

/** The commits of a base were read. If `damaged_commit` is not 0, the next round records that, and begins a new base. */
void pl_collector_take_verdict(struct pl_collector *collector, uint64_t base_id, uint64_t damaged_commit);

/** Forget all that is not in `head`. Call it after every round that has not returned 0. PL_ENOMEM. */
int pl_collector_rewind(struct pl_collector *collector);

/**
 * Returns 0, a failure, or the reason why the timeline cannot be continued as it is: PL_ARCHIVE_IS_FORKED, PL_ARCHIVE_IS_OFF,
 * PL_ARCHIVE_IS_TAKEN, or PL_ARCHIVE_IS_STALE if another archiver writes it.
 */
int pl_collector_run_round(struct pl_collector *collector, struct pl_reason *why);

#endif
