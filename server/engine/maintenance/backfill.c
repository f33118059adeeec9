/* SPDX-License-Identifier: MIT */
#include "engine/maintenance/backfill.h"

#include "base/timed_wait.h"
#include "engine/catalog/schema.h"
#include "engine/catalog/schema_migration.h"
#include "engine/execute/admission.h"
#include "engine/execute/expiry.h"
#include "engine/execute/index.h"
#include "engine/execute/item_mistakes.h"
#include "engine/execute/region_plan.h"
#include "engine/maintenance/bookmark.h"
#include "engine/maintenance/restore.h"
#include "engine/records/change.h"
#include "engine/records/collection.h"
#include "engine/records/version.h"
#include "model/record.h"

enum {
    STEP_RECORDS = 256,
    STEP_BYTES = 1 << 20,
    STEP_MS = 5,
    IDLE_STEP_FACTOR = 16,         /* for a sorted fill, while no client writes */
    LAST = PL_STEP_IS_BLOCKED + 1, /* the last partition has been walked */
    STOPS, /* the function has failed for an item, and the backfill must not skip that */
    KEY_BYTES_TOLD = 300,
};

void pl_backfill_deinit(struct pl_backfill *job)
{
    pl_walk_deinit(&job->walk);
    pl_walk_deinit(&job->duplicates.walk);
    pl_collection_count_deinit(&job->counting);
    pl_sorted_fill_free(job->sorted);
    *job = (struct pl_backfill){ 0 };
}

/* Without its function no item would seem to have an entry, and the index would be called complete. */
static bool can_fill(const struct pl_table *table, const struct pl_index *index, struct pl_script *script)
{
    return index->projection != PL_PROJECT_FUNCTION ||
           (script != NULL && pl_script_table(script, table->name) != NULL);
}

/* The id of the table's first index that can be filled, else that of its versions or expiries if they need it, else 0. */
static uint32_t find_fill_id(const struct pl_table *table, const struct pl_writer *writer,
                             const struct pl_finished *finished)
{
    for (uint32_t i = 0; i < table->index_count; i++) {
        uint32_t id = pl_schema_due_fill_id(table, &table->indexes[i]);

        if (id != 0 && can_fill(table, &table->indexes[i], writer->script) &&
            !pl_finished_has(finished, id, true))
            return id;
    }
    if (table->versions_filling && !pl_finished_has(finished, table->versions_id, true))
        return table->versions_id;
    return table->expiry_filling && !pl_finished_has(finished, table->expiry_id, true) ? table->expiry_id : 0;
}

/* The oldest goes first, so a backup is complete in this group before a table is restored from it. NULL: there is none. */
static const struct pl_table *find_restore(const struct pl_tables *tables, const struct pl_finished *finished)
{
    const struct pl_table *table, *oldest = NULL;

    for (uint32_t i = 0; (table = pl_tables_stored_at(tables, i)) != NULL; i++)
        if (table->origin.fill_id != 0 && !pl_finished_has(finished, table->origin.fill_id, true) &&
            (oldest == NULL || table->origin.fill_id < oldest->origin.fill_id))
            oldest = table;
    return oldest;
}

bool pl_backfill_begin(struct pl_backfill *job, const struct pl_backfill_options *options,
                       const struct pl_finished *finished, const struct pl_writer *writer)
{
    const struct pl_tables *tables = writer->catalog->tables;
    const struct pl_table *table = find_restore(tables, finished);

    job->is_restore = table != NULL;
    job->fill_id = table != NULL ? table->origin.fill_id : 0;
    for (uint32_t i = 0; i < tables->count && job->fill_id == 0; i++) {
        table = tables->tables[i];
        job->fill_id = find_fill_id(table, writer, finished);
    }
    if (job->fill_id == 0)
        return false;
    job->options = *options;
    job->walk.space = (struct pl_keyspace){ PL_KIND_ITEM, table->id, writer->partition_count };
    return true;
}

/* LAST after the last partition, else 0. */
static int next_partition(struct pl_backfill *job)
{
    pl_walk_next_partition(&job->walk);
    job->failed_before = job->failed;
    return pl_walk_is_over(&job->walk) ? LAST : 0;
}

