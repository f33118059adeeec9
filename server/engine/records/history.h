/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_HISTORY_H
#define PL_ENGINE_RECORDS_HISTORY_H

#include "engine/records/history_clock.h"
#include "model/tables.h"
#include "storage/store/state.h"

/**
 * What undoes a write (model/recovery.h). The write's own change stores it in the item's partition, under the partition's next
 * sequence number (sequence.h). So records are appended in order, and trimmed from the front.
 *
 *     key     partition u16 ▸ HISTORY ▸ history id u32 ▸ sequence u64
 *     value   committed ▸ stored ▸ 01 ▸ size u32 ▸ the item before the write
 *                                ▸ 00 ▸ length u32 ▸ pk ▸ tail                 if there was none
 *     stamp   time in ms u48 ▸ the table's version u48
 *
 * Numbers in the value are little-endian. The history's id counts the records and the bytes of their values.
 */
#define PL_HISTORY_TIME_MS_MAX ((UINT64_C(1) << 48) - 1)

struct pl_history_stamp {
    int64_t at_ms;
    uint64_t version;
};

struct pl_history_record {
    uint64_t sequence;
    /* The two differ for a transaction across groups, which has the time of its commit and the version of its prepare. */
    struct pl_history_stamp committed;
    struct pl_history_stamp stored; /* never decreases within a partition, and is not before `committed` */
    bool has_old;
    struct pl_item old;
    struct pl_bytes pk, tail; /* only without `has_old` */
};

/** Append the effects that store and count the record. Failures show in pl_buf_status(). */
void pl_history_append(struct pl_buf *change, uint16_t partition, uint32_t history_id,
                       const struct pl_history_record *record);

/** Does the change (change.h) store a record? */
bool pl_history_is_grown_by(struct pl_bytes change);

/** Explain to a client why its delete needs disk space. Returns PL_EFULL. `why` may be NULL. */
int pl_history_refuse_delete(struct pl_reason *why);

/** A walk over one partition's applied records. Set the first three fields. The others are views into the snapshot. */
struct pl_history_walk {
    struct pl_snapshot *snapshot;
    uint32_t history_id;
    uint16_t partition;
    struct pl_bytes key, value;
    struct pl_history_record record;
};

/* Each returns PL_ENOTFOUND at the end of the partition's records. PL_ECORRUPT, PL_EIO. */
int pl_history_first(struct pl_history_walk *walk);
int pl_history_next(struct pl_history_walk *walk);
int pl_history_seek_before(struct pl_history_walk *walk, uint64_t sequence);
int pl_history_prev(struct pl_history_walk *walk);
/** Go to the newest record that was stored at `at_ms` or earlier. */
int pl_history_seek_time(struct pl_history_walk *walk, int64_t at_ms);

/**
 * Find the times that cannot be restored because writes have times more than `slack_ms` beyond `now_ms`. Those began at an
 * unknown moment after the last write with a plausible time. PL_ENOTFOUND: there are no such writes.
 */
int pl_history_find_gap(struct pl_snapshot *snapshot, const struct pl_table_history *history,
                        uint32_t partition_count, int64_t now_ms, int64_t slack_ms,
                        struct pl_history_gap *out);

/** Where such a gap begins. If a stored gap covers it from `now_ms` on, the leader that stored it may have known a later beginning. */
int64_t pl_history_gap_begin_ms(const struct pl_table_history *history, struct pl_history_gap found,
                                int64_t now_ms);

/** The time of the write that is being evaluated. It raises the clock. */
int64_t pl_history_clock_draw(struct pl_history_clock *clock, const struct pl_clock *wall);

/** Raise the clock to the partition's newest record in all histories. A damaged one is skipped. PL_EIO, PL_ENOMEM. */
int pl_history_load_clock(struct pl_history_clock *clock, struct pl_snapshot *snapshot,
                          const struct pl_tables *tables, uint16_t partition);

/** Raise the clock to the floors of all histories. */
void pl_history_follow_tables(struct pl_history_clock *clock, const struct pl_tables *tables);

#endif
