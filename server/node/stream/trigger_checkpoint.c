/* SPDX-License-Identifier: MIT */
#include "node/stream/trigger_internal.h"

/*
 * A lane's checkpoint (engine/records/progress.h): loading it, and the change that moves it. That change also carries
 * the buffered writes of the open run and `context->effects`, so a crash keeps all of them or none.
 *
 * A change fails with PL_EINUSE if another worker has moved the checkpoint, and with PL_EUNSURE if its outcome is
 * unknown. In both cases the lane's next step loads the checkpoint again.
 */

/* ---- moving ----------------------------------------------------------------------------------------- */

int pl_trigger_move(struct pl_trigger_context *context, uint16_t partition,
                    struct pl_progress_update *progress_update, struct pl_reason *why)
{
    struct pl_operation op;
    int rc;

    pl_operation_init(&op, PL_OP_UPDATE_PROGRESS);
    op.plan.partition = partition;
    op.asked.progress_update = progress_update;
    rc = pl_runner_commit(&context->runner, &op, why);
    pl_operation_deinit(&op);
    return rc;
}

struct pl_progress_update pl_trigger_progress_update(const struct pl_trigger_source *source)
{
    return (struct pl_progress_update){ .table_id = source->table->id, .trigger_id = source->trigger.id };
}

struct pl_progress_update pl_trigger_lane_update(const struct pl_trigger_source *source,
                                                 const struct pl_trigger_lane *at, uint64_t to)
{
    struct pl_progress_update progress_update = pl_trigger_progress_update(source);

    progress_update.moves = true;
    progress_update.slot = at->slot;
    progress_update.from = at->lane.saved;
    progress_update.to = (struct pl_progress){ .sequence = to, .parallel = at->parallel };
    if (to == at->lane.position)
        progress_update.to.failing_since_ms = at->lane.failing_since_ms;
    return progress_update;
}

int pl_trigger_move_lane(struct pl_trigger_context *context, const struct pl_trigger_lane *at,
                         struct pl_progress_update progress_update, struct pl_reason *why)
{
    progress_update.effects = pl_buf_view(&context->effects);
    return pl_trigger_move(context, at->partition, &progress_update, why);
}

int pl_trigger_save_position(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                             struct pl_trigger_lane *at, struct pl_reason *why)
{
    int rc;

    pl_buf_clear(&context->effects);
    rc = pl_trigger_move_lane(context, at, pl_trigger_lane_update(source, at, at->lane.position), why);
    if (rc == 0)
        at->lane.saved = at->lane.position;
    else if (rc == PL_EINUSE || rc == PL_EUNSURE)
        at->loaded = false;
    return rc;
}

int pl_trigger_save(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                    struct pl_trigger_lane *at)
{
    int rc = at->loaded ? 0 : pl_trigger_load_again(context, source, at);

    if (rc != 0 || !pl_lane_has_unsaved(&at->lane))
        return rc;
    rc = pl_trigger_check_owner(context, at);
    return rc != 0 ? rc : pl_trigger_save_position(context, source, at, NULL);
}

int pl_trigger_finish_records(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                              struct pl_trigger_lane *at, uint32_t end, bool had_effects,
                              struct pl_reason *why)
{
    uint64_t to = pl_lane_sequence(&at->lane, end);
    struct pl_progress_update update = pl_trigger_lane_update(source, at, to);
    int rc;

    pl_buf_clear(&context->effects);
    if (at->may_have_fresh_letters &&
        (rc = pl_trigger_overtake_letters(context, source, at, end, why)) != 0) {
        pl_runner_end(&context->runner);
        return rc;
    }
    if (context->runner.buffer.count == 0 && context->runner.reads.item_count == 0 && !had_effects &&
        context->effects.len == 0) {
        pl_runner_end(&context->runner);
        if (pl_trigger_is_past_retention(context, source, &at->lane.records[at->lane.first].record))
            at->lane.must_save = true;  /* only then can trimming delete it */
        pl_lane_passed(&at->lane, end); /* it did not use the database, so a second run would do no harm */
        return 0;
    }
    update.only_deletes = true;
    rc = pl_trigger_move_lane(context, at, update, why);
    if (rc == 0)
        pl_lane_done(&at->lane, end, to);
    return rc;
}

/* ---- loading ---------------------------------------------------------------------------------------- */

