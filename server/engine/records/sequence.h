/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_SEQUENCE_H
#define PL_ENGINE_RECORDS_SEQUENCE_H

#include "base/bytes.h"
#include "base/error.h"

#include <stdatomic.h>

enum { PL_SEQUENCE_GROUPS = 8, PL_SEQUENCE_NEWS_SLOTS = 1024 };

/**
 * The sequence numbers of stream records. Each partition has its own; its leader draws them while it judges
 * writes. They always grow, even after a restart and after trimming: the last one is kept with the
 * partition's head (heads.h), and every replayed record raises it. A write that is refused after it drew a
 * number leaves a gap.
 *
 * The streams of all tables share a partition's numbers. What is applied is also kept by stream, so that a reader need not look
 * for its records whenever another table was written. A few streams share such a number.
 * A global table's list of changes counts as a stream, whose id is the table's `versions_id`.
 *
 * Numbers are drawn on the shard's thread. Any thread may ask what is applied.
 */
struct pl_sequences {
    uint32_t partition_count;
    struct pl_sequence {
        uint64_t drawn; /* the last one */
        uint64_t floor; /* new numbers are higher; 0 unless the database was restored (heads.h) */
        atomic_uint_fast64_t applied;                     /* all records up to here are visible */
        atomic_uint_fast64_t grouped[PL_SEQUENCE_GROUPS]; /* the last ones of the streams in each group */
        atomic_uint_fast64_t trims;                       /* how often any of its streams was trimmed */
    } *at;
    atomic_bool suspended;
    atomic_uint news[PL_SEQUENCE_NEWS_SLOTS], news_for_all; /* see pl_sequences_news() */
};

int pl_sequences_init(struct pl_sequences *sequences, uint32_t partition_count);
void pl_sequences_deinit(struct pl_sequences *sequences);

uint64_t pl_sequences_draw(struct pl_sequences *sequences, uint16_t partition);

/** True for the key of a stream record (stream.h), or of an entry in a global table's list of changes (version.h). */
bool pl_sequence_is_in(struct pl_bytes key);

/** Call this for each effect of a change that was applied or replayed. True when it was a stream record. */
bool pl_sequences_note(struct pl_sequences *sequences, struct pl_bytes key);

/** Set the last number drawn before the restart. */
void pl_sequences_restore(struct pl_sequences *sequences, uint16_t partition, uint64_t sequence);

/** What was drawn and not applied never will be: the next numbers follow those that are applied. */
void pl_sequences_rewind(struct pl_sequences *sequences);

/** Any thread. Call it first and renew the snapshot afterwards: then that has every record up to the answer. */
uint64_t pl_sequences_applied(const struct pl_sequences *sequences, uint16_t partition);

/** The same for one stream: no record of it with a higher number is applied. Its last one may have a lower number. */
uint64_t pl_sequences_applied_of(const struct pl_sequences *sequences, uint16_t partition,
                                 uint32_t stream_id);

/**
 * Any thread. The answer changes after each record or trim of the stream in any partition, and after pl_sequences_announce().
 * Streams whose ids differ by a multiple of PL_SEQUENCE_NEWS_SLOTS share it.
 */
uint32_t pl_sequences_news(const struct pl_sequences *sequences, uint32_t stream_id);

/** Something has changed that concerns the readers of all streams. */
void pl_sequences_announce(struct pl_sequences *sequences);

/** Any thread. Another answer than before: ask again how far the streams are trimmed (stream.h). */
uint64_t pl_sequences_trims(const struct pl_sequences *sequences, uint16_t partition);

/**
 * While the state is replaced by a copy of another node's, records that count as applied may be missing. Any thread asks, after
 * pl_sequences_applied().
 */
void pl_sequences_suspend(struct pl_sequences *sequences, bool suspended);
bool pl_sequences_are_suspended(const struct pl_sequences *sequences);

#endif
