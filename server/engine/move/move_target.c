/* SPDX-License-Identifier: MIT */
#include "engine/move/internal.h"

#include "base/timed_wait.h"
#include "engine/catalog/catalog.h"
#include "engine/records/change.h"
#include "engine/records/ownership.h"

#include <sys/param.h>

enum {
    REPEAT_MS = 500,        /* at least */
    REPEAT_ASKING_MS = 100, /* clients may be waiting */
    POLL_MS = 20,           /* between two pulls that can bring no page */
    CHANGE_BYTES = 4 << 20,
};

static int store_state(struct pl_mover *mover, struct pl_mover_step *step, enum pl_move_state state)
{
    struct pl_move next = mover->move;
    struct pl_buf change = { 0 };

    next.state = state;
    return pl_mover_store(mover, step, &next, &change, PL_JOURNAL_SHRINK);
}

static bool has_catalog(const struct pl_move *move, const struct pl_mover_step *step)
{
    return step->writer->catalog->tables->catalog_version >= move->catalog_version;
}

/* ---- copying ------------------------------------------------------------------------------------------ */

static bool belongs(const struct pl_effect *effect, const struct pl_move_answer *answer, uint16_t partition)
{
    if (effect->kind == PL_EFFECT_COUNT)
        return answer->result == PL_MOVE_LAST && effect->partition == partition;
    return pl_key_moves_with_partition(effect->key) && effect->key.len <= PL_KEY_BYTES_MAX &&
           pl_get_be16(effect->key.data) == partition;
}

/*
 * A change has a limit, so many effects are split, and the last part stays in `*rest`. Puts and deletes may be repeated if
 * that fails. Counts may not, and they come last.
 */
static int append_front(struct pl_mover_step *step, const struct pl_move_answer *answer, uint16_t partition,
                        enum pl_journal_use use, struct pl_bytes *rest)
{
    struct pl_bytes left = answer->effects;
    struct pl_effect effect;
    int rc;

    *rest = left;
    for (size_t before = left.len; (rc = pl_change_take(&left, &effect)) == 1; before = left.len) {
        size_t done = rest->len - before;

        if (!belongs(&effect, answer, partition))
            return PL_ECORRUPT;
        if (done < CHANGE_BYTES || effect.kind == PL_EFFECT_COUNT)
            continue;
        rc = step->writer->append(step->writer, partition, pl_bytes(rest->data, done), use);
        if (rc != 0)
            return rc;
        *rest = pl_bytes(rest->data + done, before);
    }
    return rc;
}

static struct pl_move state_after(const struct pl_move *move, const struct pl_move_answer *answer,
                                  const struct pl_mover_step *step)
{
    struct pl_move next = *move;

    next.cursor = answer->cursor;
    next.copied_bytes += answer->page_bytes;
    if (answer->result == PL_MOVE_TRIMMED) {
        next.must_wipe = true;
        return next;
    }
    next.catalog_version = answer->catalog_version;
    if (answer->result == PL_MOVE_LAST)
        next.state = PL_MOVE_COMPLETE;
    else if (next.cursor.has_pages && answer->is_current && has_catalog(&next, step))
        next.state = PL_MOVE_ASKING;
    return next;
}

/* After the last page only a little is left, and the partition may be paused, so that may use the journal's reserve. */
static int take_answer(struct pl_mover *mover, struct pl_mover_step *step,
                       const struct pl_move_answer *answer)
{
    const struct pl_move *move = &mover->move;
    enum pl_journal_use use = move->cursor.has_pages ? PL_JOURNAL_SHRINK : PL_JOURNAL_GROW;
    struct pl_move next = state_after(move, answer, step);
    bool is_urgent = next.state != move->state || answer->page_bytes > 0 || !answer->is_current;
    struct pl_buf change = { 0 };
    struct pl_bytes rest;
    int rc;

    mover->partition_bytes = answer->partition_bytes;
    mover->pull_ns = is_urgent ? 0 : step->now_ns + POLL_MS * PL_MS_NS;
    if (next.state == move->state && !next.must_wipe && pl_move_cursor_equal(&next.cursor, &move->cursor))
        return 0;
    rc = append_front(step, answer, move->partition, use, &rest);
    if (rc != 0)
        return rc;
    pl_buf_append_bytes(&change, rest);
    return pl_mover_store(mover, step, &next, &change, use);
}

/* A repeat asks for no page, because the first may still be on its way. */
static void pull(struct pl_mover *mover, struct pl_mover_step *step)
{
    const struct pl_move *move = &mover->move;
    struct pl_pace *pace = &mover->from_source;
    struct pl_move_pull request = { .epoch = move->epoch,
                                    .partition = move->partition,
                                    .wants_handoff = move->state == PL_MOVE_ASKING && move->cursor.has_pages,
                                    .cursor = move->cursor };

    if (step->now_ns < mover->pull_ns ||
        pl_pace_awaits(pace, step->now_ns, request.wants_handoff ? REPEAT_ASKING_MS : REPEAT_MS))
        return;
    if (!pl_pace_is_waiting(pace) && (move->state == PL_MOVE_ASKING || pl_pace_is_due(pace, step->now_ns)))
        request.page_bytes = MIN(pl_pace_page_bytes(pace), pl_pace_page_bytes(&mover->to_followers));
    pl_move_write_pull(&request, mover->options.group, &step->rpc);
    step->rpc_to = move->other;
    pl_pace_ask(pace, step->now_ns);
}

