/* SPDX-License-Identifier: MIT */
#include "engine/shard/backup/backup.h"

#include "engine/catalog/schema.h"
#include "engine/catalog/schema_region.h"
#include "engine/catalog/sync.h"
#include "engine/records/transit.h"
#include "engine/script/modules/pack.h"
#include "engine/shard/backup/backup_losses.h"
#include "engine/shard/backup/backup_overlay.h"
#include "engine/shard/backup/backup_salvage.h"
#include "engine/shard/features.h"
#include "engine/shard/internal.h"
#include "engine/shard/modules.h"
#include "engine/shard/recovery/history_gaps.h"
#include "engine/shard/ring/ring.h"
#include "engine/shard/state_receiver.h"
#include "model/json/tree.h"
#include "model/json/writer.h"
#include "storage/disk/backup_block.h"
#include "storage/store/discards.h"

#include <stdio.h>
#include <stdlib.h>

enum { BLOCK_BYTES = 256 << 10, MODULES_BYTES_MAX = 64 << 20, HASH_BYTES = 8 };

struct pl_backup {
    struct pl_snapshot *snapshot;
    struct pl_ownership ownership;
    struct pl_backup_overlay overlay;
    bool is_part, is_mixed, rebuilds_indexes;
    uint16_t position;        /* of a part: only records of this partition are read next */
    struct pl_keyspace items; /* of the one table; id 0: everything is read */
    uint16_t partition;       /* in which the walk over that table is */
    /* Records that the snapshot lacks: the current heads, the overlay's, and the modules of a single server. */
    struct pl_buf extra;
    struct pl_bytes extra_left;
    struct pl_bytes key, value; /* where the walk stands, if `walk_rc` is 0 */
    int walk_rc;
    uint64_t chain;
};

/* ---- the manifest ----------------------------------------------------------------------------------- */

static void describe_table(const struct pl_backup *backup, const struct pl_table *table,
                           struct pl_json_writer *w)
{
    pl_json_begin_object(w, NULL);
    pl_json_put_uint(w, "id", table->id);
    pl_json_put_int(w, "items",
                    pl_ownership_count(&backup->ownership, backup->overlay.counters, table->id).items);
    pl_json_put_bool(w, "has_module", table->module.len > 0);
    (void)pl_json_print_and_delete(pl_table_to_json(table), pl_json_begin_value(w, "definition"));
    pl_json_end_object(w);
}

/* packaging/nightly-backup tells the backups of different databases apart by this. */
static void write_database_id(const struct pl_shard *shard, struct pl_json_writer *w)
{
    const struct pl_datadir_facts *facts = pl_datadir_facts(shard->options.dir);
    char id[2 * PL_DATADIR_ID_BYTES + 1];

    for (int i = 0; i < PL_DATADIR_ID_BYTES; i++)
        snprintf(id + 2 * i, 3, "%02x", facts->node != 0 ? facts->cluster[i] : facts->id[i]);
    pl_json_put_text(w, "database", id);
}

static int write_manifest(const struct pl_backup *backup, struct pl_shard *shard,
                          struct pl_table *const *tables, uint32_t count, pl_feature_set features,
                          struct pl_buf *out)
{
    int64_t gap_after_ms = pl_shard_has_losses(shard) ? 1 : pl_shard_unstored_gaps_begin_ms(shard);
    struct pl_json_writer w = { .out = out };

    pl_json_begin_object(&w, NULL);
    pl_json_put_int(&w, "format", PL_BACKUP_FORMAT_FEATURES);
    pl_json_put_text(&w, "version", PL_VERSION);
    pl_json_put_int(&w, "at_ms", pl_clock_wall_ms(&shard->options.clock));
    pl_json_put_uint(&w, "partitions", shard->partition_count);
    write_database_id(shard, &w);
    pl_features_write_json(PL_FEATURES_BASE | features, pl_json_begin_value(&w, "features"));
    if ((features & PL_FEATURE_RECOVERY) != 0 && gap_after_ms != INT64_MAX)
        pl_json_put_int(&w, "gap_after_ms", gap_after_ms);
    if (backup->rebuilds_indexes)
        pl_json_put_bool(&w, "rebuilds_indexes", true);
    if (backup->is_mixed)
        pl_json_put_bool(&w, "mixed", true);
    pl_json_begin_array(&w, "tables");
    /* A table that is still being restored has only some items, so it cannot be restored by itself. */
    for (uint32_t i = 0; i < count; i++)
        if (tables[i]->origin.fill_id == 0)
            describe_table(backup, tables[i], &w);
    pl_json_end_array(&w);
    pl_json_end_object(&w);
    return pl_buf_status(out);
}

