/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_MOVE_MOVE_H
#define PL_ENGINE_MOVE_MOVE_H

#include "model/key.h"
#include "storage/ring/board.h"
#include "storage/ring/rpc.h"

/**
 * A partition moves from a source group to a target group. The target's leader pulls, and the source keeps nothing between
 * two pulls, so the move goes on after a failover on either side.
 *
 *     source   owns ───────────────────────────▸ handed off ──────────────────────┄▸ cleans up ─▸ given
 *                    pages and effects         ▴      │ the rest, counts          ┆ the ring metadata
 *     target   copying ─┬─────────▸ asking ────┘      └▸ complete ─▸ gained ┄┄┄┄┄┄┘
 *                       └▸ aborting ─▸ aborted
 *
 * Each step is a change in the group's log, and the next one waits until that is applied. Only pages are pulled ahead. The target aborts only before it
 * asks for the handoff, so the source never takes a partition back, and two groups never own it at once.
 *
 * This file has what is stored and sent. Numbers are little-endian:
 *
 *     cursor   index u64 ▸ has pages u8 ▸ length u16 ▸ key
 *     record   epoch u32 ▸ partition u16 ▸ other group u16 ▸ state u8 ▸ must wipe u8 ▸ catalog version u64 ▸
 *              copied bytes u64 ▸ cursor
 *     pull     head ▸ epoch u32 ▸ partition u16 ▸ wants handoff u8 ▸ page bytes u32 ▸ cursor
 *     answer   head ▸ epoch u32 ▸ the pull's cursor ▸ result u8 ▸ cursor ▸ is current u8 ▸ catalog version u64 ▸
 *              partition bytes u64 ▸ page bytes u32 ▸ effects (engine/records/change.h)
 */

/** What the target has: all records up to `after`, as of the source's log entry `index`. Zeroes: nothing. */
struct pl_move_cursor {
    uint64_t index;
    bool has_pages; /* all of them */
    struct pl_key after;
};

bool pl_move_cursor_equal(const struct pl_move_cursor *a, const struct pl_move_cursor *b);

/** A group's last move. It refuses whatever names an earlier epoch. */
struct pl_move {
    uint32_t epoch;
    uint16_t partition, other;
    enum pl_move_state state;
    bool must_wipe; /* it is deleting what it has of the partition. A target then begins again */
    /* Of the target. */
    uint64_t catalog_version; /* that the source has had */
    uint64_t copied_bytes;    /* in pages */
    struct pl_move_cursor cursor;
};

bool pl_move_is_over(const struct pl_move *move);

struct pl_move_pull {
    uint32_t epoch;
    uint16_t partition;
    bool wants_handoff;
    uint32_t page_bytes; /* 0: only effects */
    struct pl_move_cursor cursor;
};

enum pl_move_result {
    PL_MOVE_MORE,
    PL_MOVE_LAST,    /* the source has handed off. The effects end with the partition's counts */
    PL_MOVE_TRIMMED, /* the source's log does not reach back to the cursor any more */
};

struct pl_move_answer {
    uint32_t epoch;
    struct pl_move_cursor asked, cursor;
    enum pl_move_result result;
    bool is_current; /* `cursor` is at the end of what the source has applied */
    uint64_t catalog_version, partition_bytes;
    uint32_t page_bytes;     /* of `effects` */
    struct pl_bytes effects; /* a view */
};

/* Writers append, and failures show in pl_buf_status(). Readers get what follows the head, and return false if it is malformed. */

/** The effect that stores the record. */
void pl_move_put(const struct pl_move *move, struct pl_buf *change);
bool pl_move_read(struct pl_bytes record, struct pl_move *out);

void pl_move_write_pull(const struct pl_move_pull *pull, uint16_t from, struct pl_buf *out);
bool pl_move_read_pull(struct pl_bytes bytes, struct pl_move_pull *out);

void pl_move_write_answer(const struct pl_move_answer *answer, uint16_t from, struct pl_buf *out);
bool pl_move_read_answer(struct pl_bytes bytes, struct pl_move_answer *out);

#endif
