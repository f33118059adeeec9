/* SPDX-License-Identifier: MIT */
#include "engine/records/stream.h"
#include "engine/verify/verify.h"

#define NAME(table) (int)(table)->name.len, (table)->name.data

/* A partition of a stream, and scratch for its records' keys. */
struct part {
    struct pl_verify *verify;
    const struct pl_table *table;
    struct pl_stream_walk walk;
    struct pl_buf keys, pk, tail;
};

/* ---- a record --------------------------------------------------------------------------------------- */

static bool is_sound(const struct pl_item *item)
{
    struct pl_item checked;

    return pl_item_check(item->bytes, &checked) == 0 && checked.size_bytes == item->size_bytes;
}

static bool parts_are_sound(const struct pl_stream_record *record)
{
    return (!record->has_keys || is_sound(&record->keys)) && (!record->has_new || is_sound(&record->new)) &&
           (!record->has_old || is_sound(&record->old));
}

/* Does the record have the images that its event and view require? */
static bool parts_fit(const struct pl_stream_record *record)
{
    bool shows_new = record->view == PL_STREAM_NEW_IMAGE || record->view == PL_STREAM_NEW_AND_OLD_IMAGES;
    bool shows_old = record->view == PL_STREAM_OLD_IMAGE || record->view == PL_STREAM_NEW_AND_OLD_IMAGES;

    return record->has_new == (shows_new && record->event != PL_STREAM_REMOVE) &&
           record->has_old == (shows_old && record->event != PL_STREAM_INSERT) &&
           record->has_keys == (!record->has_new && !record->has_old);
}

/* 1: the key is whole, and of this partition; 0: it is not. */
static int is_in_its_partition(struct part *part, const struct pl_stream_record *record)
{
    struct pl_item keys;
    int rc;

    pl_buf_clear(&part->keys);
    pl_buf_clear(&part->pk);
    pl_buf_clear(&part->tail);
    rc = pl_stream_record_keys(record, &part->table->keys, &part->keys, &keys);
    if (rc != 0)
        return rc;
    if (pl_key_schema_encode(&part->table->keys, keys, &part->pk, &part->tail, NULL) != PL_KEY_WHOLE)
        return 0;
    if (pl_buf_status(&part->pk) != 0 || pl_buf_status(&part->tail) != 0)
        return PL_ENOMEM;
    return pl_key_partition(pl_key_hash(pl_buf_view(&part->pk)), part->verify->partition_count) ==
           part->walk.partition;
}

static int check_record(struct part *part, const struct pl_stream_record *record)
{
    unsigned long long sequence = record->sequence;
    int rc;

    part->verify->stream_records++;
    if (!parts_are_sound(record) || !parts_fit(record)) {
        pl_verify_fault(part->verify, "%.*s: stream record %u:%llu is malformed", NAME(part->table),
                        part->walk.partition, sequence);
        return 0;
    }
    rc = is_in_its_partition(part, record);
    if (rc == 0)
        pl_verify_fault(part->verify, "%.*s: stream record %u:%llu is of an item of another partition",
                        NAME(part->table), part->walk.partition, sequence);
    return rc < 0 ? rc : 0;
}

/* ---- the walk --------------------------------------------------------------------------------------- */

static int check_partition(struct part *part)
{
    struct pl_stream_record record;
    uint64_t trimmed = 0;
    int rc = pl_stream_trimmed(&part->walk, &trimmed);

    if (rc == 0)
        rc = pl_stream_seek(&part->walk, 1, &record);
    while (rc == 0) {
        rc = check_record(part, &record);
        pl_snapshot_release_values(part->verify->snapshot);
        if (rc == 0)
            rc = pl_stream_next(&part->walk, &record);
    }
    if (rc == PL_ECORRUPT) {
        pl_verify_fault(part->verify, "%.*s: partition %u: its stream cannot be read", NAME(part->table),
                        part->walk.partition);
        return 0;
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

static int check_stream(struct pl_verify *verify, const struct pl_table *table)
{
    struct part part = { .verify = verify,
                         .table = table,
                         .walk = { .snapshot = verify->snapshot, .stream_id = table->stream_id } };
    int rc = 0;

    for (uint32_t p = 0; p < verify->partition_count && table->stream_id != 0 && rc == 0; p++) {
        part.walk.partition = (uint16_t)p;
        rc = pl_verify_owns(verify, p) ? check_partition(&part) : 0;
    }
    pl_buf_deinit(&part.keys);
    pl_buf_deinit(&part.pk);
    pl_buf_deinit(&part.tail);
    return rc;
}

int pl_verify_streams(struct pl_verify *verify)
{
    const struct pl_tables *tables = verify->tables;
    int rc = 0;

    for (uint32_t i = 0; i < tables->count && rc == 0; i++)
        rc = check_stream(verify, tables->tables[i]);
    for (uint32_t i = 0; i < tables->closed_stream_count && rc == 0; i++)
        rc = check_stream(verify, tables->closed_streams[i].table);
    return rc;
}