static int append(const struct pl_index_work *work, struct pl_writer *writer)
{
    return work->change->len == 0
               ? 0
               : writer->append(writer, work->partition, pl_buf_view(work->change), PL_JOURNAL_GROW);
}

/* How much one step may still do. */
struct budget {
    const struct pl_clock *clock;
    uint64_t began_ns;
    uint32_t records, records_max;
    size_t size_bytes, bytes_max;
};

static struct budget begin_budget(const struct pl_writer *writer, uint32_t factor)
{
    return (struct budget){ .clock = writer->clock,
                            .began_ns = pl_clock_monotonic_ns(writer->clock),
                            .records_max = factor * STEP_RECORDS,
                            .bytes_max = (size_t)factor * STEP_BYTES };
}

static bool is_spent(const struct budget *budget)
{
    return budget->records >= budget->records_max || budget->size_bytes >= budget->bytes_max ||
           (budget->records > 0 &&
            pl_timed_wait_passed(pl_clock_monotonic_ns(budget->clock), budget->began_ns, STEP_MS));
}

static void spend(struct budget *budget, size_t size_bytes)
{
    budget->records++;
    budget->size_bytes += size_bytes;
}

/* ---- filling an index ------------------------------------------------------------------------------- */

static struct pl_collection_work collection_work(const struct pl_index_work *work)
{
    return (struct pl_collection_work){ .view = work->view,
                                        .partition_count = work->partition_count,
                                        .table = work->table,
                                        .arena = work->arena,
                                        .scratch = work->scratch,
                                        .change = work->change };
}

/*
 * The item belongs to a collection, which may now grow beyond its limit, because the index was requested. A
 * collection that is too large to be counted at once is counted first, and then this is called again.
 */
static int grow_collection(struct pl_backfill *job, const struct pl_index_work *work, struct pl_item item)
{
    struct pl_collection_work collection = collection_work(work);
    struct pl_buf pk = { 0 }, tail = { 0 };
    uint64_t unheard;
    int rc = PL_ECORRUPT; /* an item in the table has its key */

    if (pl_key_schema_encode(&work->table->keys, item, &pk, &tail, NULL) == PL_KEY_WHOLE)
        rc = pl_buf_status(&pk) != 0 || pl_buf_status(&tail) != 0
                 ? PL_ENOMEM
                 : pl_collection_update(&collection, pl_buf_view(&pk), &unheard);
    if (rc == PL_COLLECTION_UNCOUNTED &&
        pl_collection_count_begin(&job->counting, work->table, pl_buf_view(&pk)) != 0)
        rc = PL_ENOMEM;
    pl_buf_deinit(&pk);
    pl_buf_deinit(&tail);
    return rc;
}

/* The item gets no new entry. The first such items are listed with the reason for the index's author. */
static int leave_out(struct pl_backfill *job, const struct pl_index_work *work, const struct pl_index *index,
                     struct pl_item item, const char *event, const struct pl_reason *why)
{
    const struct pl_table *table = work->table;
    struct pl_buf key = { 0 };
    int rc = pl_key_schema_write_json(&table->keys, item, work->arena, &key);

    if (rc == 0 && pl_left_out_add(job->options.left_out, index->id, key.data, why->text)) {
        struct pl_bytes told = pl_bytes_shortened(pl_str(key.data), KEY_BYTES_TOLD);

        pl_log(job->options.logger, PL_LOG_WARN, event, "%.*s/%.*s, item %.*s: %s", (int)table->name.len,
               table->name.data, (int)index->name.len, index->name.data, (int)told.len, told.data, why->text);
    }
    job->failed += rc == 0;
    pl_buf_deinit(&key);
    return rc;
}

static void tell_left_out(const struct pl_backfill *job, const struct pl_table *table,
                          const struct pl_index *index)
{
    if (job->failed > 0)
        pl_log(job->options.logger, PL_LOG_WARN, "a new index is filled, but for some items",
               "%.*s/%.*s has no %sentry for %llu of %llu items: see STATS %.*s", (int)table->name.len,
               table->name.data, (int)index->name.len, index->name.data, job->has_kept ? "new " : "",
               (unsigned long long)job->failed, (unsigned long long)job->walk.done, (int)table->name.len,
               table->name.data);
}

