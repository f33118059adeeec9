/* SPDX-License-Identifier: MIT */
#include "engine/move/internal.h"

#include "engine/catalog/catalog.h"
#include "engine/records/change.h"
#include "engine/records/ownership.h"
#include "engine/records/stream.h"

enum { EFFECT_BYTES_MAX = 1 << 20, LOG_BYTES_MAX = 2 * PL_MOVE_LAG_BYTES_MAX, PAGE_BYTES_MAX = 8 << 20 };

/* ---- an answer ---------------------------------------------------------------------------------------- */

/* A change may write to other partitions than its own, so each key is looked at. */
static int add_effects(struct pl_bytes change, uint16_t partition, struct pl_buf *out)
{
    struct pl_effect effect;
    int rc;

    while ((rc = pl_change_take(&change, &effect)) == 1) {
        if (effect.kind == PL_EFFECT_COUNT || !pl_key_moves_with_partition(effect.key) ||
            pl_get_be16(effect.key.data) != partition)
            continue;
        if (effect.kind == PL_EFFECT_PUT)
            pl_change_put(out, effect.key, effect.value);
        else
            pl_change_delete(out, effect.key);
    }
    return rc;
}

static int add_entry(struct pl_bytes entry, uint16_t partition, struct pl_buf *out)
{
    struct pl_journal_record record;
    int rc;

    while ((rc = pl_entry_take_record(&entry, &record)) == 1) {
        rc = record.kind == PL_JOURNAL_CHANGE ? add_effects(record.payload, partition, out) : 0;
        if (rc != 0)
            break;
    }
    return rc;
}

/* PL_ENOTFOUND: the log is trimmed. */
static int add_log(struct pl_mover_step *step, uint16_t partition, struct pl_move_cursor *cursor,
                   struct pl_buf *out)
{
    size_t read_bytes = 0;

    while (cursor->index < step->applied_entry && out->len < EFFECT_BYTES_MAX && read_bytes < LOG_BYTES_MAX) {
        struct pl_bytes entry;
        int rc = pl_group_entry(step->log, cursor->index + 1, &entry, NULL);

        if (rc == 0)
            rc = add_entry(entry, partition, out);
        if (rc != 0)
            return rc;
        read_bytes += entry.len;
        cursor->index++;
    }
    return 0;
}

static int add_page(struct pl_snapshot *snapshot, const struct pl_move_pull *pull,
                    struct pl_move_cursor *cursor, struct pl_buf *out)
{
    size_t end = out->len + (pull->page_bytes < PAGE_BYTES_MAX ? pull->page_bytes : PAGE_BYTES_MAX);
    struct pl_bytes key, value;
    int rc = pl_mover_seek(snapshot, pull->partition, &cursor->after, &key, &value);

    while (rc == 0 && pl_get_be16(key.data) == pull->partition) {
        if (out->len >= end || out->failed)
            return 0;
        if (pl_key_moves_with_partition(key))
            pl_change_put(out, key, value);
        memcpy(cursor->after.bytes, key.data, key.len);
        cursor->after.len = (uint16_t)key.len;
        rc = pl_snapshot_next(snapshot, &key, &value);
    }
    cursor->has_pages = true;
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/*
 * Each stream record that is applied raises its partition's sequence, but the last ones may be trimmed. So the number
 * travels as a record of no stream, which is deleted at once.
 */
static void add_sequence(const struct pl_sequences *sequences, uint16_t partition, struct pl_buf *out)
{
    uint64_t applied = pl_sequences_applied(sequences, partition), floor = sequences->at[partition].floor;
    uint8_t bytes[PL_STREAM_KEY_BYTES];
    struct pl_bytes key = pl_stream_key(bytes, partition, 0, applied > floor ? applied : floor);

    if (applied == 0 && floor == 0)
        return;
    pl_change_put(out, key, pl_str("-"));
    pl_change_delete(out, key);
}

/* The page is as of the last applied entry, so it follows only effects that reach that entry. */
static int fill(struct pl_mover *mover, struct pl_mover_step *step, struct pl_move_answer *answer,
                struct pl_buf *out)
{
    const struct pl_move_pull *pull = &mover->pull;
    struct pl_move_cursor *cursor = &answer->cursor;
    size_t before_page;
    int rc;

