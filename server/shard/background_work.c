/* SPDX-License-Identifier: MIT */
#include "shard/background_work.h"

#include "model/json/json.h"
#include "model/record.h"
#include "partition/admission.h"
#include "partition/change.h"
#include "partition/collection.h"
#include "partition/dead_letter.h"
#include "partition/expiry.h"
#include "partition/index.h"
#include "shard/bookmark.h"

enum {
    STEP_RECORDS = 256,
    STEP_BYTES = 1 << 20,
    LAST = 2, /* the last partition has been walked */
    KEY_BYTES_TOLD = 300,
};

void pl_background_work_deinit(struct pl_background_work *job)
{
    pl_buf_deinit(&job->position);
    pl_collection_count_deinit(&job->counting);
    *job = (struct pl_background_work){ 0 };
}

/* Without its function no item would seem to have an entry, and the index would be called complete. */
static bool can_fill(const struct pl_table *table, const struct pl_index *index, struct pl_script *script)
{
    return index->projection != PL_PROJECT_FUNCTION ||
           (script != NULL && pl_script_table(script, table->name) != NULL);
}

static void begin_backfill(struct pl_background_work *job, const struct pl_table *table, uint32_t id)
{
    job->kind = PL_BACKGROUND_BACKFILL;
    job->table_id = table->id;
    job->fill_id = id;
    job->space.kind = PL_KIND_ITEM;
    job->space.id = table->id;
}

static bool choose_backfill(struct pl_background_work *job, const struct pl_catalog *catalog,
                            struct pl_script *script)
{
    for (uint32_t t = 0; t < catalog->tables->count; t++) {
        const struct pl_table *table = catalog->tables->tables[t];

        for (uint32_t i = 0; i < table->index_count; i++) {
            if (table->indexes[i].state != PL_INDEX_BACKFILLING ||
                !can_fill(table, &table->indexes[i], script))
                continue;
            begin_backfill(job, table, table->indexes[i].id);
            return true;
        }
        if (table->expiry_filling) {
            begin_backfill(job, table, table->expiry_id);
            return true;
        }
    }
    return false;
}

bool pl_background_work_choose(struct pl_background_work *job, const struct pl_catalog *catalog,
                               struct pl_script *script, uint32_t partition_count, bool sweeps)
{
    pl_background_work_deinit(job);
    job->space.partition_count = partition_count;
    if (!sweeps && choose_backfill(job, catalog, script))
        return true;
    if (catalog->garbage_count == 0)
        return false;
    job->kind = PL_BACKGROUND_SWEEP;
    job->space.kind = catalog->garbage[0].kind;
    job->space.id = catalog->garbage[0].id;
    return true;
}

/* ---- the walk --------------------------------------------------------------------------------------- */

/* Go to the current position: the partition's first key, or the one after the last seen. */
static int seek(struct pl_background_work *job, const struct pl_background_context *context,
                struct pl_bytes *key, struct pl_bytes *record)
{
    struct pl_key start;
    int rc;

    if (job->position.len == 0) {
        pl_key_partition_start(&start, &job->space, (uint16_t)job->partition, 0);
        return pl_snapshot_seek(context->view->snapshot, pl_key_view(&start), key, record);
    }
    rc = pl_snapshot_seek(context->view->snapshot, pl_buf_view(&job->position), key, record);
    if (rc == 0 && pl_bytes_equal(*key, pl_buf_view(&job->position)))
        rc = pl_snapshot_next(context->view->snapshot, key, record);
    return rc;
}

static int remember(struct pl_background_work *job, struct pl_bytes key)
{
    pl_buf_clear(&job->position);
    pl_buf_append_bytes(&job->position, key);
    return pl_buf_status(&job->position);
}

static bool is_here(const struct pl_background_work *job, struct pl_bytes key)
{
    return pl_key_in_partition(key, &job->space, (uint16_t)job->partition);
}

