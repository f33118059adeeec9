/* SPDX-License-Identifier: MIT */
#include "engine/verify/verify.h"

#include "engine/execute/unique.h"
#include "engine/records/claim.h"
#include "model/record.h"

/* The check of one partition. Entries with the same value follow each other. */
struct check {
    struct pl_verify *verify;
    const struct pl_write_view *view;
    const struct pl_table *table;
    const struct pl_index *index;
    uint16_t partition;
    struct pl_key value; /* the key of the count for the last entry */
    uint64_t entries;    /* with that value */
    uint64_t values, counts;
    int64_t shared, marked; /* the values with several entries, and those of them that are marked */
};

static void fault(const struct check *c, const char *text)
{
    pl_verify_fault(c->verify, "%.*s/%.*s: %s", (int)c->table->name.len, c->table->name.data,
                    (int)c->index->name.len, c->index->name.data, text);
}

static int end_value(struct check *c)
{
    uint64_t count = 0;
    int rc = c->entries == 0 ? 0 : pl_unique_get(c->view, pl_key_view(&c->value), &count);

    c->shared += c->entries > 1;
    if (rc == 0 && count != c->entries)
        fault(c, "a unique value is not counted correctly");
    c->values += count > 0;
    c->entries = 0;
    return rc;
}

static int visit_entries(struct check *c, struct pl_bytes key, struct pl_bytes record)
{
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;
    struct pl_key value = { 0 };
    int rc = pl_record_open(record, &cursor);

    while (rc == 0 && pl_record_next(&cursor, &entry)) {
        rc = pl_unique_key(c->index, &(struct pl_place){ key, entry.full_key }, &value);
        if (rc == 0 && !pl_bytes_equal(pl_key_view(&value), pl_key_view(&c->value)))
            rc = end_value(c);
        c->value = value;
        c->entries++;
    }
    return rc;
}

static void visit_count(struct check *c, struct pl_bytes record)
{
    bool is_marked = pl_unique_is_marked(record);
    uint64_t count = is_marked ? pl_get_le64(record.data) & INT64_MAX : 1;

    c->counts += count > 0;
    c->marked += count > 1;
}

static int walk(struct check *c, enum pl_key_kind kind)
{
    struct pl_keyspace space = { kind, c->index->id, c->verify->partition_count };
    struct pl_bytes key, record;
    struct pl_key start;
    int rc;

    pl_key_partition_start(&start, &space, c->partition, 0);
    rc = pl_snapshot_seek_in(c->verify->snapshot, pl_key_view(&start), PL_KEY_SPACE_BYTES, &key, &record);
    while (rc == 0 && pl_key_in_partition(key, &space, c->partition)) {
        if (kind == PL_KIND_UNIQUE)
            visit_count(c, record);
        else
            rc = visit_entries(c, key, record);
        pl_snapshot_release_step(c->verify->snapshot);
        if (rc == 0)
            rc = pl_snapshot_next(c->verify->snapshot, &key, &record);
    }
    return rc == 0 || rc == PL_ENOTFOUND ? end_value(c) : rc;
}

static int check_partition(struct check *c)
{
    int rc = walk(c, PL_KIND_LOCAL_INDEX);

    if (rc == 0)
        rc = walk(c, PL_KIND_UNIQUE);
    if (rc == 0 && c->counts != c->values)
        fault(c, "a unique value is counted, but no item has it");
    if (rc == 0 && c->shared > c->marked && c->index->state == PL_INDEX_ACTIVE && !c->index->is_rebuilding)
        fault(c, "several items have the same value in a unique index");
    if (rc == 0 && !pl_verify_count(c->verify, pl_claim_shared_id(c->index->id), c->partition, PL_COUNT_ITEMS,
                                    c->marked))
        fault(c, "its shared values are not counted correctly");
    if (rc == PL_ECORRUPT)
        fault(c, "its unique values cannot be read");
    return rc == PL_ECORRUPT ? 0 : rc;
}

int pl_verify_unique(struct pl_verify *verify, const struct pl_write_view *view, const struct pl_table *table,
                     const struct pl_index *index)
{
    int rc = 0;

    for (uint32_t p = 0; p < verify->partition_count && rc == 0; p++)
        if (pl_verify_owns(verify, p))
            rc = check_partition(&(struct check){ verify, view, table, index, (uint16_t)p });
    return rc;
}
