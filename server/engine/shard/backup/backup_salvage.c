/* SPDX-License-Identifier: MIT */
#include "engine/shard/backup/backup_salvage.h"

#include "engine/execute/dead_letter.h"
#include "engine/execute/migration_record.h"
#include "engine/records/change.h"
#include "engine/records/claim.h"
#include "engine/records/token.h"
#include "engine/shard/backup/backup_losses.h"
#include "engine/shard/backup/backup_orphans.h"
#include "engine/shard/internal.h"
#include "model/record.h"
#include "storage/store/rescue.h"

/* All parts of a backup get the same answer, so they make the same changes to the catalog. */
static bool may_lack(const struct pl_shard *shard, uint16_t partition, enum pl_key_kind kind, uint32_t id)
{
    char room[PL_KEY_SPACE_BYTES];

    for (const struct pl_rescue_source *s = shard->options.recovery.rescue->sources; s != NULL; s = s->next)
        if (pl_rescue_may_lack(&s->accepted, pl_loss_prefix(partition, kind, id, room)))
            return true;
    return false;
}

/* In any partition. The id 0 stands for a keyspace that the table does not have. */
static bool is_affected(const struct pl_shard *shard, enum pl_key_kind kind, uint32_t id)
{
    for (uint32_t p = 0; id != 0 && p < shard->partition_count; p++)
        if (may_lack(shard, (uint16_t)p, kind, id))
            return true;
    return false;
}

/* ---- counters ---- */

/* Add to `count` what the write of this record has added to the counter of its keyspace. */
static int count_record(enum pl_key_kind kind, struct pl_bytes key, struct pl_bytes value,
                        struct pl_count *count)
{
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;
    struct pl_dead_letter letter;
    struct pl_migration_cursor migration;

    if (kind == PL_KIND_ITEM) {
        if (pl_record_open(value, &cursor) != 0)
            return PL_ECORRUPT;
        for (; pl_record_next(&cursor, &entry); count->items++)
            count->size_bytes += entry.item.size_bytes;
    } else if (kind == PL_KIND_HISTORY) {
        count->items++;
        count->size_bytes += (int64_t)value.len;
    } else if (kind == PL_KIND_TRIGGER && pl_dead_letter_read(key, value, &letter) == 0) {
        count->items++;
        count->size_bytes += (int64_t)letter.record.len;
    } else if (kind == PL_KIND_MIGRATION && pl_migration_cursor_read(key, value, &migration)) {
        count->items += (int64_t)migration.items;
        count->size_bytes += migration.error.len > 0;
    }
    return 0;
}

/* If the keyspace may have lost records or its counter, let the backup count the records that are left. */
static int recount(const struct pl_backup_salvage *salvage, uint16_t partition, enum pl_key_kind kind,
                   uint32_t id)
{
    const struct pl_shard *shard = salvage->shard;
    char room[PL_KEY_SPACE_BYTES];
    struct pl_bytes prefix = pl_loss_prefix(partition, kind, id, room), key, value;
    struct pl_count found = { 0 }, counted = pl_counters_sum(shard->counters, id, partition, partition);
    int rc;

    if (id == 0 || !(may_lack(shard, partition, kind, id) || may_lack(shard, partition, PL_KIND_HEAD, id)))
        return 0;
    rc = pl_snapshot_seek_in(salvage->snapshot, prefix, prefix.len, &key, &value);
    while (rc == 0 && pl_bytes_has_prefix(key, prefix)) {
        rc = count_record(kind, key, value, &found);
        pl_snapshot_release_step(salvage->snapshot);
        if (rc == 0)
            rc = pl_snapshot_next(salvage->snapshot, &key, &value);
    }
    if (rc != 0 && rc != PL_ENOTFOUND)
        return rc;
    return pl_counters_add(salvage->overlay->counters, partition, id, found.items - counted.items,
                           found.size_bytes - counted.size_bytes);
}

static int recount_other_records(const struct pl_backup_salvage *salvage, const struct pl_table *table,
                                 uint16_t partition)
{
    int rc = recount(salvage, partition, PL_KIND_HISTORY, table->history.id);

    for (uint32_t i = 0; i < table->trigger_count && rc == 0; i++)
        rc = recount(salvage, partition, PL_KIND_TRIGGER, table->triggers[i].id);
    for (uint32_t i = 0; i < table->migration_count && rc == 0; i++)
        rc = recount(salvage, partition, PL_KIND_MIGRATION, table->migrations[i].id);
    return rc;
}

/* ---- items ---- */

/* One table's items in one partition. */
struct part {
    const struct pl_backup_salvage *salvage;
    const struct pl_table *table;
    uint16_t partition;
    struct pl_bytes prefix;
};

