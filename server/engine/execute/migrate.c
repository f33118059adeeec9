/* SPDX-License-Identifier: MIT */
#include "engine/execute/migrate.h"

#include "engine/execute/lock_table.h"
#include "engine/execute/migration_record.h"
#include "engine/execute/prepare.h"
#include "engine/execute/read_set.h"
#include "model/record.h"

#define NAME(bytes) (int)(bytes).len, (bytes).data

enum { KEY_BYTES_SHOWN = 300 };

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
};

static int reject(struct run *run, const char *cause)
{
    struct pl_reason copy;
    struct pl_buf key = { 0 };
    int rc = pl_key_schema_write_json(&run->table->keys, run->old, &run->put.arena, &key);

    pl_reason_set(&copy, 0, "%s", cause); /* it may be in `run->why` */
    if (rc == 0) {
        struct pl_bytes shown = pl_bytes_shortened(pl_str(key.data), KEY_BYTES_SHOWN);

        rc = pl_reason_set(run->why, PL_EREJECTED, "the migration %.*s of %.*s fails for the item %.*s: %s",
                           NAME(run->name), NAME(run->table->name), NAME(shown), copy.text);
    }
    pl_buf_deinit(&key);
    return rc;
}

/* The result becomes the item of `run->put`. */
static int call_function(struct run *run)
{
    struct pl_operation *put = &run->put;
    struct pl_item new;
    bool is_kept;
    int rc;

    pl_buf_clear(&put->bytes);
    rc = pl_script_migrate(run->script, run->name, &put->asked.item, &put->arena, &put->bytes, &new, &is_kept,
                           run->why);
    if (rc != 0 || is_kept)
        return rc == PL_ESCRIPT ? reject(run, run->why->text) : rc;
    new.bytes = pl_arena_copy(&put->arena, new.bytes);
    if (new.bytes.data == NULL)
        return PL_ENOMEM;
    put->asked.item = new;
    pl_buf_clear(&put->key_bytes);
    rc = pl_prepare_place(put, run->table, new, run->writer->partition_count);
    if (rc == PL_ECORRUPT || (rc == 0 && !pl_place_equal(&put->plan.place, run->place)))
        return reject(run, "run must return the whole item, and must not change its key");
    return rc;
}

static int run_functions(struct run *run, uint32_t first)
{
    struct pl_operation *put = &run->put;
    int rc = 0;

    put->asked.item = run->old;
    put->asked.actor = PL_ACTOR_MIGRATION;
    for (uint32_t i = first; i < run->table->migration_count && rc == 0; i++) {
        run->name = run->table->migrations[i].name;
        rc = call_function(run);
    }
    if (rc != 0 || pl_bytes_equal(put->asked.item.bytes, run->old.bytes))
        return rc;
    rc = pl_evaluate(run->writer->evaluator, put, run->table, run->script);
    if (rc == PL_ESCRIPT || rc == PL_EINVALID || rc == PL_EREJECTED || rc == PL_ECOLLECTION)
        return reject(run, pl_reply_sentence(&put->reply));
    return rc;
}

/* 0 if the key is not pending, or if it has no item: `*is_pending` tells those apart. */
static int evaluate(struct pl_writer *writer, const struct pl_table *table, const struct pl_place *place,
                    bool *is_pending, struct pl_reason *why)
{
    struct run run = { .writer = writer, .table = table, .place = place, .why = why };
    uint32_t first;
    int rc = pl_migrate_find_pending(writer->view, table, place, &first);

    why->text[0] = '\0';
    pl_buf_clear(&writer->evaluator->change);
    *is_pending = rc == 0 && first < table->migration_count;
    if (!*is_pending)
        return rc;
    if (writer->locks != NULL && pl_lock_table_is_written(writer->locks, place))
        return PL_ECONFLICT;
    rc = pl_place_get(place, writer->view, &run.old);
    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    run.script = writer->script == NULL ? NULL : pl_script_table(writer->script, table->name);
    if (run.script == NULL)
        return pl_reason_set(why, PL_ESCRIPT,
                             "the module with the unfinished migration %.*s of %.*s is not loaded",
                             NAME(table->migrations[first].name), NAME(table->name));
    if (writer->is_full)
        return PL_EFULL;
    pl_operation_init(&run.put, PL_OP_PUT);
    rc = run_functions(&run, first);
    pl_operation_deinit(&run.put);
    return rc != 0 ? rc : 1;
}

int pl_migrate_evaluate(struct pl_writer *writer, const struct pl_table *table, const struct pl_place *place,
                        struct pl_reason *why)
{
    bool is_pending;

    return evaluate(writer, table, place, &is_pending, why);
}

int pl_migrate_item(struct pl_writer *writer, const struct pl_table *table, const struct pl_place *place,
                    bool may_create, struct pl_reason *why)
{
    struct pl_evaluator *e = writer->evaluator;
    bool is_pending;
    int rc = evaluate(writer, table, place, &is_pending, why);

    if (rc < 0 || (rc == 0 && !(is_pending && may_create)))
        return rc;
    rc = pl_migration_mark(writer->view, pl_table_migration_id(table), place, &e->scratch, &e->change);
    return rc != 0 ? rc
                   : writer->append(writer, pl_get_be16(place->key.data), pl_buf_view(&e->change),
                                    PL_JOURNAL_GROW);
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

/* Items that are only in flight are not found here. They make the validation of the range fail. */
static int migrate_range(struct pl_writer *writer, const struct pl_table *table,
                         const struct pl_place *bounds, struct pl_reason *why)
{
    struct pl_snapshot *snapshot = writer->view->snapshot;
    struct pl_bytes key, record;
    int rc = pl_snapshot_seek_in(snapshot, bounds->key, PL_KEY_PREFIX_BYTES, &key, &record);

    while (rc == 0 && pl_bytes_compare(key, bounds->full) < 0 &&
           pl_bytes_has_prefix(key, pl_bytes(bounds->key.data, PL_KEY_PREFIX_BYTES))) {
        rc = migrate_record(writer, table, key, record, why);
        if (rc == 0) /* counting a collection may have used the snapshot's walk */
            rc = pl_snapshot_seek_in(snapshot, key, PL_KEY_PREFIX_BYTES, &key, &record);
        if (rc == 0)
            rc = pl_snapshot_next(snapshot, &key, &record);
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

int pl_migrate_for_transaction(struct pl_writer *writer, const struct pl_tables *tables,
                               struct pl_operation *op, const struct pl_operation *parts, uint32_t count,
                               struct pl_bytes reads)
{
    const struct pl_table *table;
    struct pl_reason why;
    struct pl_read read;
    int rc = 0;

    while (rc == 0 && pl_read_set_take(&reads, &read))
        if ((table = find_migrating(writer, tables, read.place.key)) != NULL)
            rc = read.is_range ? migrate_range(writer, table, &read.place, &why)
                               : pl_migrate_item(writer, table, &read.place, false, &why);
    /* To the sender of a commit without writes, a conflict means that its items are migrated now. */
    if (rc == PL_ECONFLICT && count == 0)
        return pl_operation_refuse(op, PL_EOVERLOAD,
                                   "a transaction from before a migration has locked an item: try again");
    for (uint32_t i = 0; i < count && rc == 0; i++)
        if ((table = find_migrating(writer, tables, parts[i].plan.place.key)) != NULL)
            rc = migrate_part(writer, table, &parts[i], &why);
    return refuse(op, rc, &why);
}