/* 1 when this was the last partition. */
static int next_partition(struct pl_background_work *job)
{
    pl_buf_clear(&job->position);
    job->partition++;
    job->failed_before = job->failed;
    return job->partition >= job->space.partition_count ? 1 : 0;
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
static int grow_collection(struct pl_background_work *job, const struct pl_index_work *work,
                           struct pl_item item)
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

/* The item's key as JSON, with a zero behind it. */
static int write_key(const struct pl_index_work *work, struct pl_item item, struct pl_buf *out)
{
    struct pl_bytes in = item.bytes, name;
    struct pl_buf bytes = { 0 };
    struct pl_value value;
    struct pl_builder b;
    struct pl_item key;
    int rc;

    pl_builder_init(&b, &bytes, work->arena);
    pl_builder_begin_item(&b);
    while (pl_attribute_take(&in, &name, &value)) {
        if (!pl_key_schema_has(&work->table->keys, name))
            continue;
        pl_builder_name(&b, name);
        pl_builder_value(&b, value);
    }
    pl_builder_end(&b);
    rc = pl_builder_finish_item(&b, &key, NULL);
    if (rc == 0)
        pl_json_write_item(out, PL_JSON_PLAIN, key);
    pl_buf_append_byte(out, '\0');
    pl_buf_deinit(&bytes);
    return rc != 0 ? rc : pl_buf_status(out);
}

/* Leave the item out of the index. The first such items are listed with the reason for the index's author. */
static int leave_out(struct pl_background_work *job, const struct pl_background_context *context,
                     const struct pl_index_work *work, const struct pl_index *index, struct pl_item item,
                     const struct pl_reason *why)
{
    const struct pl_table *table = work->table;
    struct pl_buf key = { 0 };
    int rc = write_key(work, item, &key);

    if (rc == 0 && pl_left_out_add(context->left_out, index->id, key.data, why->text)) {
        struct pl_bytes told = pl_bytes_shortened(pl_str(key.data), KEY_BYTES_TOLD);

        pl_log(context->logger, PL_LOG_WARN, "an item has no entry in the new index",
               "%.*s/%.*s, item %.*s: %s", (int)table->name.len, table->name.data, (int)index->name.len,
               index->name.data, (int)told.len, told.data, why->text);
    }
    job->failed += rc == 0;
    pl_buf_deinit(&key);
    return rc;
}

static void tell_left_out(const struct pl_background_work *job, const struct pl_background_context *context,
                          const struct pl_table *table, const struct pl_index *index)
{
    if (job->failed > 0)
        pl_log(context->logger, PL_LOG_WARN, "a new index is filled, but for some items",
               "%.*s/%.*s has no entry for %llu of %llu items: see STATS %.*s", (int)table->name.len,
               table->name.data, (int)index->name.len, index->name.data, (unsigned long long)job->failed,
               (unsigned long long)job->done, (int)table->name.len, table->name.data);
}

static int fill_index(struct pl_background_work *job, const struct pl_index_work *work,
                      const struct pl_index *index, struct pl_item item, struct pl_reason *why)
{
    int rc = pl_index_fill(work, index, &item, why);

    return rc != 0 || index->global ? rc : grow_collection(job, work, item);
}

static int count_collection(struct pl_background_work *job, const struct pl_index_work *work,
                            const struct pl_background_context *context)
{
    struct pl_collection_work collection = collection_work(work);
    int rc = pl_collection_count_step(&job->counting, &collection);

    if (rc == 0 && work->change->len > 0)
        rc = context->append(context->state, (uint16_t)job->partition, work->change);
    return rc;
}

/* Here and below: `index` is NULL when expiries are filled. */
static int fill_items(struct pl_background_work *job, const struct pl_background_context *context,
                      struct pl_index_work *work, const struct pl_index *index, struct pl_bytes record)
{
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;
    struct pl_reason why = { 0 };
    int rc = pl_record_open(record, &cursor);

    while (rc == 0 && pl_record_next(&cursor, &entry)) {
        pl_buf_clear(work->change);
        rc = index == NULL ? pl_expiry_fill(work, &entry.item)
                           : fill_index(job, work, index, entry.item, &why);
        if (index != NULL && (rc == PL_ESCRIPT || rc == PL_EINVALID)) {
            rc = leave_out(job, context, work, index, entry.item, &why);
        } else if (rc == 0 && work->change->len > 0) {
            rc = context->append(context->state, (uint16_t)job->partition, work->change);
        }
        job->done++;
    }
    return rc;
}

static const struct pl_index *index_by_id(const struct pl_table *table, uint32_t id)
{
    for (uint32_t i = 0; table != NULL && i < table->index_count; i++)
        if (table->indexes[i].id == id)
            return &table->indexes[i];
    return NULL;
}

static bool may_fill(const struct pl_index *index, const struct pl_background_context *context)
{
    return index == NULL || pl_admission_fills(index, &context->clock);
}

/* The index pays for its filling. */
static void charge(const struct pl_table *table, struct pl_capacity *capacity,
                   const struct pl_background_context *context)
{
    struct pl_capacity used = *capacity;

    used.writes = true;
    used.table_halves = 0;
    for (uint32_t i = 0; i < used.index_count; i++)
        if (!used.indexes[i].global)
            used.indexes[i].halves = 0;
    if (used.index_count > 0)
        pl_admission_charge(table, &used, &context->clock);
    *capacity = (struct pl_capacity){ .indexes = capacity->indexes };
}

/* PL_COLLECTION_UNCOUNTED: a collection must be counted before the filling can continue. */
static int fill_records(struct pl_background_work *job, struct pl_index_work *work,
                        const struct pl_index *index, const struct pl_background_context *context)
{
    struct pl_bytes key, record;
    size_t size_bytes = 0;
    int rc = seek(job, context, &key, &record), i;

    for (i = 0; rc == 0 && is_here(job, key) && i < STEP_RECORDS && size_bytes < STEP_BYTES &&
                may_fill(index, context);
         i++) {
        struct pl_bytes newest;

        /* A write that is not applied yet may have changed or deleted it. The overlay has the newest image. */
        rc = pl_write_view_get(context->view, key, &newest);
        if (rc == 0)
            rc = fill_items(job, context, work, index, newest);
        charge(work->table, work->capacity, context);
        if (rc == PL_ENOTFOUND)
            rc = 0;
        if (rc == 0)
            rc = remember(job, key);
        size_bytes += record.len;
        pl_arena_reset(work->arena);
        if (rc == 0)
            rc = seek(job, context, &key, &record); /* a collection may have used the walk */
    }
    if (rc == PL_ENOTFOUND || (rc == 0 && !is_here(job, key)))
        return next_partition(job) == 1 ? LAST : 0;
    return rc == 0 && i == 0 ? PL_ETHROUGHPUT : rc;
}

static int backfill(struct pl_background_work *job, const struct pl_table *table,
                    const struct pl_background_context *context)
{
    struct pl_arena arena = { 0 };
    struct pl_buf change = { 0 }, scratch = { 0 };
    struct pl_index_capacity indexes[PL_CAPACITY_INDEXES_MAX];
    struct pl_capacity capacity = { .indexes = indexes };
    struct pl_index_work work = { .view = context->view,
                                  .partition_count = context->partition_count,
                                  .table = table,
                                  .arena = &arena,
                                  .scratch = &scratch,
                                  .change = &change,
                                  .capacity = &capacity };
    const struct pl_index *index = index_by_id(table, job->fill_id);
    int rc;

    if (context->script != NULL)
        work.script = pl_script_table(context->script, table->name);
    rc = job->counting.active ? count_collection(job, &work, context)
                              : fill_records(job, &work, index, context);
    if (rc == LAST && index != NULL)
        tell_left_out(job, context, table, index);
    pl_arena_deinit(&arena);
    pl_buf_deinit(&change);
    pl_buf_deinit(&scratch);
    if (rc == PL_COLLECTION_UNCOUNTED)
        return 0;
    return rc == LAST ? 1 : rc;
}

/* Items that were left out are listed in memory only. So the bookmark stays before the first: the next leader finds them again. */
static int move_bookmark(const struct pl_background_work *job, const struct pl_background_context *context)
{
    struct pl_buf change = { 0 };
    int rc;

    if (job->failed > 0)
        return 0;
    pl_bookmark_put(job, &change);
    rc = pl_buf_status(&change);
    if (rc == 0)
        rc = context->append(context->state, 0, &change);
    pl_buf_deinit(&change);
    return rc;
}

/* The last bookmark may stay when the work is over, because ids are never used again. */
static int backfill_from_bookmark(struct pl_background_work *job, const struct pl_table *table,
                                  const struct pl_background_context *context)
{
    int rc = job->done == 0 ? pl_bookmark_resume(job, context->view) : 0;
    uint64_t done_before = job->done;

    if (rc == 0)
        rc = backfill(job, table, context);
    return rc == 0 && job->done > done_before ? move_bookmark(job, context) : rc;
}

/* ---- sweeping --------------------------------------------------------------------------------------- */

/* Other kinds are not counted. */
static bool is_counted(enum pl_key_kind kind)
{
    return kind == PL_KIND_ITEM || kind == PL_KIND_LOCAL_INDEX || kind == PL_KIND_GLOBAL_INDEX ||
           kind == PL_KIND_TRIGGER;
}

/* Of a trigger's records, only dead letters are counted. */
static void uncount_dead_letter(struct pl_bytes key, struct pl_bytes record, int64_t *items,
                                int64_t *size_bytes)
{
    struct pl_dead_letter letter;

    if (pl_dead_letter_read(key, record, &letter) != 0)
        return;
    *items -= 1;
    *size_bytes -= (int64_t)letter.record.len;
}

static void sweep_record(struct pl_buf *change, enum pl_key_kind kind, struct pl_bytes key,
                         struct pl_bytes record, int64_t *items, int64_t *size_bytes)
{
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;

    pl_change_delete(change, key);
    if (kind == PL_KIND_TRIGGER)
        uncount_dead_letter(key, record, items, size_bytes);
    else if (is_counted(kind) && pl_record_open(record, &cursor) == 0)
        while (pl_record_next(&cursor, &entry)) {
            *items -= 1;
            *size_bytes -= entry.item.size_bytes;
        }
}

/* The index's entries are swept. Next are the stored places of its function's entries, if it has one. */
static bool sweep_on(struct pl_background_work *job)
{
    if (job->space.kind != PL_KIND_LOCAL_INDEX && job->space.kind != PL_KIND_GLOBAL_INDEX)
        return false;
    job->space.kind = PL_KIND_INDEX_PLACE;
    job->partition = 0;
    return true;
}

static int sweep(struct pl_background_work *job, const struct pl_background_context *context)
{
    struct pl_buf change = { 0 };
    struct pl_bytes key, record;
    int64_t items = 0, size_bytes = 0;
    bool here;
    int rc = seek(job, context, &key, &record);

    for (int i = 0; rc == 0 && is_here(job, key) && i < STEP_RECORDS && -size_bytes < 8 * STEP_BYTES; i++) {
        sweep_record(&change, job->space.kind, key, record, &items, &size_bytes);
        job->done++;
        rc = remember(job, key);
        if (rc == 0)
            rc = pl_snapshot_next(context->view->snapshot, &key, &record);
    }
    here = rc == 0 && is_here(job, key);
    if (rc == PL_ENOTFOUND)
        rc = 0;
    if (is_counted(job->space.kind))
        pl_change_count(&change, (uint16_t)job->partition, job->space.id, items, size_bytes);
    if (rc == 0)
        rc = pl_buf_status(&change);
    if (rc == 0 && change.len > 0)
        rc = context->append(context->state, (uint16_t)job->partition, &change);
    pl_buf_deinit(&change);
    if (rc != 0 || here)
        return rc;
    rc = next_partition(job);
    return rc == 1 && sweep_on(job) ? 0 : rc;
}

static int step(struct pl_background_work *job, const struct pl_catalog *catalog,
                const struct pl_background_context *context)
{
    const struct pl_table *table;
    const struct pl_index *index;

    if (job->partition >= job->space.partition_count)
        return 1; /* it was walked before, but the catalog could not be changed */
    if (job->kind == PL_BACKGROUND_SWEEP)
        return sweep(job, context);
    table = pl_tables_find_id(catalog->tables, job->table_id);
    /* It was dropped or altered meanwhile, so look it up again. */
    index = index_by_id(table, job->fill_id);
    if (index == NULL && (table == NULL || table->expiry_id != job->fill_id))
        return 1;
    if (index != NULL && !can_fill(table, index, context->script))
        return PL_ESCRIPT;
    if (index != NULL && job->done == 0)
        pl_left_out_begin(context->left_out, index->id);
    return context->keeps_bookmark ? backfill_from_bookmark(job, table, context)
                                   : backfill(job, table, context);
}

int pl_background_work_step(struct pl_background_work *job, const struct pl_catalog *catalog,
                            const struct pl_background_context *context)
{
    int rc = step(job, catalog, context);

    /*
     * The position may be behind something that was not done. So this partition is walked again: what is done
     * already is skipped.
     */
    if (rc < 0 && rc != PL_ETHROUGHPUT) {
        pl_buf_clear(&job->position);
        job->failed = job->failed_before;
        pl_left_out_shorten(context->left_out, job->fill_id, job->failed);
    }
    return rc;
}
