/* SPDX-License-Identifier: MIT */
#include "engine/catalog/sync.h"

#include "engine/records/change.h"
#include "model/key.h"

static struct pl_bytes prefix(void)
{
    static const char bytes[] = { 0, 0, PL_KIND_CATALOG };

    return pl_bytes(bytes, sizeof bytes);
}

/* ---- the limit ---- */

static size_t record_bytes(const struct pl_table *table, struct pl_buf *scratch)
{
    enum { OVERHEAD_BYTES = 23 }; /* the effect's header, the key, and what precedes the table in the value */

    pl_buf_clear(scratch);
    pl_table_encode_base(table, scratch);
    return OVERHEAD_BYTES + scratch->len;
}

/* The other records have a few bytes each, and are not counted. */
static int measure(const struct pl_catalog *catalog, size_t *bytes)
{
    const struct pl_tables *tables = catalog->tables;
    struct pl_buf scratch = { 0 };
    int rc;

    *bytes = catalog->modules_bytes;
    for (uint32_t i = 0; i < tables->count && pl_buf_status(&scratch) == 0; i++)
        *bytes += record_bytes(tables->tables[i], &scratch);
    for (uint32_t i = 0; i < tables->backup_count && pl_buf_status(&scratch) == 0; i++)
        *bytes += record_bytes(tables->backups[i], &scratch);
    for (uint32_t i = 0; i < tables->closed_stream_count && pl_buf_status(&scratch) == 0; i++)
        *bytes += record_bytes(tables->closed_streams[i].table, &scratch);
    rc = pl_buf_status(&scratch);
    pl_buf_deinit(&scratch);
    return rc;
}

int pl_catalog_check_size(const struct pl_catalog *before, const struct pl_catalog *next,
                          struct pl_reason *why)
{
    size_t before_bytes, bytes;
    int rc = measure(next, &bytes);

    if (rc != 0 || bytes <= PL_CATALOG_BYTES_MAX)
        return rc;
    rc = measure(before, &before_bytes);
    if (rc != 0 || bytes <= before_bytes)
        return rc;
    return pl_reason_set(why, PL_ELIMIT,
                         "the definitions of tables and backups and the Lua modules would take %zu bytes, "
                         "and a ring allows %d MiB: drop tables, delete backups, or shorten definitions",
                         bytes, PL_CATALOG_BYTES_MAX >> 20);
}

/* ---- copying ---- */

struct cursor {
    struct pl_snapshot *snapshot;
    struct pl_bytes key, value;
    int rc; /* PL_ENOTFOUND: it is behind the last record */
};

static void settle(struct cursor *at)
{
    if (at->rc == 0 && pl_bytes_equal(at->key, pl_catalog_bookmark_key()))
        at->rc = pl_snapshot_next(at->snapshot, &at->key, &at->value);
    if (at->rc == 0 && !pl_bytes_has_prefix(at->key, prefix()))
        at->rc = PL_ENOTFOUND;
}

static struct cursor first_record(struct pl_snapshot *snapshot)
{
    struct cursor at = { .snapshot = snapshot };

    at.rc = pl_snapshot_seek_in(snapshot, prefix(), PL_KEY_KIND_BYTES, &at.key, &at.value);
    settle(&at);
    return at;
}

static void advance(struct cursor *at)
{
    at->rc = pl_snapshot_next(at->snapshot, &at->key, &at->value);
    settle(at);
}

int pl_catalog_pack(struct pl_snapshot *snapshot, struct pl_buf *out)
{
    struct cursor at;

    for (at = first_record(snapshot); at.rc == 0; advance(&at))
        pl_change_put(out, at.key, at.value);
    return at.rc == PL_ENOTFOUND ? pl_buf_status(out) : at.rc;
}

/* Both sides are in the order of their keys. */
static void merge(struct cursor *old, const struct pl_effect *new, struct pl_buf *change)
{
    bool has_key;

    for (; old->rc == 0 && pl_bytes_compare(old->key, new->key) < 0; advance(old))
        pl_change_delete(change, old->key);
    has_key = old->rc == 0 && pl_bytes_equal(old->key, new->key);
    if (!has_key || !pl_bytes_equal(old->value, new->value))
        pl_change_put(change, new->key, new->value);
    if (has_key)
        advance(old);
}

int pl_catalog_sync(struct pl_bytes packed, struct pl_snapshot *snapshot, struct pl_catalog *next,
                    struct pl_buf *change, struct pl_reason *why)
{
    struct cursor old = first_record(snapshot);
    struct pl_effect effect;
    int rc;

    while ((rc = pl_change_take(&packed, &effect)) == 1) {
        if (effect.kind != PL_EFFECT_PUT || !pl_bytes_has_prefix(effect.key, prefix()))
            return PL_ECORRUPT;
        rc = pl_catalog_load_record(next, effect.key, effect.value, why);
        if (rc != 0)
            return rc;
        merge(&old, &effect, change);
    }
    for (; old.rc == 0; advance(&old))
        pl_change_delete(change, old.key);
    return rc != 0 ? rc : old.rc == PL_ENOTFOUND ? pl_buf_status(change) : old.rc;
}
