/* SPDX-License-Identifier: MIT */
#include "engine/execute/migrate.h"

#include "base/crash.h"
#include "base/timed_wait.h"
#include "engine/execute/commit.h"
#include "engine/execute/computed_index.h"
#include "engine/execute/index_vector.h"
#include "engine/execute/lock_table.h"
#include "engine/execute/migration_record.h"
#include "engine/execute/prepare.h"
#include "engine/execute/read_set.h"
#include "engine/execute/unique.h"
#include "engine/records/change.h"
#include "engine/script/diagnostics/rules.h"
#include "engine/script/diagnostics/sentence.h"
#include "model/json/json.h"
#include "model/matched_words.h"
#include "model/record.h"
#include "model/text/entry.h"

#define NAME(bytes) (int)(bytes).len, (bytes).data

enum { KEY_BYTES_SHOWN = 300, SLICE_MS = 10 };

int pl_migrate_find_pending(const struct pl_write_view *view, const struct pl_table *table,
                            const struct pl_place *place, uint32_t *out)
{
    uint32_t first = table->migration_count;

    while (first > 0 && table->migrations[first - 1].id != 0) {
        uint32_t id = table->migrations[first - 1].id;
        int rc = pl_migration_has_passed(view, id, place);

        if (rc < 0)
            return rc;
        if (rc == 1)
            break;
        while (first > 0 && table->migrations[first - 1].id == id)
            first--;
    }
    *out = first;
    return 0;
}

/* ---- one item ----------------------------------------------------------------------------------------- */

struct run {
    struct pl_writer *writer;
    const struct pl_table *table;
    const struct pl_place *place;
    struct pl_table_script *script;
    struct pl_item old;
    struct pl_bytes name;    /* of the migration that has run last */
    struct pl_operation put; /* of the new item */
    struct pl_reason *why;
    bool is_pending;
    struct pl_migration_trial *trial; /* usually NULL */
    bool only_foresees;               /* the trial wants the new item, and not the checks of its write */
};

static int reject(struct run *run, const char *cause)
{
    struct pl_reason copy;
    struct pl_buf key = { 0 };
    int rc = pl_key_schema_write_json(&run->table->keys, run->old, &run->put.arena, &key);

    pl_reason_set(&copy, 0, "%s", cause); /* it may be in `run->why` */
    if (rc == 0) {
        struct pl_bytes shown = pl_bytes_shortened(pl_str(key.data), KEY_BYTES_SHOWN);

        rc = pl_reason_set(run->why, PL_EREJECTED,
                           "the migration %.*s of %.*s" PL_SENTENCE_MIGRATION "%.*s: %s", NAME(run->name),
                           NAME(run->table->name), NAME(shown), copy.text);
    }
    pl_buf_deinit(&key);
    return rc;
}

bool pl_migrate_is_raw(const struct pl_table_script *module, struct pl_bytes name)
{
    const struct pl_table *listed = pl_table_script_definition(module);

    for (uint32_t i = 0; i < listed->migration_count; i++)
        if (pl_bytes_equal(listed->migrations[i].name, name))
            return listed->migrations[i].is_raw;
    return false;
}

/* `cause` is the text of `error`. A reload's trial asks whether that is the error of a rule. */
static int reject_for_error(struct run *run, const char *cause, const struct pl_reason *error)
{
    bool is_of_rule = pl_rules_has_raised(error);
    int rc = reject(run, cause);

    if (is_of_rule)
        pl_rules_flag_error(run->why);
    return rc;
}

