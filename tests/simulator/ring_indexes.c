/* SPDX-License-Identifier: MIT */
#include "ring.h"

#include "engine/execute/index.h"
#include "model/record.h"

#include <xxhash.h>

/* ---- the entries of the accounts, as the logs show them ----------------------------------------------- */

/* The entries for one partition take one queue, so they arrive in order. */
void ring_indexes_note(struct ring *ring, struct pl_bytes key, struct pl_bytes value)
{
    uint32_t id = pl_get_be32(key.data + 3);
    struct pl_item entry;
    int16_t *newest, version;

    if (!pl_record_find(value, pl_str(""), &entry) || ring_account_of(entry) == RING_ACCOUNTS)
        return;
    newest = &ring->indexes.versions[id % RING_KEYSPACES_MAX][ring_account_of(entry)][pl_get_be16(key.data)];
    version = (int16_t)ring_number_in(entry, "V");
    if (version < *newest || version > ring->history.registers[ring_account_of(entry)].version)
        RING_FAIL(ring, "the entry of account %u in index %u goes from version %d to %d",
                  ring_account_of(entry), id, *newest, version);
    *newest = version;
}

bool ring_index_has(const struct ring *ring, uint32_t id, uint16_t account, int16_t version)
{
    for (int p = 0; p < RING_PARTITIONS; p++)
        if (ring->indexes.versions[id % RING_KEYSPACES_MAX][account][p] >= version)
            return true;
    return false;
}

void ring_indexes_follow(struct ring *ring, const struct pl_tables *tables)
{
    const struct pl_table *table = pl_tables_find(tables, pl_str(RING_ACCOUNTS_TABLE));
    const struct pl_index *added = table == NULL ? NULL : pl_table_index(table, pl_str("ByH"));
    struct ring_indexes *indexes = &ring->indexes;

    if (table != NULL)
        indexes->lasting_id = pl_table_index(table, pl_str("ByG"))->id;
    if (table != NULL && ring->has_claims)
        indexes->unique_id = pl_table_index(table, pl_str("ByU"))->id;
    if (added == NULL)
        return;
    if (added->state == PL_INDEX_BACKFILLING && added->id != indexes->filling_id) {
        indexes->filling_id = added->id;
        for (int a = 0; a < RING_ACCOUNTS; a++)
            indexes->to_fill[a] = ring->history.registers[a].version;
    }
    if (added->state != PL_INDEX_ACTIVE || added->id != indexes->filling_id)
        return;
    for (int a = 0; a < RING_ACCOUNTS; a++)
        if (!ring_index_has(ring, added->id, (uint16_t)a, indexes->to_fill[a]))
            RING_FAIL(ring, "index %u is active, and lacks account %d", added->id, a);
    indexes->filling_id = 0;
    ring->events[RING_INDEXES] += ring->newest.group_count > 1;
}

/* ---- all entries, as a replica has them --------------------------------------------------------------- */

static uint64_t hash_entry(struct pl_bytes key, struct pl_item entry)
{
    return XXH3_64bits_withSeed(entry.bytes.data, entry.bytes.len, XXH3_64bits(key.data, key.len));
}

static bool is_compared(const struct pl_index *index)
{
    return index->global && index->state == PL_INDEX_ACTIVE;
}

static uint64_t sum_wanted(const struct pl_table *table, struct pl_item item)
{
    struct pl_arena arena = { 0 };
    struct pl_buf scratch = { 0 };
    struct pl_index_work work = {
        .partition_count = RING_PARTITIONS, .table = table, .arena = &arena, .scratch = &scratch
    };
    struct pl_index_entry entry;
    uint64_t sum = 0;

    for (const struct pl_index *index = table->indexes; index < table->indexes + table->index_count; index++)
        if (is_compared(index) && pl_index_entry_of(&work, index, &item, &entry, NULL) == 0)
            sum += hash_entry(entry.place.key, entry.item);
    pl_arena_deinit(&arena);
    pl_buf_deinit(&scratch);
    return sum;
}

static bool is_compared_id(const struct pl_tables *tables, uint32_t id)
{
    for (uint32_t t = 0; t < tables->count; t++)
        for (uint32_t i = 0; i < tables->tables[t]->index_count; i++)
            if (tables->tables[t]->indexes[i].id == id)
                return is_compared(&tables->tables[t]->indexes[i]);
    return false;
}

uint64_t ring_indexes_sum(struct replica *replica, uint16_t partition, int16_t *accounts)
{
    uint8_t first[3] = { 0, (uint8_t)partition, PL_KIND_ITEM };
    struct pl_bytes key, value;
    uint64_t sum = 0;
    int rc = pl_snapshot_renew(replica->snapshot);

    if (rc == 0)
        rc = pl_snapshot_seek(replica->snapshot, pl_bytes(first, sizeof first), &key, &value);
    for (; rc == 0 && pl_get_be16(key.data) == partition && key.data[2] <= PL_KIND_GLOBAL_INDEX;
         rc = pl_snapshot_next(replica->snapshot, &key, &value)) {
        const struct pl_table *table = pl_tables_find_id(replica->tables, pl_get_be32(key.data + 3));
        struct pl_item item;

        if (!pl_record_find(value, pl_str(""), &item))
            abort();
        if (table != NULL && ring_account_of(item) < RING_ACCOUNTS)
            accounts[ring_account_of(item)] = (int16_t)ring_number_in(item, "V");
        if (table != NULL)
            sum += sum_wanted(table, item);
        else if (is_compared_id(replica->tables, pl_get_be32(key.data + 3)))
            sum -= hash_entry(key, item);
    }
    pl_snapshot_reset(replica->snapshot);
    return sum;
}