/* A backfill that begins again after a stop has another id too, but its entries so far are right. */
static bool replaces_entries(const struct pl_index *index)
{
    return index->is_rebuilding && pl_index_fill_id(index) != index->id && index->vector == NULL;
}

static int make_entries(const struct pl_index_work *work, const struct pl_index *index, struct pl_item item,
                        struct pl_reason *why)
{
    why->text[0] = '\0';
    *work->has_wrong_key = false;
    return replaces_entries(index) ? pl_index_replace(work, index, &item, false, why)
                                   : pl_index_fill(work, index, &item, why);
}

/*
 * An error of the function must lose nothing, so the item keeps its entry in a rebuild. That cannot be in a refill, where the old entry
 * may be of another kind. The rebuild of a vector index only adds entries.
 */
static int fill_index(struct pl_backfill *job, const struct pl_index_work *work, const struct pl_index *index,
                      struct pl_item item)
{
    bool is_rebuild = replaces_entries(index), is_left_out, has_failed;
    struct pl_reason why;
    int rc = make_entries(work, index, item, &why);

    if (rc == PL_ESCRIPT && !*work->has_wrong_key)
        rc = make_entries(work, index, item, &why); /* it may have missed its time limit by chance */
    is_left_out = pl_index_cannot_take(rc);
    has_failed = is_left_out && index->projection == PL_PROJECT_FUNCTION && !*work->has_wrong_key;
    if (has_failed && index->fill_mode == PL_FILL_STOPS) {
        pl_left_out_begin(job->options.left_out,
                          index->id); /* the list is short, and this item matters most */
        rc = leave_out(job, work, index, item, "the fill of an index has stopped", &why);
        return rc != 0 ? rc : STOPS;
    }
    if (has_failed && is_rebuild && !pl_index_is_refilling(index)) {
        job->has_kept = true;
        return leave_out(job, work, index, item, "an item keeps its old index entry", &why);
    }
    if (is_left_out)
        rc = is_rebuild ? pl_index_replace(work, index, &item, true, NULL) : 0;
    if (rc == 0 && pl_index_is_local(index) && (is_rebuild || !is_left_out))
        rc = grow_collection(job, work, item);
    return rc == 0 && is_left_out
               ? leave_out(job, work, index, item, "an item has no entry in the new index", &why)
               : rc;
}

static int count_collection(struct pl_backfill *job, const struct pl_index_work *work,
                            struct pl_writer *writer)
{
    struct pl_collection_work collection = collection_work(work);
    int rc = pl_collection_count_step(&job->counting, &collection);

    return rc != 0 ? rc : append(work, writer);
}

/* The stream shows another region's delete. The tombstone is older than every version, so it deletes nothing elsewhere. */
static int delete_old_item(const struct pl_index_work *work, struct pl_evaluator *evaluator,
                           const struct pl_version_work *key, struct pl_item item)
{
    struct pl_received tombstone = {
        { { .at = { 1, 1 }, .is_deleted = true }, item }, 0, key->pk, key->tail, key->item_place
    };
    int rc = pl_evaluate_received(evaluator, &tombstone, work->table, work->script,
                                  &(struct pl_region_result){ 0 });

    pl_buf_append_bytes(work->change, pl_buf_view(&evaluator->change));
    return rc != 0 ? rc : pl_buf_status(work->change);
}

/* An item without a version is from before the table was global, and is listed. After a rejoin it is deleted instead. */
static int fill_version(const struct pl_index_work *work, struct pl_evaluator *evaluator, struct pl_item item)
{
    struct pl_version_work versions = { work->view,
                                        work->table,
                                        work->partition_count,
                                        work->arena,
                                        { evaluator->run, pl_clock_monotonic_ns(&evaluator->clock) } };
    struct pl_stored_version stored;
    int rc = pl_version_locate_item(&versions, item, work->scratch);

    if (rc == 0)
        rc = pl_version_get(&versions, true, &stored);
    if (rc != 0 || stored.sequence != 0)
        return rc == PL_EINVALID ? PL_ECORRUPT : rc;
    if (work->table->global->own != work->table->global->founder)
        return delete_old_item(work, evaluator, &versions, item);
    stored.sequence = pl_sequences_draw(evaluator->sequences, versions.partition);
    return pl_version_replace(&versions, NULL, &stored, 0, work->scratch, work->change);
}