/* The result becomes the item of `run->put`. */
static int call_function(struct run *run)
{
    struct pl_operation *put = &run->put;
    struct pl_crash_context running = { "migration", run->table->name, run->name };
    const struct pl_crash_context *outer = pl_crash_set_context(&running);
    struct pl_item new;
    bool is_kept;
    int rc;

    pl_buf_clear(&put->bytes);
    rc = pl_script_migrate(run->script, run->name, &put->asked.item, &put->arena, &put->bytes, &new, &is_kept,
                           run->why);
    pl_crash_set_context(outer);
    if (rc != 0 || is_kept)
        return rc == PL_ESCRIPT ? reject_for_error(run, run->why->text, run->why) : rc;
    new.bytes = pl_arena_copy(&put->arena, new.bytes);
    if (new.bytes.data == NULL)
        return PL_ENOMEM;
    if (!pl_migrate_is_raw(run->script, run->name) && !pl_bytes_equal(new.bytes, put->asked.item.bytes))
        put->asked.actor = PL_ACTOR_MIGRATION;
    put->asked.item = new;
    pl_buf_clear(&put->key_bytes);
    rc = pl_prepare_place(put, run->table, new, run->writer->partition_count);
    if (rc == PL_ECORRUPT || (rc == 0 && !pl_place_equal(&put->plan.place, run->place)))
        return reject(run, "run must return the whole item, and must not change its key");
    return rc;
}

static bool differ_in(const struct pl_key_attribute *attributes, uint32_t count, struct pl_item a,
                      struct pl_item b)
{
    for (uint32_t i = 0; i < count; i++) {
        struct pl_value in_a, in_b;
        bool has = pl_item_find(a, attributes[i].name, &in_a);

        if (has != pl_item_find(b, attributes[i].name, &in_b) || (has && !pl_value_equal(in_a, in_b)))
            return true;
    }
    return false;
}

static bool is_own(const struct run *run)
{
    return pl_writer_owns(run->writer, pl_get_be16(run->place->key.data));
}

static bool has_changed_keys(const struct run *run, const struct pl_index *index)
{
    const struct pl_key_schema *keys = &index->keys;
    struct pl_index_work work = { .view = run->writer->view,
                                  .partition_count = run->writer->partition_count,
                                  .table = run->table,
                                  .arena = &run->writer->evaluator->arena,
                                  .change = &run->writer->evaluator->change };

    if (index->projection == PL_PROJECT_FUNCTION)
        return is_own(run) && pl_computed_index_changes_keys(&work, index, run->old);
    if (index->text != NULL)
        return !pl_text_entry_is_same(index, run->old, run->put.reply.item);
    if (index->vector != NULL)
        return !pl_vector_entry_is_same(index, run->old, run->put.reply.item);
    return differ_in(keys->partition, keys->partition_count, run->old, run->put.reply.item) ||
           differ_in(keys->sort, keys->sort_count, run->old, run->put.reply.item);
}

static void note_changed_keys(const struct run *run, uint32_t position)
{
    struct pl_table *table = (struct pl_table *)run->table; /* only its atomic members change */
    const struct pl_index *index = pl_table_index_at(table, position);

    if ((atomic_fetch_or(&table->rekeyed_indexes, UINT64_C(1) << position) >> position & 1) == 0 &&
        index->state == PL_INDEX_ACTIVE)
        pl_log(run->writer->evaluator->logger, PL_LOG_WARN, "a migration changes the keys of an index",
               "index %.*s/%.*s, migration %.*s: from the start of the migration to its end, reads of the "
               "index can miss items under their new keys",
               NAME(table->name), NAME(index->name), NAME(run->name));
}

static void note_change(const struct run *run)
{
    for (uint32_t i = 0; pl_table_index_at(run->table, i) != NULL; i++)
        if (has_changed_keys(run, pl_table_index_at(run->table, i)))
            note_changed_keys(run, i);
    if (run->trial != NULL && run->trial->changed++ == 0) {
        pl_json_write_item(&run->trial->before, PL_JSON_PLAIN, run->old);
        pl_json_write_item(&run->trial->after, PL_JSON_PLAIN, run->put.reply.item);
    }
}

/* A write may keep a fault of the stored item, so nothing else notices a migration that fails to correct it. */
static void warn_of_types(const struct run *run, struct pl_item item)
{
    const struct pl_table *table = run->table;
    struct pl_reason text;

    if (pl_declared_types_check_item(table->attributes, table->name, item, NULL, NULL) == 0)
        return;
    for (uint32_t i = 0; i < table->attributes.count; i++) {
        struct pl_bytes name = table->attributes.all[i].name;

        if (pl_name_filter_has(&table->mistyped_names, name) ||
            !pl_item_mistake_in_type(table, i, item, &text))
            continue;
        (void)pl_name_filter_add(&table->mistyped_names, name);
        pl_item_mistake_add_key(table, item, &text);
        pl_log(run->writer->evaluator->logger, PL_LOG_WARN, "a migrated item does not fit its declared types",
               "migration %.*s: %s: correct such items with another migration", NAME(run->name), text.text);
    }
}

