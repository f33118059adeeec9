/* SPDX-License-Identifier: MIT */
#include "ring.h"

#include "engine/records/claim.h"
#include "model/record.h"

#include <xxhash.h>

/*
 * With RING_UNIQUE, accounts and scribbles have the unique index ByU. Each write gives an account a value that nobody has had, so it
 * changes claims and is never refused. Scribbles compete for a few values, swap them, and free them by deletes and expiry. Their
 * index ByT comes and goes, and its fill finds duplicates.
 */

static const struct pl_index *find_index(const struct pl_tables *tables, uint32_t id)
{
    for (uint32_t t = 0; tables != NULL && t < tables->count; t++)
        for (uint32_t i = 0; i < tables->tables[t]->index_count; i++)
            if (tables->tables[t]->indexes[i].id == id)
                return &tables->tables[t]->indexes[i];
    return NULL;
}

static bool may_have_duplicates(const struct pl_index *index)
{
    return !pl_bytes_equal(index->name, pl_str("ByU"));
}

static struct pl_claim_record read_claim(struct pl_bytes value)
{
    struct pl_claim_record claim;
    struct pl_item item;

    if (!pl_record_find(value, pl_str(""), &item) || pl_claim_read(item, &claim) != 0)
        abort();
    return claim;
}

void ring_claims_note(struct ring *ring, uint16_t group, struct pl_bytes key, struct pl_bytes value)
{
    const struct pl_index *index = find_index(ring->groups[group].tables, pl_get_be32(key.data + 3));
    struct pl_claim_record claim = read_claim(value);

    ring->events[RING_CLAIMS]++;
    ring->events[RING_SHARED_CLAIMS] += claim.count > 1;
    if (index != NULL && !may_have_duplicates(index) && claim.count != 1)
        RING_FAIL(ring, "a claim of index %u has %lld owners", index->id, (long long)claim.count);
}

/* The owners of a shared value cannot be told apart, so they are only counted. */
static uint64_t hash_owner(const struct pl_index *index, struct pl_bytes claim_key, struct pl_bytes owner)
{
    return XXH3_64bits_withSeed(owner.data, may_have_duplicates(index) ? 0 : owner.len,
                                XXH3_64bits(claim_key.data, claim_key.len));
}

static uint64_t sum_wanted(const struct pl_table *table, struct pl_bytes key, struct pl_bytes value)
{
    struct pl_bytes owner = pl_bytes(key.data + PL_KEY_HEAD_BYTES, key.len - PL_KEY_HEAD_BYTES);
    struct pl_buf pk = { 0 }, sk = { 0 };
    struct pl_item item;
    struct pl_key claim;
    uint64_t sum = 0;

    if (!pl_record_find(value, pl_str(""), &item))
        abort();
    for (const struct pl_index *index = table->indexes; index < table->indexes + table->index_count;
         index++) {
        pl_buf_clear(&pk);
        if (!index->has_claims || index->state != PL_INDEX_ACTIVE ||
            pl_key_schema_encode(&index->keys, item, &pk, &sk, NULL) != PL_KEY_WHOLE)
            continue;
        pl_claim_key(&claim, index, RING_PARTITIONS, pl_buf_view(&pk), pl_str(""));
        sum += hash_owner(index, pl_key_view(&claim), owner);
    }
    pl_buf_deinit(&pk);
    pl_buf_deinit(&sk);
    return sum;
}

struct pl_bytes ring_claim_owner(struct pl_bytes value)
{
    struct pl_bytes owners = read_claim(value).owners;

    return owners.len < 2 ? pl_str("") : pl_bytes(owners.data + 2, owners.len - 2);
}

uint64_t ring_claims_sum(struct replica *replica, uint16_t partition)
{
    uint8_t first[3] = { 0, (uint8_t)partition, PL_KIND_ITEM };
    struct pl_bytes key, value;
    uint64_t sum = 0;
    int rc = pl_snapshot_renew(replica->snapshot);

    if (rc == 0)
        rc = pl_snapshot_seek(replica->snapshot, pl_bytes(first, sizeof first), &key, &value);
    for (; rc == 0 && pl_get_be16(key.data) == partition;
         rc = pl_snapshot_next(replica->snapshot, &key, &value)) {
        const struct pl_table *table = pl_tables_find_id(replica->tables, pl_get_be32(key.data + 3));
        const struct pl_index *index = find_index(replica->tables, pl_get_be32(key.data + 3));

        if (key.data[2] == PL_KIND_ITEM && table != NULL)
            sum += sum_wanted(table, key, value);
        else if (key.data[2] == PL_KIND_CLAIM && index != NULL && index->state == PL_INDEX_ACTIVE)
            sum -= (uint64_t)read_claim(value).count * hash_owner(index, key, ring_claim_owner(value));
    }
    pl_snapshot_reset(replica->snapshot);
    return sum;
}
