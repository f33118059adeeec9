/* SPDX-License-Identifier: MIT */
#include "engine/verify/verify.h"

#include "engine/records/claim.h"
#include "model/record.h"

/* The check of one partition. Entries with the same value follow each other. */
struct check {
    struct pl_verify *verify;
    const struct pl_write_view *view;
    const struct pl_table *table;
    const struct pl_index *index;
    uint16_t partition;
    struct pl_arena arena;
    struct pl_buf key, owners; /* of the claim that the entries with the last value should have */
    int64_t count;             /* of those entries */
    int64_t values, shared, claims;
};

static void fault(const struct check *c, const char *text)
{
    pl_verify_fault(c->verify, "%.*s/%.*s: %s", (int)c->table->name.len, c->table->name.data,
                    (int)c->index->name.len, c->index->name.data, text);
}

static int toggle_owners(struct check *c, struct pl_bytes owners)
{
    while (c->owners.len < owners.len && pl_buf_status(&c->owners) == 0)
        pl_buf_append_byte(&c->owners, 0);
    for (size_t i = 0; i < owners.len && i < c->owners.len; i++)
        c->owners.data[i] = (char)(c->owners.data[i] ^ owners.data[i]);
    return pl_buf_status(&c->owners);
}

static int end_value(struct check *c)
{
    struct pl_claim_record claim;
    bool is_right;
    int rc;

    if (c->count == 0)
        return 0;
    rc = pl_buf_status(&c->key) != 0 ? PL_ENOMEM : pl_claim_get(c->view, pl_buf_view(&c->key), &claim);
    if (rc == 0)
        rc = toggle_owners(c, claim.owners);
    if (rc != 0)
        return rc;
    is_right = claim.count == c->count;
    for (size_t i = 0; i < c->owners.len; i++)
        is_right = is_right && c->owners.data[i] == 0;
    if (!is_right)
        fault(c, "the claim of a unique value differs from the items that have it");
    c->values += claim.count != 0;
    c->shared += claim.count > 1;
    c->count = 0;
    pl_buf_clear(&c->key);
    pl_buf_clear(&c->owners);
    return 0;
}

static int visit_entry(struct check *c, struct pl_place place)
{
    struct pl_claim_change owner;
    int rc = pl_claim_change_of(c->table, c->index, &place, true, &c->arena, &owner);

    if (rc == 0 && !pl_bytes_equal(owner.key, pl_buf_view(&c->key)))
        rc = end_value(c);
    if (rc == 0 && c->count++ == 0)
        pl_buf_append_bytes(&c->key, owner.key);
    if (rc == 0)
        rc = toggle_owners(c, owner.owners);
    pl_arena_reset(&c->arena);
    return rc;
}

static int visit_entries(struct check *c, struct pl_bytes key, struct pl_bytes record)
{
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;
    int rc = pl_record_open(record, &cursor);

    while (rc == 0 && pl_record_next(&cursor, &entry))
        rc = visit_entry(c, (struct pl_place){ key, entry.full_key });
    return rc;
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
        if (kind == PL_KIND_CLAIM)
            c->claims++;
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
    int rc = walk(c, PL_KIND_GLOBAL_INDEX);

    if (rc == 0)
        rc = walk(c, PL_KIND_CLAIM);
    if (rc == 0 && c->claims != c->values)
        fault(c, "a unique value is claimed, but no item has it");
    else if (rc == 0 && !pl_verify_count(c->verify, pl_claim_shared_id(c->index->id), c->partition,
                                         PL_COUNT_ITEMS, c->shared))
        fault(c, "its shared values are not counted correctly");
    if (rc == PL_ECORRUPT)
        fault(c, "its claims cannot be read");
    pl_arena_deinit(&c->arena);
    pl_buf_deinit(&c->key);
    pl_buf_deinit(&c->owners);
    return rc == PL_ECORRUPT ? 0 : rc;
}

int pl_verify_claims(struct pl_verify *verify, const struct pl_write_view *view, const struct pl_table *table,
                     const struct pl_index *index)
{
    int rc = 0;

    for (uint32_t p = 0; p < verify->partition_count && rc == 0; p++)
        if (pl_verify_owns(verify, p))
            rc = check_partition(&(struct check){ verify, view, table, index, .partition = (uint16_t)p });
    return rc;
}
