/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_PENDING_GAPS_H
#define PL_MODEL_PENDING_GAPS_H

#include "model/tables.h"

#include <pthread.h>

/**
 * The gaps of histories (recovery.h) that a leader has found, and that this node's tables do not have yet. A node keeps them in
 * its directory and sends them to the other nodes, so they outlast that leader. They need no feature, because they exist for the time
 * in which the feature for gaps cannot be enabled. Older releases ignore them.
 *
 *     count u8 ▸ for each: history id u32 ▸ after_ms u64 ▸ before_ms u64        (little-endian)
 */
enum { PL_GAP_LIST_MAX = 16, PL_GAP_LIST_BYTES_MAX = 1 + PL_GAP_LIST_MAX * 20 };

/** Plain data. Zeroes: it is empty. */
struct pl_gap_list {
    uint32_t count;
    struct pl_pending_gap {
        uint32_t history_id; /* 0: all histories */
        struct pl_history_gap gap;
    } each[PL_GAP_LIST_MAX];
};

/** Returns the length. */
size_t pl_gap_list_encode(const struct pl_gap_list *list, uint8_t out[PL_GAP_LIST_BYTES_MAX]);

/** Bytes after the list are ignored. What is malformed gives an empty list. */
struct pl_gap_list pl_gap_list_decode(struct pl_bytes bytes);

/** The part of the gap that concerns the table. False: there is none. */
bool pl_pending_gap_of(const struct pl_pending_gap *pending, const struct pl_table *table,
                       struct pl_history_gap *out);

/**
 * A leader has seen that its clock may be slow. If it is corrected while the node is stopped, nothing shows that, so each start
 * counts as the correction until the clock has held. Zeroes: there is no such suspicion.
 */
struct pl_slow_spell {
    int64_t after_ms; /* the writes since then have later times */
    int64_t until_ms; /* the clock has held when it shows this time */
    int64_t lag_ms;   /* the most by which it may be slow, up to PL_LAG_MS_UNKNOWN */
};
#define PL_LAG_MS_UNKNOWN (INT64_C(1) << 47)

/** A node's list. Any thread may call. A NULL `pending` stays empty. */
struct pl_pending_gaps {
    pthread_mutex_t lock;
    struct pl_gap_list list;
    struct pl_slow_spell spell;
    /* Optional. Called without the lock, after pl_pending_gaps_add() and pl_pending_gaps_add_spell(). */
    void (*added)(struct pl_pending_gaps *pending);
};

void pl_pending_gaps_init(struct pl_pending_gaps *pending);
void pl_pending_gaps_deinit(struct pl_pending_gaps *pending);

struct pl_gap_list pl_pending_gaps_list(struct pl_pending_gaps *pending);

/** Gaps of one history become one. */
void pl_pending_gaps_add(struct pl_pending_gaps *pending, struct pl_pending_gap added);

/** Add the gaps of `more`, and keep only those that `tables` lack. `tables` are committed ones, or NULL if none are known. */
void pl_pending_gaps_update(struct pl_pending_gaps *pending, const struct pl_gap_list *more,
                            const struct pl_tables *tables);

/** A spell that has not ended is lengthened. */
void pl_pending_gaps_add_spell(struct pl_pending_gaps *pending, struct pl_slow_spell added);

/** Another node's spell, which it may tell many times. What is malformed, or has ended by `now_ms`, is ignored. */
void pl_pending_gaps_hear_spell(struct pl_pending_gaps *pending, struct pl_slow_spell told, int64_t now_ms);

/** The spell, unless it has ended by `now_ms`. */
struct pl_slow_spell pl_pending_gaps_spell(struct pl_pending_gaps *pending, int64_t now_ms);

/** The node starts at `now_ms`, and its last run ended during `spell`. All histories get a gap over the true times of those writes. */
void pl_pending_gaps_inherit_spell(struct pl_pending_gaps *pending, struct pl_slow_spell spell,
                                   int64_t now_ms);

#endif
