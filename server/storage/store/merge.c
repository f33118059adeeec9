/* SPDX-License-Identifier: MIT */
#include "storage/store/merge.h"

#include "storage/store/run_cursor.h"
#include "storage/store/run_writer.h"
#include "storage/store/store_internal.h"

enum {
    READ_FACTOR_MAX =
        4, /* times a piece: a step over deleted records must end too, so that their pieces go */
    READ_COST_DIVISOR = 8, /* reading disturbs the journal less than writing */
    CATCH_UP_FACTOR = 4,   /* so a base merge ends before flushes have added half of the live bytes */
    PACE_BYTES = 1 << 20,
    TIGHT_PIECE_BYTES_MIN = 1 << 20,
};

struct step {
    struct pl_runs *runs;
    const struct pl_merge_plan *plan;
    bool may_yield;
    bool must_shrink; /* the disk is so full that the step counts only if it frees more than it writes */
    struct pl_run_writer writer;
    struct pl_run_key from, to; /* the first key of this step, and that of the next one */
    bool is_last;
    struct pl_reason *why;
};

bool pl_merge_choose(const struct pl_runs *runs, struct pl_merge_conditions conditions,
                     struct pl_merge_plan *out)
{
    conditions.lacked_space = runs->lacked_space;
    conditions.discarded_bytes = atomic_load(&runs->discarded_bytes);
    conditions.is_corrupt = pl_store_is_corrupt(runs->store);
    conditions.has_damage = runs->has_damage;
    conditions.damaged_count = runs->damaged_count;
    conditions.skipped_keys = atomic_load_explicit(&runs->skipped_keys, memory_order_relaxed);
    return runs->current != NULL && pl_merge_plan(runs->current, &conditions, out);
}

/* ---- the piece ---- */

/* A piece takes at most half of the free space, so that the journal and the flush of deletes keep some. */
static int choose_piece_bytes(struct step *step)
{
    struct pl_runs *runs = step->runs;
    uint64_t free_bytes, wanted = runs->piece_bytes;
    int rc = pl_disk_free_bytes(runs->folder.disk, runs->folder_path, &free_bytes, step->why);

    if (rc == 0 && free_bytes / 2 < wanted) {
        pl_store_spend_headroom(runs->store);
        rc = pl_disk_free_bytes(runs->folder.disk, runs->folder_path, &free_bytes, step->why);
    }
    if (rc != 0)
        return rc;
    step->writer.piece_bytes = free_bytes / 2 < wanted ? free_bytes / 2 : wanted;
    step->must_shrink = free_bytes / 2 < wanted && free_bytes / 2 < TIGHT_PIECE_BYTES_MIN;
    return step->must_shrink && step->plan->takes_tree ? PL_EFULL : 0;
}

static bool is_over(const struct step *step, uint64_t passed_bytes)
{
    /* Each input frees something only when the step has passed a whole piece of it. */
    uint64_t pieces_max = READ_FACTOR_MAX + (step->must_shrink ? step->plan->count : 0);

    return step->writer.finished.piece_count > 0 || passed_bytes >= pieces_max * step->runs->piece_bytes ||
           (step->may_yield && passed_bytes >= PACE_BYTES && pl_pacer_is_hurried(&step->runs->store->pacer));
}

static int copy_records(struct step *step, struct pl_run_cursor *cursor, struct pl_cursor *tree)
{
    struct pl_run_sources sources = { .list = step->runs->current,
                                      .first = step->plan->first,
                                      .count = step->plan->count,
                                      .tree = tree,
                                      .only_items = true,
                                      .discards = &step->runs->store->discards };
    const struct pl_run_record *record;
    uint64_t paid_bytes = 0;
    int rc = pl_run_cursor_seek(cursor, &sources, pl_run_key_view(&step->from), 1, &record);

    while (rc == 0 && !is_over(step, pl_run_cursor_passed_bytes(cursor))) {
        rc = pl_run_writer_add(&step->writer, record, step->why);
        if (rc != 0)
            return rc;
        if (pl_run_cursor_passed_bytes(cursor) - paid_bytes >= PACE_BYTES) {
            pl_pacer_spend(&step->runs->store->pacer, PACE_BYTES / READ_COST_DIVISOR);
            paid_bytes += PACE_BYTES;
        }
        rc = pl_run_cursor_step(cursor, &record);
    }
    if (rc == 0)
        pl_run_key_set(&step->to, record->key);
    step->is_last = rc == PL_ENOTFOUND;
    step->runs->owed_bytes -= step->may_yield ? 0 : (int64_t)pl_run_cursor_passed_bytes(cursor);
    return step->is_last ? 0 : rc;
}

static int copy_with_tree(struct step *step, struct pl_run_cursor *cursor)
{
    struct pl_reader *reader;
    struct pl_cursor *tree = NULL;
    struct pl_txn *txn;
    int rc = pl_reader_open(step->runs->store, &reader);

    if (rc != 0)
        return rc == PL_ELIMIT ? PL_ENOMEM : rc;
    rc = pl_reader_renew(reader, &txn);
    if (rc == 0)
        rc = pl_cursor_open(txn, &tree);
    if (rc == 0)
        rc = copy_records(step, cursor, tree);
    pl_cursor_close(tree);
    pl_reader_close(reader);
    return rc;
}

