/* SPDX-License-Identifier: MIT */
#include "engine/shard/backup/backup_orphans.h"

#include "base/fields.h"
#include "engine/records/claim.h"
#include "engine/shard/features.h"
#include "storage/store/discards.h"

/* The ids that are in use. The catalog's next id stays above them. */
struct ids {
    struct pl_catalog *catalog;
    struct pl_buf known; /* each as a u32 */
};

static void reserve_id(struct pl_catalog *catalog, uint32_t id)
{
    if (id >= catalog->next_id)
        catalog->next_id = id + 1;
}

static int reserve_counted_id(void *catalog, const struct pl_count *count)
{
    reserve_id(catalog, count->id & ~pl_claim_shared_id(0));
    return 0;
}

static void add_id(struct ids *ids, uint32_t id)
{
    if (id != 0)
        pl_fields_put(&ids->known, id, 4);
    reserve_id(ids->catalog, id);
}

static bool has_id(const struct ids *ids, uint32_t id)
{
    for (size_t at = 0; at + 4 <= ids->known.len; at += 4)
        if (pl_get_le32(ids->known.data + at) == id)
            return true;
    return false;
}

static void add_table(struct ids *ids, const struct pl_table *table)
{
    const uint32_t own[] = {
        table->id,          table->expiry_id,  table->stream_id,     table->collection_id,
        table->versions_id, table->history.id, table->origin.fill_id
    };

    for (size_t i = 0; i < sizeof own / sizeof *own; i++)
        add_id(ids, own[i]);
    for (uint32_t i = 0; i < table->index_count; i++) {
        add_id(ids, table->indexes[i].id);
        add_id(ids, table->indexes[i].rebuild_id);
    }
    for (uint32_t i = 0; i < table->trigger_count; i++)
        add_id(ids, table->triggers[i].id);
    for (uint32_t i = 0; i < table->migration_count; i++)
        add_id(ids, table->migrations[i].id);
}

static void add_catalog(struct ids *ids)
{
    const struct pl_tables *tables = ids->catalog->tables;
    const struct pl_table *table;

    for (uint32_t i = 0; (table = pl_tables_stored_at(tables, i)) != NULL; i++)
        add_table(ids, table);
    for (uint32_t i = 0; i < tables->closed_stream_count; i++)
        add_id(ids, tables->closed_streams[i].table->stream_id);
    for (uint32_t i = 0; i < ids->catalog->garbage_count; i++)
        add_id(ids, ids->catalog->garbage[i].id);
}

/* The other kinds have no id, or are deleted with one of these. */
static bool can_be_garbage(enum pl_key_kind kind)
{
    return (kind >= PL_KIND_ITEM && kind <= PL_KIND_TRIGGER && kind != PL_KIND_INDEX_PLACE) ||
           kind == PL_KIND_COLLECTION || kind == PL_KIND_VERSION ||
           (kind >= PL_KIND_HISTORY && kind <= PL_KIND_MIGRATION);
}

static int adopt(const struct pl_backup_salvage *salvage, struct ids *ids, uint64_t span,
                 struct pl_buf *item_ids)
{
    enum pl_key_kind kind = (enum pl_key_kind)(uint8_t)(span >> 32);
    uint32_t id = (uint32_t)span;

    if (!can_be_garbage(kind) || has_id(ids, id))
        return 0;
    add_id(ids, id);
    if (kind == PL_KIND_ITEM)
        pl_fields_put(item_ids, id, 4);
    return ids->known.failed || item_ids->failed
               ? PL_ENOMEM
               : pl_catalog_add_garbage(salvage->catalog, id, kind, salvage->change);
}

static int adopt_all(const struct pl_backup_salvage *salvage, struct ids *ids, struct pl_buf *item_ids)
{
    char room[PL_SPAN_BYTES + 1];
    struct pl_bytes key, value;
    int rc = pl_snapshot_seek(salvage->snapshot, pl_span_start(0, room), &key, &value);

    while (rc == 0) {
        uint64_t span = pl_span_of(key);

        if (span == PL_SPAN_NONE) {
            rc = pl_snapshot_next(salvage->snapshot, &key, &value);
            continue;
        }
        rc = adopt(salvage, ids, span, item_ids);
        pl_snapshot_release_step(salvage->snapshot);
        if (rc == 0)
            rc = pl_snapshot_skip_to(salvage->snapshot, pl_span_start(span + 1, room), &key, &value);
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

int pl_backup_adopt_orphans(const struct pl_backup_salvage *salvage, struct pl_buf *item_ids)
{
    struct pl_catalog *catalog = salvage->catalog;
    struct ids ids = { .catalog = catalog };
    int rc;

    add_catalog(&ids);
    rc = adopt_all(salvage, &ids, item_ids);
    pl_buf_deinit(&ids.known);
    if (rc == 0)
        rc = pl_counters_each(salvage->overlay->counters, reserve_counted_id, catalog);
    if (rc != 0)
        return rc;
    (void)pl_catalog_draw_id(catalog, salvage->change); /* this writes the next id */
    catalog->features |=
        pl_shard_features(salvage->shard) & ~(pl_feature_set)(PL_FEATURE_RUNS | PL_FEATURE_COMPRESSION);
    return pl_catalog_write_features(catalog, salvage->change);
}