static int note_result(const struct run *run, struct pl_item item)
{
    if (run->trial != NULL)
        return run->trial->visit(run->trial, run->old, item, is_own(run));
    warn_of_types(run, item);
    pl_old_shapes_note(&run->writer->evaluator->old_shapes, run->table, run->old, item);
    return 0;
}

static int run_functions(struct run *run, uint32_t first)
{
    struct pl_operation *put = &run->put;
    int rc = 0;

    put->asked.item = run->old;
    put->asked.returns = PL_RETURN_ALL_NEW;
    put->asked.actor = PL_ACTOR_RAW_MIGRATION; /* until a migration without `raw` changes the item */
    for (uint32_t i = first; i < run->table->migration_count && rc == 0; i++) {
        run->name = run->table->migrations[i].name;
        rc = call_function(run);
    }
    if (rc != 0 || pl_bytes_equal(put->asked.item.bytes, run->old.bytes))
        return rc != 0 ? rc : note_result(run, run->old);
    if (run->only_foresees && put->asked.actor == PL_ACTOR_RAW_MIGRATION)
        return note_result(run, put->asked.item);
    rc = pl_evaluate(run->writer->evaluator, put, run->table, run->script);
    if (rc == PL_ESCRIPT || rc == PL_EINVALID || rc == PL_EREJECTED || rc == PL_ECOLLECTION)
        return reject_for_error(run, pl_reply_sentence(&put->reply), &run->writer->evaluator->why);
    if (rc != 0)
        return rc;
    if (pl_unique_is_locked(run->writer->locks, run->place) &&
        pl_unique_is_in(pl_buf_view(&run->writer->evaluator->change)))
        return PL_ECONFLICT;
    if (!run->only_foresees)
        note_change(run);
    return note_result(run, put->reply.item);
}

/* 0 if the key is not pending, or if it has no item: `run->is_pending` tells those apart. */
static int evaluate(struct run *run)
{
    const struct pl_writer *writer = run->writer;
    const struct pl_table *table = run->table;
    uint32_t first;
    int rc = pl_migrate_find_pending(writer->view, table, run->place, &first);

    run->why->text[0] = '\0';
    pl_buf_clear(&writer->evaluator->change);
    run->is_pending = rc == 0 && first < table->migration_count;
    if (!run->is_pending)
        return rc;
    if (writer->locks != NULL && pl_lock_table_is_written(writer->locks, run->place))
        return PL_ECONFLICT;
    rc = pl_place_get(run->place, writer->view, &run->old);
    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    run->script = writer->script == NULL ? NULL : pl_script_table(writer->script, table->name);
    if (run->script == NULL)
        return pl_reason_set(run->why, PL_ESCRIPT,
                             "the module with the unfinished migration %.*s of %.*s" PL_SENTENCE_NOT_LOADED,
                             NAME(table->migrations[first].name), NAME(table->name));
    if (writer->is_full)
        return PL_EFULL;
    pl_operation_init(&run->put, PL_OP_PUT);
    rc = run_functions(run, first);
    pl_operation_deinit(&run->put);
    return rc != 0 ? rc : 1;
}

int pl_migrate_evaluate(struct pl_writer *writer, const struct pl_table *table, const struct pl_place *place,
                        struct pl_reason *why)
{
    return evaluate(&(struct run){ .writer = writer, .table = table, .place = place, .why = why });
}