/* ---- Lua modules ------------------------------------------------------------------------------------ */

int pl_backup_add_modules(struct pl_buf *records, struct pl_bytes packed)
{
    struct pl_buf value = { 0 };
    uint8_t hash[HASH_BYTES];
    int rc;

    if (packed.len == 0 || packed.len > MODULES_BYTES_MAX)
        return 0;
    pl_put_le64(hash, pl_pack_hash(packed));
    pl_buf_append(&value, hash, sizeof hash);
    pl_buf_append_bytes(&value, packed);
    pl_state_transfer_add_record(records, pl_catalog_modules_key(), pl_buf_view(&value));
    rc = pl_buf_status(&value);
    pl_buf_deinit(&value);
    return rc != 0 ? rc : pl_buf_status(records);
}

bool pl_backup_find_modules(struct pl_bytes key, struct pl_bytes value, struct pl_bytes *packed)
{
    if (!pl_bytes_equal(key, pl_catalog_modules_key()) || value.len < HASH_BYTES)
        return false;
    *packed = pl_bytes(value.data + HASH_BYTES, value.len - HASH_BYTES);
    return true;
}

/* ---- opening ---------------------------------------------------------------------------------------- */

static bool owns(const struct pl_backup *backup, uint16_t partition)
{
    return pl_ownership_epoch(&backup->ownership, partition) != 0;
}

static bool is_left_out(struct pl_bytes key)
{
    return pl_heads_is_in(key) || pl_shard_is_ring_key(key) || pl_key_is_between_groups(key) ||
           pl_discard_is_marker(key) || pl_archive_is_in(key);
}

/*
 * A restore must know the tables before it meets their records (pl_catalog_restore_record()). So a changed record of the
 * catalog keeps its place in the walk, while the overlay's other records come last.
 */
static bool is_replaced_in_place(const struct pl_backup *backup, struct pl_bytes key)
{
    struct pl_bytes unused;

    return key.len > 2 && key.data[2] == PL_KIND_CATALOG &&
           pl_snapshot_get(backup->snapshot, key, &unused) == 0;
}

static void add_overlaid(void *state, struct pl_bytes key, struct pl_bytes value)
{
    struct pl_backup *backup = state;

    if (backup->items.id == 0 ? !is_left_out(key) && !is_replaced_in_place(backup, key)
                              : pl_key_in_partition(key, &backup->items, pl_get_be16(key.data)))
        pl_state_transfer_add_record(&backup->extra, key, value);
}

static int add_owned_heads(struct pl_backup *backup, struct pl_shard *shard)
{
    struct pl_heads heads = pl_shard_heads(shard);
    struct pl_buf all = { 0 };
    struct pl_bytes rest, key, value;
    int rc;

    heads.counters = backup->overlay.counters;
    heads.sequences = &backup->overlay.sequences;
    rc = pl_heads_pack(&heads, &all);
    rest = pl_buf_view(&all);
    while (rc == 0 && pl_state_transfer_take_record(&rest, &key, &value) == 1)
        if (owns(backup, pl_get_be16(key.data)))
            pl_state_transfer_add_record(&backup->extra, key, value);
    pl_buf_deinit(&all);
    return rc != 0 ? rc : pl_buf_status(&backup->extra);
}

