/* SPDX-License-Identifier: MIT */
#include "engine/maintenance/expiry.h"

#include "engine/catalog/catalog.h"
#include "engine/execute/expiry.h"
#include "engine/execute/lock_table.h"
#include "engine/execute/migrate.h"
#include "engine/execute/prepare.h"
#include "model/record.h"

#include <stdlib.h>

/*
 * Deletes what has expired. A round visits every partition of every table, and handles a slice of the due
 * entries there (engine/execute/expiry.h). When a slice was not enough somewhere, the next round follows at once. So a
 * million entries in one place do not delay the others.
 *
 *     cursor says nothing is due ─▸ next place
 *     walk ─▸ an entry that is due ─▸ evaluate a DELETE of its item ─▸ commit, or the item has a later expiry now
 *
 * The deletion is evaluated like a client's, on the newest image of the item, in flight or not; its condition is
 * that the item is still expired. It also removes the item's index entries and its expiry, and the stream
 * record names the service as the actor. It costs no capacity. Neither a lack of capacity nor the table's Lua
 * can refuse it, and it continues while puts are stopped.
 *
 * Each partition's leader does this for it: a group with one member leads itself.
 */
enum {
    STEP_ENTRIES = 256,
    STEP_NS = 1000 * 1000,
    BUSY_ENTRIES = 32, /* in a step while clients are at work */
    BUSY_NS = 200 * 1000,
    STEP_BYTES = 256 << 10, /* of changes */
    STEP_WALKS = 256,
    SLICE_ENTRIES = 64,  /* of one place in a round */
    EARNED_BY_A_PUT = 2, /* deletes, so that a backlog shrinks while the puts go on */
    EARNED_MAX = 8192,
    EARNED_NS = 10 * 1000 * 1000, /* of a step with such deletes. The next step follows without a pause */
    EARNED_BYTES = 4 << 20,       /* of the changes of a step with such deletes */
};

/* A step under way. */
struct step {
    struct pl_reaper *reaper;
    struct pl_writer *writer;
    int64_t now_ms;
    uint64_t now_s, oldest_s;
    uint64_t deadline_ns, earned_deadline_ns;
    bool moved; /* every step makes progress, even when it is late: the next would be late too */
    uint32_t entries_left, walks_left;
    uint32_t unearned; /* the last of `entries_left`, which `deadline_ns` limits */
    size_t bytes_left;
    struct pl_operation op;

    /* Where it is. */
    const struct pl_table *table;
    struct pl_keyspace space;
    struct pl_expiry_table_cursors *cursors;
    struct pl_expiry_cursor *cursor;
};

/* ---- one item --------------------------------------------------------------------------------------- */

/* The operation that deletes the item with `keys`. */
static int prepare(struct step *step, struct pl_item keys)
{
    struct pl_operation *op = &step->op;

    pl_operation_reset(op, PL_OP_DELETE);
    op->asked.actor = PL_ACTOR_EXPIRY;
    return pl_prepare_place(op, step->table, keys, step->writer->partition_count);
}

/* The transaction may fail, so the item is kept like a locked one. The step ends when enough of them are under way. */
static int expire_in_transaction(struct step *step, struct pl_item keys)
{
    int rc = step->writer->expire_later(step->writer, step->table, keys, &step->reaper->expired);

    if (rc == PL_EOVERLOAD)
        step->entries_left = 0;
    return rc == 0 || rc == PL_EOVERLOAD ? PL_ELOCKED : rc;
}

static int evaluate(struct step *step, struct pl_item keys)
{
    struct pl_writer *writer = step->writer;
    struct pl_table_script *script = NULL;
    int rc;

    if (writer->script != NULL && step->table->module.len > 0)
        script = pl_script_table(writer->script, step->table->name);
    rc = pl_evaluate(writer->evaluator, &step->op, step->table, script);
    return rc == PL_ELOCKED ? expire_in_transaction(step, keys) : rc;
}

/* The migration may give the item a later expiry. While it cannot run, the item is kept like a locked one. */
static int migrate(struct step *step)
{
    struct pl_reason why;
    int rc = pl_migrate_item(step->writer, step->table, &step->op.plan.place, false, &why);

    return rc == PL_EREJECTED || rc == PL_ESCRIPT || rc == PL_EFULL || rc == PL_ETHROUGHPUT ? PL_ELOCKED : rc;
}

