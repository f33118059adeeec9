/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_ARCHIVE_COMMIT_H
#define PL_CLI_ARCHIVE_COMMIT_H

#include "base/error.h"

/**
 * A commit is the only kind of object in an archive. It has the archiver's complete state, and what was read from the database
 * since the previous commit:
 *
 *     commit   the state as JSON ▸ line feed ▸ pieces
 *     piece    base u32 ▸ length u32 ▸ the data of one reply to ARCHIVE PAGE, or with base 0 to ARCHIVE LOG
 *
 * A base is a copy of all groups, which is read while writes continue. Its pages and the log in the commits from its first one
 * on reproduce any time from `from_ms` to `until_ms`. Times are Unix milliseconds, by the database's stamps.
 *
 * Release 0.2.0 ignores the members that it does not know, and they read as zeroes from its commits.
 */
enum {
    PL_COMMIT_ID_MAX = 17,
    PL_COMMIT_DATABASE_MAX = 65,
    PL_COMMIT_HOST_MAX = 200,
    PL_COMMIT_CURSOR_MAX = 128,
    PL_COMMIT_AFTER_MAX = 1200
};

struct pl_archive_commit_base {
    uint64_t id;            /* from 1 */
    uint64_t first_commit;  /* that a restore reads */
    uint64_t usable_commit; /* the first one that lists the base as usable. No later one has its pages */
    uint64_t bytes;         /* of its pages */
    uint64_t began_ms;      /* by the archiver's clock */
    uint64_t from_ms, until_ms;
    uint64_t
        verified_ms; /* when an archiver last read all its commits, by that clock; 0: never; 1: too long ago */
    uint64_t damaged_commit; /* one of them that an archiver could not read; 0: none */
};

struct pl_archive_commit_group {
    uint64_t id;
    char
        cursor[PL_COMMIT_CURSOR_MAX]; /* where its log continues; empty until its first page has named that */
    uint64_t through_ms;              /* the log before the cursor has all changes up to this time */
    uint64_t lacks_pages;             /* 1: the unfinished base still needs some of them */
    uint64_t needed_ms; /* another group has gained a partition from it then, so earlier times need its log */
    uint64_t behind_ms; /* what its clock showed at its last stamp, if it was set back; otherwise 0 */
};

/** Times, including both ends. */
struct pl_archive_commit_range {
    uint64_t from_ms, until_ms;
};

enum pl_archive_range_kind {
    PL_RANGE_UNSURE,   /* a clock was in doubt, so a restore is refused */
    PL_RANGE_SET_BACK, /* a clock was later set back to before them, so a restore warns */
    PL_RANGE_GAP, /* the log of a dissolved group is missing. The restore itself finds out which of them that affects */
    PL_RANGE_KINDS,
};

struct pl_archive_commit_ranges {
    struct pl_archive_commit_range *each;
    size_t count;
};

/** Who writes a timeline. Zeroes: release 0.2.0. */
struct pl_archive_commit_origin {
    uint64_t lineage; /* see pl_archive_source_lineage() */
    uint64_t storage; /* a hash of the destination and its endpoint, which tells the archive from a mirror */
    uint64_t interval_ms;          /* 0: --once */
    char host[PL_COMMIT_HOST_MAX]; /* only for people */
};

/** Zeroed memory is the state before the first commit. */
struct pl_archive_commit {
    uint64_t number;                                          /* from 1 */
    uint64_t first_kept;                                      /* lower numbers are pruned */
    char id[PL_COMMIT_ID_MAX], previous_id[PL_COMMIT_ID_MAX]; /* random */
    char archiver[PL_COMMIT_ID_MAX];                          /* random for each process */
    char database[PL_COMMIT_DATABASE_MAX];
    struct pl_archive_commit_origin origin;

    struct pl_archive_commit_base *bases; /* the usable ones, oldest first */
    size_t base_count;
    uint64_t has_gap;    /* 1: the log after the newest of them is lost, so its `until_ms` is final */
    uint64_t log_bytes;  /* since the newest base began */
    uint64_t written_ms; /* no change in the log is later, except for stamps */
    uint64_t settled_ms; /* the restorable time when all logs were last read to their ends */

    uint64_t last_base_id;
    struct pl_archive_commit_base unfinished; /* its `id` is 0 if there is none */
    char after
        [PL_COMMIT_AFTER_MAX]; /* where the first group that lacks pages continues; empty: at its beginning */

    struct pl_archive_commit_group *groups;
    size_t group_count;
    struct pl_archive_commit_ranges ranges[PL_RANGE_KINDS];
};

struct pl_archive_commit_piece {
    uint32_t base; /* 0: it is log */
    struct pl_bytes data;
};

void pl_archive_commit_deinit(struct pl_archive_commit *commit);

/** Replace `to`, which is initialized. PL_ENOMEM. */
int pl_archive_commit_copy(const struct pl_archive_commit *from, struct pl_archive_commit *to);

void pl_archive_commit_make_id(char out[PL_COMMIT_ID_MAX]);

/** Give `commit` the next number and a new ID. */
void pl_archive_commit_advance(struct pl_archive_commit *commit);

/** NULL if there is none. */
struct pl_archive_commit_base *pl_archive_commit_newest_base(const struct pl_archive_commit *commit);
struct pl_archive_commit_base *pl_archive_commit_find_base(const struct pl_archive_commit *commit,
                                                           uint64_t id);
struct pl_archive_commit_group *pl_archive_commit_find_group(const struct pl_archive_commit *commit,
                                                             uint64_t id);

/** These invalidate the pointers into the list. PL_ENOMEM. */
int pl_archive_commit_add_base(struct pl_archive_commit *commit, const struct pl_archive_commit_base *base);
int pl_archive_commit_add_group(struct pl_archive_commit *commit,
                                const struct pl_archive_commit_group *group);
int pl_archive_commit_add_range(struct pl_archive_commit *commit, enum pl_archive_range_kind kind,
                                struct pl_archive_commit_range range);

/** The range that has this time, or NULL. */
const struct pl_archive_commit_range *pl_archive_commit_find_range(const struct pl_archive_commit *commit,
                                                                   enum pl_archive_range_kind kind,
                                                                   uint64_t at_ms);

/** Append the state and its line feed. PL_ENOMEM. */
int pl_archive_commit_encode(const struct pl_archive_commit *commit, struct pl_buf *out);

/** Replace `out`, which is initialized. `pieces` is a view into `content`. PL_ECORRUPT, PL_ENOMEM. */
int pl_archive_commit_decode(struct pl_bytes content, struct pl_archive_commit *out, struct pl_bytes *pieces);

void pl_archive_commit_append_piece(struct pl_buf *pieces, struct pl_archive_commit_piece piece);

/** False at the end, or if the rest is not a piece. */
bool pl_archive_commit_take_piece(struct pl_bytes *pieces, struct pl_archive_commit_piece *out);

#endif