int pl_migrate_item(struct pl_writer *writer, const struct pl_table *table, const struct pl_place *place,
                    bool may_create, struct pl_reason *why)
{
    struct pl_evaluator *e = writer->evaluator;
    struct run run = { .writer = writer, .table = table, .place = place, .why = why };
    int rc = evaluate(&run);

    if (rc < 0 || (rc == 0 && !(run.is_pending && may_create)))
        return rc;
    rc = pl_migration_mark(writer->view, pl_table_migration_id(table), place, &e->scratch, &e->change);
    return rc != 0 ? rc
                   : writer->append(writer, pl_get_be16(place->key.data), pl_buf_view(&e->change),
                                    PL_JOURNAL_GROW);
}

/* ---- samples ------------------------------------------------------------------------------------------ */

enum { SAMPLE_ITEMS = 100, SAMPLE_MS = 100 }; /* writes wait meanwhile */

struct sample {
    struct pl_writer *writer;
    const struct pl_table *table;
    struct pl_migration_trial *trial; /* NULL: the items are really migrated */
    uint32_t count;
    uint64_t began_ns;
};

static bool is_complete(const struct sample *s)
{
    return s->count >= SAMPLE_ITEMS ||
           (s->count > 0 &&
            pl_timed_wait_passed(pl_clock_monotonic_ns(s->writer->clock), s->began_ns, SAMPLE_MS));
}

static int sample_item(struct sample *s, struct pl_place place)
{
    struct pl_reason why;
    struct run run = {
        .writer = s->writer, .table = s->table, .place = &place, .why = &why, .trial = s->trial
    };
    int rc;

    s->count++;
    if (s->trial == NULL) {
        (void)pl_migrate_item(s->writer, s->table, &place, false, &why); /* the walk reports failures */
        return 0;
    }
    rc = evaluate(&run);
    if (rc == 0 && !run.is_pending && pl_place_get(&place, s->writer->view, &run.old) == 0)
        rc = note_result(&run, run.old);
    s->trial->tried += rc == 1 || rc == PL_EREJECTED;
    if (rc == PL_EREJECTED)
        s->trial->error = why;
    return rc == PL_EREJECTED || rc == PL_ENOMEM ? rc : 0;
}

