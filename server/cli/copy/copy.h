/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_COPY_COPY_H
#define PL_CLI_COPY_COPY_H

#include "cli/copy/workers.h"
#include "cli/transfer/swaps.h"

#include <pthread.h>
#include <stdio.h>

/**
 * `perilune copy`: copies, follows and compares tables between two DynamoDB endpoints.
 *
 * A stream record only names a key. The item is read again, consistently, and then put or deleted in the target. So the order
 * of shards does not matter, a repetition is harmless, and every view type works. Work goes in rounds:
 *
 *     read each shard, and refresh its keys ─▸ read and write some pages of the scan ─▸ save the positions
 *
 * Each step is complete before the next begins. Otherwise an item that a scan has read could overwrite a newer version whose
 * record is already consumed.
 *
 * A follower of Perilune 0.5.0 or older can show a record before its leader has applied the write. A consistent get would then
 * lack it, and a record with only keys cannot prove that. So such keys are read in transactions, which wait for writes in flight.
 *
 * A record is skipped only if it was read before the scan began, so a wrong clock cannot hide a change. --no-scan skips none.
 *
 * A write that has failed without a clear refusal is *in doubt*: it may still arrive, after a newer one. So its key is refreshed
 * two minutes later, and the copy does not end before that.
 *
 * Exit code 0 means that the target has every change that the command was asked to copy. write.h guards each write, sample.h
 * notices a restored side, and conclusion.h compares all items if anything is in question.
 */

enum {
    PL_COPY_SEGMENTS_MAX = PL_COPY_WORKERS_MAX,
    PL_COPY_ID_MAX = 1100,
    PL_COPY_NAME_MAX = 256,
    PL_COPY_SHARD_TEXT_MAX = 128,
    PL_COPY_SAMPLE_SLOTS = 128,
    PL_COPY_CLOCK_SKEW_MS_MAX = 5 * 60000 /* if the two sides differ by more, one clock is wrong */
};

#define PL_COPY_REPAIR_WARNING "Use --repair only on a target that no application writes"

struct pl_copy_options {
    const char *progress_path; /* NULL: nothing is saved */
    bool follows, scans, compares, writes;
    uint32_t segment_count;
    uint32_t rate, quiet_s; /* 0: not given */
};

/** Items stay the JSON text that their endpoint has sent, so a copy changes no digit. */
struct pl_copy_row {
    struct pl_bytes key;                       /* JSON */
    struct pl_bytes canonical_key;             /* equal for all spellings of the key */
    struct pl_bytes items[PL_COPY_SIDE_COUNT]; /* empty: absent, or not read */
    uint64_t hashes[PL_COPY_SIDE_COUNT];       /* of the items, when they were first seen to differ */
    bool lacks_removal; /* nothing shows that the source has deleted it, so its absence deletes nothing */
    bool is_refused;    /* the target has not stored it as it was written */
};

/** Zeroed memory is an empty list. */
struct pl_copy_rows {
    struct pl_copy_row *all;
    size_t count, capacity;
    struct pl_arena arena; /* of the keys, and of scanned items */
};

struct pl_copy_rejection {
    struct pl_bytes key, canonical_key; /* as in a row */
    char *memory;                       /* of both keys */
    bool is_delete;
};

/** See rejections.h. Zeroed memory is an empty list. */
struct pl_copy_rejections {
    struct pl_copy_rejection *all; /* sorted by canonical key */
    size_t count;

    /* These are not saved. */
    uint64_t reported_count, accepted_count;
    uint64_t next_retry_ms; /* monotonic */
    bool is_retrying;
};

/** What is remembered of an item. Zeroes stand for an absent one. */
struct pl_copy_digest {
    uint64_t hash;    /* equal for all spellings of the item */
    int64_t expiry_s; /* by the source's time to live; 0: none */
};

/** A slot of the sample: see sample.h. */
struct pl_copy_sampled {
    struct pl_buf key; /* JSON; empty: the slot is free */
    uint64_t key_hash;
    struct pl_copy_digest digest;
    bool is_unexplained; /* not saved */
};

/** A record that was read. A stream that has it no longer, although it is not trimmed, was restored. */
struct pl_copy_anchor {
    char sequence[PL_COPY_SHARD_TEXT_MAX]; /* empty: none */
    uint64_t hash;                         /* of its key and time */
};

struct pl_copy_segment {
    struct pl_buf last_key; /* JSON; empty before the first page */
    bool is_finished;
};

struct pl_copy_shard {
    char id[PL_COPY_SHARD_TEXT_MAX];
    char sequence
        [PL_COPY_SHARD_TEXT_MAX]; /* of the last record if `has_record`, or else where the shard starts */
    bool has_record, is_finished;
    struct pl_copy_anchor anchor;

    /* These are not saved. */
    struct pl_buf iterator; /* a JSON string; empty: none */
    bool is_listed, is_closed;
    bool starts_at_horizon; /* its next iterator is for the oldest record */
    bool is_before_start;   /* all of its records so far are older than the copy, and no scan has begun */
    bool may_be_trimmed;    /* a new copy is still skipping its old records, whose loss is no gap */
};

