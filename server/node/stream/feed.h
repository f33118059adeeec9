/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_STREAM_FEED_H
#define PL_NODE_STREAM_FEED_H

#include "engine/records/stream.h"
#include "node/stream/position.h"

/**
 * A reader of a whole stream: all its partitions, from a position on, a bounded amount at a time.
 *
 *     open ─▸ read ─▸ read ─▸ ...   until `more` is false: all that was applied when it was called has been given
 *               ▲─────────────┘     and again when more has been applied
 *
 * Records of one partition come in order; those of different partitions in any order. A partition is read
 * only when something was applied to it since the last read. Between two calls a feed holds no snapshot, so a
 * slow reader pins nothing.
 *
 * A feed that is opened at a position (position.h) gives exactly the records that follow it.
 *
 * In a ring it reads only partitions that the replica's group has owned since it was opened, because an incoming or
 * half-deleted copy has gaps. Once one of them has left, it fails with PL_EMOVED, and its position is good at the new owner.
 */
struct pl_feed;

/** All of it must outlive the feed. The snapshot is renewed and reset within a call. */
struct pl_feed_source {
    struct pl_snapshot *snapshot;
    const struct pl_sequences *sequences;
    uint32_t partition_count;
    bool is_member; /* of a cluster, so partitions may leave its `group` */
    uint16_t group;
    /**
     * A byte for each partition, which is not 0 if it is to be read. Opening clears those that the group does not own. The
     * position is good only for the others. NULL: all of them, or PL_EMOVED.
     */
    struct pl_buf *partitions;
    /** Asked before a partition is read. After true, the call ends, and the next one begins with that partition. May be NULL. */
    bool (*is_cold)(void *state, const struct pl_stream_walk *walk, uint64_t after);
    void *state;
};

/**
 * `from` is "oldest" (all that is kept), "latest" (only new records) or a position. PL_EINVALID: it is none
 * of these, or a position of another stream or database. PL_ETRIMMED: the records after the position were
 * trimmed.
 */
int pl_feed_open(const struct pl_feed_source *source, uint32_t stream_id, struct pl_bytes from,
                 struct pl_feed **out, struct pl_reason *why);
void pl_feed_close(struct pl_feed *feed); /* NULL is allowed */

/**
 * The record is good until this returns. A result that is not 0 ends the reading, and the record counts as
 * not given.
 */
typedef int (*pl_feed_give_fn)(void *state, const struct pl_stream_record *record);

/** The most that one call of pl_feed_read() looks at in a partition: so many records, or so many bytes beyond its `bytes_max`. */
enum { PL_FEED_RECORDS_MAX = 256 + 64, PL_FEED_EXTRA_BYTES = 256 << 10 };

/**
 * Give some records (a few hundred at most, or about `bytes_max`). PL_ETRIMMED: some records were trimmed
 * before they could be given. After a failure the position is that of the last record given.
 */
int pl_feed_read(struct pl_feed *feed, size_t bytes_max, pl_feed_give_fn give, void *state, bool *more);

/**
 * Give the record, and all later ones of its partition, again. This is for callers that take several records
 * before they look at one.
 */
void pl_feed_give_back(struct pl_feed *feed, uint16_t partition, uint64_t sequence);

/** Append the position as text. */
void pl_feed_position(const struct pl_feed *feed, struct pl_buf *out);

#endif