static struct pl_buf *begin_line(const struct pl_shard *shard, const struct pl_table *table)
{
    struct pl_buf *report = &shard->options.recovery.rescue->report;

    pl_buf_append_bytes(report, table->name);
    if (table->backup.kind != PL_BACKUP_NONE) {
        pl_buf_append_bytes(report, pl_str(", backup "));
        pl_buf_append_bytes(report, table->backup.name);
    }
    pl_buf_append_bytes(report, pl_str(": "));
    return report;
}

/* Name the nearest item that is left below `bound`, or from it on. */
static int name_neighbour(const struct part *part, struct pl_bytes bound, bool is_below,
                          struct pl_buf *report)
{
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;
    struct pl_bytes key, record;
    int rc = (is_below ? pl_snapshot_seek_before : pl_snapshot_seek)(part->salvage->snapshot, bound, &key,
                                                                     &record);

    if (rc != 0 || !pl_bytes_has_prefix(key, part->prefix) || pl_record_open(record, &cursor) != 0 ||
        !pl_record_next(&cursor, &entry)) {
        pl_buf_append_format(report, "the partition's %s", is_below ? "start" : "end");
        return rc == PL_ENOTFOUND ? 0 : rc;
    }
    rc = pl_key_schema_write_json(&part->table->keys, entry.item, &part->salvage->overlay->arena, report);
    report->len -= rc == 0; /* its zero byte */
    return rc;
}

static int name_ranges(const struct part *part, struct pl_buf *report)
{
    struct pl_fields losses = { .rest =
                                    pl_buf_view(&pl_shard_rescue_source(part->salvage->shard)->accepted) };
    struct pl_rescue_loss loss;
    int rc = 0;

    while (rc == 0 && pl_rescue_take_loss(&losses, &loss)) {
        if (!pl_rescue_loss_touches(&loss, part->prefix))
            continue;
        pl_buf_append_bytes(report, pl_str(", between "));
        rc = name_neighbour(part, loss.from, true, report);
        pl_buf_append_bytes(report, pl_str(" and "));
        if (rc == 0)
            rc = name_neighbour(part, loss.to, false, report);
    }
    pl_buf_append_byte(report, '\n');
    return rc;
}

/* Every item that is left has its newest value, so the counter tells exactly how many are lost, unless it is lost too. */
static int recount_items(const struct part *part)
{
    const struct pl_shard *shard = part->salvage->shard;
    struct pl_counters *counters = part->salvage->overlay->counters;
    uint16_t partition = part->partition;
    uint32_t id = part->table->id;
    bool lacks_count = may_lack(shard, partition, PL_KIND_HEAD, id),
         lacks_items = may_lack(shard, partition, PL_KIND_ITEM, id);
    int64_t before = pl_counters_sum(counters, id, partition, partition).items;
    int rc = recount(part->salvage, partition, PL_KIND_ITEM, id);
    long long lost = before - pl_counters_sum(counters, id, partition, partition).items;
    struct pl_buf *report;

    if (rc != 0 || !lacks_items || (!lacks_count && lost == 0))
        return rc;
    report = begin_line(shard, part->table);
    if (lacks_count)
        pl_buf_append_format(report, "may have lost items in partition %u", partition);
    else
        pl_buf_append_format(report, "lost %lld item%s in partition %u", lost, lost == 1 ? "" : "s",
                             partition);
    return name_ranges(part, report);
}

/* ---- what cannot be made again ---- */

static void report_if_affected(const struct pl_shard *shard, const struct pl_table *table,
                               enum pl_key_kind kind, uint32_t id, const char *what)
{
    if (is_affected(shard, kind, id))
        pl_buf_append_format(begin_line(shard, table), "may have lost %s\n", what);
}

static void report_other_records(const struct pl_shard *shard, const struct pl_table *table)
{
    report_if_affected(shard, table, PL_KIND_STREAM, table->stream_id, "stream records");
    report_if_affected(shard, table, PL_KIND_VERSION, table->versions_id,
                       "the timestamps that its regions compare");
    for (uint32_t i = 0; i < table->trigger_count; i++)
        if (is_affected(shard, PL_KIND_TRIGGER, table->triggers[i].id) ||
            is_affected(shard, PL_KIND_ADDITION_MARK, table->triggers[i].id))
            pl_buf_append_format(begin_line(shard, table),
                                 "may have lost a trigger's progress or dead letters\n");
    for (uint32_t i = 0; i < table->migration_count; i++)
        report_if_affected(shard, table, PL_KIND_MIGRATION, table->migrations[i].id,
                           "a migration's progress");
    if (table->history.id != 0)
        pl_buf_append_bytes(begin_line(shard, table),
                            pl_str("cannot be restored to a time before this backup\n"));
}

