/* SPDX-License-Identifier: MIT */
#include "node/stream/trigger_internal.h"

/*
 * Up to 0.6.0, a run that was too large for a transaction committed in parts. It left a mark for each addition that it had stored
 * (engine/records/addition_mark.h). Another run would add again, so a record with marks becomes a partly applied dead letter.
 */

int pl_trigger_find_marks(struct pl_trigger_context *context, struct pl_marked_record from,
                          uint64_t *sequence)
{
    int rc = pl_snapshot_renew(context->snapshot);

    *sequence = UINT64_MAX;
    if (rc == 0)
        rc = pl_addition_marks_find(context->snapshot, from, sequence);
    pl_snapshot_reset(context->snapshot);
    return rc == PL_ENOTFOUND ? 0 : rc;
}

int pl_trigger_stop_at_marks(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                             struct pl_trigger_lane *at)
{
    struct pl_lane *lane = &at->lane;
    struct pl_marked_record first = { at->partition, source->trigger.id,
                                      lane->records[lane->first].record.sequence };
    uint32_t end = pl_lane_end(lane);
    uint64_t sequence;
    int rc = pl_trigger_find_marks(context, first, &sequence);

    if (rc == 0)
        rc = pl_trigger_check_owner(context, at);
    if (rc != 0)
        return rc;
    at->may_have_marks = sequence != UINT64_MAX;
    if (sequence == first.sequence)
        lane->partly_applied = sequence;
    else if (end - lane->first > 1 && sequence <= lane->records[end - 1].record.sequence)
        pl_lane_shorten(lane, lane->first + 1);
    return 0;
}

int pl_trigger_delete_marks(struct pl_trigger_context *context, struct pl_marked_record record)
{
    int rc = pl_snapshot_renew(context->snapshot);

    if (rc == 0)
        rc = pl_addition_marks_delete(context->snapshot, record, &context->effects);
    pl_snapshot_reset(context->snapshot);
    return rc;
}
