/* SPDX-License-Identifier: MIT */
#include "engine/verify/verify.h"

#include "engine/records/region_record.h"
#include "engine/records/version.h"
#include "model/record.h"

/*
 * Each entry of the list must lead to a version with its number, and that to an item unless it is a tombstone. If there are then
 * as many versions as entries, and as many live ones as items, none is missing or listed twice.
 */
struct part {
    struct pl_verify *verify;
    struct pl_version_work work;
    uint16_t partition;
    uint64_t entries, tombstones, versions;
};

static void fault(const struct part *part, const char *problem)
{
    pl_verify_fault(part->verify, "%.*s: partition %u: %s", (int)part->work.table->name.len,
                    part->work.table->name.data, part->partition, problem);
}

static int check_entry(struct part *part, const struct pl_changed *entry)
{
    struct pl_stored_version stored;
    struct pl_item item;
    int rc;

    part->entries++;
    part->tombstones += entry->is_deleted;
    pl_arena_reset(part->work.arena);
    rc = pl_version_locate(&part->work, entry->pk, entry->tail);
    if (rc == 0)
        rc = pl_version_get(&part->work, false, &stored);
    if (rc != 0 && rc != PL_ENOTFOUND)
        return rc;
    if (rc != 0 || stored.sequence != entry->sequence || stored.version.is_deleted != entry->is_deleted ||
        part->work.partition != part->partition) {
        fault(part, "an entry in the list of changes does not match its version");
        return 0;
    }
    rc = pl_place_get(&part->work.item_place, part->work.view, &item);
    if (rc == (entry->is_deleted ? 0 : PL_ENOTFOUND))
        fault(part, entry->is_deleted ? "an item has a tombstone" : "a version has no item");
    return rc == PL_ENOTFOUND ? 0 : rc;
}

static int check_list(struct part *part)
{
    struct pl_stream_walk list = { part->verify->snapshot, part->work.table->versions_id, part->partition };
    struct pl_changed entry;
    int rc = pl_changed_seek(&list, 0, &entry);

    while (rc == 0) {
        rc = check_entry(part, &entry);
        pl_snapshot_release_values(part->verify->snapshot);
        if (rc == 0)
            rc = pl_changed_next(&list, &entry);
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

static int count_versions(struct part *part)
{
    struct pl_keyspace space = { PL_KIND_VERSION, part->work.table->versions_id, part->work.partition_count };
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;
    struct pl_bytes key, record;
    struct pl_key start;
    int rc;

    pl_key_partition_start(&start, &space, part->partition, 0);
    rc = pl_snapshot_seek_in(part->verify->snapshot, pl_key_view(&start), PL_KEY_SPACE_BYTES, &key, &record);
    while (rc == 0 && pl_key_in_partition(key, &space, part->partition)) {
        rc = pl_record_open(record, &cursor);
        while (rc == 0 && pl_record_next(&cursor, &entry))
            part->versions++;
        if (rc == 0)
            rc = pl_snapshot_next(part->verify->snapshot, &key, &record);
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

static int check_partition(struct part *part)
{
    const struct pl_table *table = part->work.table;
    /* A table that is joining may still turn out to have items of its own. */
    bool is_listed = !table->versions_filling && table->global->state != PL_GLOBAL_JOINING &&
                     !table->global->has_old_items;
    struct pl_region_head head;
    int rc = pl_region_head_get(part->work.view, table, part->partition, &head);

    if (rc == 0)
        rc = check_list(part);
    if (rc == 0)
        rc = count_versions(part);
    if (rc == PL_ECORRUPT)
        fault(part, "its versions cannot be read");
    if (rc != 0)
        return rc == PL_ECORRUPT ? 0 : rc;
    if (part->versions > part->entries)
        fault(part, "a version is not in the list of changes");
    if (!pl_verify_count(part->verify, table->versions_id, part->partition, PL_COUNT_ITEMS,
                         (int64_t)part->tombstones))
        fault(part, "the count of tombstones is wrong");
    if (is_listed && !pl_verify_count(part->verify, table->id, part->partition, PL_COUNT_ITEMS_AT_MOST,
                                      (int64_t)(part->entries - part->tombstones)))
        fault(part, "an item has no version");
    return 0;
}

int pl_verify_versions(struct pl_verify *verify, const struct pl_write_view *view,
                       const struct pl_table *table)
{
    struct pl_arena arena = { 0 };
    int rc = 0;

    for (uint32_t p = 0; p < verify->partition_count && rc == 0; p++) {
        struct part part = { verify, { view, table, verify->partition_count, &arena }, (uint16_t)p };

        rc = pl_verify_owns(verify, p) ? check_partition(&part) : 0;
    }
    pl_arena_deinit(&arena);
    return rc;
}
