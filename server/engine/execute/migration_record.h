/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_MIGRATION_RECORD_H
#define PL_ENGINE_EXECUTE_MIGRATION_RECORD_H

#include "engine/records/place.h"

/**
 * Which items have passed a migration (engine/execute/migrate.h): those up to their partition's *cursor*, and those with a *mark*.
 * Both are stored in the item's partition, in the same change as the migrated item. So they survive crashes, and move with it.
 *
 *     cursor   partition ▸ MIGRATION ▸ id u32 ▸ 0 u64   ─▸ is done u8 ▸ items u64 ▸ length u32 ▸ last key ▸ error message
 *     mark     the item's key with this kind and id     ─▸ an empty item
 *
 * The counters of the id (engine/records/counters.h) are the sum of the cursors: `items`, and as `size_bytes` the number that have an error.
 */
struct pl_migration_cursor {
    bool is_done;
    uint64_t items;           /* that the walk has passed */
    struct pl_bytes last_key; /* a store key; empty: the walk has not begun */
    struct pl_bytes error;    /* why the walk has stopped at the next item; empty: it has not */
};

/** False if the record is a mark, or malformed. The cursor has views into `value`. */
bool pl_migration_cursor_read(struct pl_bytes key, struct pl_bytes value, struct pl_migration_cursor *out);

/** Zeroes if there is none. With `view->inflight` NULL it reads only what is applied. PL_ECORRUPT, PL_EIO. */
int pl_migration_cursor_get(const struct pl_write_view *view, uint32_t id, uint16_t partition,
                            struct pl_migration_cursor *out);

/** Append the effects that replace `old` by `new`. Failures show in pl_buf_status(). */
void pl_migration_cursor_put(struct pl_buf *change, uint32_t id, uint16_t partition,
                             const struct pl_migration_cursor *old, const struct pl_migration_cursor *new);

/** The message of the first cursor from `first` to `last` that has one, as a view into the snapshot. Empty: there is none. */
struct pl_bytes pl_migration_find_error(struct pl_snapshot *snapshot, uint32_t id, uint16_t first,
                                        uint16_t last);

/** 1 if the item at this place has passed the migration, or is newer than it. 0 if not. PL_ECORRUPT, PL_EIO. */
int pl_migration_has_passed(const struct pl_write_view *view, uint32_t id, const struct pl_place *item);

/** Append the effect that stores the item's mark. Fails as pl_place_set(). */
int pl_migration_mark(const struct pl_write_view *view, uint32_t id, const struct pl_place *item,
                      struct pl_buf *scratch, struct pl_buf *change);

#endif
