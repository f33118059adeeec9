/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_EXPIRY_H
#define PL_ENGINE_EXECUTE_EXPIRY_H

#include "engine/execute/index.h"

/**
 * When items expire. A table with a TTL attribute has an entry for each item that will expire. Like an entry
 * of a local index, it is written by the item's own change, into the item's own partition. The entries are in
 * the order of time:
 *
 *     key     partition u16 ▸ EXPIRY ▸ the table's expiry id u32 ▸ second u64 ▸ the item's own place   (pl_key_build_at())
 *     value   a record (record.h) of the item's key attributes
 *
 * The second is the attribute's value without its fraction: a number, at the item's top level, in seconds
 * since 1970. An item does not expire when the value is no number, is negative, or is beyond 2^63.
 * engine/maintenance/expiry.c deletes the expired items.
 */
enum { PL_EXPIRY_AGE_MAX_S = 5 * 365 * 24 * 60 * 60 }; /* items that expired longer ago are kept */

/** False: by `table`'s attribute the item never expires. */
bool pl_expiry_second(const struct pl_table *table, struct pl_item item, uint64_t *second);

/** True when the attribute's exact value is less than now and not more than five years in the past. */
bool pl_expiry_is_due(const struct pl_table *table, struct pl_item item, int64_t now_ms);

/** NULL unless the value is meant as a time but would never come: it is text, 10^12 or more, or a duration of up to five years. */
const char *pl_expiry_describe_wrong_time(struct pl_value value, int64_t now_ms);

/** PL_EINVALID if `after` has such a time to live. A value that `stored` or `asked` has too is accepted. Those may be NULL. */
int pl_expiry_check_change(const struct pl_table *table, const struct pl_item *stored,
                           const struct pl_item *asked, struct pl_item after, int64_t now_ms,
                           struct pl_reason *why);

/** Append the effects of a write on the item's entry. Either item may be NULL, not both. */
int pl_expiry_update(const struct pl_index_work *work, const struct pl_item *before,
                     const struct pl_item *after);

/** An existing item's entry, for a backfill: put unless it is there already. */
int pl_expiry_fill(const struct pl_index_work *work, const struct pl_item *item);

/** The place of the entry that `item` has. PL_ENOTFOUND: it has none. Lives in `work->arena`. */
int pl_expiry_place(const struct pl_index_work *work, const struct pl_item *item, struct pl_place *out);

/** True for an entry's store key. */
bool pl_expiry_is_in(struct pl_bytes key);

/** The second in an entry's store key. */
uint64_t pl_expiry_key_second(struct pl_bytes key);

/** For the note of an expiry in a global table: true if the item has nothing but its key. */
bool pl_expiry_item_is_only_key(const struct pl_table *table, struct pl_item item);

#endif