static void warn_once(struct pl_backfill *job, const struct pl_reason *text)
{
    if (!job->has_warned)
        pl_log(job->options.logger, PL_LOG_WARN, "an item is missing from an index", "%s", text->text);
    job->has_warned = true;
}

static void warn_of_entry(const struct pl_index_work *work, const struct pl_index *index, struct pl_item item,
                          const struct pl_reason *text)
{
    struct pl_reason keyed = *text;

    (void)index;
    pl_item_mistake_add_key(work->table, item, &keyed);
    warn_once(work->warn_state, &keyed);
}

/* Here and below: `index` is NULL when expiries or versions are filled. */
static void warn_of_item(struct pl_backfill *job, const struct pl_writer *writer,
                         const struct pl_table *table, const struct pl_index *index, struct pl_item item)
{
    struct pl_reason text;

    if (index != NULL && !job->has_warned && pl_item_mistake_in_index(table, index, item, &text))
        warn_once(job, &text);
    /* A mistake in the definition of the ttl shows in the first item. */
    if (job->fill_id == table->expiry_id && job->walk.done == 0 &&
        pl_item_mistake_in_ttl(table, item, writer->clock, &text))
        pl_log(job->options.logger, PL_LOG_WARN, "an item will not expire", "%s", text.text);
}

static int collect_entry(struct pl_backfill *job, const struct pl_index_work *work,
                         const struct pl_index *index, struct pl_bytes key, struct pl_item item)
{
    struct pl_index_entry entry;
    int rc = pl_index_entry_of(work, index, &item, &entry, NULL);

    if (pl_index_cannot_take(rc))
        return fill_index(job, work, index, item); /* which leaves it out */
    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    return pl_sorted_fill_add(job->sorted, key, &entry);
}

static int fill_items(struct pl_backfill *job, struct pl_writer *writer, struct pl_index_work *work,
                      const struct pl_index *index, struct pl_bytes key, struct pl_bytes record)
{
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;
    int rc = pl_record_open(record, &cursor);

    while (rc == 0 && pl_record_next(&cursor, &entry)) {
        pl_buf_clear(work->change);
        warn_of_item(job, writer, work->table, index, entry.item);
        if (job->fill_id == work->table->versions_id)
            rc = fill_version(work, writer->evaluator, entry.item);
        else if (job->sorted != NULL)
            rc = collect_entry(job, work, index, key, entry.item);
        else
            rc = index == NULL ? pl_expiry_fill(work, &entry.item) : fill_index(job, work, index, entry.item);
        if (rc == 0)
            rc = append(work, writer);
        job->walk.done++;
    }
    return rc;
}

static const struct pl_index *index_by_fill_id(const struct pl_table *table, uint32_t id)
{
    for (uint32_t i = 0; table != NULL && i < table->index_count; i++)
        if (pl_index_fill_id(&table->indexes[i]) == id)
            return &table->indexes[i];
    return NULL;
}

static bool may_fill(const struct pl_index *index, const struct pl_writer *writer)
{
    return index == NULL || pl_admission_fills(index, writer->clock);
}

/* The index pays for its filling. */
static void charge(const struct pl_table *table, struct pl_capacity *capacity, struct pl_writer *writer)
{
    struct pl_capacity used = *capacity;

    used.writes = true;
    used.table_halves = 0;
    for (uint32_t i = 0; i < used.index_count; i++)
        if (!used.indexes[i].global)
            used.indexes[i].halves = 0;
    if (used.index_count > 0)
        pl_admission_charge(table, &used, writer->clock);
    *capacity = (struct pl_capacity){ .indexes = capacity->indexes };
}

static bool may_walk(const struct pl_backfill *job, const struct pl_index *index,
                     const struct pl_writer *writer)
{
    return job->sorted != NULL ? !pl_sorter_is_full(pl_sorted_fill_sorter(job->sorted))
                               : may_fill(index, writer);
}

