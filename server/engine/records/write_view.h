/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_WRITE_VIEW_H
#define PL_ENGINE_RECORDS_WRITE_VIEW_H

#include "engine/records/inflight.h"
#include "storage/store/state.h"

/**
 * The state that the next write is judged on: the in-flight overlay over the shard's own snapshot of what is
 * applied. Effects of the same change that are not yet in flight have their own overlay on top of another
 * view.
 */
struct pl_write_view {
    const struct pl_inflight *inflight;
    const struct pl_write_view *under; /* the view below, which is read next; NULL: the snapshot */
    struct pl_snapshot *snapshot;      /* renewed */
    bool same_catalog;                 /* all that is in flight was judged under the present catalog */
};

/**
 * The record under `key`; PL_ENOTFOUND, or a failure of the store. The view is good until the
 * shard applies a batch.
 */
int pl_write_view_get(const struct pl_write_view *view, struct pl_bytes key, struct pl_bytes *out);

/** What the overlays have of `key`, the uppermost first, without the snapshot. */
enum pl_inflight_found pl_write_view_overlaid(const struct pl_write_view *view, struct pl_bytes key,
                                              struct pl_bytes *out);

#endif
