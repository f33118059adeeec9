/* SPDX-License-Identifier: MIT */
#include "model/tables.h"

#include "model/tables_load.h"

#include <stdlib.h>

struct pl_tables *pl_tables_new(void)
{
    struct pl_tables *tables = calloc(1, sizeof *tables);

    if (tables != NULL)
        atomic_init(&tables->references, 1);
    return tables;
}

/* The first position whose name is not less than `name`. */
static uint32_t lower_bound(const struct pl_tables *tables, struct pl_bytes name)
{
    uint32_t low = 0, high = tables->count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (pl_bytes_compare(tables->tables[middle]->name, name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

void pl_tables_note_purpose(struct pl_tables *tables, const struct pl_table *table)
{
    if (table->holds_sessions)
        tables->sessions = table;
    if (table->is_schedule)
        tables->schedules[table->keys.partition[0].type - PL_TYPE_S] = table;
}

static void insert_sorted(struct pl_tables *tables, struct pl_table *table)
{
    uint32_t at = lower_bound(tables, table->name);

    while (at < tables->count && pl_bytes_equal(tables->tables[at]->name, table->name))
        at++;
    memmove(tables->tables + at + 1, tables->tables + at, (tables->count - at) * sizeof *tables->tables);
    tables->tables[at] = table;
    tables->count++;
    pl_tables_note_purpose(tables, table);
}

static void insert_backup(struct pl_tables *tables, struct pl_table *backup)
{
    uint32_t at = tables->backup_count++;

    while (at > 0 && tables->backups[at - 1]->id > backup->id) {
        tables->backups[at] = tables->backups[at - 1];
        at--;
    }
    tables->backups[at] = backup;
}

static void insert_closed(struct pl_tables *tables, struct pl_table *table, int64_t closed_ms)
{
    uint32_t at = tables->closed_stream_count++;

    while (at > 0 && tables->closed_streams[at - 1].table->stream_id > table->stream_id) {
        tables->closed_streams[at] = tables->closed_streams[at - 1];
        at--;
    }
    tables->closed_streams[at] = (struct pl_closed_stream){ .table = table, .closed_ms = closed_ms };
}

/* Before insert_sorted(), which counts the table. */
static void insert_by_id(struct pl_tables *tables, struct pl_table *table)
{
    uint32_t at = tables->count;

    for (; at > 0 && tables->by_id[at - 1]->id > table->id; at--)
        tables->by_id[at] = tables->by_id[at - 1];
    tables->by_id[at] = table;
}

/* False: no memory. */
static bool copy_by_id(struct pl_tables *copy, const struct pl_tables *tables, uint32_t without_id)
{
    if (tables->by_id == NULL && tables->count > 0)
        return true;
    copy->by_id = calloc(tables->count + 1, sizeof *copy->by_id);
    for (uint32_t i = 0, kept = 0; i < tables->count && copy->by_id != NULL; i++)
        if (tables->by_id[i]->id != without_id)
            copy->by_id[kept++] = tables->by_id[i];
    return copy->by_id != NULL;
}

/* A copy without the table or backup and the closed stream of these ids, and with room for one more of each. */
static struct pl_tables *copy_without(const struct pl_tables *tables, uint32_t id, uint32_t stream_id)
{
    struct pl_tables *copy = pl_tables_new();

    if (copy == NULL)
        return NULL;
    copy->catalog_version = tables->catalog_version;
    copy->tables = calloc(tables->count + 1, sizeof *copy->tables);
    copy->closed_streams = calloc(tables->closed_stream_count + 1, sizeof *copy->closed_streams);
    copy->backups = calloc(tables->backup_count + 1, sizeof *copy->backups);
    if (copy->tables == NULL || copy->closed_streams == NULL || copy->backups == NULL ||
        !copy_by_id(copy, tables, id)) {
        pl_tables_unref(copy);
        return NULL;
    }
    copy->version = tables->version + 1;
    for (uint32_t i = 0; i < tables->count; i++)
        if (tables->tables[i]->id != id)
            copy->tables[copy->count++] = pl_table_ref(tables->tables[i]);
    for (uint32_t i = 0; i < copy->count; i++)
        pl_tables_note_purpose(copy, copy->tables[i]);
    for (uint32_t i = 0; i < tables->closed_stream_count; i++)
        if (tables->closed_streams[i].table->stream_id != stream_id)
            insert_closed(copy, pl_table_ref(tables->closed_streams[i].table),
                          tables->closed_streams[i].closed_ms);
    for (uint32_t i = 0; i < tables->backup_count; i++)
        if (tables->backups[i]->id != id)
            insert_backup(copy, pl_table_ref(tables->backups[i]));
    return copy;
}

/* No table and no stream has this id. */
enum { NO_ID = 0 };

struct pl_tables *pl_tables_with(const struct pl_tables *tables, uint32_t id, struct pl_table *table)
{
    struct pl_tables *copy = copy_without(tables, id, NO_ID);

    if (copy == NULL || table == NULL)
        return copy;
    if (table->backup.kind != PL_BACKUP_NONE) {
        insert_backup(copy, pl_table_ref(table));
        return copy;
    }
    if (copy->by_id != NULL)
        insert_by_id(copy, table);
    insert_sorted(copy, pl_table_ref(table));
    return copy;
}

struct pl_tables *pl_tables_with_closed(const struct pl_tables *tables, struct pl_table *table,
                                        int64_t closed_ms)
{
    struct pl_tables *copy = copy_without(tables, NO_ID, table->stream_id);

    if (copy != NULL)
        insert_closed(copy, pl_table_ref(table), closed_ms);
    return copy;
}

static bool make_room(struct pl_table ***array, uint32_t count)
{
    struct pl_table **grown = realloc(*array, (count + 1) * sizeof *grown);

    if (grown != NULL)
        *array = grown;
    return grown != NULL;
}

int pl_tables_load(struct pl_tables *tables, struct pl_table *table)
{
    if (table->backup.kind != PL_BACKUP_NONE) {
        if (!make_room(&tables->backups, tables->backup_count))
            return PL_ENOMEM;
        insert_backup(tables, pl_table_ref(table));
    } else {
        if (!make_room(&tables->tables, tables->count) || !make_room(&tables->by_id, tables->count))
            return PL_ENOMEM;
        insert_by_id(tables, table);
        insert_sorted(tables, pl_table_ref(table));
    }
    tables->version++;
    return 0;
}

int pl_tables_load_closed(struct pl_tables *tables, struct pl_table *table, int64_t closed_ms)
{
    struct pl_closed_stream *grown =
        realloc(tables->closed_streams, (tables->closed_stream_count + 1) * sizeof *grown);

    if (grown == NULL)
        return PL_ENOMEM;
    tables->closed_streams = grown;
    insert_closed(tables, pl_table_ref(table), closed_ms);
    tables->version++;
    return 0;
}

struct pl_tables *pl_tables_without_closed(const struct pl_tables *tables, uint32_t stream_id)
{
    return copy_without(tables, NO_ID, stream_id);
}

struct pl_tables *pl_tables_ref(struct pl_tables *tables)
{
    atomic_fetch_add_explicit(&tables->references, 1, memory_order_relaxed);
    return tables;
}

void pl_tables_unref(struct pl_tables *tables)
{
    if (tables == NULL || atomic_fetch_sub_explicit(&tables->references, 1, memory_order_acq_rel) != 1)
        return;
    for (uint32_t i = 0; i < tables->count; i++)
        pl_table_unref(tables->tables[i]);
    for (uint32_t i = 0; i < tables->closed_stream_count; i++)
        pl_table_unref(tables->closed_streams[i].table);
    for (uint32_t i = 0; i < tables->backup_count; i++)
        pl_table_unref(tables->backups[i]);
    free(tables->backups);
    free(tables->tables);
    free(tables->by_id);
    free(tables->closed_streams);
    free(tables);
}

static int compare_name(const void *name, const void *table)
{
    return pl_bytes_compare(*(const struct pl_bytes *)name, (*(struct pl_table *const *)table)->name);
}

/* Every request comes here. Unlike lower_bound(), this search ends at the match. */
struct pl_table *pl_tables_find(const struct pl_tables *tables, struct pl_bytes name)
{
    struct pl_table *const *found = NULL;

    if (tables->count > 0)
        found = bsearch(&name, tables->tables, tables->count, sizeof(struct pl_table *), compare_name);
    return found == NULL ? NULL : *found;
}

struct pl_table *pl_tables_find_id(const struct pl_tables *tables, uint32_t id)
{
    enum { WALKED_MAX = 8 };
    struct pl_table *const *all = tables->by_id != NULL ? tables->by_id : tables->tables;
    uint32_t low = 0, high = tables->count;

    /* Every write comes here, and a walk over a few tables costs less than halving them. */
    while (high - low > WALKED_MAX && tables->by_id != NULL) {
        uint32_t middle = low + (high - low) / 2;

        if (all[middle]->id <= id)
            low = middle;
        else
            high = middle;
    }
    for (; low < high; low++)
        if (all[low]->id == id)
            return all[low];
    return NULL;
}

const struct pl_table *pl_tables_find_owner(const struct pl_tables *tables, uint32_t id)
{
    for (uint32_t t = 0; t < tables->count; t++) {
        const struct pl_table *table = tables->tables[t];

        for (uint32_t i = 0; i < table->index_count; i++)
            if (table->indexes[i].id == id)
                return table;
        if (table->id == id)
            return table;
    }
    return NULL;
}

const struct pl_closed_stream *pl_tables_find_closed(const struct pl_tables *tables, uint32_t stream_id)
{
    for (uint32_t i = 0; i < tables->closed_stream_count; i++)
        if (tables->closed_streams[i].table->stream_id == stream_id)
            return &tables->closed_streams[i];
    return NULL;
}

struct pl_table *pl_tables_find_stored(const struct pl_tables *tables, uint32_t id)
{
    struct pl_table *table;

    for (uint32_t i = 0; (table = pl_tables_stored_at(tables, i)) != NULL; i++)
        if (table->id == id)
            return table;
    return NULL;
}

struct pl_table *pl_tables_find_backup(const struct pl_tables *tables, uint32_t id)
{
    struct pl_table *table = pl_tables_find_stored(tables, id);

    if (table == NULL || (table->backup.kind != PL_BACKUP_USER && table->backup.kind != PL_BACKUP_SYSTEM))
        return NULL;
    return table;
}

struct pl_table *pl_tables_find_recoverable(const struct pl_tables *tables, struct pl_bytes name)
{
    struct pl_table *found = pl_tables_find(tables, name);

    for (uint32_t i = tables->backup_count; found == NULL && i-- > 0;)
        if (tables->backups[i]->backup.kind == PL_BACKUP_SYSTEM &&
            pl_bytes_equal(tables->backups[i]->name, name))
            found = tables->backups[i];
    return found;
}

struct pl_table *pl_tables_find_described(const struct pl_tables *tables, struct pl_bytes name)
{
    uint64_t id = 0;

    if (!pl_bytes_has_prefix(name, pl_str(PL_BACKUP_PREFIX)))
        return pl_tables_find(tables, name);
    for (size_t i = strlen(PL_BACKUP_PREFIX); i < name.len; i++) {
        id = id * 10 + (uint8_t)(name.data[i] - '0');
        if (name.data[i] < '0' || name.data[i] > '9' || id > UINT32_MAX)
            return NULL;
    }
    return pl_tables_find_backup(tables, (uint32_t)id);
}

struct pl_table *pl_tables_find_reader(const struct pl_tables *tables, uint32_t source_id)
{
    struct pl_table *table;

    for (uint32_t i = 0; (table = pl_tables_stored_at(tables, i)) != NULL; i++)
        if (table->origin.fill_id != 0 && table->origin.source_id == source_id)
            return table;
    return NULL;
}