static int expire(struct step *step, struct pl_item keys)
{
    struct pl_writer *writer = step->writer;
    int rc = prepare(step, keys);

    if (rc == 0 && writer->locks != NULL && pl_lock_table_holds(writer->locks, &step->op.plan.place))
        rc = PL_ELOCKED;
    if (rc == 0 && pl_table_migration_id(step->table) != 0)
        rc = migrate(step);
    if (rc == 0)
        rc = evaluate(step, keys);
    if (rc == 0)
        rc = writer->append(writer, step->op.plan.partition, pl_buf_view(&writer->evaluator->change),
                            PL_JOURNAL_SHRINK);
    if (rc != 0)
        return rc;
    step->reaper->expired++;
    step->bytes_left -=
        writer->evaluator->change.len < step->bytes_left ? writer->evaluator->change.len : step->bytes_left;
    return 0;
}

static void look_again_at(struct step *step, uint64_t second)
{
    if (second < step->cursor->next)
        step->cursor->next = second;
}

/* Which results of a deletion let the walk continue. */
static int pass_over(struct step *step, uint64_t second, int rc)
{
    /* The item was given a later expiry, or it and its entry are gone. Or it expires within this very second, or is locked. */
    if ((rc == PL_ECONDITION && second == step->now_s) || rc == PL_ELOCKED)
        look_again_at(step, second);
    /* An item that cannot be read does not prevent the deletion of others. */
    if (rc == PL_ECORRUPT)
        step->reaper->failure = rc;
    return rc == PL_ECONDITION || rc == PL_ELOCKED || rc == PL_ECORRUPT ? 0 : rc;
}

static int expire_record(struct step *step, struct pl_bytes key, struct pl_bytes record)
{
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;
    int rc = pl_record_open(record, &cursor);

    step->moved = true;
    while (rc == 0 && pl_record_next(&cursor, &entry)) {
        rc = pass_over(step, pl_expiry_key_second(key), expire(step, entry.item));
        if (step->entries_left > 0)
            step->entries_left--;
    }
    return rc;
}

/* ---- one place -------------------------------------------------------------------------------------- */

static uint32_t count_earned_left(const struct step *step)
{
    return step->entries_left > step->unearned ? step->entries_left - step->unearned : 0;
}

static bool is_late(const struct step *step)
{
    return step->moved && pl_clock_monotonic_ns(step->writer->clock) >=
                              (count_earned_left(step) > 0 ? step->earned_deadline_ns : step->deadline_ns);
}

static bool is_spent(const struct step *step)
{
    return step->entries_left == 0 || step->bytes_left == 0 || step->walks_left == 0 || is_late(step);
}

/* Begin the walk, or continue it. */
static int seek(struct step *step, struct pl_bytes *key, struct pl_bytes *record)
{
    struct pl_snapshot *snapshot = step->writer->view->snapshot;
    struct pl_bytes position = pl_buf_view(&step->cursor->position);
    struct pl_key start;
    int rc;

    if (position.len == 0) {
        pl_key_partition_start(&start, &step->space, step->reaper->partition,
                               step->cursor->next > step->oldest_s ? step->cursor->next : step->oldest_s);
        return pl_snapshot_seek_in(snapshot, pl_key_view(&start), PL_KEY_KIND_BYTES, key, record);
    }
    rc = pl_snapshot_seek_in(snapshot, position, PL_KEY_KIND_BYTES, key, record);
    if (rc == 0 && pl_bytes_equal(*key, position))
        rc = pl_snapshot_next(snapshot, key, record);
    return rc;
}

/*
 * Evaluating a write of a table with collections may have walked a collection, and a snapshot has only one walk
 * at a time. So seek again.
 */
static int go_on(struct step *step, struct pl_bytes *key, struct pl_bytes *record)
{
    if (step->table->collection_id != 0)
        return seek(step, key, record);
    return pl_snapshot_next(step->writer->view->snapshot, key, record);
}