/* Without this record, the restored database would report that it lacks an archiver. */
static void add_end_of_archive(struct pl_backup *backup)
{
    struct pl_bytes key = pl_archive_key(PL_ARCHIVE_STAMP), value;
    struct pl_stamp stamp;

    if (pl_snapshot_get(backup->snapshot, key, &value) == 0 && pl_stamp_read(value, &stamp) &&
        (stamp.flags & PL_STAMP_OFF) != 0)
        pl_state_transfer_add_record(&backup->extra, key, value);
}

static int choose_all(struct pl_backup *backup, struct pl_shard *shard, const struct pl_catalog *catalog,
                      struct pl_buf *manifest, struct pl_reason *why)
{
    struct pl_bytes modules = pl_shard_packed_modules(shard);
    pl_feature_set features = catalog->features;
    int rc = 0;

    for (uint32_t i = 0; i < catalog->tables->count && rc == 0; i++)
        rc = pl_schema_check_copied(catalog->tables->tables[i], why);
    if (rc == 0)
        rc = add_owned_heads(backup, shard);
    if (rc == 0 && owns(backup, 0))
        rc = pl_backup_add_modules(&backup->extra, modules);
    if (rc == 0 && owns(backup, 0) && (features & PL_FEATURE_ARCHIVE) != 0)
        add_end_of_archive(backup);
    backup->items.partition_count = shard->partition_count;
    return rc != 0 ? rc
                   : write_manifest(backup, shard, catalog->tables->tables, catalog->tables->count, features,
                                    manifest);
}

static int choose_table(struct pl_backup *backup, struct pl_shard *shard, struct pl_table *table,
                        struct pl_buf *manifest, struct pl_reason *why)
{
    if (table == NULL || table->origin.fill_id != 0)
        return PL_ENOTABLE;
    if (pl_schema_check_copied(table, why) != 0)
        return PL_EINUSE;
    backup->items = (struct pl_keyspace){ PL_KIND_ITEM, table->id, shard->partition_count };
    return write_manifest(backup, shard, &table, 1, pl_table_features(table), manifest);
}

/* The shard's own catalog may be ahead of what is applied, so the snapshot's is read. */
static int load_catalog(struct pl_backup *backup, struct pl_shard *shard, const struct pl_backup_plan *plan,
                        struct pl_catalog *catalog, struct pl_reason *why)
{
    struct pl_buf change = { 0 };
    int rc = plan->catalog.len > 0 ? pl_catalog_sync(plan->catalog, backup->snapshot, catalog, &change, why)
                                   : pl_catalog_load(catalog, backup->snapshot, why);
    size_t synced_len = change.len;

    if (rc == 0 && pl_shard_has_losses(shard))
        rc = pl_backup_salvage(&(struct pl_backup_salvage){ shard, backup->snapshot, &backup->ownership,
                                                            &backup->overlay, catalog, &change });
    if (rc == 0 && plan->rebuilds_indexes && plan->table.len == 0)
        rc = pl_schema_rebuild_indexes(catalog, plan->catalog.len > 0, &change);
    backup->rebuilds_indexes = change.len > synced_len;
    if (rc == 0 && owns(backup, 0))
        rc = pl_backup_overlay_apply(&backup->overlay, pl_buf_view(&change));
    pl_buf_deinit(&change);
    return rc;
}

static int choose(struct pl_backup *backup, struct pl_shard *shard, const struct pl_backup_plan *plan,
                  struct pl_buf *manifest, struct pl_reason *why)
{
    struct pl_catalog catalog;
    int rc = pl_catalog_init(&catalog);

    backup->is_mixed = plan->is_mixed;
    if (rc == 0)
        rc = load_catalog(backup, shard, plan, &catalog, why);
    if (rc == 0)
        rc = plan->table.len == 0
                 ? choose_all(backup, shard, &catalog, manifest, why)
                 : choose_table(backup, shard, pl_tables_find(catalog.tables, plan->table), manifest, why);
    pl_catalog_deinit(&catalog);
    pl_inflight_each(backup->overlay.records, add_overlaid, backup);
    backup->extra_left = pl_buf_view(&backup->extra);
    return rc != 0 ? rc : pl_buf_status(&backup->extra);
}

