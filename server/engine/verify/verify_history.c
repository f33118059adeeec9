/* SPDX-License-Identifier: MIT */
#include "engine/verify/verify.h"

#include "engine/records/history.h"

#define NAME(table) (int)(table)->name.len, (table)->name.data

struct check {
    struct pl_verify *verify;
    const struct pl_table *table;
    struct pl_count found;
    struct pl_buf key;
};

/* 1 if the record is about an item of its partition, else 0. PL_ENOMEM. */
static int is_sound(struct check *c, const struct pl_history_walk *walk)
{
    const struct pl_history_record *record = &walk->record;
    struct pl_bytes pk = record->pk;
    struct pl_item checked;

    if (record->has_old) {
        pl_buf_clear(&c->key);
        if (pl_item_check(record->old.bytes, &checked) != 0 || checked.size_bytes != record->old.size_bytes ||
            pl_key_schema_append(&c->table->keys, checked, &c->key, &pk.len, NULL) != PL_KEY_WHOLE)
            return 0;
        if (pl_buf_status(&c->key) != 0)
            return PL_ENOMEM;
        pk.data = c->key.data;
    }
    return pl_key_partition(pl_key_hash(pk), c->verify->partition_count) == walk->partition;
}

static bool is_before(struct pl_history_stamp a, struct pl_history_stamp b)
{
    return a.at_ms < b.at_ms || a.version < b.version;
}

static int check_partition(struct check *c, uint16_t partition)
{
    struct pl_history_walk walk = { c->verify->snapshot, c->table->history.id, partition };
    struct pl_history_stamp last = { 0 };
    int rc;

    for (rc = pl_history_first(&walk); rc == 0; rc = pl_history_next(&walk)) {
        const struct pl_history_record *record = &walk.record;

        rc = is_sound(c, &walk);
        if (rc < 0)
            return rc;
        if (rc == 0 || is_before(record->stored, last) || is_before(record->stored, record->committed))
            pl_verify_fault(c->verify, "%.*s: history record %u:%llu is %s", NAME(c->table), partition,
                            (unsigned long long)record->sequence, rc == 0 ? "malformed" : "out of order");
        last = record->stored;
        c->found.items++;
        c->found.size_bytes += (int64_t)walk.value.len;
        pl_snapshot_release_values(walk.snapshot);
    }
    if (rc == PL_ECORRUPT)
        pl_verify_fault(c->verify, "%.*s: partition %u: its history cannot be read", NAME(c->table),
                        partition);
    return rc == PL_ENOTFOUND || rc == PL_ECORRUPT ? 0 : rc;
}

int pl_verify_history(struct pl_verify *verify, const struct pl_table *table)
{
    struct pl_count counted;
    struct check c = { verify, table };
    int rc = 0;

    for (uint32_t p = 0; p < verify->partition_count && rc == 0; p++)
        rc = pl_verify_owns(verify, p) ? check_partition(&c, (uint16_t)p) : 0;
    pl_buf_deinit(&c.key);
    if (rc == 0 && !pl_verify_total(verify, table->history.id, c.found.items, c.found.size_bytes, &counted))
        pl_verify_fault(verify, "%.*s: counted %lld history records of %lld bytes, found %lld of %lld",
                        NAME(table), (long long)counted.items, (long long)counted.size_bytes,
                        (long long)c.found.items, (long long)c.found.size_bytes);
    return rc;
}