/** The phases of a table, in their order. */
enum pl_copy_phase {
    PL_COPY_CREATING,
    PL_COPY_SCANNING_SOURCE,
    PL_COPY_SCANNING_TARGET,
    PL_COPY_INDEXING,
    PL_COPY_FOLLOWING,
    PL_COPY_FINISHED
};

/** A table at one endpoint. */
struct pl_copy_schema {
    char name[PL_COPY_NAME_MAX]; /* needs no escapes in JSON or in a path */
    char id
        [PL_COPY_ID_MAX]; /* differs from that of a later table with this name; empty: the table does not exist */
    cJSON *description;
    bool is_perilune; /* as far as its responses show: a proxy may replace the header that names the server */
    char ttl_attribute[PL_COPY_ID_MAX]; /* empty: none */
};

struct pl_copy_table {
    struct pl_copy *copy;
    struct pl_copy_schema sides[PL_COPY_SIDE_COUNT];

    /* The position, which the progress file keeps. Its times are by the source's clock. */
    enum pl_copy_phase phase;
    bool creates_target, has_gap;
    bool must_compare; /* only a comparison of all items can show that the copy is complete */
    struct pl_copy_segment segments[PL_COPY_SEGMENTS_MAX];
    size_t segment_count;
    char stream_arn[PL_COPY_ID_MAX]; /* empty: no stream is followed */
    struct pl_copy_shard *shards;
    size_t shard_count;
    int64_t followed_ms;
    uint64_t scanned_count, changed_count, rejected_count, different_count;
    uint64_t unrepaired_count;    /* items that differed when --repair read them back */
    struct pl_copy_rows in_doubt; /* keys, which may repeat. Without a stream, only the first */
    struct pl_copy_rejections rejections;
    struct pl_copy_sampled sample[PL_COPY_SAMPLE_SLOTS];

    /* The checks of the sample. */
    bool wants_check;
    bool may_have_unsaved_writes; /* an earlier run has not reached its end, and no check has followed */
    bool has_changed_unseen;      /* items differ through changes that the copy was not asked for */
    uint64_t checked_outage_count, checked_ms;
    uint64_t remaining_count; /* items that the last comparison has not found equal */
    uint64_t warnings_hash;   /* of the differences between the definitions that were last printed */

    uint64_t scanned_bytes;                     /* of the source's items, in this run */
    uint64_t held_count;                        /* items that are read, and wait in a sorter */
    uint64_t doubted_ms;                        /* monotonic: when `in_doubt` last grew */
    uint64_t announced_doubt_ms;                /* `doubted_ms`, when the wait for it was last printed */
    uint64_t next_listing_ms, next_indexing_ms; /* monotonic */
    bool is_stream_disabled, is_adding_index;
    bool
        reads_in_transactions; /* the records whose keys are being copied may be ahead of the source's leader */
    int64_t started_ms;        /* of a new copy, by the source's clock */
    int64_t lag_ms;            /* of the last round */
    int64_t copying_since_ms;     /* the time of the oldest record whose key is being copied; 0: none */
    struct pl_copy_rows suspects; /* keys that have differed once, and will be read again */
    uint64_t unsettled_count;     /* items that kept changing on both sides */
    struct pl_swaps duplicates;   /* the rows of the present write that a unique index has refused */
    FILE *rejected, *replaced;    /* NULL until they get a line */
};

struct pl_copy {
    struct pl_copy_options options;
    struct pl_copy_endpoint endpoints[PL_COPY_ENDPOINT_COUNT];
    struct pl_copy_table *tables;
    size_t table_count;
    struct pl_buf lasting_flags; /* those that an advised command repeats, as words of a shell */
    pthread_mutex_t lock;        /* among workers, for each table's rejected rows and keys in doubt */

    struct pl_copy_workers workers;
    struct pl_copy_workers readers; /* scan the source while the others write */
    cJSON *progress;
    FILE *progress_lock;
    bool has_unsaved_progress;
    bool has_ended;                               /* nothing more will be written */
    bool has_backlog;                             /* the next round begins without a pause */
    int64_t clock_offsets_ms[PL_COPY_SIDE_COUNT]; /* from the monotonic clock */
    uint64_t active_ms;                           /* monotonic: when --until-quiet began to count */
    uint64_t paced_until_us, shown_ms;
};

/**
 * The caller sets the fields before `workers`, with the names of the tables, and zeroes the rest. Failures and results are
 * printed. True: everything is copied, or equal.
 */
bool pl_copy_run(struct pl_copy *copy);

static inline bool pl_copy_follows(const struct pl_copy_table *table)
{
    return table->stream_arn[0] != '\0';
}

/** The main thread's connection to an endpoint. */
static inline struct pl_copy_client *pl_copy_client_of(const struct pl_copy_table *table,
                                                       enum pl_copy_side side)
{
    return &table->copy->workers.all[0].clients[side];
}

#endif