/* A node may not have heard yet that the data has spread, so the snapshot itself is asked. */
static int read_ownership(struct pl_backup *backup, const struct pl_shard *shard,
                          const struct pl_backup_plan *plan, bool is_part)
{
    struct pl_transit transit;
    int rc = pl_ownership_read(backup->snapshot, (uint16_t)shard->options.number, &backup->ownership);

    backup->is_part = is_part;
    if (plan->epochs.len > 0)
        backup->ownership.epochs = plan->epochs;
    if (rc != 0 || is_part)
        return rc;
    if (!pl_ownership_is_complete(&backup->ownership))
        return PL_EMOVED;
    rc = pl_transit_count(backup->snapshot, &backup->ownership, shard->partition_count, &transit);
    return rc == 0 && pl_transit_is_unsettled(transit) ? PL_EMOVED : rc;
}

static int open_backup(struct pl_shard *shard, const struct pl_backup_plan *plan, bool is_part,
                       struct pl_buf *manifest, struct pl_backup **out, struct pl_reason *why)
{
    struct pl_backup *backup;
    struct pl_key first;
    int rc;

    if (pl_shard_is_receiving(shard))
        return PL_ENOTLEADER;
    if (pl_shard_is_stuck(shard))
        return PL_ENOMEM; /* within a batch, the counters may disagree with the items */
    backup = calloc(1, sizeof *backup);
    rc = backup == NULL ? PL_ENOMEM : pl_snapshot_open(shard->state, &backup->snapshot);
    if (rc == 0)
        rc = pl_snapshot_renew(backup->snapshot);
    if (rc == 0)
        rc = read_ownership(backup, shard, plan, is_part);
    if (rc == 0 && !is_part)
        rc = pl_shard_accept_losses(shard, &backup->ownership);
    if (rc == 0)
        rc = pl_backup_overlay_init(&backup->overlay, shard);
    if (rc == 0 && plan->prepares.len > 0)
        rc = pl_backup_overlay_resolve(&backup->overlay, shard, backup->snapshot, &backup->ownership,
                                       plan->prepares);
    if (rc == 0)
        rc = choose(backup, shard, plan, manifest, why);
    if (rc != 0) {
        pl_backup_close(backup);
        return rc;
    }
    backup->chain = pl_backup_chain_begin(pl_buf_view(manifest));
    pl_key_partition_start(&first, &backup->items, 0, 0);
    backup->walk_rc = pl_snapshot_seek(backup->snapshot, pl_key_view(&first), &backup->key, &backup->value);
    *out = backup;
    return 0;
}

int pl_backup_open(struct pl_shard *shard, struct pl_bytes table, struct pl_buf *manifest,
                   struct pl_backup **out, struct pl_reason *why)
{
    return open_backup(shard, &(struct pl_backup_plan){ .table = table }, false, manifest, out, why);
}

int pl_backup_open_part(struct pl_shard *shard, const struct pl_backup_plan *plan, struct pl_buf *manifest,
                        struct pl_backup **out, struct pl_reason *why)
{
    return open_backup(shard, plan, true, manifest, out, why);
}

void pl_backup_close(struct pl_backup *backup)
{
    if (backup == NULL)
        return;
    pl_snapshot_close(backup->snapshot);
    pl_backup_overlay_deinit(&backup->overlay);
    pl_buf_deinit(&backup->extra);
    free(backup);
}

/* ---- reading ---------------------------------------------------------------------------------------- */

static int enter_next_partition(struct pl_backup *backup)
{
    struct pl_key first;

    pl_snapshot_release_values(backup->snapshot);
    if (++backup->partition == backup->items.partition_count)
        return PL_ENOTFOUND;
    pl_key_partition_start(&first, &backup->items, backup->partition, 0);
    return pl_snapshot_skip_to(backup->snapshot, pl_key_view(&first), &backup->key, &backup->value);
}