    if (cursor->index == 0)
        cursor->index = step->applied_entry;
    rc = add_log(step, pull->partition, cursor, out);
    if (rc == PL_ENOTFOUND) {
        answer->result = PL_MOVE_TRIMMED;
        pl_buf_clear(out);
        return 0;
    }
    answer->is_current = cursor->index == step->applied_entry;
    before_page = out->len;
    if (rc == 0 && answer->is_current && !cursor->has_pages && pull->page_bytes > 0)
        rc = add_page(step->writer->view->snapshot, pull, cursor, out);
    answer->page_bytes = (uint32_t)(out->len - before_page);
    if (rc == 0 && answer->is_current && cursor->has_pages && mover->move.state == PL_MOVE_HANDED_OFF) {
        answer->result = PL_MOVE_LAST;
        add_sequence(step->sequences, pull->partition, out);
        pl_mover_add_counts(step->counters, pull->partition, 1, out);
    }
    return rc != 0 ? rc : pl_buf_status(out);
}

static int answer_pull(struct pl_mover *mover, struct pl_mover_step *step)
{
    const struct pl_move_pull *pull = &mover->pull;
    struct pl_move_answer answer = { .epoch = pull->epoch,
                                     .asked = pull->cursor,
                                     .cursor = pull->cursor,
                                     .catalog_version = step->writer->catalog->tables->catalog_version,
                                     .partition_bytes =
                                         pl_mover_add_counts(step->counters, pull->partition, 0, NULL) };
    struct pl_buf effects = { 0 };
    int rc = fill(mover, step, &answer, &effects);

    answer.effects = pl_buf_view(&effects);
    if (rc == 0) {
        pl_move_write_answer(&answer, mover->options.group, &step->rpc);
        step->rpc_to = mover->puller;
        mover->answered_ns = answer.result == PL_MOVE_MORE ? step->now_ns : 0;
        mover->answered_position = pl_group_position(step->log, answer.cursor.index);
    }
    pl_buf_deinit(&effects);
    return rc;
}

/* ---- steps -------------------------------------------------------------------------------------------- */

/* A leader that was deposed may be behind the cursor. */
static bool may_answer(const struct pl_mover *mover, const struct pl_mover_step *step)
{
    const struct pl_move_pull *pull = &mover->pull;

    if (pull->cursor.index > step->applied_entry)
        return false;
    if (mover->move.state == PL_MOVE_HANDED_OFF)
        return pull->epoch == mover->move.epoch;
    return pull->epoch > mover->move.epoch && pull->partition != 0 && mover->epochs[pull->partition] != 0;
}

/* The partition is paused until the target has the rest. After a failover there, that may be much. */
static bool may_hand_off(const struct pl_mover *mover, const struct pl_mover_step *step)
{
    const struct pl_move_pull *pull = &mover->pull;
    uint64_t end = pl_group_position(step->log, step->applied_entry);
    uint64_t begin = pl_group_position(step->log, pull->cursor.index); /* not before `end` if it is trimmed */

    return pull->wants_handoff && mover->move.state != PL_MOVE_HANDED_OFF && !step->is_blocked &&
           (pull->cursor.index == step->applied_entry || (begin < end && end - begin <= LOG_BYTES_MAX));
}

/* The pull stays, and is answered when this is applied. */
static int hand_off(struct pl_mover *mover, struct pl_mover_step *step)
{
    struct pl_move next = { .epoch = mover->pull.epoch,
                            .partition = mover->pull.partition,
                            .other = mover->puller,
                            .state = PL_MOVE_HANDED_OFF };

    return pl_mover_store_owner(mover, step, &next, 0);
}

static int clean_up(struct pl_mover *mover, struct pl_mover_step *step)
{
    struct pl_move next = mover->move;

    next.state = PL_MOVE_GIVEN;
    next.must_wipe = false;
    mover->move.must_wipe =
        true; /* stored with the first deletes, so that no backup takes the rest for a copy */
    mover->has_pull = false;
    return step->has_memory ? pl_mover_wipe(mover, step, &next) : 0;
}

int pl_move_source_step(struct pl_mover *mover, struct pl_mover_step *step)
{
    if (mover->move.state == PL_MOVE_HANDED_OFF && mover->planned.epoch == mover->move.epoch &&
        mover->planned.state == PL_RING_MOVE_GAINED)
        return clean_up(mover, step);
    mover->has_pull = mover->has_pull && may_answer(mover, step);
    if (!mover->has_pull)
        return 0;
    if (may_hand_off(mover, step))
        return hand_off(mover, step);
    mover->has_pull = false;
    return answer_pull(mover, step);
}
