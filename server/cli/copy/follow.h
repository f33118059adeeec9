/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_COPY_FOLLOW_H
#define PL_CLI_COPY_FOLLOW_H

#include "cli/copy/copy.h"

/** --follow: reads the source's stream. No shard waits for its parent, because a record only names a key. */

/** Choose the stream and the positions of a new copy, before its scan. A repair does without a stream that has ended. */
int pl_copy_follow_begin(struct pl_copy_table *table, struct pl_reason *why);

/** Call this before a scan reads anything. Each record from then on is copied, whatever time it shows. */
void pl_copy_follow_stop_skipping(struct pl_copy_table *table);

/**
 * Read one page of each shard, and refresh its keys in the target. Shards are listed first if `next_listing_ms` has come.
 * PL_ETRIMMED: there is a gap, so changes may have been missed. After any failure the positions must not be used again.
 */
int pl_copy_follow_step(struct pl_copy_table *table, struct pl_reason *why);

/** True if a write in doubt may still arrive at the monotonic time `at_ms`. */
bool pl_copy_follow_awaits_writes(const struct pl_copy_table *table, uint64_t at_ms);

/** If so, say once that the copy waits for it. */
void pl_copy_follow_announce_wait(struct pl_copy_table *table);

/** Refresh the keys in doubt, and forget them. Does nothing while their writes may still arrive. */
int pl_copy_follow_resolve_doubts(struct pl_copy_table *table, struct pl_reason *why);

/** Read the anchors of the newest shards again. `*out` becomes false if one is gone, although it was not trimmed. */
int pl_copy_follow_find_last_records(struct pl_copy_table *table, bool *out, struct pl_reason *why);

/** True if the last description of the source shows that the copy's stream takes no more records. */
bool pl_copy_follow_has_stream_ended(const struct pl_copy_table *table);

/** True when the stream is disabled, and each shard was read to its end. */
bool pl_copy_follow_is_finished(const struct pl_copy_table *table);

/** Append a shard. The pointer is valid until the next one is added. NULL: out of memory. */
struct pl_copy_shard *pl_copy_follow_add_shard(struct pl_copy_table *table, const char *id,
                                               const char *sequence);

#endif