/* PL_COLLECTION_UNCOUNTED: a collection must be counted before the filling can continue. */
static int fill_records(struct pl_backfill *job, struct pl_index_work *work, const struct pl_index *index,
                        struct pl_writer *writer, struct budget budget)
{
    struct pl_bytes key, record;
    int rc = pl_walk_seek(&job->walk, writer->view->snapshot, &key, &record);

    if (!pl_writer_owns(writer, job->walk.partition))
        return next_partition(job);
    while (rc == 0 && pl_walk_is_in_partition(&job->walk, key) && !is_spent(&budget) &&
           may_walk(job, index, writer)) {
        struct pl_bytes newest = record;

        /* A write that is not applied yet may have changed or deleted it. The overlay has the newest image. */
        if (pl_write_view_overlaid(writer->view, key, &newest) != PL_INFLIGHT_TOMBSTONE)
            rc = fill_items(job, writer, work, index, key, newest);
        charge(work->table, work->capacity, writer);
        if (rc == STOPS && pl_stopped_fills_add(job->options.stopped, job->fill_id, key) != 0)
            rc = PL_ENOMEM;
        if (rc == PL_ENOTFOUND)
            rc = 0;
        if (rc == 0)
            rc = pl_walk_advance(&job->walk, key);
        spend(&budget, record.len > work->change->len ? record.len : work->change->len);
        pl_arena_reset(work->arena);
        if (rc == 0)
            rc = pl_walk_next(&job->walk, writer->view->snapshot, &key, &record);
    }
    if (rc == PL_ENOTFOUND || (rc == 0 && !pl_walk_is_in_partition(&job->walk, key)))
        return next_partition(job);
    return rc == 0 && budget.records == 0 ? PL_STEP_IS_BLOCKED : rc;
}

/* ---- sorted portions -------------------------------------------------------------------------------- */

static bool is_storing(const struct pl_backfill *job)
{
    return job->sorted != NULL &&
           (pl_walk_is_over(&job->walk) || pl_sorter_is_full(pl_sorted_fill_sorter(job->sorted)));
}

static void end_portion(struct pl_backfill *job)
{
    pl_sorted_fill_free(job->sorted);
    job->sorted = NULL;
}

/* The walk has passed items whose entries are now lost. So it begins again, in a cluster at the bookmark. */
static void abandon_portion(struct pl_backfill *job)
{
    struct pl_keyspace space = job->walk.space;

    end_portion(job);
    pl_walk_deinit(&job->walk);
    job->walk.space = space;
    job->failed = job->failed_before = 0;
}

void pl_backfill_make_room(struct pl_backfill *job)
{
    if (job->sorted != NULL && pl_sorter_crowds_disk(pl_sorted_fill_sorter(job->sorted)))
        abandon_portion(job);
}

static int store_entry(struct pl_backfill *job, struct pl_index_work *work, const struct pl_index *index,
                       struct pl_writer *writer, const struct pl_sorted_item *sorted)
{
    int rc;

    pl_buf_clear(work->change);
    if (sorted->is_deleted || !pl_writer_owns(writer, sorted->partition))
        return 0;
    work->partition = sorted->partition;
    rc = fill_index(job, work, index, sorted->item);
    if (rc == 0)
        rc = append(work, writer);
    charge(work->table, work->capacity, writer);
    return rc;
}

/* An entry that cannot be stored now stays the first. */
static int store_portion(struct pl_backfill *job, struct pl_index_work *work, const struct pl_index *index,
                         struct pl_writer *writer, struct budget budget)
{
    while (!is_spent(&budget) && may_fill(index, writer)) {
        struct pl_sorted_item sorted;
        int rc = pl_sorted_fill_peek(job->sorted, work, &sorted);

        if (rc < 0) {
            abandon_portion(job);
            return rc;
        }
        if (rc == 0) {
            end_portion(job);
            return pl_walk_is_over(&job->walk) ? LAST : 0;
        }
        rc = store_entry(job, work, index, writer, &sorted);
        if (rc != 0)
            return rc;
        pl_sorted_fill_pass(job->sorted);
        spend(&budget, work->change->len);
        pl_arena_reset(work->arena);
    }
    return budget.records == 0 ? PL_STEP_IS_BLOCKED : 0;
}