static int read_progress(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                         struct pl_trigger_lane *at, struct pl_progress *slots)
{
    struct pl_retry retry = { .letter.partition = at->partition };
    int rc = pl_snapshot_renew(context->snapshot);

    for (uint8_t i = 0; rc == 0 && i < PL_PROGRESS_SLOTS_MAX; i++)
        rc = pl_progress_get(context->snapshot, at->partition, source->trigger.id, i, &slots[i]);
    if (rc == 0 && pl_retry_next(context->snapshot, source->trigger.id, &retry) != PL_ENOTFOUND)
        at->has_found_retry = true;
    at->may_have_fresh_letters = rc != 0 || pl_fresh_letters_exist(context->snapshot, at->partition,
                                                                   source->trigger.id) != PL_ENOTFOUND;
    pl_snapshot_reset(context->snapshot);
    return rc;
}

/* The number of slots that the checkpoints were written for. Without any, it is `parallel`. */
static uint8_t stored_parallel(const struct pl_progress *slots, uint8_t parallel)
{
    for (int i = 0; i < PL_PROGRESS_SLOTS_MAX; i++)
        if (slots[i].parallel != 0 && slots[i].parallel != parallel)
            return slots[i].parallel;
    return parallel;
}

static bool is_any_beyond(const struct pl_progress *slots, uint64_t sequence)
{
    for (int i = 0; i < PL_PROGRESS_SLOTS_MAX; i++)
        if (slots[i].sequence > sequence)
            return true;
    return false;
}

/* Change all slots at once, so that their number is always consistent. */
static int replace_slots(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                         const struct pl_trigger_lane *at, struct pl_progress *slots)
{
    uint16_t partition = at->partition;
    uint8_t parallel = (uint8_t)source->trigger.parallel;
    struct pl_progress all = { .sequence = at->passed, .parallel = parallel };
    struct pl_progress_update progress_update = pl_trigger_progress_update(source);
    int rc = pl_trigger_check_owner(context, at);

    if (rc != 0)
        return rc;
    pl_buf_clear(&context->effects);
    for (int i = 1; i < PL_PROGRESS_SLOTS_MAX; i++)
        if (i < parallel || slots[i].parallel != 0)
            pl_progress_put(&context->effects, partition, source->trigger.id, (uint8_t)i,
                            i < parallel ? &all : NULL);
    if (pl_buf_status(&context->effects) != 0)
        return PL_ENOMEM;
    progress_update.moves = true;
    progress_update.from = slots[0].sequence;
    progress_update.to = all;
    progress_update.effects = pl_buf_view(&context->effects);
    for (uint8_t i = 0; i < parallel; i++)
        slots[i] = all;
    return pl_trigger_move(context, partition, &progress_update, NULL);
}

static void start_lane(const struct pl_trigger_context *context, const struct pl_trigger_source *source,
                       struct pl_trigger_lane *at, const struct pl_progress *checkpoint)
{
    pl_lane_init(&at->lane, &source->trigger, checkpoint->sequence);
    at->lane.trust = context->trust;
    if (at->passed > checkpoint->sequence)
        pl_lane_looked(&at->lane, at->passed, 1);
    else if (checkpoint->failing_since_ms == PL_PROGRESS_PARTLY_APPLIED)
        at->lane.partly_applied = checkpoint->sequence + 1;
    else
        at->lane.failing_since_ms = checkpoint->failing_since_ms;
    at->may_have_marks = true;
    at->loaded = true;
}

int pl_trigger_load(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                    uint16_t partition, struct pl_trigger_lane *lanes)
{
    uint8_t parallel = (uint8_t)source->trigger.parallel;
    struct pl_progress slots[PL_PROGRESS_SLOTS_MAX];
    int rc;

    lanes[0].partition = partition;
    rc = read_progress(context, source, lanes, slots);
    if (rc == 0 && lanes[0].replaces_slots && !is_any_beyond(slots, lanes[0].passed))
        rc = replace_slots(context, source, &lanes[0], slots);
    else if (rc == 0 && (parallel = stored_parallel(slots, parallel)) > PL_PROGRESS_SLOTS_MAX)
        rc = PL_ECORRUPT;
    if (rc != 0)
        pl_trigger_log_wait(context, source, rc, NULL);
    for (uint8_t i = 0; rc == 0 && i < parallel; i++) {
        lanes[i].partition = partition;
        lanes[i].slot = i;
        lanes[i].parallel = parallel;
        lanes[i].may_have_fresh_letters = lanes[0].may_have_fresh_letters;
        start_lane(context, source, &lanes[i], &slots[i]);
    }
    return rc;
}

int pl_trigger_load_again(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                          struct pl_trigger_lane *at)
{
    struct pl_progress slots[PL_PROGRESS_SLOTS_MAX];
    int rc = read_progress(context, source, at, slots);

    if (rc != 0)
        return rc;
    pl_lane_deinit(&at->lane);
    start_lane(context, source, at, &slots[at->slot]);
    return 0;
}