bool pl_move_target_awaits(const struct pl_mover *mover, struct pl_bytes bytes, struct pl_move_answer *out)
{
    return pl_move_read_answer(bytes, out) && out->epoch == mover->move.epoch &&
           pl_move_cursor_equal(&out->asked, &mover->move.cursor);
}

/*
 * The next page is pulled before this one is committed, which is safe because the source keeps nothing of such a pull. A pull
 * that asks for the handoff does wait.
 */
static int take_and_pull(struct pl_mover *mover, struct pl_mover_step *step,
                         const struct pl_move_answer *answer)
{
    int rc;

    pl_pace_answer(&mover->from_source, mover->answer_ns, answer->effects.len);
    rc = take_answer(mover, step, answer);
    if (rc != 0 || answer->page_bytes == 0)
        return rc;
    pl_pace_spend(&mover->from_source, step->now_ns, answer->page_bytes);
    mover->stored_bytes = answer->effects.len;
    pl_pace_ask(&mover->to_followers, step->now_ns);
    if (mover->move.state == PL_MOVE_COPYING && pl_pace_is_due(&mover->from_source, step->now_ns))
        pull(mover, step);
    return 0;
}

static int copy(struct pl_mover *mover, struct pl_mover_step *step)
{
    struct pl_buf bytes = mover->answer;
    struct pl_move_answer answer;
    int rc = 0;

    if (pl_pace_is_waiting(&mover->to_followers)) /* there is no step until the last one is applied */
        pl_pace_answer(&mover->to_followers, step->now_ns, mover->stored_bytes);
    if (!step->has_memory && !mover->move.cursor.has_pages)
        return 0;
    mover->answer = (struct pl_buf){ 0 };
    if (bytes.len > 0 && !bytes.failed && pl_move_target_awaits(mover, pl_buf_view(&bytes), &answer))
        rc = take_and_pull(mover, step, &answer);
    else
        pull(mover, step);
    pl_buf_deinit(&bytes);
    return rc;
}

void pl_move_target_reset(struct pl_mover *mover)
{
    mover->from_source = (struct pl_pace){ mover->options.page_bytes, mover->options.bytes_per_second };
    mover->to_followers = (struct pl_pace){ mover->options.page_bytes };
    mover->pull_ns = mover->partition_bytes = 0;
}

/* ---- steps -------------------------------------------------------------------------------------------- */

static int begin(struct pl_mover *mover, struct pl_mover_step *step)
{
    struct pl_move next = { .epoch = mover->planned.epoch,
                            .partition = mover->planned.partition,
                            .other = mover->planned.from,
                            .state = PL_MOVE_COPYING };
    struct pl_buf change = { 0 };

    pl_move_target_reset(mover);
    return pl_mover_store(mover, step, &next, &change, PL_JOURNAL_SHRINK);
}

static int abort_move(struct pl_mover *mover, struct pl_mover_step *step, const char *reason)
{
    int rc = store_state(mover, step, PL_MOVE_ABORTING);

    if (rc == 0)
        pl_log(mover->options.logger, PL_LOG_INFO, "gave up a move", "partition %u stays in g%u: %s",
               mover->move.partition, mover->move.other, reason);
    return rc;
}

static int wipe(struct pl_mover *mover, struct pl_mover_step *step)
{
    const struct pl_move *move = &mover->move;
    struct pl_move next = { .epoch = move->epoch,
                            .partition = move->partition,
                            .other = move->other,
                            .state = move->state == PL_MOVE_ABORTING ? PL_MOVE_ABORTED : move->state };

    return step->has_memory ? pl_mover_wipe(mover, step, &next) : 0;
}

/* The counts and the sequence are applied by now, so whoever sees the new owner also sees them. */
static int gain(struct pl_mover *mover, struct pl_mover_step *step)
{
    struct pl_move next = mover->move;

    if (!has_catalog(&next, step) || step->is_blocked)
        return 0;
    next.state = PL_MOVE_GAINED;
    return pl_mover_store_owner(mover, step, &next, next.epoch);
}

int pl_move_target_step(struct pl_mover *mover, struct pl_mover_step *step)
{
    const struct pl_move *move = &mover->move;

    mover->has_pull = false;
    if (pl_move_is_over(move))
        return begin(mover, step);
    if (move->state == PL_MOVE_COMPLETE)
        return gain(mover, step);
    if (move->state == PL_MOVE_COPYING && mover->planned.epoch == move->epoch &&
        mover->planned.state == PL_RING_MOVE_CANCELLED)
        return abort_move(mover, step, "the move was cancelled");
    if (move->state == PL_MOVE_COPYING && step->is_full)
        return abort_move(mover, step, "the disk is full");
    if (move->state == PL_MOVE_ABORTING || move->must_wipe)
        return wipe(mover, step);
    return step->is_full && !move->cursor.has_pages ? PL_EFULL : copy(mover, step);
}