static int fill_sorted(struct pl_backfill *job, struct pl_index_work *work, const struct pl_index *index,
                       struct pl_writer *writer, struct budget budget)
{
    int rc;

    if (is_storing(job))
        return store_portion(job, work, index, writer, budget);
    if (job->sorted == NULL) {
        job->sorted = pl_sorted_fill_new(&job->options.sorting, work->table->id, writer->shares_catalog);
        job->done_before_portion = job->walk.done;
    }
    rc = job->sorted == NULL ? PL_ENOMEM : fill_records(job, work, index, writer, budget);
    if (rc == PL_ENOMEM)
        abandon_portion(job);
    return rc == LAST ? 0 : rc;
}

void pl_backfill_note(struct pl_backfill *job, const struct pl_write_view *view,
                      const struct pl_effect *effect)
{
    struct pl_collection_work work = { .view = view, .partition_count = job->walk.space.partition_count };

    if (job->sorted != NULL)
        pl_sorted_fill_note(job->sorted, effect->key);
    else
        pl_collection_count_note(&job->counting, &work, effect->key, effect->value,
                                 effect->kind == PL_EFFECT_DELETE);
}

struct pl_fill_progress pl_backfill_progress(const struct pl_backfill *job)
{
    struct pl_fill_progress progress = { PL_FILL_WALKING, job->walk.done, job->walk.done };

    if (job->sorted == NULL)
        return progress;
    progress.phase = is_storing(job) ? PL_FILL_STORING : PL_FILL_SORTING;
    progress.items_done =
        job->done_before_portion + (uint64_t)(pl_sorted_fill_progress(job->sorted) *
                                              (double)(job->walk.done - job->done_before_portion));
    return progress;
}

/* ---- one step of any backfill ----------------------------------------------------------------------- */

static int backfill(struct pl_backfill *job, const struct pl_table *table, struct pl_writer *writer,
                    bool is_busy)
{
    struct pl_arena arena = { 0 };
    struct pl_buf change = { 0 }, scratch = { 0 };
    struct pl_index_capacity indexes[PL_CAPACITY_INDEXES_MAX];
    struct pl_capacity capacity = { .indexes = indexes };
    bool has_wrong_key;
    struct pl_index_work work = { .view = writer->view,
                                  .has_wrong_key = &has_wrong_key,
                                  .partition_count = writer->partition_count,
                                  .table = table,
                                  .arena = &arena,
                                  .scratch = &scratch,
                                  .change = &change,
                                  .capacity = &capacity,
                                  .warn = warn_of_entry,
                                  .warn_state = job,
                                  .routes = writer->evaluator->routes,
                                  .partition = (uint16_t)job->walk.partition };
    const struct pl_index *index = index_by_fill_id(table, job->fill_id);
    int rc;

    if (writer->script != NULL)
        work.script = pl_script_table(writer->script, table->name);
    if (job->sorted != NULL || (index != NULL && pl_sorted_fill_suits(index)))
        rc = fill_sorted(job, &work, index, writer, begin_budget(writer, is_busy ? 1 : IDLE_STEP_FACTOR));
    else if (job->counting.active)
        rc = count_collection(job, &work, writer);
    else
        rc = fill_records(job, &work, index, writer, begin_budget(writer, 1));
    if (rc == LAST && index != NULL)
        tell_left_out(job, table, index);
    pl_arena_deinit(&arena);
    pl_buf_deinit(&change);
    pl_buf_deinit(&scratch);
    if (rc == PL_COLLECTION_UNCOUNTED)
        return 0;
    return rc == LAST ? PL_STEP_FINISHES : rc;
}

/* Items that were left out are listed in memory only. So the bookmark stays before the first: the next leader finds them again. */
static int move_bookmark(const struct pl_backfill *job, struct pl_writer *writer)
{
    struct pl_buf change = { 0 };
    int rc;

    if (job->failed > 0)
        return 0;
    pl_bookmark_put(job->fill_id, &job->walk, &change);
    rc = pl_buf_status(&change);
    if (rc == 0)
        rc = writer->append(writer, 0, pl_buf_view(&change), PL_JOURNAL_GROW);
    pl_buf_deinit(&change);
    return rc;
}