/* It begins at the cursor, where a stopped migration has the item that failed. */
static int sample_partition(struct sample *s, uint16_t partition)
{
    struct pl_keyspace space = { PL_KIND_ITEM, s->table->id, s->writer->partition_count };
    struct pl_snapshot *snapshot = s->writer->view->snapshot;
    struct pl_migration_cursor cursor = { 0 };
    struct pl_bytes key, record;
    struct pl_key first;
    uint32_t id = pl_table_migration_id(s->table);
    int rc = id == 0 ? 0 : pl_migration_cursor_get(s->writer->view, id, partition, &cursor);

    if (rc != 0 || cursor.is_done)
        return rc;
    pl_key_partition_start(&first, &space, partition, 0);
    rc = pl_snapshot_seek_in(snapshot, cursor.last_key.len > 0 ? cursor.last_key : pl_key_view(&first),
                             PL_KEY_SPACE_BYTES, &key, &record);
    while (rc == 0 && pl_key_in_partition(key, &space, partition) && !is_complete(s)) {
        struct pl_record_cursor entries;
        struct pl_record_entry entry;

        rc = pl_record_open(record, &entries);
        while (rc == 0 && !is_complete(s) && pl_record_next(&entries, &entry))
            rc = sample_item(s, (struct pl_place){ key, entry.full_key });
        if (rc == 0) /* counting a collection may have used the snapshot's walk */
            rc = pl_snapshot_seek_in(snapshot, key, PL_KEY_SPACE_BYTES, &key, &record);
        if (rc == 0)
            rc = pl_snapshot_next(snapshot, &key, &record);
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* The item of another group is evaluated as in a dry run: on an overlay that has it. */
static int sample_overlaid(struct sample *s, struct pl_operation *put, struct pl_item item,
                           struct pl_inflight *overlay)
{
    struct pl_evaluator *e = s->writer->evaluator;
    struct pl_write_view under = e->view;
    struct pl_effect effect;
    int rc = pl_place_set(&put->plan.place, &under, &item, &e->scratch, &put->bytes);
    struct pl_bytes change = pl_buf_view(&put->bytes);

    if (rc == 0)
        rc = pl_buf_status(&put->bytes);
    while (rc == 0 && pl_change_take(&change, &effect) == 1)
        rc = pl_inflight_set(overlay, 1, effect.key, effect.value, false);
    if (rc != 0)
        return rc;
    e->view = (struct pl_write_view){ .inflight = overlay, .under = &under, .snapshot = under.snapshot };
    rc = sample_item(s, put->plan.place);
    e->view = under;
    return rc;
}

static int sample_other(struct sample *s, struct pl_bytes bytes)
{
    struct pl_inflight *overlay;
    struct pl_operation put;
    struct pl_item item;
    int rc = pl_inflight_new(0, &overlay);

    if (rc != 0)
        return rc;
    pl_operation_init(&put, PL_OP_PUT);
    rc = pl_item_check(bytes, &item);
    if (rc == 0)
        rc = pl_prepare_place(&put, s->table, item, s->writer->partition_count);
    if (rc == 0 && !pl_writer_owns(s->writer, pl_get_be16(put.plan.place.key.data)))
        rc = sample_overlaid(s, &put, item, overlay);
    pl_operation_deinit(&put);
    pl_inflight_free(overlay);
    return rc == PL_ECORRUPT ? 0 : rc; /* the table was replaced since the item was read */
}

static int take_sample(struct pl_writer *writer, const struct pl_table *table,
                       struct pl_migration_trial *trial)
{
    struct sample s = { writer, table, trial, 0, pl_clock_monotonic_ns(writer->clock) };
    int rc = 0;

    for (uint32_t p = 0; p < writer->partition_count && rc == 0 && !is_complete(&s); p++)
        if (pl_writer_owns(writer, p))
            rc = sample_partition(&s, (uint16_t)p);
    if (trial == NULL)
        return rc;
    for (struct pl_fields in = { .rest = trial->others };
         rc == 0 && pl_fields_remain(&in) && !is_complete(&s);)
        rc = sample_other(&s, pl_fields_take_sized(&in));
    trial->is_exhausted = rc == 0 && !is_complete(&s);
    return rc;
}

bool pl_migrate_changes_keys(struct pl_writer *writer, const struct pl_table *table, uint32_t position)
{
    struct pl_table *noted = (struct pl_table *)table; /* only its atomic members change */

    if (pl_table_migration_id(table) != 0 && !atomic_exchange(&noted->is_sampled, true))
        (void)take_sample(writer, table, NULL);
    return (atomic_load(&noted->rekeyed_indexes) >> position & 1) != 0;
}

/* A trial must not draw sequence numbers or count items. */
static int copy_for_trial(const struct pl_table *table, struct pl_table **out)
{
    int rc = pl_table_copy(table, out);

    if (rc == 0)
        (*out)->stream_id = (*out)->history.id = (*out)->collection_id = 0;
    return rc;
}

int pl_migrate_try(struct pl_writer *writer, const struct pl_table *table, struct pl_migration_trial *trial)
{
    const struct pl_logger *logger = writer->evaluator->logger;
    struct pl_table *copy;
    int rc = copy_for_trial(table, &copy);

    if (rc != 0)
        return rc;
    writer->evaluator->logger = NULL;
    rc = take_sample(writer, copy, trial);
    writer->evaluator->logger = logger;
    trial->rekeyed_indexes = atomic_load(&copy->rekeyed_indexes);
    pl_table_unref(copy);
    return rc == PL_EREJECTED ? 0 : rc;
}

static int foresee_item(struct pl_writer *writer, const struct pl_table *table, struct pl_item key,
                        struct pl_migration_trial *trial)
{
    struct pl_operation get;
    struct pl_reason why;
    struct run run = { .writer = writer,
                       .table = table,
                       .place = &get.plan.place,
                       .why = &why,
                       .trial = trial,
                       .only_foresees = true };
    int rc;

    pl_arena_reset(&writer->evaluator->arena);
    pl_operation_init(&get, PL_OP_GET);
    rc = pl_prepare_place(&get, table, key, writer->partition_count);
    if (rc == 0)
        rc = evaluate(&run);
    if (rc == 0)
        rc = pl_place_get(run.place, writer->view, &run.old);
    if (rc == 0)
        rc = note_result(&run, run.old);
    pl_operation_deinit(&get);
    return rc == 1 ? 0 : rc;
}

int pl_migrate_foresee(struct pl_writer *writer, const struct pl_table *table, const struct pl_item *keys,
                       uint32_t count, struct pl_migration_trial *trial)
{
    const struct pl_logger *logger = writer->evaluator->logger;
    uint64_t began_ns = pl_clock_monotonic_ns(writer->clock);
    struct pl_table *copy;
    int rc = copy_for_trial(table, &copy);

    if (rc != 0)
        return rc;
    writer->evaluator->logger = NULL;
    for (uint32_t i = 0; i < count && rc == 0; i++) {
        rc = foresee_item(writer, copy, keys[i], trial);
        if (pl_timed_wait_passed(pl_clock_monotonic_ns(writer->clock), began_ns, SLICE_MS))
            break;
    }
    writer->evaluator->logger = logger;
    pl_table_unref(copy);
    return rc;
}

/* ---- requests ----------------------------------------------------------------------------------------- */

/* A delete leaves nothing to migrate, so it also works for an item that fails, and on a full disk if it does not look at the item. */
static int migrate_part(struct pl_writer *writer, const struct pl_table *table,
                        const struct pl_operation *part, struct pl_reason *why)
{
    int rc = pl_migrate_item(writer, table, &part->plan.place,
                             part->name == PL_OP_PUT || part->name == PL_OP_UPDATE, why);
    bool is_blind = part->plan.condition == NULL && part->asked.condition_name.len == 0;

    return part->name == PL_OP_DELETE && (rc == PL_EREJECTED || (rc == PL_EFULL && is_blind)) ? 0 : rc;
}

static int refuse(struct pl_operation *op, int rc, const struct pl_reason *why)
{
    if (rc == PL_EREJECTED)
        return pl_operation_refuse(op, PL_ESCRIPT,
                                   "%s. Fix the migration and reload, or replace the item with a single put, "
                                   "or delete it",
                                   why->text);
    return rc == PL_ESCRIPT ? pl_operation_refuse(op, rc, "%s", why->text) : rc;
}

int pl_migrate_for_write(struct pl_writer *writer, struct pl_operation *op)
{
    struct pl_reason why;
    int rc = migrate_part(writer, op->plan.table, op, &why);

    return rc == PL_EREJECTED && op->name == PL_OP_PUT ? 1 : refuse(op, rc, &why);
}

/* NULL unless the key is that of an item here, and its table has an unfinished migration. */
static const struct pl_table *find_migrating(const struct pl_writer *writer, const struct pl_tables *tables,
                                             struct pl_bytes key)
{
    const struct pl_table *table;

    if (key.len < PL_KEY_PREFIX_BYTES || key.data[2] != PL_KIND_ITEM ||
        pl_get_be16(key.data) >= writer->partition_count || !pl_writer_owns(writer, pl_get_be16(key.data)))
        return NULL;
    table = pl_tables_find_id(tables, pl_get_be32(key.data + 3));
    return table != NULL && pl_table_migration_id(table) != 0 ? table : NULL;
}

static int migrate_record(struct pl_writer *writer, const struct pl_table *table, struct pl_bytes key,
                          struct pl_bytes record, struct pl_reason *why)
{
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;
    int rc = pl_record_open(record, &cursor);

    while (rc == 0 && pl_record_next(&cursor, &entry))
        rc = pl_migrate_item(writer, table, &(struct pl_place){ key, entry.full_key }, false, why);
    return rc;
}

enum { SLICE_IS_SPENT = 1 };

struct slice {
    uint64_t began_ns;
    uint64_t ends_ns; /* 0: no item has been migrated yet */
};

/* A slice lasts at least as long as it took to pass over the items of earlier ones. `slice` is NULL if the commit stays whole. */
static bool is_spent(struct slice *slice, const struct pl_writer *writer)
{
    uint64_t now_ns, passed_ns;

    if (slice == NULL || writer->last_batch == 0)
        return false;
    now_ns = pl_clock_monotonic_ns(writer->clock);
    passed_ns = now_ns - slice->began_ns;
    if (slice->ends_ns == 0)
        slice->ends_ns = now_ns + (passed_ns > SLICE_MS * PL_MS_NS ? passed_ns : SLICE_MS * PL_MS_NS);
    return now_ns >= slice->ends_ns;
}

bool pl_migrate_is_unfinished(const struct pl_reply *reply)
{
    return reply->rc == PL_EOVERLOAD && strstr(pl_reply_sentence(reply), PL_WORDS_UNFINISHED_SLICE) != NULL;
}

/* Items that are only in flight are not found here. They make the validation of the range fail. */
static int migrate_range(struct pl_writer *writer, const struct pl_table *table,
                         const struct pl_place *bounds, struct slice *slice, struct pl_reason *why)
{
    struct pl_snapshot *snapshot = writer->view->snapshot;
    struct pl_bytes key, record;
    int rc = pl_snapshot_seek_in(snapshot, bounds->key, PL_KEY_PREFIX_BYTES, &key, &record);

    while (rc == 0 && pl_bytes_compare(key, bounds->full) < 0 &&
           pl_bytes_has_prefix(key, pl_bytes(bounds->key.data, PL_KEY_PREFIX_BYTES))) {
        rc = is_spent(slice, writer) ? SLICE_IS_SPENT : migrate_record(writer, table, key, record, why);
        if (rc == 0) /* counting a collection may have used the snapshot's walk */
            rc = pl_snapshot_seek_in(snapshot, key, PL_KEY_PREFIX_BYTES, &key, &record);
        if (rc == 0)
            rc = pl_snapshot_next(snapshot, &key, &record);
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

static int migrate_reads(struct pl_writer *writer, const struct pl_tables *tables, struct pl_bytes reads,
                         struct slice *slice, struct pl_reason *why)
{
    struct pl_read read;
    int rc = 0;

    while (rc == 0 && pl_read_set_take(&reads, &read)) {
        const struct pl_table *table = find_migrating(writer, tables, read.place.key);

        if (table == NULL)
            continue;
        if (read.is_range)
            rc = migrate_range(writer, table, &read.place, slice, why);
        else
            rc = is_spent(slice, writer) ? SLICE_IS_SPENT
                                         : pl_migrate_item(writer, table, &read.place, false, why);
    }
    return rc;
}

/* The writer may have appended for earlier operations, and a slice must notice its own first item. */
static int migrate_slice(const struct pl_writer *writer, const struct pl_tables *tables,
                         struct pl_bytes reads, struct pl_reason *why)
{
    struct slice slice = { .began_ns = pl_clock_monotonic_ns(writer->clock) };
    struct pl_writer own = *writer;

    own.last_batch = 0;
    return migrate_reads(&own, tables, reads, &slice, why);
}

int pl_migrate_for_transaction(struct pl_writer *writer, const struct pl_tables *tables,
                               struct pl_operation *op, const struct pl_operation *parts, uint32_t count,
                               struct pl_bytes reads)
{
    bool is_slice = op->name == PL_OP_COMMIT && count == 0 && op->plan.commit != NULL &&
                    op->plan.commit->seed == PL_MIGRATION_SLICE_SEED;
    const struct pl_table *table;
    struct pl_reason why;
    int rc = is_slice ? migrate_slice(writer, tables, reads, &why)
                      : migrate_reads(writer, tables, reads, NULL, &why);

    if (rc == SLICE_IS_SPENT)
        return pl_operation_refuse(op, PL_EOVERLOAD, PL_WORDS_UNFINISHED_SLICE);
    /* To the sender of a commit without writes, a conflict means that its items are migrated now. */
    if (rc == PL_ECONFLICT && count == 0)
        return pl_operation_refuse(op, PL_EOVERLOAD,
                                   "a transaction from before a migration has locked an item: try again");
    for (uint32_t i = 0; i < count && rc == 0; i++)
        if ((table = find_migrating(writer, tables, parts[i].plan.place.key)) != NULL)
            rc = migrate_part(writer, table, &parts[i], &why);
    return refuse(op, rc, &why);
}