/* Of a partition that is incoming, handed off or elsewhere, only the jobs' records count. */
static int skip_foreign(struct pl_backup *backup)
{
    bool is_past_jobs = (uint8_t)backup->key.data[2] > PL_KIND_JOB;
    uint8_t next[3] = { 0, 0, is_past_jobs ? 0 : PL_KIND_JOB };

    pl_put_be16(next, (uint16_t)(pl_get_be16(backup->key.data) + is_past_jobs));
    pl_snapshot_release_values(backup->snapshot);
    return pl_snapshot_skip_to(backup->snapshot, pl_bytes(next, sizeof next), &backup->key, &backup->value);
}

static bool is_overlaid(const struct pl_backup *backup, struct pl_bytes key)
{
    struct pl_bytes value;

    return pl_inflight_count(backup->overlay.records) > 0 &&
           pl_inflight_get(backup->overlay.records, key, &value) != PL_INFLIGHT_UNKNOWN;
}

/* Returns 1 if the walk stands on a record of the backup. Otherwise it takes a step towards the next one. */
static int approach(struct pl_backup *backup)
{
    struct pl_bytes key = backup->key, changed;

    if (backup->items.id != 0 &&
        !(owns(backup, backup->partition) && pl_key_in_partition(key, &backup->items, backup->partition)))
        return enter_next_partition(backup);
    if (key.len > 2 && key.data[2] != PL_KIND_JOB && !owns(backup, pl_get_be16(key.data)))
        return skip_foreign(backup);
    if (key.len > 2 && key.data[2] == PL_KIND_CATALOG &&
        pl_inflight_get(backup->overlay.records, key, &changed) == PL_INFLIGHT_VALUE) {
        backup->value = changed; /* see is_replaced_in_place() */
        return 1;
    }
    if (!is_left_out(key) && !is_overlaid(backup, key) &&
        (key.len <= 2 || key.data[2] != PL_KIND_JOB || owns(backup, 0)))
        return 1;
    pl_snapshot_release_values(backup->snapshot);
    return pl_snapshot_next(backup->snapshot, &backup->key, &backup->value);
}

static bool has_room(const struct pl_buf *block)
{
    return block->len < BLOCK_BYTES && !block->failed;
}

static void add_walked(struct pl_backup *backup, struct pl_buf *block)
{
    while (backup->walk_rc == 0) {
        int rc = approach(backup);

        if (rc == 1) {
            if (!has_room(block) || (backup->is_part && pl_get_be16(backup->key.data) != backup->position))
                return;
            pl_state_transfer_add_record(block, backup->key, backup->value);
            pl_snapshot_release_values(backup->snapshot);
            rc = pl_snapshot_next(backup->snapshot, &backup->key, &backup->value);
        }
        backup->walk_rc = rc;
    }
}

/* The caller fills in the header. */
static int fill(struct pl_backup *backup, size_t header_bytes, struct pl_buf *block)
{
    static const char header[PL_BACKUP_HEADER_BYTES];
    struct pl_bytes key, value;

    pl_buf_clear(block);
    pl_buf_append(block, header, header_bytes);
    add_walked(backup, block);
    if (backup->walk_rc != 0 && backup->walk_rc != PL_ENOTFOUND)
        return backup->walk_rc;
    while (backup->walk_rc != 0 && has_room(block) &&
           pl_state_transfer_take_record(&backup->extra_left, &key, &value) == 1)
        pl_state_transfer_add_record(block, key, value);
    return pl_buf_status(block);
}

int pl_backup_read(struct pl_backup *backup, struct pl_buf *block, bool *last)
{
    int rc = fill(backup, PL_BACKUP_HEADER_BYTES, block);

    if (rc != 0)
        return rc;
    pl_backup_block_seal(block, &backup->chain);
    *last = block->len == PL_BACKUP_HEADER_BYTES;
    return 0;
}

int pl_backup_read_part(struct pl_backup *backup, struct pl_buf *out, bool *last)
{
    int rc = fill(backup, sizeof backup->position, out);

    if (rc != 0)
        return rc;
    backup->position = backup->walk_rc == 0 ? pl_get_be16(backup->key.data) : 0;
    pl_put_le16(out->data, backup->position);
    *last = backup->walk_rc != 0 && backup->extra_left.len == 0;
    return 0;
}
