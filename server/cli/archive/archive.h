/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_ARCHIVE_ARCHIVE_H
#define PL_CLI_ARCHIVE_ARCHIVE_H

#include "cli/archive/timeline.h"
#include "cli/transfer/transfer.h"

/** What the command line asks for. Texts are NULL where it says nothing. */
struct pl_archive_options {
    struct pl_repository_options repository;
    const char *key_path; /* NULL: --unencrypted */
    const char *timeline;
    struct pl_transfer transfer; /* the database, and what a restore makes */
    uint64_t commit;             /* 0: none */
    uint64_t interval_ms, base_interval_ms, verify_interval_ms, keep_ms;
    uint64_t base_commit_count; /* 0: it depends on the size of the base */
    bool runs_once, needs_base, lists_commits;
};

/* The commands. `timeline` is open. Each reports its progress and its result, and the caller prints a failure. */
int pl_archive_run(const struct pl_archive_options *options, struct pl_timeline *timeline,
                   struct pl_reason *why);
int pl_archive_list(const struct pl_archive_options *options, struct pl_timeline *timeline,
                    struct pl_reason *why);
int pl_archive_verify(const struct pl_archive_options *options, struct pl_timeline *timeline,
                      struct pl_reason *why);
int pl_archive_trial_restore(const struct pl_archive_options *options, struct pl_timeline *timeline,
                             struct pl_reason *why);
int pl_archive_prune(const struct pl_archive_options *options, struct pl_timeline *timeline,
                     struct pl_reason *why);
int pl_archive_restore(const struct pl_archive_options *options, struct pl_timeline *timeline,
                       struct pl_reason *why);

struct pl_archive_pruned {
    uint64_t deleted_count; /* of commits */
    bool has_kept_more;     /* than the clocks ask for, because of PL_ARCHIVE_KEPT_MORE */
};
#define PL_ARCHIVE_KEPT_MORE                                                                                 \
    "a pause of more than a day between two commits counts as one day, because a clock may have jumped"

/** Prune the current timeline. `pruned` begins as zeroes. PL_EDENIED: the credentials may not delete or upload. */
int pl_archive_prune_timeline(struct pl_timeline *timeline, uint64_t keep_ms, bool shows_progress,
                              struct pl_archive_pruned *pruned, struct pl_reason *why);

#endif