static int remember(struct step *step, struct pl_bytes key)
{
    pl_buf_clear(&step->cursor->position);
    pl_buf_append_bytes(&step->cursor->position, key);
    return pl_buf_status(&step->cursor->position);
}

/* 1: the slice is done, and more is due behind it. 0: nothing more is due. */
static int walk_slice(struct step *step)
{
    uint32_t stop_at = step->entries_left > SLICE_ENTRIES ? step->entries_left - SLICE_ENTRIES : 0;
    struct pl_bytes key, record;
    int rc = seek(step, &key, &record);

    if (step->cursor->position.len == 0 && (rc == 0 || rc == PL_ENOTFOUND))
        step->cursor->next = UINT64_MAX; /* until an entry is found that stays, or is put */
    while (rc == 0 && pl_key_in_partition(key, &step->space, step->reaper->partition)) {
        if (pl_expiry_key_second(key) > step->now_s) {
            look_again_at(step, pl_expiry_key_second(key));
            return 0;
        }
        if (step->cursor->position.len > 0 && (step->entries_left <= stop_at || is_spent(step)))
            return 1;
        rc = expire_record(step, key, record);
        pl_snapshot_release_step(step->writer->view->snapshot);
        if (rc == 0)
            rc = remember(step, key);
        if (rc == 0)
            rc = go_on(step, &key, &record);
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

static int walk(struct step *step)
{
    struct pl_expiry_cursor *cursor = step->cursor;
    uint64_t from = cursor->next;
    int rc = walk_slice(step);

    step->walks_left--;
    cursor->walking = rc != 0 && cursor->position.len > 0;
    if (cursor->walking)
        return rc < 0 ? rc : 0;
    /* The pass has ended, or there was no memory to store its position. */
    pl_buf_deinit(&cursor->position);
    if (rc < 0)
        look_again_at(step, from);
    return rc;
}

/* The last key seen shows since when the next entry has been due. */
static void note_lag(struct step *step)
{
    struct pl_reaper *reaper = step->reaper;
    struct pl_bytes position = pl_buf_view(&step->cursor->position);
    int64_t lag_ms = 0;

    reaper->more = true;
    if (position.len > 0)
        lag_ms = step->now_ms - (int64_t)pl_expiry_key_second(position) * 1000;
    if (lag_ms > reaper->lag_ms)
        reaper->lag_ms = lag_ms;
}

static bool has_other_regions(const struct pl_global *global)
{
    for (uint32_t i = 0; i < global->incarnation_count; i++)
        if (global->incarnations[i].id != global->own && !global->incarnations[i].is_removed)
            return true;
    return false;
}

static bool is_paused(const struct pl_table *table, const struct pl_writer *writer)
{
    if (table->history.id != 0 && writer->is_full)
        return true; /* the history would keep the items */
    return table->global != NULL &&
           (table->global->state != PL_GLOBAL_ACTIVE || table->global->pauses_expiry ||
            (has_other_regions(table->global) &&
             !pl_trusted_clock_allows(writer->trust, PL_GUARDED_GLOBAL_EXPIRY)));
}

/* Advance to the table's next partition that is ours and may have due entries. False: there is none. */
static bool find_partition(struct step *step)
{
    struct pl_reaper *reaper = step->reaper;

    for (; reaper->partition < step->writer->partition_count; reaper->partition++) {
        step->cursor = &step->cursors->at[reaper->partition];
        if (pl_expiry_cursor_due_s(step->cursor) <= step->now_s &&
            pl_writer_owns(step->writer, reaper->partition))
            return true;
    }
    return false;
}

/* 1 when more is due here, or a failure: then this place is visited again. */
static int visit(struct step *step)
{
    struct pl_reaper *reaper = step->reaper;
    int rc;

    if (step->cursors->at == NULL)
        step->cursors->at = calloc(step->writer->partition_count, sizeof *step->cursors->at);
    if (step->cursors->at == NULL)
        return PL_ENOMEM;
    if (!find_partition(step) || is_paused(step->table, step->writer)) {
        reaper->partition = (uint16_t)step->writer->partition_count;
        return 1;
    }
    rc = walk(step);
    /* Damage here does not delay other places. */
    if (rc == PL_ECORRUPT)
        reaper->failure = rc;
    else if (rc != 0)
        return rc;
    else if (step->cursor->walking)
        note_lag(step);
    reaper->partition++;
    return 1;
}

/* ---- a round ---------------------------------------------------------------------------------------- */

static void begin_round(struct step *step)
{
    struct pl_reaper *reaper = step->reaper;

    if (step->now_ms < reaper->now_ms)
        pl_expiry_cursors_reset(&reaper->cursors);
    reaper->now_ms = step->now_ms;
    reaper->more = false;
    reaper->lag_ms = 0;
    reaper->failure = 0;
    reaper->expiry_id = 1;
    reaper->partition = 0;
}

/* Choose the next place to visit. False when this round has none left. */
static bool choose(struct step *step)
{
    struct pl_reaper *reaper = step->reaper;

    if (reaper->partition >= step->writer->partition_count) {
        reaper->expiry_id++;
        reaper->partition = 0;
    }
    step->cursors = pl_expiry_cursors_find_due(&reaper->cursors, reaper->expiry_id, step->now_s);
    if (step->cursors == NULL)
        return false;
    step->table = step->cursors->table;
    if (step->table->expiry_id != reaper->expiry_id)
        reaper->partition = 0;
    reaper->expiry_id = step->table->expiry_id;
    step->space = (struct pl_keyspace){ PL_KIND_EXPIRY, reaper->expiry_id, step->writer->partition_count };
    return true;
}

/* 1: the next round has something that is due already. */
static int end_round(struct step *step)
{
    struct pl_reaper *reaper = step->reaper;

    reaper->expiry_id = 0;
    reaper->last_lag_ms = (uint64_t)reaper->lag_ms;
    return reaper->failure != 0 ? reaper->failure : reaper->more;
}

static int advance(struct step *step)
{
    if (step->reaper->expiry_id == 0)
        begin_round(step);
    if (pl_expiry_cursors_follow(&step->reaper->cursors, step->writer->catalog->tables) != 0)
        return PL_ENOMEM;
    return choose(step) ? visit(step) : end_round(step);
}

static struct step begin_step(struct pl_reaper *reaper, struct pl_writer *writer, bool is_busy)
{
    int64_t now_ms = pl_clock_wall_ms(writer->clock);
    int64_t now_s = now_ms < 0 ? 0 : now_ms / 1000;
    uint32_t unearned = is_busy ? BUSY_ENTRIES : STEP_ENTRIES;
    uint64_t now_ns = pl_clock_monotonic_ns(writer->clock);

    return (struct step){ .reaper = reaper,
                          .writer = writer,
                          .now_ms = now_ms,
                          .now_s = (uint64_t)now_s,
                          .oldest_s = now_s > PL_EXPIRY_AGE_MAX_S ? (uint64_t)now_s - PL_EXPIRY_AGE_MAX_S : 0,
                          .deadline_ns = now_ns + (is_busy ? BUSY_NS : STEP_NS),
                          .earned_deadline_ns = now_ns + EARNED_NS,
                          .entries_left = unearned + (is_busy ? reaper->earned : 0),
                          .unearned = unearned,
                          .walks_left = STEP_WALKS,
                          .bytes_left = is_busy && reaper->earned > 0 ? EARNED_BYTES : STEP_BYTES };
}

int pl_reaper_step(struct pl_reaper *reaper, struct pl_writer *writer, bool is_busy)
{
    struct step step = begin_step(reaper, writer, is_busy);
    int rc = 1;

    pl_operation_init(&step.op, PL_OP_DELETE);
    while (rc == 1 && !is_spent(&step)) {
        rc = advance(&step);
        step.moved = true;
    }
    pl_operation_deinit(&step.op);
    reaper->earned = rc == 1 && is_late(&step) ? count_earned_left(&step) : 0;
    reaper->is_behind = rc == 1;
    return rc;
}

void pl_reaper_note_put(struct pl_reaper *reaper, struct pl_bytes key)
{
    pl_expiry_cursors_note(&reaper->cursors, key);
    if (reaper->is_behind && reaper->earned < EARNED_MAX)
        reaper->earned += EARNED_BY_A_PUT;
}
