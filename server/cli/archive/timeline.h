/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_ARCHIVE_TIMELINE_H
#define PL_CLI_ARCHIVE_TIMELINE_H

#include "cli/archive/commit.h"
#include "cli/repository/envelope.h"
#include "cli/repository/repository.h"
#include "cli/transfer/progress.h"

/**
 * A timeline is the unbroken history of one database: consecutive commits, each of which names the ID of the one before it.
 *
 *     DESTINATION/20260131T120000Z-1a2b3c4d/00000000000000000001
 *
 * No object is overwritten, so of two writers exactly one gets each number. A writer that was stalled can create a pruned number
 * again. That does no harm, because readers take the range of valid numbers from the newest commit.
 */
enum { PL_TIMELINE_NAME_MAX = sizeof "20260131T120000Z-1a2b3c4d" };

/** One thread's access to the timelines of a destination. */
struct pl_timeline {
    const struct pl_repository_options *options;
    struct pl_repository *repository;
    char name[PL_TIMELINE_NAME_MAX]; /* of the current one; the caller may change it */
    const char *key_path;            /* NULL: no encryption */
    uint32_t key_changes;            /* since it was opened */
    struct pl_secrets secrets;
    struct pl_buf sealed, content;
    /* The commit that the last read or walk could not read, whatever the error. 0: it has not failed at a commit. */
    uint64_t failed_commit;
    /* The same, but only if the storage has lost the object or returns wrong bytes, so that waiting cannot help. */
    uint64_t bad_commit;
};

struct pl_timeline_names {
    char (*each)[PL_TIMELINE_NAME_MAX]; /* oldest first; the caller frees it */
    size_t count;
};

struct pl_timeline_objects {
    struct pl_timeline_object {
        uint64_t number;
        int64_t modified_ms; /* by the storage's clock */
    } *each;                 /* in ascending order; the caller frees it */
    size_t count;
};

/** `options` and `key_path` are kept. That is NULL for no encryption. Close it after a failure too. */
int pl_timeline_open(struct pl_timeline *timeline, const struct pl_repository_options *options,
                     const char *key_path, struct pl_reason *why);
void pl_timeline_close(struct pl_timeline *timeline);

/**
 * Open another access to the current timeline, with the same keys, because their file may be unreadable now. `options`
 * are kept. Close `out` after a failure too.
 */
int pl_timeline_reopen(const struct pl_timeline *timeline, const struct pl_repository_options *options,
                       struct pl_timeline *out, struct pl_reason *why);

/** Read the key file again. After a failure the old keys stay. A read that finds an unknown key does this too. */
int pl_timeline_reload_key(struct pl_timeline *timeline, struct pl_reason *why);

/** PL_EIO: the archive is a folder, and the timeline's folder is not there. */
int pl_timeline_check_folder(const struct pl_timeline *timeline, struct pl_reason *why);

bool pl_timeline_is_name(const char *text);
void pl_timeline_make_name(char out[PL_TIMELINE_NAME_MAX]);

/** Of several folders, the empty ones are left out: a versioned bucket still lists a timeline that was deleted. */
int pl_timeline_list_names(struct pl_timeline *timeline, struct pl_timeline_names *out,
                           struct pl_reason *why);

/** Make `name` the current timeline, or with NULL the only one. PL_ENOTFOUND. PL_EINVALID: there are several. */
int pl_timeline_choose(struct pl_timeline *timeline, const char *name, struct pl_reason *why);

int pl_timeline_list_objects(struct pl_timeline *timeline, struct pl_timeline_objects *out,
                             struct pl_reason *why);

/**
 * The lowest number from `first` on that has no object. A listing may overlook a commit that is written meanwhile, so only those
 * are certain that existed before it.
 */
uint64_t pl_timeline_first_missing(const struct pl_timeline_objects *objects, uint64_t first);

/** Replace `out`. PL_ENOTFOUND, and the failures of pl_envelope_open(). */
int pl_timeline_read(struct pl_timeline *timeline, uint64_t number, struct pl_archive_commit *out,
                     struct pl_reason *why);

/** Read the commit with the highest number. PL_ENOTFOUND: there is none. */
int pl_timeline_read_head(struct pl_timeline *timeline, struct pl_archive_commit *out, struct pl_reason *why);

/**
 * Read the newest intact commit before the number `end`. It does not wait long for one that fails, and may overlook
 * an intact commit among many that fail. PL_ENOTFOUND: it has found none.
 */
int pl_timeline_read_intact(struct pl_timeline *timeline, uint64_t end, struct pl_archive_commit *out,
                            struct pl_reason *why);

/** PL_EEXISTS: another process has taken the number. After other failures the commit may or may not exist. */
int pl_timeline_write(struct pl_timeline *timeline, const struct pl_archive_commit *commit,
                      struct pl_bytes pieces, struct pl_reason *why);

int pl_timeline_delete(struct pl_timeline *timeline, uint64_t number, struct pl_reason *why);

/** The arguments are lent. Returns 0 to go on, 1 to stop, or a failure. */
typedef int (*pl_timeline_visit_fn)(void *state, const struct pl_archive_commit *commit,
                                    struct pl_bytes pieces, struct pl_reason *why);

struct pl_timeline_walk {
    uint64_t first, last;
    pl_timeline_visit_fn visit; /* may be NULL */
    void *state;
    const char *verb; /* for the progress, such as "verified"; NULL: none is shown */
};

/** Read and authenticate these commits in order, and check that each follows the one before it. */
int pl_timeline_walk(struct pl_timeline *timeline, const struct pl_timeline_walk *walk,
                     struct pl_reason *why);

/* Call it once, right after a read has refused the key or format of `bad_commit`. True: the cause is damage. */
bool pl_timeline_has_damaged_header(struct pl_timeline *timeline);

#endif