/* A token has two records. A lost age is written again, and the age of a lost token is deleted. */
static int pair_token(const struct pl_backup_salvage *salvage, struct pl_bytes key, struct pl_bytes value,
                      struct pl_buf *change)
{
    struct pl_write_view view = { .inflight = salvage->overlay->records, .snapshot = salvage->snapshot };
    struct pl_bytes name = pl_bytes(key.data + PL_KEY_PREFIX_BYTES, key.len - PL_KEY_PREFIX_BYTES);
    struct pl_token token;
    const char *fault;
    int rc = pl_token_verify(&view, key, value, salvage->shard->partition_count, &fault);

    if (rc != 0 || fault == NULL)
        return rc;
    if (key.data[2] == PL_KIND_TOKEN_AGE) {
        pl_change_delete(change, key);
        return 0;
    }
    rc = pl_token_find(&view, name, pl_get_be16(key.data), &token);
    if (rc == 0)
        pl_token_set(name, pl_get_be16(key.data), &token, &token.digest, token.time_ms, change);
    return rc;
}

static int pair_tokens(const struct pl_backup_salvage *salvage, uint16_t partition)
{
    char room[PL_KEY_SPACE_BYTES];
    struct pl_buf change = { 0 };
    struct pl_bytes key, value;
    int rc =
        pl_snapshot_seek(salvage->snapshot, pl_loss_prefix(partition, PL_KIND_TOKEN, 0, room), &key, &value);

    while (rc == 0 && pl_token_is_in(key) && pl_get_be16(key.data) == partition) {
        rc = pair_token(salvage, key, value, &change);
        if (rc == 0)
            rc = pl_snapshot_next(salvage->snapshot, &key, &value);
    }
    if (rc == 0 || rc == PL_ENOTFOUND)
        rc = change.failed ? PL_ENOMEM : pl_backup_overlay_apply(salvage->overlay, pl_buf_view(&change));
    pl_buf_deinit(&change);
    return rc;
}

/* The records of a partition that belong to no table. */
static int salvage_partition(const struct pl_backup_salvage *salvage, uint16_t partition)
{
    const struct pl_shard *shard = salvage->shard;
    struct pl_buf *report = &shard->options.recovery.rescue->report;
    bool lacks_tokens = may_lack(shard, partition, PL_KIND_TOKEN, 0);

    if (may_lack(shard, partition, PL_KIND_JOB, 0) && pl_ownership_epoch(salvage->ownership, 0) != 0)
        pl_buf_append_format(report, "partition %u may have lost the state of jobs\n", partition);
    if (pl_ownership_epoch(salvage->ownership, partition) == 0)
        return 0;
    if (lacks_tokens)
        pl_buf_append_format(report,
                             "partition %u may have lost request tokens: a transaction or call that is "
                             "repeated may run twice\n",
                             partition);
    if (shard->may_lack_partitions &&
        (may_lack(shard, partition, PL_KIND_LOCK, 0) || may_lack(shard, partition, PL_KIND_COMMIT, 0)))
        pl_buf_append_format(
            report, "partition %u may have lost a part of a transaction that was under way\n", partition);
    return lacks_tokens || may_lack(shard, partition, PL_KIND_TOKEN_AGE, 0) ? pair_tokens(salvage, partition)
                                                                            : 0;
}

/* ---- what is derived from items ---- */

/* A part of a transaction may be the change of a claim. */
static bool may_lack_claims(const struct pl_shard *shard, const struct pl_index *index)
{
    bool lacks = is_affected(shard, PL_KIND_CLAIM, index->id) ||
                 is_affected(shard, PL_KIND_HEAD, pl_claim_shared_id(index->id));

    for (uint32_t p = 0; p < shard->partition_count && shard->may_lack_partitions; p++)
        lacks = lacks || may_lack(shard, (uint16_t)p, PL_KIND_LOCK, 0) ||
                may_lack(shard, (uint16_t)p, PL_KIND_COMMIT, 0);
    return lacks;
}

