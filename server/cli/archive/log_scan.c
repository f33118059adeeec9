/* SPDX-License-Identifier: MIT */
#include "cli/archive/log_scan.h"

#include "base/trusted_clock.h"
#include "engine/archive/chunk.h"
#include "engine/archive/stamp.h"
#include "engine/move/move.h"
#include "engine/records/change.h"
#include "engine/records/ownership.h"

struct scan {
    struct pl_archive_commit *commit;
    uint64_t through_ms, behind_ms; /* as in struct pl_archive_commit_group */
};

static int add_range(struct scan *scan, enum pl_archive_range_kind kind, uint64_t from_ms, uint64_t until_ms)
{
    return from_ms > until_ms
               ? 0
               : pl_archive_commit_add_range(scan->commit, kind,
                                             (struct pl_archive_commit_range){ from_ms, until_ms });
}

/* Otherwise the unsure times begin at the last stamp, or at a leap of the stamps from which the clock has returned. */
static bool is_set_back(const struct pl_stamp *stamp, uint64_t through_ms)
{
    return stamp->unsure_from_ms != 0 && stamp->unsure_from_ms != stamp->leap_from_ms &&
           (uint64_t)stamp->unsure_from_ms < through_ms &&
           stamp->at_ms - stamp->unsure_from_ms > PL_CLOCK_STEP_MS;
}

/*
 * A clock that was set back does not spoil what was stamped before. It spoils the times that it shows for a second time, and those
 * during which the stamps stand still and wait for it.
 */
static int take_stamp(struct scan *scan, const struct pl_stamp *stamp)
{
    uint64_t at_ms = (uint64_t)stamp->at_ms, from_ms = (uint64_t)stamp->unsure_from_ms;
    uint64_t through_ms = scan->through_ms != 0 ? scan->through_ms : at_ms - 1, behind_ms = scan->behind_ms;
    int rc = 0;

    scan->through_ms = (uint64_t)pl_stamp_next_ms(stamp) - 1;
    scan->behind_ms = is_set_back(stamp, through_ms) ? from_ms : 0;
    if (behind_ms != 0 || scan->behind_ms != 0)
        rc = add_range(scan, PL_RANGE_UNSURE, through_ms + 1, scan->behind_ms != 0 ? at_ms : at_ms - 1);
    if (rc != 0 || from_ms == 0)
        return rc;
    if (scan->behind_ms == 0)
        return add_range(scan, PL_RANGE_UNSURE, from_ms, at_ms);
    rc = add_range(scan, PL_RANGE_UNSURE, behind_ms != 0 && behind_ms < from_ms ? behind_ms : from_ms,
                   from_ms);
    return rc != 0 ? rc : add_range(scan, PL_RANGE_SET_BACK, from_ms, through_ms);
}

/* The source may have been founded and dissolved without the archiver's knowledge. */
static int take_gain(struct scan *scan, uint16_t source_id)
{
    struct pl_archive_commit_group *source = pl_archive_commit_find_group(scan->commit, source_id);

    if (source == NULL)
        return pl_archive_commit_add_group(
            scan->commit, &(struct pl_archive_commit_group){ .id = source_id,
                                                             .cursor = PL_CURSOR_OF_NEW_GROUP,
                                                             .needed_ms = scan->through_ms + 1 });
    if (source->needed_ms <= scan->through_ms)
        source->needed_ms = scan->through_ms + 1;
    return 0;
}

/* A unit has the time of its last stamp. Each step of a move waits until the last is applied, so a unit has at most one gain. */
static int take_unit(struct scan *scan, struct pl_bytes effects)
{
    struct pl_move move;
    struct pl_effect effect;
    struct pl_stamp stamp;
    int source_id = -1, rc = 0;

    while (rc == 0 && pl_change_take(&effects, &effect) == 1) {
        if (effect.kind != PL_EFFECT_PUT)
            continue;
        if (pl_bytes_equal(effect.key, pl_archive_key(PL_ARCHIVE_STAMP)) &&
            pl_stamp_read(effect.value, &stamp))
            rc = take_stamp(scan, &stamp);
        else if (pl_bytes_equal(effect.key, pl_owner_key(PL_OWNER_MOVE)) &&
                 pl_move_read(effect.value, &move) && move.state == PL_MOVE_GAINED)
            source_id = move.other;
    }
    return rc != 0 || source_id < 0 ? rc : take_gain(scan, (uint16_t)source_id);
}

int pl_archive_scan_log(struct pl_archive_commit *commit, uint64_t group_id, struct pl_bytes data,
                        struct pl_reason *why)
{
    const struct pl_archive_commit_group *group = pl_archive_commit_find_group(commit, group_id);
    struct scan scan = { commit, group->through_ms, group->behind_ms };
    struct pl_archive_chunk chunk = { 0 };
    int rc = pl_archive_chunk_look(data, &chunk, why);
    struct pl_fields in = { .rest = chunk.body };

    while (rc == 0 && !in.failed && pl_fields_remain(&in)) {
        (void)pl_fields_take_u64(&in);
        rc = take_unit(&scan, pl_fields_take_sized(&in));
    }
    pl_archive_commit_find_group(commit, group_id)->behind_ms = scan.behind_ms;
    return rc;
}