/* The last bookmark may stay when the work is over, because ids are never used again. */
static int backfill_from_bookmark(struct pl_backfill *job, const struct pl_table *table,
                                  struct pl_writer *writer, bool is_busy)
{
    bool has_portion = job->sorted != NULL;
    int rc =
        job->walk.done == 0 && !has_portion ? pl_bookmark_resume(job->fill_id, &job->walk, writer->view) : 0;
    uint64_t done_before = has_portion ? job->done_before_portion : job->walk.done;

    if (rc == 0)
        rc = backfill(job, table, writer, is_busy);
    return rc == 0 && job->walk.done > done_before && job->sorted == NULL ? move_bookmark(job, writer) : rc;
}

/* ---- steps -------------------------------------------------------------------------------------------- */

static int fill(struct pl_backfill *job, struct pl_writer *writer, bool is_busy)
{
    const struct pl_table *table = pl_tables_find_stored(writer->catalog->tables, job->walk.space.id);
    const struct pl_index *index = index_by_fill_id(table, job->fill_id);

    if (pl_walk_is_over(&job->walk) && job->sorted == NULL)
        return PL_STEP_FINISHES; /* an earlier step could not change the catalog */
    if (table != NULL && table->origin.fill_id == job->fill_id)
        return pl_restore_step(&job->walk, table, writer);
    if (index == NULL &&
        (table == NULL || (table->expiry_id != job->fill_id && table->versions_id != job->fill_id)))
        return PL_STEP_FINISHES; /* it was dropped meanwhile, or needs another rebuild */
    if (index != NULL && !can_fill(table, index, writer->script))
        return PL_ESCRIPT;
    if (index != NULL && job->walk.done == 0 && !job->must_stop) {
        job->index_id = index->id;
        pl_left_out_begin(job->options.left_out, index->id);
    }
    if (job->must_stop)
        return STOPS;
    return job->options.keeps_bookmark ? backfill_from_bookmark(job, table, writer, is_busy)
                                       : backfill(job, table, writer, is_busy);
}

static int activate(const struct pl_backfill *job, struct pl_writer *writer)
{
    struct pl_catalog next;
    struct pl_buf change = { 0 };
    const struct pl_table *table;
    int rc = pl_catalog_copy(writer->catalog, &next);

    if (rc != 0)
        return rc;
    table = pl_tables_find_stored(next.tables, job->walk.space.id);
    if (table != NULL)
        rc = pl_schema_activate(&next, table, job->fill_id, &change);
    rc = writer->change_catalog(writer, rc, &next, &change);
    return rc != 0 ? rc : PL_STEP_FINISHES;
}

static int search_duplicates(struct pl_backfill *job, struct pl_writer *writer)
{
    const struct pl_table *table = pl_tables_find_stored(writer->catalog->tables, job->walk.space.id);
    const struct pl_index *index = index_by_fill_id(table, job->fill_id);

    if (index == NULL || (!index->is_unique && !index->has_claims))
        return PL_STEP_FINISHES;
    return pl_duplicate_search_step(&job->duplicates, writer, table, index, job->options.left_out);
}

/* Once the catalog has the stop, it no longer asks for this job, which then ends as if its index had been dropped. */
static int stop(struct pl_backfill *job, struct pl_writer *writer)
{
    int rc;

    job->must_stop = true;
    rc = writer->stop_fill(writer, job->fill_id);
    return rc == 0 && writer->copies_catalog ? PL_STEP_IS_BLOCKED : rc;
}

int pl_backfill_step(struct pl_backfill *job, struct pl_writer *writer, bool is_busy)
{
    int rc = fill(job, writer, is_busy);

    /* The position may have passed an item that was not handled, so this partition is walked again. */
    if (rc < 0 && !is_storing(job)) {
        pl_walk_restart_partition(&job->walk);
        job->failed = job->failed_before;
        pl_left_out_shorten(job->options.left_out, job->index_id, job->failed);
    }
    if (rc == STOPS)
        return stop(job, writer);
    if (rc == PL_STEP_FINISHES)
        rc = search_duplicates(job, writer);
    return rc == PL_STEP_FINISHES && !writer->shares_catalog ? activate(job, writer) : rc;
}
