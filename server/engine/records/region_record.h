/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_REGION_RECORD_H
#define PL_ENGINE_RECORDS_REGION_RECORD_H

#include "engine/records/write_view.h"
#include "model/region_request.h"

/**
 * What a partition of a global table stores about the other regions. Keys are big-endian, and values little-endian u64.
 *
 *     head      partition u16 ▸ REGION ▸ versions id u32 ▸ 0 u64                      ─▸ the fields below, in their order
 *     channel   partition u16 ▸ REGION ▸ versions id u32 ▸ incarnation u64 ▸ arc u32  ─▸ position ▸ acknowledged ▸ complete
 *     mark      the key of a channel ▸ 1 u8                                           ─▸ position ▸ run ▸ sequence
 *     time      the key of a channel ▸ 2 u8                                           ─▸ the wall time of its last acknowledgement, in ms
 *     run       the key of the head ▸ 0 u64                                           ─▸ run ▸ sequence ▸ writer ▸ began ns ▸ kept
 *     past run  the key of the head ▸ the run's number u64                            ─▸ run ▸ the last sequence that it has listed
 *
 * Releases without marks (model/region_request.h) never read the last four, and delete them with the rest. What they list or
 * receive leaves every stored mark true, so marks need no feature.
 *
 * A missing record reads as zeroes. Readers fail with PL_EIO or PL_ECORRUPT. Writers append an effect to `change`.
 */
struct pl_region_head {
    uint64_t clock_floor_us; /* no purged tombstone was later, here or in a region that was pulled from */
    uint64_t gc_horizon;     /* all regions have the list up to here, so its tombstones may be purged */
    uint64_t next_horizon;   /* what all regions had acknowledged in the last round */
    uint64_t purged;         /* the list was searched for tombstones up to here */
    uint64_t skipped;        /* the first of those that stayed because it is from the future; 0: none */
    uint64_t retry_us;       /* when to look at those again */
};

int pl_region_head_get(const struct pl_write_view *view, const struct pl_table *table, uint16_t partition,
                       struct pl_region_head *out);
void pl_region_head_set(struct pl_buf *change, const struct pl_table *table, uint16_t partition,
                        const struct pl_region_head *head);

/** `other` and `arc_index` of `channel` say which one. */
int pl_region_channel_get(const struct pl_write_view *view, const struct pl_table *table, uint16_t partition,
                          struct pl_region_channel *channel);
void pl_region_channel_set(struct pl_buf *change, const struct pl_table *table, uint16_t partition,
                           const struct pl_region_channel *channel);

/** `other` and `arc_index` of `entry` say which one. */
int pl_region_channel_mark_get(const struct pl_write_view *view, const struct pl_table *table,
                               uint16_t partition, struct pl_region_channel_mark *entry);
void pl_region_channel_mark_set(struct pl_buf *change, const struct pl_table *table, uint16_t partition,
                                const struct pl_region_channel_mark *entry);

/** When the channel's `acknowledged` last rose; 0: unknown. Only `other` and `arc_index` of `channel` are used. */
int pl_region_channel_time_get(const struct pl_write_view *view, const struct pl_table *table,
                               uint16_t partition, const struct pl_region_channel *channel, uint64_t *at_ms);
void pl_region_channel_time_set(struct pl_buf *change, const struct pl_table *table, uint16_t partition,
                                const struct pl_region_channel *channel, uint64_t at_ms);

/** The mark of the partition's list. */
int pl_region_mark_get(const struct pl_write_view *view, const struct pl_table *table, uint16_t partition,
                       struct pl_region_mark *out);

/** Who lists an entry, and when. */
struct pl_region_writer {
    uint64_t id;     /* random for each start of a shard; 0: no mark is kept */
    uint64_t now_ns; /* of the monotonic clock */
};

/** Call it for each new entry of the list. */
int pl_region_mark_advance(const struct pl_write_view *view, const struct pl_table *table, uint16_t partition,
                           struct pl_region_writer writer, uint64_t sequence, struct pl_buf *change);

/**
 * `*is_reached` is false if the list has never had this mark, so that this database lacks changes which the reader of `channel`
 * has seen. Only `other` and `arc_index` of `channel` are used.
 */
int pl_region_mark_check(const struct pl_write_view *view, const struct pl_table *table, uint16_t partition,
                         struct pl_region_channel channel, struct pl_region_mark mark, bool *is_reached);

/** Delete some of the past runs that all regions have acknowledged. `channel` is newer than its record in `view`. */
int pl_region_runs_trim(const struct pl_write_view *view, const struct pl_table *table, uint16_t partition,
                        uint32_t partition_count, const struct pl_region_channel *channel,
                        struct pl_buf *change);

/** Call `visit` for the partition's channel with each arc of each other incarnation that is not removed. */
int pl_region_each_channel(const struct pl_write_view *view, const struct pl_table *table, uint16_t partition,
                           uint32_t partition_count,
                           void (*visit)(void *state, const struct pl_region_channel *channel), void *state);

#endif
