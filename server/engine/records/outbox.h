/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_OUTBOX_H
#define PL_ENGINE_RECORDS_OUTBOX_H

#include "engine/records/item_field.h"
#include "engine/records/place.h"

/**
 * In a ring, an item and its entry in a global index may belong to different groups. Then the item's change puts the entry
 * into a queue, and engine/outbox/sender.h delivers it. There is a queue for each pair of partitions: that of the items (the source)
 * and that of the entries (the target). Its records move with their partitions.
 *
 *     OUTBOX   source ▸ kind ▸ 0 u32 ▸ target u16 ▸ 0 u64        ─▸ drawn u64 ▸ removed u64 ▸ bytes u64 ▸ perhaps a record
 *              source ▸ kind ▸ 0 u32 ▸ target u16 ▸ number u64   ─▸ a record
 *     INBOX    target ▸ kind ▸ 0 u32 ▸ source u16                ─▸ the last number applied u64
 *     record   table id u32 ▸ entries
 *     entry    length u32 ▸ key ▸ length u32 ▸ full key ▸ 2 u8, only with `changes_claim` ▸ item (item_field.h; absent: delete)
 *
 * Keys are big-endian, and values little-endian. A queue holds the numbers after `removed`, up to `drawn`.
 *
 * Two groups have 2,048 queues, so a record has usually arrived before its queue gets the next. A queue's
 * only record is therefore part of its head, and the next one replaces it. That changes one key, and neither adds nor deletes one.
 */
enum {
    PL_OUTBOX_KEY_BYTES = 2 + 1 + 4 + 2 + 8,
    PL_OUTBOX_BYTES_MAX = 8 << 20, /* that one group queues for one target before it throttles writes */
};

struct pl_outbox_pair {
    uint16_t source, target;
};

/** What an evaluation must know of its group. The arrays are by partition. */
struct pl_outbox_routes {
    const uint32_t *epochs;       /* as in ownership.h */
    const uint64_t *queued_bytes; /* for that target. NULL: not known */

    /** The last number that the target is known to have applied. NULL, as in a backup: no record may become part of a head. */
    uint64_t (*acknowledged)(void *state, struct pl_outbox_pair pair);
    void *state;
};

struct pl_outbox_head {
    uint64_t drawn, removed, bytes;
    struct pl_bytes record; /* a view of the only record, if that has no key of its own. Otherwise empty */
};

/** Number 0 is the queue's head. */
struct pl_bytes pl_outbox_key(uint8_t key[PL_OUTBOX_KEY_BYTES], struct pl_outbox_pair pair, uint64_t number);

/** False if this is no head's key. */
bool pl_outbox_read_head_key(struct pl_bytes key, struct pl_outbox_pair *out);
/** PL_ECORRUPT. */
int pl_outbox_read_head(struct pl_bytes value, struct pl_outbox_head *out);
/** Zeroes if the queue was never used. PL_ECORRUPT, PL_EIO. */
int pl_outbox_get_head(const struct pl_write_view *view, struct pl_outbox_pair pair,
                       struct pl_outbox_head *out);
void pl_outbox_put_head(struct pl_buf *change, struct pl_outbox_pair pair, const struct pl_outbox_head *head);

/** True for the key and value of a record, and for a head that has one. */
bool pl_outbox_holds_record(struct pl_bytes key, struct pl_bytes value);

/** `out` is a view. PL_ENOTFOUND: the queue does not hold that number. PL_ECORRUPT, PL_EIO. */
int pl_outbox_get_record(const struct pl_write_view *view, struct pl_outbox_pair pair, uint64_t number,
                         struct pl_bytes *out);

/** Append the effects that remove the records up to `last`, or none if they are gone. PL_ECORRUPT, PL_EIO, PL_ENOMEM. */
int pl_outbox_remove(const struct pl_write_view *view, struct pl_outbox_pair pair, uint64_t last,
                     struct pl_buf *change);

/** 1 if an entry must go through the queue, and 0 if it can be written directly. PL_ECORRUPT, PL_EIO. */
int pl_outbox_is_needed(const struct pl_outbox_routes *routes, const struct pl_write_view *view,
                        struct pl_outbox_pair pair);

struct pl_outbox_entry {
    struct pl_place place;
    bool has_item;
    struct pl_item item;
    bool changes_claim; /* if it is really added or removed. Its write has not changed the claim (claim.h) */
};

/** `item` is NULL for a delete. */
void pl_outbox_put_entry(struct pl_buf *entries, const struct pl_place *place, const struct pl_item *item,
                         bool changes_claim);
/** False at the end, or if `in` fails. `out` has views. */
bool pl_outbox_take_entry(struct pl_fields *in, struct pl_outbox_entry *out);

/** True if one of the entries is for a target that has too much queued. */
bool pl_outbox_is_full(const struct pl_outbox_routes *routes, struct pl_bytes entries);

/** Append the effects that queue the entries of one write: a record for each target. PL_ECORRUPT, PL_EIO, PL_ENOMEM. */
int pl_outbox_push(const struct pl_outbox_routes *routes, const struct pl_write_view *view, uint16_t source,
                   uint32_t table_id, struct pl_bytes entries, struct pl_buf *change);

/** 0 if the queue was never used. PL_ECORRUPT, PL_EIO. */
int pl_inbox_get(const struct pl_write_view *view, struct pl_outbox_pair pair, uint64_t *out);
void pl_inbox_put(struct pl_buf *change, struct pl_outbox_pair pair, uint64_t number);

#endif
