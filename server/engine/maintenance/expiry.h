/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_MAINTENANCE_EXPIRY_H
#define PL_ENGINE_MAINTENANCE_EXPIRY_H

#include "engine/execute/writer.h"
#include "engine/maintenance/expiry_cursors.h"

/** Deletes expired items. Zeroes, with `cursors.partition_count` set, are a reaper between two rounds. */
struct pl_reaper {
    struct pl_expiry_cursors cursors; /* the owner frees them */
    uint64_t expired;                 /* items deleted so far */
    uint64_t last_lag_ms;             /* `lag_ms` of the last complete round */
    bool is_behind;                   /* the last step has left items that may be due */
    uint32_t earned; /* extra deletes for the next step, by the puts since that one, or left over from it */

    /* The current round. */
    uint32_t expiry_id; /* of the table being visited; 0: between two rounds */
    uint16_t partition;
    bool more;      /* it has left items that are due */
    int64_t now_ms; /* wall clock at its start */
    int64_t lag_ms; /* for how long the oldest of those items has been due */
    int failure;    /* PL_ECORRUPT if it has met damage */
};

/**
 * Delete some expired items; fewer if `is_busy`. The view must be renewed. Returns 1 if more are due, 0 if none
 * are, or an error.
 */
int pl_reaper_step(struct pl_reaper *reaper, struct pl_writer *writer, bool is_busy);

/** An expiry entry was put, and the put is applied. While items are due it earns deletes, so that expiry keeps pace with any load. */
void pl_reaper_note_put(struct pl_reaper *reaper, struct pl_bytes key);

#endif
