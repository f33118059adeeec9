/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_MAINTENANCE_STOPPED_FILLS_H
#define PL_ENGINE_MAINTENANCE_STOPPED_FILLS_H

#include "engine/execute/writer.h"

/**
 * The backfill of a new index stops at an item for which its function fails. The catalog records that, so other work goes on
 * meanwhile. The leader that has met the item keeps trying it, and reports each failure to the meta group. When the reports end,
 * the meta group lets the backfill begin again:
 *
 *     PL_FILL_STOPS ─▸ the function fails ─▸ PL_FILL_IS_STOPPED ─▸ no more reports ─▸ PL_FILL_STOPS
 *
 * They end when the item is corrected or deleted, and also when its partition moves or gets another leader. The backfill then finds
 * the item again, so all of this can stay in memory. Zeroes are an empty list.
 */
struct pl_stopped_fills {
    struct pl_stopped_fill *first;
};

/** Leaves zeroes. */
void pl_stopped_fills_deinit(struct pl_stopped_fills *fills);

/** The function has failed for an item in the record at `key`, which is copied. PL_ENOMEM. */
[[nodiscard]] int pl_stopped_fills_add(struct pl_stopped_fills *fills, uint32_t fill_id, struct pl_bytes key);

/** In the meta group: a group has reported that this backfill must stay stopped. */
void pl_stopped_fills_note_report(struct pl_stopped_fills *fills, uint32_t fill_id, uint64_t now_ns);

/** Call this about once a second, with a renewed view. It may change the catalog. PL_ENOMEM, PL_EIO, PL_ECORRUPT. */
[[nodiscard]] int pl_stopped_fills_step(struct pl_stopped_fills *fills, struct pl_writer *writer);

#endif