static bool needs_rebuild(const struct pl_shard *shard, const struct pl_table *table)
{
    if (table->backup.kind != PL_BACKUP_NONE || (table->index_count == 0 && table->expiry_id == 0))
        return false;
    for (uint32_t i = 0; i < table->index_count; i++) {
        const struct pl_index *index = &table->indexes[i];

        if (is_affected(shard, index->global ? PL_KIND_GLOBAL_INDEX : PL_KIND_LOCAL_INDEX, index->id) ||
            is_affected(shard, PL_KIND_INDEX_PLACE, index->id) ||
            (index->is_unique && (is_affected(shard, PL_KIND_UNIQUE, index->id) ||
                                  is_affected(shard, PL_KIND_HEAD, pl_claim_shared_id(index->id)))) ||
            (index->is_ranked && is_affected(shard, PL_KIND_RANK, index->id)) ||
            (index->has_claims && may_lack_claims(shard, index)) ||
            is_affected(shard, PL_KIND_HEAD, index->id))
            return true;
    }
    /* The catalog may have lost the record of a rebuild that was under way. */
    return may_lack(shard, 0, PL_KIND_CATALOG, 0) || is_affected(shard, PL_KIND_ITEM, table->id) ||
           is_affected(shard, PL_KIND_EXPIRY, table->expiry_id) ||
           is_affected(shard, PL_KIND_COLLECTION, table->collection_id);
}

static int replace_keyspace(const struct pl_backup_salvage *salvage, enum pl_key_kind kind, uint32_t *id)
{
    uint32_t old_id = *id;

    if (old_id == 0)
        return 0;
    *id = pl_catalog_draw_id(salvage->catalog, salvage->change);
    return pl_catalog_add_garbage(salvage->catalog, old_id, kind, salvage->change);
}

/* Entries of lost items must go, so filling the old keyspaces again would not be enough. */
static int rebuild(const struct pl_backup_salvage *salvage, const struct pl_table *original)
{
    struct pl_table *table;
    int rc = pl_table_copy(original, &table);

    if (rc != 0)
        return rc;
    for (uint32_t i = 0; i < table->index_count && rc == 0; i++) {
        struct pl_index *index = &table->indexes[i];

        rc = pl_catalog_discard_index(salvage->catalog, index, salvage->change);
        index->id = pl_catalog_draw_id(salvage->catalog, salvage->change);
        index->state = PL_INDEX_BACKFILLING;
        index->fill_mode = PL_FILL_SKIPS;
        index->rebuild_id = 0;
        index->is_rebuilding = index->has_duplicates = false;
    }
    table->expiry_filling = table->expiry_id != 0;
    table->version++;
    if (rc == 0)
        rc = replace_keyspace(salvage, PL_KIND_EXPIRY, &table->expiry_id);
    if (rc == 0)
        rc = replace_keyspace(salvage, PL_KIND_COLLECTION, &table->collection_id);
    if (rc == 0)
        rc = pl_catalog_set_table(salvage->catalog, table, pl_catalog_code(salvage->catalog, table->id),
                                  salvage->change);
    pl_table_unref(table);
    return rc;
}

static int salvage_table(const struct pl_backup_salvage *salvage, const struct pl_table *table)
{
    char room[PL_KEY_SPACE_BYTES];
    int rc = 0;

    for (uint32_t p = 0; p < salvage->shard->partition_count && rc == 0; p++) {
        if (!pl_shard_is_partial(salvage->shard) || pl_ownership_epoch(salvage->ownership, p) == 0)
            continue;
        rc = recount_items(&(struct part){ salvage, table, (uint16_t)p,
                                           pl_loss_prefix((uint16_t)p, PL_KIND_ITEM, table->id, room) });
        if (rc == 0)
            rc = recount_other_records(salvage, table, (uint16_t)p);
    }
    if (pl_ownership_epoch(salvage->ownership, 0) != 0)
        report_other_records(salvage->shard, table);
    return rc == 0 && needs_rebuild(salvage->shard, table) ? rebuild(salvage, table) : rc;
}

int pl_backup_salvage(const struct pl_backup_salvage *salvage)
{
    struct pl_tables *before = pl_tables_ref(salvage->catalog->tables);
    struct pl_rescue *rescue = salvage->shard->options.recovery.rescue;
    const struct pl_table *table;
    int rc = 0;

    if (may_lack(salvage->shard, 0, PL_KIND_CATALOG, 0)) {
        pl_buf_append_bytes(
            &rescue->report,
            pl_str("definitions of tables may be lost: manifest.json lists the saved ones\n"));
        rc = pl_backup_adopt_orphans(salvage, &rescue->orphans);
    }
    for (uint32_t i = 0; rc == 0 && (table = pl_tables_stored_at(before, i)) != NULL; i++)
        rc = salvage_table(salvage, table);
    pl_tables_unref(before);
    for (uint32_t p = 0;
         rc == 0 && pl_shard_is_partial(salvage->shard) && p < salvage->shard->partition_count; p++)
        rc = salvage_partition(salvage, (uint16_t)p);
    return rc != 0 ? rc : pl_buf_status(&rescue->report);
}
