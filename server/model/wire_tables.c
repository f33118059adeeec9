/* SPDX-License-Identifier: MIT */
#include "model/wire.h"

#include "model/wire_format.h"

#include <stdlib.h>
#include <xxhash.h>

/* ---- writing ---------------------------------------------------------------------------------------- */

static void put_table(struct pl_buf *out, const struct pl_table *table, struct pl_buf *scratch)
{
    pl_buf_clear(scratch);
    pl_table_encode(table, scratch);
    pl_wire_put_bytes(out, pl_buf_view(scratch));
    out->failed |= scratch->failed;
}

void pl_wire_write_tables(const struct pl_tables *tables, struct pl_buf *out)
{
    struct pl_buf scratch = { 0 };

    pl_wire_put_number(out, tables->count);
    for (uint32_t i = 0; i < tables->count; i++)
        put_table(out, tables->tables[i], &scratch);
    pl_wire_put_number(out, tables->closed_stream_count);
    for (uint32_t i = 0; i < tables->closed_stream_count; i++) {
        pl_wire_put_number(out, (uint64_t)tables->closed_streams[i].closed_ms);
        put_table(out, tables->closed_streams[i].table, &scratch);
    }
    /* Older releases expect nothing more. */
    if (tables->backup_count > 0)
        pl_wire_put_number(out, tables->backup_count);
    for (uint32_t i = 0; i < tables->backup_count; i++)
        put_table(out, tables->backups[i], &scratch);
    pl_buf_deinit(&scratch);
}

/* ---- reading ---------------------------------------------------------------------------------------- */

static bool is_simple(const struct pl_key_schema *keys)
{
    return keys->partition_count == 1 && keys->sort_count <= 1;
}

/* Only a global index may have several attributes in a key. */
static bool has_valid_keys(const struct pl_table *table)
{
    for (uint32_t i = 0; i < table->index_count; i++)
        if (pl_index_is_local(&table->indexes[i]) && !is_simple(&table->indexes[i].keys))
            return false;
    return is_simple(&table->keys);
}

/* NULL when the reader has failed. */
static struct pl_table *take_table(struct pl_wire_reader *r)
{
    struct pl_table *table = NULL;

    if (pl_wire_require_ok(r, pl_table_decode(pl_wire_take_bytes(r), &table), "a table is malformed") &&
        pl_wire_require(r, has_valid_keys(table), "a table has too many key attributes"))
        return table;
    pl_table_unref(table);
    return NULL;
}

static void take_open(struct pl_wire_reader *r, struct pl_tables *tables)
{
    uint32_t count = pl_wire_take_count(r);
    struct pl_table *table;

    tables->tables = calloc((size_t)count + 1, sizeof *tables->tables);
    if (pl_wire_allocated(r, tables->tables) == NULL)
        return;
    for (uint32_t i = 0; i < count && (table = take_table(r)) != NULL; i++) {
        tables->tables[tables->count++] = table;
        pl_tables_note_purpose(tables, table);
        pl_wire_require(r, i == 0 || pl_bytes_compare(tables->tables[i - 1]->name, table->name) < 0,
                        "the tables are not in order");
    }
}

static void take_closed(struct pl_wire_reader *r, struct pl_tables *tables)
{
    uint32_t count = pl_wire_take_count(r), last_id = 0;

    tables->closed_streams = calloc((size_t)count + 1, sizeof *tables->closed_streams);
    if (pl_wire_allocated(r, tables->closed_streams) == NULL)
        return;
    for (uint32_t i = 0; i < count; i++) {
        struct pl_closed_stream *closed = &tables->closed_streams[i];

        closed->closed_ms = (int64_t)pl_wire_take_number(r, UINT64_MAX);
        closed->table = take_table(r);
        if (closed->table == NULL)
            return;
        tables->closed_stream_count++;
        pl_wire_require(r, closed->table->stream_id > last_id, "the closed streams are not in order");
        last_id = closed->table->stream_id;
    }
}

static void take_backups(struct pl_wire_reader *r, struct pl_tables *tables)
{
    uint32_t count = pl_wire_take_count(r);
    struct pl_table *backup;

    tables->backups = calloc((size_t)count + 1, sizeof *tables->backups);
    if (pl_wire_allocated(r, tables->backups) == NULL ||
        !pl_wire_require(r, count > 0, "the list of backups is empty"))
        return;
    for (uint32_t i = 0; i < count && (backup = take_table(r)) != NULL; i++) {
        tables->backups[tables->backup_count++] = backup;
        pl_wire_require(
            r, backup->backup.kind != PL_BACKUP_NONE && (i == 0 || tables->backups[i - 1]->id < backup->id),
            "the backups are not in order");
    }
}

int pl_wire_read_tables(struct pl_bytes bytes, struct pl_tables **out, struct pl_reason *why)
{
    struct pl_wire_reader r = { .in = bytes };
    struct pl_tables *tables = pl_wire_allocated(&r, pl_tables_new());
    int rc;

    if (tables != NULL) {
        take_open(&r, tables);
        take_closed(&r, tables);
        if (r.in.len > 0)
            take_backups(&r, tables);
    }
    rc = pl_wire_finish(&r, "list of tables", why);
    if (rc == 0)
        *out = tables;
    else
        pl_tables_unref(tables);
    return rc;
}

/* ---- the digest ------------------------------------------------------------------------------------- */

/* Threads that compute a digest at the same time store the same number, so no ordering is needed. */
static uint64_t remember(const _Atomic uint64_t *cache, uint64_t hash)
{
    uint64_t digest = hash != 0 ? hash : 1;

    atomic_store_explicit((_Atomic uint64_t *)cache, digest, memory_order_relaxed);
    return digest;
}

/* 0: no memory. */
static uint64_t table_digest(const struct pl_table *table)
{
    uint64_t digest = atomic_load_explicit(&table->digest, memory_order_relaxed);
    struct pl_buf bytes = { 0 };

    if (digest != 0)
        return digest;
    pl_table_encode(table, &bytes);
    if (pl_buf_status(&bytes) == 0)
        digest = remember(&table->digest, XXH3_64bits(bytes.data, bytes.len));
    pl_buf_deinit(&bytes);
    return digest;
}

/* False: no memory. */
static bool add_table(uint64_t *hash, const struct pl_table *table, int64_t closed_ms)
{
    uint64_t parts[] = { table_digest(table), (uint64_t)closed_ms };

    *hash = XXH3_64bits_withSeed(parts, sizeof parts, *hash);
    return parts[0] != 0;
}

/* The set's version is left out: it counts the changes that one process has seen. */
uint64_t pl_wire_tables_digest(const struct pl_tables *tables)
{
    uint64_t digest = atomic_load_explicit(&tables->digest, memory_order_relaxed), hash = tables->count;

    if (digest != 0)
        return digest;
    for (uint32_t i = 0; i < tables->count; i++)
        if (!add_table(&hash, tables->tables[i], 0))
            return 0;
    for (uint32_t i = 0; i < tables->closed_stream_count; i++)
        if (!add_table(&hash, tables->closed_streams[i].table, tables->closed_streams[i].closed_ms))
            return 0;
    for (uint32_t i = 0; i < tables->backup_count; i++)
        if (!add_table(&hash, tables->backups[i], 0))
            return 0;
    return remember(&tables->digest, hash);
}
