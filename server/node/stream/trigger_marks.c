/* SPDX-License-Identifier: MIT */
#include "node/stream/trigger_internal.h"

/*
 * What a run in autocommit mode stores about its record, so that no later attempt repeats an addition
 * (node/procedure/autocommit.c). It is either a flag for the whole record, or a mark for each addition. Both lie in the
 * record's partition, so they outlast a restart, a change of leader and a move.
 */

static struct pl_marked_record record_of(const struct pl_trigger_run *run)
{
    const struct pl_lane *lane = run->lane != NULL ? &run->lane->lane : NULL;

    return (struct pl_marked_record){
        .partition = run->partition,
        .trigger_id = run->source->trigger.id,
        .sequence = lane != NULL ? lane->records[lane->first].record.sequence : run->letter->sequence,
    };
}

/* ---- the flag --------------------------------------------------------------------------------------- */

/* The checkpoint moves to just before the record, and thereby names it. */
static int flag_checkpoint(struct pl_trigger_run *run, struct pl_reason *why)
{
    struct pl_lane *lane = &run->lane->lane;
    struct pl_progress_update update =
        pl_trigger_lane_update(run->source, run->lane, record_of(run).sequence - 1);
    int rc;

    update.to.failing_since_ms = PL_PROGRESS_PARTLY_APPLIED;
    rc = pl_trigger_move(run->context, run->partition, &update, why);
    if (rc == 0)
        lane->saved = lane->position = update.to.sequence;
    return rc;
}

int pl_trigger_flag_record(struct pl_trigger_run *run, struct pl_reason *why)
{
    int rc = run->lane != NULL ? flag_checkpoint(run, why)
                               : pl_trigger_keep_dead_letter(run->context, run->source, run->letter,
                                                             PL_LANE_INTERRUPTED, why);

    run->is_flagged = run->is_flagged || rc == 0;
    return rc;
}

/* ---- reading marks ---------------------------------------------------------------------------------- */

static int each_mark(struct pl_trigger_context *context, struct pl_marked_record record,
                     int (*visit)(void *state, const struct pl_addition_mark *mark), void *state)
{
    int rc = pl_snapshot_renew(context->snapshot);

    if (rc == 0)
        rc = pl_addition_marks_each(context->snapshot, record, visit, state);
    pl_snapshot_reset(context->snapshot);
    return rc;
}

int pl_trigger_find_marks(struct pl_trigger_run *run)
{
    struct pl_trigger_context *context = run->context;
    struct pl_trigger_lane *at = run->lane;
    struct pl_lane *lane = &at->lane;
    uint32_t end = pl_lane_end(lane);
    uint64_t sequence = UINT64_MAX;
    int rc = pl_snapshot_renew(context->snapshot);

    if (rc == 0)
        rc = pl_addition_marks_find(context->snapshot, record_of(run), &sequence);
    pl_snapshot_reset(context->snapshot);
    if (rc == 0 || rc == PL_ENOTFOUND)
        rc = pl_trigger_check_owner(context, at);
    if (rc != 0)
        return rc;
    at->may_have_marks = sequence != UINT64_MAX;
    run->has_marks = sequence == record_of(run).sequence;
    if (end - lane->first > 1 && sequence <= lane->records[end - 1].record.sequence)
        pl_lane_shorten(lane, lane->first + 1);
    return 0;
}

int pl_trigger_load_marks(struct pl_trigger_run *run)
{
    struct pl_additions *additions = &run->context->additions;

    pl_additions_clear(additions);
    if (run->lane == NULL && pl_trigger_is_partly_applied(run->letter))
        return 0; /* whoever replays it has decided that all of it must run again */
    additions->room = PL_ADDITION_MARKS_MAX;
    return run->has_marks ? each_mark(run->context, record_of(run), pl_additions_learn, additions) : 0;
}

/* ---- changing marks --------------------------------------------------------------------------------- */

/* The change fails if another worker has finished the record, or has made one of these marks. */
int pl_trigger_change_marks(void *state, bool stores, struct pl_reason *why)
{
    struct pl_trigger_run *run = state;
    struct pl_trigger_lane *at = run->lane;
    const struct pl_additions *additions = &run->context->additions;
    struct pl_buf *effects = &run->context->effects;
    struct pl_marked_record record = record_of(run);
    struct pl_progress_update update = at != NULL ? pl_trigger_lane_update(run->source, at, at->lane.position)
                                                  : pl_trigger_progress_update(run->source);
    uint8_t key[PL_DEAD_LETTER_KEY_BYTES];
    int rc;

    pl_buf_clear(effects);
    for (uint32_t i = 0; i < additions->wanted_count; i++)
        (stores ? pl_addition_mark_put : pl_addition_mark_delete)(effects, record, &additions->wanted[i]);
    if (pl_buf_status(effects) != 0) {
        pl_runner_end(&run->context->runner); /* the buffered addition must not commit without its marks */
        return PL_ENOMEM;
    }
    update.effects = pl_buf_view(effects);
    update.only_creates = stores;
    update.only_deletes = !stores;
    if (at == NULL)
        update.needed_key = pl_dead_letter_key(key, record.partition, record.trigger_id, record.sequence);
    else
        at->may_have_marks = true;
    run->has_marks = true;
    rc = pl_trigger_move(run->context, run->partition, &update, why);
    if (rc == 0 && at != NULL)
        at->lane.saved = at->lane.position;
    return rc;
}

struct deletion {
    struct pl_buf *effects;
    struct pl_marked_record record;
};

static int delete_mark(void *state, const struct pl_addition_mark *mark)
{
    struct deletion *deletion = state;

    pl_addition_mark_delete(deletion->effects, deletion->record, mark);
    return pl_buf_status(deletion->effects);
}

int pl_trigger_delete_marks(struct pl_trigger_context *context, struct pl_marked_record record)
{
    return each_mark(context, record, delete_mark, &(struct deletion){ &context->effects, record });
}

int pl_trigger_finish_marked(struct pl_trigger_run *run, struct pl_reason *why)
{
    struct pl_trigger_context *context = run->context;
    struct pl_lane *lane = &run->lane->lane;
    struct pl_progress_update update =
        pl_trigger_lane_update(run->source, run->lane, pl_lane_sequence(lane, lane->first + 1));
    int rc;

    pl_buf_clear(&context->effects);
    rc = pl_trigger_delete_marks(context, record_of(run));
    if (rc != 0) {
        pl_runner_end(&context->runner);
        return rc;
    }
    update.effects = pl_buf_view(&context->effects);
    update.only_deletes = true;
    rc = pl_trigger_move(context, run->partition, &update, why);
    if (rc == 0)
        pl_lane_done(lane, lane->first + 1, update.to.sequence);
    return rc;
}