static int write_piece(struct step *step)
{
    struct pl_run_cursor *cursor = pl_run_cursor_new();
    int rc = cursor == NULL ? PL_ENOMEM : choose_piece_bytes(step);

    if (rc == 0)
        rc = step->plan->takes_tree ? copy_with_tree(step, cursor) : copy_records(step, cursor, NULL);
    pl_run_cursor_free(cursor);
    return rc;
}

/* ---- the commit ---- */

/* Inputs that are used up leave the list, and so does an output without records. */
static void advance(const struct step *step, struct pl_run_list *list)
{
    uint32_t first = step->plan->first, end = first + step->plan->count;
    struct pl_run *output;

    for (uint32_t i = end; i-- > first;) {
        list->runs[i].state = PL_RUN_COMPLETE;
        pl_run_raise_from(&list->runs[i], pl_run_key_view(&step->to));
        if (step->is_last || list->runs[i].piece_count == 0) {
            pl_run_list_remove(list, i);
            end--;
        }
    }
    output = &list->runs[end];
    output->input_count = end - first;
    output->position = step->to;
    output->state = step->is_last            ? PL_RUN_COMPLETE
                    : step->plan->takes_tree ? PL_RUN_MERGES_TREE_TOO
                                             : PL_RUN_MERGES_RUNS;
    if (step->is_last && step->plan->takes_tree)
        list->tree_has_items = false;
    if (step->is_last && output->piece_count == 0)
        pl_run_list_remove(list, end);
}

static int delete_from_tree(const struct step *step, struct pl_txn *txn)
{
    struct pl_bytes to = pl_run_key_view(&step->to);

    return pl_txn_delete_kinds(txn, step->runs->current, pl_run_key_view(&step->from),
                               step->is_last ? NULL : &to);
}

static int commit(struct step *step)
{
    struct pl_runs *runs = step->runs;
    struct pl_run_list *next = pl_run_list_copy(runs->current);
    uint32_t output = step->plan->first + step->plan->count;
    struct pl_txn *txn = NULL;
    int rc = next == NULL ? PL_ENOMEM : 0;

    if (rc == 0 && step->plan->is_new)
        rc = pl_run_list_insert(next, output);
    if (rc == 0)
        rc = pl_run_writer_move_to(&step->writer, &next->runs[output], step->why);
    if (rc == 0)
        rc = pl_txn_begin(runs->store, &txn);
    if (rc == 0 && step->plan->takes_tree)
        rc = delete_from_tree(step, txn);
    if (rc == 0)
        advance(step, next);
    if (rc == 0 && step->must_shrink && pl_run_list_bytes(next) > pl_run_list_bytes(runs->current))
        rc = PL_EFULL;
    if (rc != 0) {
        pl_txn_abort(txn);
        pl_run_list_free(next, &runs->folder);
        return rc;
    }
    return pl_runs_commit(runs, txn, next, step->why);
}

/* The damaged piece stays, so that reads of its keys go on failing. Newer runs are still merged with each other. */
static void note_damage(struct pl_runs *runs, const struct pl_merge_plan *plan)
{
    runs->has_damage = true;
    runs->damaged_count = runs->current->count - plan->first;
    pl_store_note_read(runs->store, PL_ECORRUPT);
}

int pl_merge_step(struct pl_runs *runs, const struct pl_merge_plan *plan, bool may_yield,
                  struct pl_reason *why)
{
    uint32_t output = plan->first + plan->count;
    struct step step = {
        .runs = runs,
        .plan = plan,
        .may_yield = may_yield,
        .writer = { .runs = runs, .older = output + !plan->is_new, .takes_tree = plan->takes_tree },
        .why = why
    };
    bool reaches_base = step.writer.older + 1 >= runs->current->count;
    int rc;

    if (!plan->is_new)
        step.from = runs->current->runs[output].position;
    rc = write_piece(&step);
    if (rc == 0)
        rc = commit(&step);
    pl_run_writer_deinit(&step.writer);
    if (rc == 0 && reaches_base)
        atomic_store_explicit(&runs->skipped_keys, 0, memory_order_relaxed);
    if (rc == PL_ECORRUPT)
        note_damage(runs, plan);
    runs->lacked_space = rc == PL_EFULL;
    runs->store->pacer.lags = pl_merge_lags(runs->current);
    return rc;
}

static bool is_overdue(const struct pl_runs *runs)
{
    return !runs->has_damage && pl_merge_is_overdue(runs->current, runs->piece_bytes);
}

int pl_merge_catch_up(struct pl_runs *runs, uint64_t flushed_bytes, struct pl_reason *why)
{
    struct pl_merge_plan plan;
    int rc = 0;

    runs->owed_bytes = flushed_bytes > 0 && is_overdue(runs)
                           ? runs->owed_bytes + (int64_t)(CATCH_UP_FACTOR * flushed_bytes)
                           : 0;
    for (int64_t count = runs->current->count;
         rc == 0 && (count >= PL_MERGE_RUNS_MAX || (runs->owed_bytes > 0 && is_overdue(runs))); count--) {
        if (!pl_merge_choose(runs, (struct pl_merge_conditions){ 0 }, &plan))
            break;
        rc = pl_merge_step(runs, &plan, false, why);
        atomic_fetch_add(&runs->forced_steps, 1);
    }
    return rc == PL_EIO ? rc : 0;
}
